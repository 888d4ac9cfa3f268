import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import { Workbench } from "../monitor/helpers.ts";
import type { TestHost } from "../monitor/helpers.ts";

const SERVER = `require("node:net").createServer()
  .listen(Number(process.argv[2]), "127.0.0.1", () => console.log("up"));`;

let bench: Workbench;
let node: TestHost;
before(async () => {
  bench = new Workbench();
  writeFileSync(bench.path("server.cjs"), SERVER);
  node = await bench.host().start();
});
after(() => bench.close());

test("a program that fails with 'address in use' names its copy, and only its copy", async () => {
  const port = await freePort();
  const line = `${process.execPath} ${bench.path("server.cjs")} ${port}`;
  const env = { PATH: process.env["PATH"] };
  const byHand = spawn(process.execPath, line.split(" ").slice(1), { env, stdio: ["ignore", "pipe", "inherit"] });
  const copyOf = async (id: string, command: string, more = {}): Promise<number | undefined> => {
    node.host.send(bench.online(bench.application(id, command, more)));
    return (await node.reaches(id, "failed")).copy?.processId;
  };
  try {
    await once(byHand.stdout, "data");
    assert.equal(await copyOf("same", line), byHand.pid);
    const HealthCheckUrl = `tcp://127.0.0.1:${port}`;
    assert.equal(await copyOf("port", `${line} other`, { HealthCheckUrl }), byHand.pid);
    assert.equal(await copyOf("other", `${line} other`), undefined);
    assert.equal(await copyOf("crash", `${process.execPath} -e process.exit(1)`, { HealthCheckUrl }), undefined);
  } finally {
    byHand.kill("SIGKILL");
  }
});

test("the age of an order limits the first program of a start, and not the checks that follow", async () => {
  const ready = bench.path("ready");
  const slow = bench.application("slow", `sh -c 'sleep 4; touch ${ready}; exec sleep 999'`, {
    HealthCheckCommand: `test -e ${ready}`,
  });
  node.host.send({ kind: "permit", untilMs: monotonicMs() + 600_000 });
  node.host.send(bench.online(slow, 1, { startBeforeMs: monotonicMs() + 3_000 }));
  const outcome = await until("the start to finish", () =>
    node.reports.find(({ resource, state }) => resource === "slow" && (state === "online" || state === "failed")),
  );
  assert.equal(outcome.state, "online", outcome.reason);
});
