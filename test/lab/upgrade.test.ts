import assert from "node:assert/strict";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { TestContext } from "node:test";
import { leaseParameters } from "../../src/consensus/lease/rules/parameters.ts";
import type { NetworkInterfaceView } from "../../src/model/views.ts";
import { IS_SAMPLE, sampleOf } from "../support/sample.ts";
import type { LabCluster } from "./support/cluster.ts";
import { buildReleases } from "./support/releases.ts";
import type { Releases } from "./support/releases.ts";
import { Rolling } from "./support/rolling.ts";
import { Scene } from "./support/scene.ts";

/** Upgrades from the last recorded release to this tree with a changed rule, a new table and the next level. */

const directory = mkdtempSync(join(tmpdir(), "muster-releases-"));
let releases: Releases;
before(async () => void (releases = await buildReleases(directory)));
after(() => rmSync(directory, { recursive: true, force: true }));

type Installed = Map<string, string>;

function post(cluster: LabCluster, name: string, path: string): Promise<{ readonly note: string | null }> {
  return cluster.api(name).send("POST", `/v1${path}`, { body: {} });
}

/** Pauses a node twice, which only the new rule allows. @returns the refusal; null = none */
async function pauseTwice(cluster: LabCluster, name: string): Promise<string | null> {
  await post(cluster, name, `/nodes/${name}/pause`);
  const refusal = await post(cluster, name, `/nodes/${name}/pause`).then(
    () => null,
    (error: { readonly code: string }) => error.code,
  );
  await post(cluster, name, `/nodes/${name}/resume`);
  return refusal;
}

async function levelOf(cluster: LabCluster, name: string): Promise<unknown> {
  return (await cluster.view(name))?.properties["ClusterFunctionalLevel"];
}

/** n1 runs the new release, n2 and n3 the old one. */
async function checkMixed({ cluster }: Scene): Promise<void> {
  const { level } = releases;
  for (const name of ["n1", "n2"]) {
    assert.equal(await pauseTwice(cluster, name), "MUSTER_NODE_ALREADY_PAUSED");
    assert.equal(await levelOf(cluster, name), level);
    const properties = (await cluster.nodes(name)).map((node) => node.properties);
    assert.deepEqual(
      properties.map((one) => [one["NodeLowestVersion"], one["NodeHighestVersion"], one["Description"]]),
      [level + 1, level, level].map((highest) => [level, highest, name === "n1" ? "upgraded" : ""]),
    );
    await assert.rejects(post(cluster, name, "/cluster/upgrade"), /n2 runs .*; n3 runs /);
  }
  await assert.rejects(post(cluster, "n1", "/cluster/pauses"), {
    code: "MUSTER_LEVEL_TOO_LOW",
    next: /muster cluster upgrade$/,
  });
  assert.match(await cluster.muster("n2", "status"), /UPGRADE: Nodes run different builds: \S+ on n1; \S+ on n2, n3/);
}

async function pullSpareCable({ cluster, lab }: Scene, name: string): Promise<void> {
  const untilAllUp = (areUp: boolean): Promise<void> =>
    cluster.until(`interfaces are ${areUp ? "up" : "not all up"}`, async () => {
      const interfaces = await cluster.api("n2").get<NetworkInterfaceView[]>("/v1/interfaces");
      return interfaces.every(({ state }) => state === "Up") === areUp;
    });
  await untilAllUp(true);
  const { epoch } = (await cluster.view(name))!;
  await lab.cut(name, { network: lab.networks[1]!.name, unplug: true });
  await untilAllUp(false);
  await lab.heal();
  await untilAllUp(true);
  assert.equal((await cluster.view(name))?.epoch, epoch);
}

