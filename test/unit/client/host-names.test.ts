import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { endpointsOfConnection } from "../../../src/host/connections.ts";
import type { Connections } from "../../../src/host/connections.ts";
import { assertHostNamesChecked } from "../../support/host-names.ts";

const PYTHON = `
import contextlib, sys, muster
for name in sys.argv[1:]:
    with contextlib.suppress(muster.MusterError):
        muster.Cluster.Open(name)
`;

test("the client sends no token to another host of a public authority", (context) =>
  assertHostNamesChecked(context, async (file) => {
    for (const connection of Object.values(JSON.parse(readFileSync(file, "utf8")) as Connections))
      await new ClusterClient(endpointsOfConnection(connection)[0]!).ask("cluster show").catch(() => undefined);
  }));

test("the Python client sends no token to another host of a public authority", (context) =>
  assertHostNamesChecked(context, (file, names) => {
    const PYTHONPATH = join(import.meta.dirname, "../../../packaging/python");
    const env = { ...process.env, PYTHONPATH, MUSTER_CONNECTIONS: file };
    return promisify(execFile)("python3", ["-B", "-c", PYTHON, ...names], { env, timeout: 60_000 });
  }));
