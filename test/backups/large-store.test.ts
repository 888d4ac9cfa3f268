import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { createApi } from "../../src/api/server.ts";
import { configuredWitness, ONLY } from "../../src/core/index.ts";
import { ClusterState } from "../../src/core/state/state.ts";
import { limits } from "../../src/model/limits.ts";
import { runTask } from "../../src/service/backups/tasks.ts";
import { witnessCopy } from "../../src/service/witness-copy.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";
import { Driver } from "../unit/core/driver.ts";
import { ControllerBench } from "../unit/service/controller-bench.ts";
import { Bench } from "./support/bench.ts";

/** Nothing stores a configuration that could not be restored. */

/** Only an earlier release lets the store grow so far. */
const enlarge = (t: TestContext) => t.mock.getter(ClusterState.prototype, "storeBytes", () => limits.store.max + 1);
const REFUSAL = /size of the keys and values that can be restored is limited to 64 MiB/;

test("cluster backup refuses a store that is too large", async (t) => {
  const api = await createApi(new FacadeOfCore(), { token: "t" });
  t.after(() => api.close());
  enlarge(t);
  const answer = await api.inject({ url: "/v1/backup", headers: { authorization: "Bearer t" } });
  assert.equal(answer.statusCode, 409);
  assert.match(answer.body, REFUSAL);
});

test("a job fails with a command", async (t) => {
  const bench = await Bench.open(t);
  const facade = new FacadeOfCore({ directory: bench.top });
  const { directory, secrets, nodeName } = facade;
  await facade.command({ verb: "backuptarget.create", ...bench.target, password: secrets.seal("secret") });
  await facade.command({ verb: "backupjob.create", name: "nightly", target: "nas", roles: null, at: [] });
  const work = { kind: "backup", job: "nightly", role: null } as const;
  const claim = { id: "00000001", node: nodeName, incarnation: 1, sinceWallMs: 1 };
  const options = {
    directory,
    secrets,
    nodeName,
    clusterId: "c",
    pools: null,
    savedFiles: async () => null,
    state: () => facade.state(),
  };
  enlarge(t);
  const { outcome, problem } = await runTask(options, { work, claim }, t.signal, () => undefined);
  assert.equal(outcome, "failed");
  assert.match(problem!, REFUSAL);
  assert.match(problem!, /muster kv/);
});

test("the witness keeps its last copy, and that is reported", async (t) => {
  const driver = Driver.started(2);
  const write = t.mock.fn(async () => undefined);
  const copy = new ControllerBench([witnessCopy({ lineage: () => 0, write })], driver);
  driver.do({ verb: "quorum.set", witness: { kind: "disk", properties: { Device: "lun" } } });
  const from = driver.state.tables.view.get(ONLY)!.members[0]!;
  driver.step({ kind: "witness", from, witness: configuredWitness(driver.state)!.id, state: "online", reason: "" });
  enlarge(t);
  await copy.after(10_000);
  assert.equal(write.mock.callCount(), 0);
  assert.match(copy.findings()[0]!.text, REFUSAL);
});