async function raise({ cluster, names }: Scene): Promise<void> {
  const { level } = releases;
  const { epoch, upgrade } = (await cluster.view("n1"))!;
  assert.equal(upgrade?.command, "muster cluster upgrade");
  assert.match(await cluster.muster("n1", "cluster", "upgrade", "--dry-run"), /functional level/);
  assert.equal(await levelOf(cluster, "n1"), level);
  await cluster.muster("n2", "cluster", "upgrade");
  for (const name of names) assert.equal(await pauseTwice(cluster, name), null);
  for (const name of names) {
    assert.equal((await post(cluster, name, "/cluster/pauses")).note, "n1=2 n2=2 n3=2");
    const view = (await cluster.view(name))!;
    assert.deepEqual([view.properties["ClusterFunctionalLevel"], view.epoch, view.upgrade], [level + 1, epoch, null]);
  }
  await cluster.until("the new core knows what the nodes run on", async () =>
    (await cluster.nodes("n1")).every(({ properties }) => properties["Hypervisor"] === "none"),
  );
}

async function underLoad(context: TestContext, scene: Scene, installed: Installed): Promise<void> {
  const { old, next } = releases;
  const workload = scene.workload();
  workload.start();
  // The role is online when its program has started, which is before that listens. No request may fail from here on.
  await scene.untilServed({ sinceMs: 0 });
  const rolling = new Rolling(scene, installed);
  try {
    await rolling.install("n1", next);
    await checkMixed(scene);
    await pullSpareCable(scene, "n1");
    // To save four restarts, CI takes only one node back.
    const [up, down] = IS_SAMPLE
      ? [["n2"], ["n1"]]
      : [
          ["n2", "n3"],
          ["n3", "n2", "n1"],
        ];
    for (const name of up) await rolling.install(name, next);
    for (const name of down) await rolling.install(name, old);
    for (const name of ["n2", "n3", "n1"]) if (installed.get(name) !== next) await rolling.install(name, next);
    await raise(scene);
  } finally {
    await rolling.stop();
  }
  context.diagnostic(rolling.judge());
  await scene.judge(context, workload);
}

async function joinsAndRestarts(_context: TestContext, scene: Scene, installed: Installed): Promise<void> {
  const { old, next, level } = releases;
  const { cluster, lab } = scene;
  const fileOf = (name: string, ...path: string[]): string => join(lab.host(name).stateDirectory, ...path);
  const wipe = (name: string): void => {
    for (const file of globSync(fileOf(name, "nodes", name, "database.sqlite*"))) rmSync(file);
  };
  const restart = async (name: string, release: string, isWiped = false): Promise<void> => {
    await cluster.try(name, "node", "stop");
    if (isWiped) wipe(name);
    installed.set(name, release);
    await cluster.try(name, "node", "start");
  };
  const coldStart = async (beforeServices?: () => Promise<unknown>): Promise<void> => {
    await lab.powerOffAll();
    await lab.powerOnAll();
    await beforeServices?.();
    await scene.untilWhole();
  };
  installed.set("n3", next);
  await scene.grow("n3");
  await coldStart();
  await restart("n1", next);
  await scene.untilWhole();
  await cluster.muster("n2", "node", "stop");
  await assert.rejects(post(cluster, "n1", "/cluster/upgrade"), /n2 is not up/);
  await restart("n2", next);
  await scene.untilWhole();
  // The past is replayed by the core that decided it.
  await post(cluster, "n1", "/nodes/n1/pause");
  const pausedAt = new Date().toISOString();
  await cluster.muster("n1", "node", "resume", "n1");
  await raise(scene);
  assert.match(await cluster.muster("n1", "why", "n1", "--at", pausedAt), /Paused/);

  installed.set("n4", old);
  const { token } = await cluster.json<{ readonly token: string }>("n1", "node", "token");
  assert.equal((await cluster.refused("n4", "node", "join", token)).code, "MUSTER_VERSION_MISMATCH");
  const tooHigh = new RegExp(`functional level ${level + 1}, and build \\S+ of this node supports only level ${level}`);
  await cluster.muster("n3", "node", "stop");
  installed.set("n3", old);
  assert.match((await cluster.refused("n3", "node", "start")).message, tooHigh);
  // Without its database it has missed the raise. The others began at the old level, so their engines admit it.
  await restart("n3", old, true);
  await cluster.until("n3 says why it stays out", async () => {
    const { stdout, stderr } = await cluster.try("n3", "status");
    return tooHigh.test(`${stdout}${stderr}`.replaceAll(/\s+/g, " "));
  });
  await restart("n3", next);
  await scene.untilWhole();
  // A cluster that was created two levels ago: n3 cannot replay its log, and no node has a state to fetch yet.
  await coldStart(() => {
    wipe("n3");
    const path = fileOf("n3", "cluster.json");
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, "utf8")), level: level - 1 }));
    return cluster.try("n3", "node", "start");
  });
  assert.equal((await post(cluster, "n3", "/cluster/pauses")).note, "n1=2 n2=2 n3=2");
  assert.equal((await cluster.nodes("n3"))[0]!.properties["Description"], "upgraded");
}

