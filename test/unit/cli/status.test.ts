import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { createApi } from "../../../src/api/server.ts";
import type { HealthView } from "../../../src/model/health.ts";
import { createLocalServer } from "../../../src/platform/http/http-server.ts";
import { FacadeOfCore } from "../api/facade.ts";

const MUSTER = fileURLToPath(new URL("../../../bin/muster.js", import.meta.url));

/** `muster status` on the real core, from well to broken. */
describe("status", () => {
  const facade = new FacadeOfCore();
  const place = mkdtempSync(join(tmpdir(), "muster-status-"));
  const socket = join(place, "api.sock");
  let api: Awaited<ReturnType<typeof createApi>>;
  let server: ReturnType<typeof createLocalServer>;
  before(async () => {
    api = await createApi(facade, { token: "a-token" });
    await api.ready();
    server = createLocalServer(api);
    await new Promise<void>((done) => server.listen({ path: socket }, done));
    await facade.command({ verb: "group.create", name: "db" });
    const privateProperties = { CommandLine: "serve" };
    const program = { name: "program", group: "db", type: "Generic Application", privateProperties } as const;
    await facade.command({ verb: "resource.create", ...program });
    await facade.command({ verb: "group.online", group: "db" });
  });
  after(async () => {
    server.close();
    await api.close();
    rmSync(place, { recursive: true });
  });

  const run = (...args: string[]): Promise<{ readonly code: number; readonly out: string }> =>
    new Promise((resolve) => {
      const options = { env: { ...process.env, MUSTER_CONNECT: `unix:${socket}` } };
      const all = ["--disable-warning=ExperimentalWarning", MUSTER, "status", ...args];
      const child = execFile(process.execPath, all, options, (_error, out) =>
        resolve({ code: child.exitCode ?? -1, out }),
      );
    });

  /** The level, and the exit codes of both checks. */
  async function check(): Promise<readonly unknown[]> {
    const [shown, broken, risk] = await Promise.all([run("--json"), run("--check"), run("--check=risk")]);
    const { health } = (JSON.parse(shown!.out) as { cluster: { health: HealthView } }).cluster;
    return [health.level, broken!.code, risk!.code];
  }

  test("well, at risk, accepted, broken: as a word, and as exit codes of both checks", async () => {
    assert.deepEqual(await check(), ["well", 0, 0]);
    const { out } = await run();
    assert.match(out, /^Cluster test is healthy: 3 of 3 nodes up, 1 of 1 roles online\.\n/);
    assert.doesNotMatch(out, /dropped out|an active member/);
    await facade.command({ verb: "resource.set", resource: "program", possibleOwners: ["n1"] });
    assert.deepEqual(await check(), ["atRisk", 0, 1]);
    const atRisk = await run();
    // The command that it names is the one that helps: it is taken as it stands.
    assert.match(
      atRisk.out,
      /Next: muster resource set program --possible-owners all {3}Accept it: muster role set db A/,
    );
    await facade.command({ verb: "group.set", group: "db", properties: { AcceptedRisk: 1 } });
    assert.deepEqual(await check(), ["well", 0, 0]);
    await facade.command({ verb: "node.pause", node: "n3" });
    assert.deepEqual(await check(), ["well", 0, 0]);
    assert.match((await run()).out, /In maintenance:\n {2}Node n3 is Paused.*\n +Next: muster node resume n3/);
    await facade.command({ verb: "group.set", group: "db", properties: { OnHold: 1 } });
    assert.deepEqual(await check(), ["broken", 1, 1]);
  });

  test("a node that is in no active view is never well", async () => {
    facade.status = { phase: "waiting", reason: "n2 is not there" };
    assert.deepEqual(await check(), ["broken", 1, 1]);
  });
});
