import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import * as core from "../../../src/core/index.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import { writeMembership } from "../../../src/host/create.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { JOIN_TOKENS_PREFIX } from "../../../src/model/keys.ts";
import { GroupType } from "../../../src/model/states.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { certify, createRequest } from "../../../src/platform/security/certificates.ts";
import { createKeySet } from "../../../src/platform/security/key-set.ts";
import type { KeySet } from "../../../src/platform/security/key-set.ts";
import { Secrets } from "../../../src/platform/security/secrets.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { NodeKeys } from "../../../src/service/directory/node-keys.ts";
import type { KeyAnswer } from "../../../src/service/peers/key-exchange.ts";
import { KeyKeeper } from "../../../src/service/peers/key-keeper.ts";
import { membersOf } from "../../../src/service/peers/members.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { Driver } from "../core/driver.ts";

/** The real core, keepers and files; the network and corosync are left to test/lab/keys.test.ts. */

const base = mkdtempSync(join(tmpdir(), "muster-rotation-"));
after(() => rmSync(base, { recursive: true, force: true }));

interface Node {
  readonly keys: NodeKeys;
  readonly secrets: Secrets;
  readonly keeper: KeyKeeper;
}

class Cluster {
  readonly driver = Driver.started(3, true);
  readonly nodes = new Map<number, Node>();
  /** The last state of each node that is in no view. */
  readonly stale = new Map<number, ClusterState>();
  readonly forged = new Map<number, KeySet>();
  /** How long a node takes to answer. */
  readonly delaysMs = new Map<number, number>();

