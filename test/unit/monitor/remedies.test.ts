import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { after, before, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { monotonicMs, sleepMs } from "../../../src/platform/clock.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import type { StateReport, TestHost } from "./helpers.ts";
import { Workbench, runs } from "./helpers.ts";

/** The monitor tries the gentlest remedy first. */

const FAST_POLLS = { LooksAlivePollInterval: 50, IsAlivePollInterval: 50 };

/**
 * Starts its program late, and signals a failure when the file "NAME.signal" appears. The resource "disk" is busy until
 * "user" has stopped.
 */
const LATE_TYPE = `
import { existsSync } from "node:fs";
import { defineResourceType } from "${new URL("../../../src/monitor/resource-type.ts", import.meta.url).href}";
export default defineResourceType({
  name: "Late",
  async online(context) {
    await new Promise((resolve) => setTimeout(resolve, context.resource.id === "late" ? 4000 : 0));
    const id = context.resource.id;
    context.spawn("sh", ["-c", \`trap 'sleep 0.2; touch \${id}.stopped; exit' TERM; sleep 1000 & wait\`]);
  },
  looksAlive(context) {
    const file = \`\${context.workingDirectory}/\${context.resource.id}.signal\`;
    if (existsSync(file)) context.signalFailure("it is stuck");
    return true;
  },
  clear: ({ resource, workingDirectory }) =>
    resource.id === "disk" && !existsSync(\`\${workingDirectory}/user.stopped\`) ? "it is busy" : null,
});
`;

describe("the gentlest remedy", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    mkdirSync(bench.path("types"));
    writeFileSync(bench.path("types/late.mjs"), LATE_TYPE);
    node = await bench.host(1, { resourceTypeDirectory: bench.path("types") }).start();
  });
  after(() => bench.close());

  /** Its check fails once for each byte in "NAME.fails". It takes a moment to stop, and then writes "NAME.stopped". */
  function program(id: string, values: PropertyBag = {}, properties: PropertyBag = {}): ResourceRecord {
    const trap = `trap "sleep 0.2; touch ${id}.stopped; exit" INT`;
    const line = `sh -c '${trap}; touch ${id}.up; while :; do sleep 0.05; done'`;
    const check = `sh -c 'test -e ${id}.up && if test -s ${id}.fails; then truncate -s -1 ${id}.fails; false; fi'`;
    const all = { HealthCheckCommand: check, HealthCheckTimeout: 60_000, StopSignal: "SIGINT", StopTimeout: 60_000 };
    return bench.application(id, line, { ...all, ...values }, { ...FAST_POLLS, ...properties });
  }

  const ofType = (id: string): ResourceRecord => ({ ...program(id), type: "Late", privateProperties: {} });
  const failChecks = (id: string, count: number): void => writeFileSync(bench.path(`${id}.fails`), "x".repeat(count));
  const reportsOf = (id: string): StateReport[] => node.reports.filter(({ resource }) => resource === id);
  const warningsOf = (id: string): number =>
    new Set(reportsOf(id).flatMap((r) => r.status?.warning?.number ?? [])).size;
  const hasStoppedInOrder = (id: string): boolean => existsSync(bench.path(`${id}.stopped`));
  const untilRecovered = (id: string, warnings: number): Promise<unknown> =>
    until(
      "the check to pass",
      () => warningsOf(id) === warnings && reportsOf(id).at(-1)?.status?.checkFailed === false,
    );

  test("two failed checks are warnings; the third in a row stops the program in order", async () => {
    const { processId } = await node.bringOnline(bench.online(program("flaky")));
    for (const warnings of [2, 4]) {
      failChecks("flaky", 2);
      await untilRecovered("flaky", warnings);
    }
    assert.ok(runs(processId!));
    failChecks("flaky", 3);
    assert.match((await node.reaches("flaky", "failed")).reason, /health check/);
    assert.ok(hasStoppedInOrder("flaky"));
  });

  test("HealthCheckThreshold=1 fails at the first check", async () => {
    await node.bringOnline(bench.online(program("strict", {}, { HealthCheckThreshold: 1 })));
    failChecks("strict", 1);
    await node.reaches("strict", "failed");
  });

  test("a start that is cancelled, or exceeds PendingTimeout, gets its stop signal", async () => {
    const never = { HealthCheckCommand: "false" };
    node.host.send(bench.online(program("slow", never, { PendingTimeout: 2_000 })));
    node.host.send(bench.online(program("cancelled", never)));
    await until("the program", () => existsSync(bench.path("cancelled.up")));
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: "cancelled", reason: "asked" });
    await node.reaches("cancelled", "offline");
    assert.equal((await node.reaches("slow", "failed")).exceeded, "PendingTimeout");
    assert.ok(hasStoppedInOrder("slow") && hasStoppedInOrder("cancelled"));
  });

  test("on hold, failed checks stop nothing until the release", async () => {
    const { processId } = await node.bringOnline(bench.online(program("held")));
    node.host.send({ kind: "hold", resources: ["held"] });
    failChecks("held", 8);
    await untilRecovered("held", 3);
    failChecks("held", 100_000);
    await until("many failed checks", () => readFileSync(bench.path("held.fails")).length < 99_990);
    assert.ok(runs(processId!));
    node.host.send({ kind: "hold", resources: [] });
    await node.reaches("held", "failed");
    assert.ok(hasStoppedInOrder("held"));
  });

  test("a type may start its program after the order has expired", async () => {
    await node.bringOnline(bench.online(ofType("first")));
    node.host.send(bench.online(ofType("late"), 1, { startBeforeMs: monotonicMs() + 3_500 }));
    const ended = await until("the start", () => reportsOf("late").find(({ state }) => state !== "onlinePending"));
    assert.equal(ended.state, "online", ended.reason);
  });

  test("a failure that a type signals waits for the release, and its processes get SIGTERM", async () => {
    node.host.send({ kind: "hold", resources: "all" });
    const { processId } = await node.bringOnline(bench.online(ofType("signals")));
    writeFileSync(bench.path("signals.signal"), "");
    await until("the warning", () => warningsOf("signals") === 1);
    rmSync(bench.path("signals.signal"));
    await sleepMs(300);
    assert.ok(runs(processId!));
    node.host.send({ kind: "hold", resources: [] });
    assert.equal((await node.reaches("signals", "failed")).reason, "it is stuck");
    assert.ok(hasStoppedInOrder("signals"));
  });

  test("the port of another program does not bring a resource online", async () => {
    const port = await freePort();
    const other = createServer((socket) => socket.destroy()).listen(port, "127.0.0.1");
    try {
      const values = { HealthCheckUrl: `tcp://127.0.0.1:${port}` };
      node.host.send(bench.online(bench.application("deaf", "sleep 1000", values, { PendingTimeout: 2_000 })));
      const ended = await until("the start", () => reportsOf("deaf").find(({ state }) => state !== "onlinePending"));
      assert.match(ended.reason, new RegExp(`port ${port} is open, but belongs to process ${process.pid}`));
    } finally {
      other.close();
    }
  });

  test("nothing starts on a provider that is being stopped, unless another one stands in for it", async () => {
    for (const id of ["going", "staying"]) await node.bringOnline(bench.online(program(id)));
    // The core does not know of this until the provider is gone.
    node.host.send({ kind: "terminate", effect: bench.effect(), generation: 1, resource: "going", reason: "lost" });
    node.host.send(bench.online({ ...program("needs"), dependencies: [["going"], ["staying"]] }));
    const ended = await until("the start", () => reportsOf("needs").find(({ state }) => state !== "onlinePending"));
    assert.match(ended.reason, /depends on has stopped/);
    assert.ok(!existsSync(bench.path("needs.up")));
    await node.bringOnline(bench.online({ ...program("either"), dependencies: [["going", "staying"]] }));
  });

  test("a failed resource that cannot stop gets its dependents stopped, unless they have another", async (context) => {
    context.after(() => writeFileSync(bench.path("user.stopped"), ""));
    const start = (id: string, ...dependencies: string[][]): Promise<StateReport> =>
      node.bringOnline(bench.online({ ...ofType(id), dependencies }));
    await Promise.all([start("disk"), start("spare")]);
    await start("between", ["disk"]);
    await start("user", ["spare"], ["between"]);
    const spared = await start("spared", ["disk", "spare"]);
    writeFileSync(bench.path("disk.signal"), "");
    assert.equal((await node.reaches("disk", "failed")).reason, "it is stuck");
    assert.match((await node.reaches("user", "offline")).reason, /depends on has failed/);
    assert.ok(runs(spared.processId!));
  });

  test("on hold, an exit is still reported, and an expired permit still kills", async () => {
    const { processId } = await node.bringOnline(bench.online(program("exits")));
    await node.bringOnline(bench.online(program("expires")));
    node.host.send({ kind: "hold", resources: ["exits", "expires"] });
    process.kill(processId!, "SIGKILL");
    await node.reaches("exits", "failed");
    node.host.send({ kind: "permit", untilMs: monotonicMs() + 100 });
    assert.equal((await node.reaches("expires", "offline")).permitEnded, true);
    assert.ok(!hasStoppedInOrder("expires"));
  });

  test("a start whose provider was stopped by an expired permit is not reported as a failure", async () => {
    node.host.send({ kind: "permit", untilMs: monotonicMs() + 60_000 });
    node.host.send(bench.online({ ...program("refused"), dependencies: [["expires"]] }));
    const ended = await until("the start", () => reportsOf("refused").find(({ state }) => state !== "onlinePending"));
    assert.deepEqual([ended.state, ended.permitEnded], ["offline", true]);
  });
});