/** Cuts off the node while it runs the program without an address. The scene checks that two copies never overlap. */
async function loseOwner(scene: Scene, owner: string, beside?: Promise<unknown>): Promise<void> {
  await Promise.all([scene.lab.cut(owner), beside]);
  await scene.cluster.until(`the program has left ${owner}`, async () => scene.lastBeat.node !== owner);
  await scene.lab.heal();
  await scene.untilWhole();
}

/** A physical node of this release freezes its programs sooner, which the others may rely on only after the raise. */
async function failsOver(_context: TestContext, scene: Scene, installed: Installed): Promise<void> {
  const { cluster } = scene;
  const { freezeWaitMs, physicalFreezeWaitMs } = leaseParameters({ tokenMs: scene.tokenMs });
  const install = async (name: string): Promise<void> => {
    await cluster.muster(name, "node", "stop");
    installed.set(name, releases.next);
    await scene.untilWhole();
  };
  const place = async (owner: string, waitMs: number): Promise<void> => {
    if (scene.lastBeat.node !== owner) await cluster.muster("n1", "role", "move", "batch", "--to", owner);
    await cluster.until(`the program on ${owner} has a wait of ${waitMs} ms`, async () => {
      const { ownerNode, failoverTime } = await cluster.group("n1", "batch");
      return ownerNode === owner && scene.lastBeat.node === owner && failoverTime?.waitMs === waitMs;
    });
  };
  await cluster.muster("n1", "cluster", "set", "QuarantineThreshold=0");
  await install("n1");
  for (const owner of ["n1", "n2"]) {
    await place(owner, freezeWaitMs);
    await loseOwner(scene, owner);
  }
  for (const name of ["n2", "n3"]) await install(name);
  await place("n3", freezeWaitMs);
  // The raise is committed before the loss, after it, or refused.
  await loseOwner(
    scene,
    "n3",
    post(cluster, "n1", "/cluster/upgrade").catch(() => null),
  );
  await cluster.muster("n1", "cluster", "upgrade");
  await place("n2", physicalFreezeWaitMs);
  await loseOwner(scene, "n2");
}

const SCENARIOS = [
  {
    name: "upgrade, downgrade and upgrade under load, with a pulled cable: no node leaves, and no request fails",
    options: { hosts: 3 },
    run: underLoad,
    isSampled: true as const,
  },
  {
    name: "a program never runs twice in failovers between the releases, during the raise, and after it",
    options: { hosts: 3 },
    run: failsOver,
  },
  {
    name: "joins, cold starts and history at both levels; the old release is refused after the raise",
    options: { hosts: 4, nodes: ["n1", "n2"] },
    run: joinsAndRestarts,
  },
];

for (const { name, options, run } of sampleOf(SCENARIOS))
  test(name, (context) => {
    const installed: Installed = new Map();
    const of = (host: string): string => installed.get(host) ?? releases.old;
    return Scene.with({ ...options, releases: { directory, of } }, (scene) => run(context, scene, installed));
  });