  static async create(): Promise<Cluster> {
    const cluster = new Cluster();
    const keys = await createKeySet("test");
    await Promise.all([1, 2, 3].map((id) => cluster.#add(id, keys)));
    return cluster;
  }

  async #add(id: number, shared: KeySet): Promise<void> {
    const [directory, name] = [mkdtempSync(join(base, "node-")), `node${id}`];
    const host = { node: name, id, tokenMs: 500, apiPort: 1, transferPort: 2 };
    const nodes = [{ id: 1, name: "node1", store: "s" }];
    const configuration = { format: 1, clusterId: "test", clusterName: "test", nodes, host } as const;
    const { key, request } = await createRequest(name);
    const authority = { certificate: shared.authority, key: shared.authorityKey };
    const members = membersOf(this.driver.state);
    writeMembership(directory, configuration, {
      members: { tokenMs: 500, nodes: members },
      keys: shared,
      certificate: await certify(authority, "test", request, name, [`10.0.0.${id}`]),
      certificateKey: key,
      initialStore: null,
    });
    const keys = new NodeKeys(directory, configuration, host);
    const secrets = new Secrets(keys.stored, "test");
    const keeper = new KeyKeeper({
      self: { id, name },
      clusterId: "test",
      keys,
      secrets,
      engine: { members, stageKey: () => undefined, activateKey: async () => undefined },
      ask: async (peer, limitMs) => ((this.delaysMs.get(peer.id) ?? 0) > limitMs ? null : this.ask(id, peer.id)),
      state: () => this.stale.get(id) ?? this.driver.state,
      isActive: () => !this.stale.has(id),
      read: async () => undefined,
      record: async (step) => this.driver.do({ verb: "keys.record", step }),
      resealFiles: async () => undefined,
      log: () => undefined,
    });
    this.nodes.set(id, { keys, secrets, keeper });
  }

  node(id: number): Node {
    return this.nodes.get(id)!;
  }

  async ask(from: number, to: number): Promise<KeyAnswer> {
    if (this.forged.has(to)) return { current: this.forged.get(to)!, next: null };
    return this.node(to)
      .keeper.offerTo(this.node(from).keys.machine)
      .catch((error: MusterError) => (error.code === "MUSTER_UNAUTHORIZED" ? "refused" : null));
  }

  down(id: number): void {
    this.stale.set(id, core.restore(core.snapshot(this.driver.state)));
    this.driver.down(id);
  }

  /** Lets only these nodes work. */
  async run(ids: readonly number[], isDone: () => boolean): Promise<void> {
    const deadlineMs = monotonicMs() + PATIENCE_MS;
    for (; !isDone(); await sleep(2)) {
      assert.ok(monotonicMs() < deadlineMs, JSON.stringify(core.keyRotation(this.driver.state)));
      for (const id of ids) this.node(id).keeper.tick(monotonicMs());
    }
  }

  identify(): Promise<void> {
    return this.run([1, 2, 3], () =>
      membersOf(this.driver.state).every(({ machine: fingerprint }) => fingerprint !== undefined),
    );
  }

  get phase(): string {
    return core.describeKeys(this.driver.state).phase;
  }
}

const ROTATE = { verb: "cluster.rotateKeys" } as const;

for (const phase of ["distributing", "switching", "retiring"])
  test(`a rotation continues when the orderer is lost while it is ${phase}`, async () => {
    const cluster = await Cluster.create();
    const { driver } = cluster;
    driver.refused(ROTATE, "MUSTER_KEYS_UNAVAILABLE");
    await cluster.identify();
    const before = cluster.node(2).secrets.seal("hunter2");
    driver.do({ verb: "node.set", node: "node2", properties: { FenceParameters: [`password=${before}`] } });
    const key = `${JOIN_TOKENS_PREFIX}a`;
    driver.do({
      verb: "database.batch",
      operations: [{ operation: "set", key, value: { type: "string", value: "" } }],
    });
    driver.do(ROTATE);
    await cluster.run([1, 2, 3], () => cluster.phase === phase);
    cluster.down(1);
    assert.match(driver.do(ROTATE).outcome?.note ?? "", /already under way/);
    assert.match(JSON.stringify(core.describeHealth(driver.state, null)), /rotation of keys is not complete/);
    await cluster.run([2, 3], () => cluster.phase === "done");
    await cluster.node(1).keeper.start();
    const { current } = cluster.node(2).keys;
    assert.ok(current.generation > 0);
    for (const id of [1, 3]) assert.deepEqual(cluster.node(id).keys.current, current);
    assert.deepEqual(cluster.node(2).keys.wire(), [Buffer.from(current.key, "hex")], "only the new key is accepted");
    assert.deepEqual(core.sealedValues(driver.state), [
      new Secrets(Buffer.from(current.key, "hex"), "test").seal("hunter2"),
    ]);
    assert.equal(cluster.node(2).secrets.open(before), "hunter2", "as in an old backup");
    assert.equal(driver.state.tables.keys.has(key), false, "join tokens expire");
  });

test("a removed node gets no keys, also from a node that still lists it, and cannot hand out its own", async () => {
  const cluster = await Cluster.create();
  const { driver } = cluster;
  await cluster.identify();
  driver.do(ROTATE);
  await cluster.run([1, 2, 3], () => cluster.node(3).keys.next !== null);
  const known = cluster.node(3).keys.next!.keys;
  cluster.down(2);
  cluster.down(3);
  const removal = driver.do({ verb: "node.evict", node: "node3", force: true });
  assert.equal(core.describeKeys(driver.state).rotation, 2, "the removal begins a rotation");
  assert.match(removal.outcome?.note ?? "", /keys are being replaced/);
  await cluster.run([1], () => cluster.phase === "done");
  const { current } = cluster.node(1).keys;
  assert.notEqual(current.key, known.key, "the rotation began again");
  assert.deepEqual(core.describeKeys(driver.state).behind, ["node2"]);
  assert.equal(await cluster.ask(3, 1), "refused");

  const before = cluster.node(3).keys.current;
  cluster.forged.set(3, await createKeySet("test", { generation: 99, machines: [], before }));
  await assert.rejects(cluster.node(2).keeper.start(), { code: "MUSTER_KEYS_UNAVAILABLE" });
  cluster.delaysMs.set(1, 2_000);
  await assert.rejects(cluster.node(2).keeper.start(), { code: "MUSTER_KEYS_UNAVAILABLE" }, "a slow node is heard");
  cluster.delaysMs.clear();
  const forged = cluster.forged.get(3)!;
  cluster.forged.clear();
  await cluster.node(2).keeper.start();
  assert.deepEqual(cluster.node(2).keys.current, current);
  assert.equal(await cluster.ask(3, 2), null);
  cluster.forged.set(3, forged);
  await cluster.node(2).keeper.start();
  assert.deepEqual(cluster.node(2).keys.current, current);
});

test("a forced removal that keeps the keys is a reminder, and no fault, until a rotation follows", async () => {
  const cluster = await Cluster.create();
  const { driver } = cluster;
  const reminders = (): unknown => core.describeHealth(driver.state, null).maintenance?.map(({ command }) => command);
  await cluster.identify();
  cluster.down(3);
  assert.deepEqual(reminders(), []);
  driver.do({ verb: "node.evict", node: "node3", force: true, keepKeys: true });
  assert.deepEqual(reminders(), ["muster cluster rotate-keys"]);
  assert.deepEqual(core.describeHealth(driver.state, null).broken, []);
  driver.do(ROTATE);
  await cluster.run([1, 2], () => cluster.phase === "done");
  assert.deepEqual(reminders(), []);

  const local = Driver.started(3);
  local.down(3);
  local.do({ verb: "node.evict", node: "node3", force: true });
  assert.deepEqual(core.describeHealth(local.state, null).maintenance, [], "a cluster on one machine cannot rotate");
});

test("a drained node that is down is not removed without a decision about the keys", async () => {
  const cluster = await Cluster.create();
  const { driver } = cluster;
  const check = (more: object) => () =>
    checkCommand(driver.state, { verb: "node.evict", node: "node3", ...more }, { isGated: true });
  await cluster.identify();
  driver.do({ verb: "node.pause", node: "node3" });
  assert.doesNotThrow(check({}));
  cluster.down(3);
  assert.throws(check({}), /cannot delete the cluster's keys/);
  assert.doesNotThrow(check({ force: true }));
  assert.doesNotThrow(check({ keepKeys: true }));
});

test("the cluster's own address gets into the certificate of a node", async () => {
  const cluster = await Cluster.create();
  const has = (): boolean =>
    new X509Certificate(cluster.node(1).keys.identity.certificate).checkIP("10.0.0.50") !== undefined;
  cluster.driver.do({ verb: "group.create", name: "core", properties: { GroupType: GroupType.CoreCluster } });
  const address = { type: "IP Address", privateProperties: { Address: "10.0.0.50" }, force: true };
  cluster.driver.do({ verb: "resource.create", name: "own", group: "core", ...address });
  assert.equal(has(), false);
  await cluster.run([1], has);
});
