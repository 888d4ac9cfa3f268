import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { JobRequest } from "../../../src/model/operations.ts";
import { Jobs } from "../../../src/service/operations/jobs.ts";
import { SILENCE } from "../../../src/service/peers/payloads.ts";
import { runJob } from "../../../src/service/peers/run-job.ts";
import { RpcHandlers } from "../../../src/service/rpc-handlers.ts";
import { until } from "../../support/until.ts";
import { newCluster, record } from "../engine/recorder.ts";

/** Jobs and failed calls between two real engines, with the real handlers. */

const TWO = { node: 2, incarnation: 1 };

/** The RPCs of n1, which reach n2. */
async function openPair(context: TestContext, subsystems: object = {}) {
  const cluster = newCluster();
  const methods: string[] = [];
  const logged: string[] = [];
  const tables = { nodes: new Map([["2", { name: "n2" }]]) };
  const node = { stateMachine: { state: { tables } }, replica: { status: { phase: "active", members: [TWO] } } };
  const one = record({ ...cluster, self: { node: 1, incarnation: 1 } });
  const incarnation = { node, subsystems, engine: one.engine } as never;
  const handlersOf = (nodeName: string) =>
    new RpcHandlers({
      nodeName,
      configuration: { nodes: [] },
      incarnation: () => incarnation,
      updateActivity: () => assert.fail("no such file"),
      log: (line: string) => logged.push(line),
    } as never);
  const remote = handlersOf("n2");
  const two = record({ ...cluster, self: TWO }, (_from, request) => {
    methods.push(JSON.parse(Buffer.from(request).toString()).what);
    return remote.answer(incarnation, request);
  });
  await one.start();
  await two.start();
  context.after(() => Promise.all([one.engine.stop(), two.engine.stop()]));
  return { rpc: handlersOf("n1"), methods, logged, stopTwo: () => two.engine.stop() };
}

test("every job travels in one RPC, with its result or its problem", async (context) => {
  const pools = { activityOf: () => ({ steps: 3 }), withSurvey: async () => assert.fail("the pool is full") };
  const { rpc, methods } = await openPair(context, { pools });
  assert.deepEqual(await runJob(rpc, "n2", "vm.sizes", { disks: [] }), { result: 0 });
  assert.deepEqual(await runJob(rpc, "n2", "vm.remove", { directory: null, disks: [] }), { result: null });
  assert.deepEqual(await runJob(rpc, "n2", "pool.activity", { member: "a" }), { result: { steps: 3 } });
  assert.deepEqual(await runJob(rpc, "n2", "pool.snapshot", {} as never), { problem: "the pool is full" });
  assert.deepEqual(await runJob(rpc, "n2", "backup.measure", { replacements: [], token: "a" }), { result: [] });
  assert.ok((await runJob(rpc, "n2", "disk.image", { id: "odd", settings: {}, action: "inspect" })).result?.problem);
  assert.deepEqual([...new Set(methods)], ["job"]);
});

test("a job outlasts its requests, and runs once", async (context) => {
  const checkNow = context.mock.fn(async () => void (await until("a second request", () => methods.length > 1)));
  const { rpc, methods }: Awaited<ReturnType<typeof openPair>> = await openPair(context, {
    readiness: { checkNow },
  });
  assert.deepEqual(await runJob(rpc, "n2", "node.checkReadiness", 0), { result: true });
  assert.equal(checkNow.mock.callCount(), 1);
});

test("frequent short jobs do not fill the table", async (context) => {
  const { rpc } = await openPair(context);
  for (let count = 0; count < 600; count++)
    assert.deepEqual(await runJob(rpc, "n1", "vm.sizes", { disks: [] }), { result: 0 });
});

test("a node that answers with an error is not reported as silent", async (context) => {
  const { rpc, logged, stopTwo } = await openPair(context);
  assert.deepEqual(await rpc.call("n2", "updateActivity"), { problem: "the request has failed: no such file" });
  assert.equal(await rpc.ask("n2", "updateActivity"), null);
  assert.deepEqual(logged, ["RPC 'updateActivity' to n2: the request has failed: no such file"]);
  await stopTwo();
  for (const node of ["n2", "n3"]) assert.equal((await runJob(rpc, node, "vm.support", {})).isSilent, true);
});

test("a job whose first answer was lost is not repeated by a service that has restarted since", async (context) => {
  const run = context.mock.fn(async () => ({ result: null }));
  const call = async (_node: string, _what: string, request: JobRequest<unknown>) => {
    const isFirst = run.mock.callCount() === 0;
    const result = await new Jobs().answer(request, run);
    return isFirst ? SILENCE : { result };
  };
  const reply = await runJob({ call: call as never }, "n2", "pool.snapshot", {} as never);
  assert.deepEqual([reply, run.mock.callCount()], [SILENCE, 1]);
});
