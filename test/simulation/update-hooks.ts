import { describeGroups, describeLatestUpdate, describeNodes, runningUpdate } from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { Command } from "../../src/model/inputs.ts";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import type { UpdateRunView } from "../../src/model/updates/records.ts";
import { createAddress, createProgram } from "./administrator.ts";
import { BrokenInvariant } from "./checker.ts";
import { askAnyNode, shutDown } from "./cluster-hooks.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import { COPIES } from "./replicated-disk.ts";
import type { RunHooks } from "./run.ts";
import { mustServe } from "./settled.ts";
import { giveDisk } from "./shared-disks.ts";
import { UpdatedHosts } from "./updated-hosts.ts";
import type { World } from "./world.ts";

/**
 * Update runs in whole clusters. While faults occur, runs are started, stopped and disturbed. Afterwards the run in
 * progress must finish, and one more must update every node without an outage.
 */

const ROLES = ["store", "web", "mail"] as const;
/** The only node that administrators pause, so that each other paused node is the work of a run. */
const BY_HAND = "n2";
const RUN_LIMIT_MS = 150_000;

function firstCommands(world: World, hasDisk: boolean): Command[] {
  return [
    { verb: "cluster.set", properties: { QuarantineThreshold: 0 } },
    ...ROLES.flatMap((name, at): Command[] => [
      { verb: "group.create", name, properties: { FailoverThreshold: 100 } },
      { ...createAddress(name), privateProperties: { Address: `127.0.0.${100 + at}` } },
      { ...createProgram(name, {}), checkpoints: [] },
    ]),
    ...(hasDisk
      ? [
          { verb: "disk.create", name: "drbd disk", copies: COPIES } as const,
          ...giveDisk(world.random, "store", "drbd"),
        ]
      : []
    ).filter(({ verb }) => verb !== "disk.add"),
    ...ROLES.map((group): Command => ({ verb: "group.online", group })),
  ];
}

function options({ random }: World): PropertyBag {
  return random.pick<PropertyBag>([
    {},
    {},
    { MaxFailedNodes: 9, MaxRetriesPerNode: 0 },
    { PreUpdateScript: "/pre", PostUpdateScript: "/post", FailbackMode: random.integer(0, 2) },
    { StopAfter: 6_000, WarnAfter: 3_000 },
    { Reboot: 2, RequireAllNodesOnline: random.integer(0, 1) },
    { AllowDowntime: 1 },
  ]);
}

function disturb(world: World, cluster: SimulatedCluster, hosts: UpdatedHosts): void {
  const { random, scheduler } = world;
  const [slot, draw] = [random.pick(world.slots), random.next()];
  const ask = (command: Command): void => cluster.command(slot.node, command);
  const state = cluster.nodes.get(slot.node)?.stateMachine.state;
  const paused = draw < 0.16 && state && describeNodes(state).find((node) => node.state === "Paused");
  if (draw < 0.1) ask({ verb: random.chance(0.9) ? "update.run" : "update.scan", properties: options(world) });
  else if (draw < 0.102) ask({ verb: "update.stop" });
  else if (draw < 0.11) hosts.available++;
  else if (draw < 0.112) cluster.monitors.get(slot.node)?.failOne();
  else if (draw < 0.114) shutDown(world, cluster, slot);
  else if (draw < 0.116) ask({ verb: "node.pause", node: BY_HAND, drain: true });
  else if (draw < 0.122 && paused) ask({ verb: "node.resume", node: paused.name });
  else if (draw < 0.14) ask({ verb: "group.move", group: random.pick(ROLES), node: `n${slot.node}` });
  else if (draw < 0.142) {
    ask({ verb: "cluster.hold" });
    scheduler.after(random.integer(200, 2_000), () => askAnyNode(world, cluster, [{ verb: "cluster.release" }]));
  } else if (draw < 0.16 && paused) {
    // Random faults seldom hit the node that has its turn.
    const busy = world.slots[paused.id - 1]!;
    world.crash(busy);
    scheduler.after(random.integer(100, 3_000), () => world.start(busy));
  }
}

/** After each look, on every node: a run pauses one node at most, and none when it is over. */
function watchPauses(world: World, cluster: SimulatedCluster): void {
  world.scheduler.after(100, () => watchPauses(world, cluster));
  for (const { stateMachine } of cluster.nodes.values()) {
    const { nodes, nodeUpdates } = stateMachine.state.tables;
    const paused = nodes.keys().filter((key) => nodes.get(key)!.paused && nodes.get(key)!.name !== BY_HAND);
    if (paused.length > (runningUpdate(stateMachine.state) === null ? 0 : 1))
      throw new BrokenInvariant(`the nodes ${paused.join(", ")} are paused, and no run accounts for that`);
    for (const key of nodeUpdates.keys()) world.coverage.count(`update: phase ${nodeUpdates.get(key)!.phase}`);
  }
}

const stateOf = (cluster: SimulatedCluster): ClusterState => cluster.nodes.get(1)!.stateMachine.state;

/** Until no run is in progress and all nodes are back. @param watch sees the state of a node that is in a view */
function finishRun(
  world: World,
  cluster: SimulatedCluster,
  watch?: (state: ClusterState) => void,
): UpdateRunView | null {
  const untilMs = world.scheduler.nowMs + RUN_LIMIT_MS;
  world.runUntil(world.scheduler.nowMs + 1_000);
  for (;;) {
    const active = world.slots.filter(({ process }) => process?.status.phase === "active");
    const states = active.map(({ node }) => cluster.nodes.get(node)!.stateMachine.state);
    if (watch !== undefined) states.forEach(watch);
    const run = (): UpdateRunView | null => describeLatestUpdate(stateOf(cluster), 0);
    if (active.length === world.slots.length && states.every((state) => runningUpdate(state) === null)) return run();
    if (world.scheduler.nowMs > untilMs) throw new BrokenInvariant(`a run does not finish: ${summary(run())}`);
    world.runUntil(world.scheduler.nowMs + 200);
  }
}

function summary(run: UpdateRunView | null): string {
  const nodes = run?.nodes.map(({ name, phase, waitsFor, note }) => `${name} ${phase} ${waitsFor ?? note}`);
  return `${run?.result} ${nodes?.join("; ")}`;
}

function heal(world: World, cluster: SimulatedCluster): void {
  for (const monitor of cluster.monitors.values()) monitor.becomeHealthy();
  const online = ROLES.map((group): Command => ({ verb: "group.online", group }));
  // A hold may have refused this at first. A disk that is never started is never synchronized.
  const move = { verb: "resource.move", resource: "drbd disk", group: "store" } as const;
  askAnyNode(world, cluster, [{ verb: "cluster.release" }, move, ...online]);
}

/** Without faults, a run updates every node, each role always has a node that is up, and none moves more than twice. */
function mustUpdateAll(world: World, cluster: SimulatedCluster, hosts: UpdatedHosts): void {
  const owners = new Map<string, string[]>();
  const watch = (state: ClusterState): void => {
    if (state !== stateOf(cluster)) return;
    const nodes = describeNodes(state);
    for (const { name, ownerNode } of describeGroups(state).filter((role) => role.wantedState === "Online")) {
      const owner = nodes.find((node) => node.name === ownerNode);
      if (owner === undefined || owner.state === "Down") throw new BrokenInvariant(`the role ${name} has no node`);
      const before = owners.get(name) ?? [];
      if (before.at(-1) !== owner.name) owners.set(name, [...before, owner.name]);
      if (owners.get(name)!.length > 3) throw new BrokenInvariant(`${name} moved too often: ${owners.get(name)}`);
    }
  };
  hosts.available++;
  const properties = { MaxRetriesPerNode: 64 };
  askAnyNode(world, cluster, [{ verb: "update.run", properties }]);
  let run = finishRun(world, cluster, watch);
  if (run?.options["MaxRetriesPerNode"] !== 64) throw new BrokenInvariant(`the last run was refused: ${summary(run)}`);
  if (run?.nodes.some(({ note }) => note.includes("would lose its quorum")) === true) {
    // Only a fixed number of votes can depend on one node.
    if (world.mode.dynamicQuorum) throw new BrokenInvariant(`a run fears for the quorum: ${summary(run)}`);
    world.coverage.count("update: refused for the quorum");
    askAnyNode(world, cluster, [{ verb: "update.run", properties: { ...properties, AllowDowntime: 1 } }]);
    run = finishRun(world, cluster);
  }
  if (run?.status !== "succeeded") throw new BrokenInvariant(`a run without faults has failed: ${summary(run)}`);
  if (hosts.hosts.some(({ installed, needs }) => installed !== hosts.available || needs !== null))
    throw new BrokenInvariant("a run has succeeded, and a machine is not up to date");
  if (hosts.hosts.some(({ hasNoout }) => hasNoout)) throw new BrokenInvariant("noout is still set after the last run");
  world.coverage.count("update: all nodes are up to date in the end");
}

export function updateHooks(clusterOf: (world: World) => SimulatedCluster): RunHooks {
  let hosts: UpdatedHosts;
  return {
    begin: (world) => {
      const cluster = clusterOf(world);
      hosts = new UpdatedHosts(world, cluster);
      hosts.errorChance = world.random.pick([0, 0, 0.03, 0.2]);
      hosts.hasCeph = world.random.chance(0.4);
      const hasDisk = world.random.chance(0.4);
      if (hasDisk) cluster.host.disks.replicate();
      const ask = (): void => {
        if (!world.isCalm && !askAnyNode(world, cluster, firstCommands(world, hasDisk)))
          world.scheduler.after(200, ask);
      };
      world.scheduler.after(400, ask);
      watchPauses(world, cluster);
    },
    isLoadLight: true,
    faultPacesMs: [1_500, 4_000, 12_000],
    settleMs: 5_000,
    disturb: (world) => disturb(world, clusterOf(world), hosts),
    calm: (world) => {
      [hosts.isIdle, hosts.errorChance] = [true, 0];
      for (const atMs of [3_000, 6_000]) world.scheduler.after(atMs, () => heal(world, clusterOf(world)));
    },
    settled: (world) => {
      const cluster = clusterOf(world);
      heal(world, cluster);
      if (cluster.host.disks.mayNeedHelp) return;
      hosts.isIdle = false;
      // Time limits follow the wall clock, and validation fails with clocks that are hours apart.
      for (const slot of world.slots) slot.wallOffsetMs %= 5_000;
      world.network.hasPartialMemberships = false;
      const run = finishRun(world, cluster);
      if (run !== null) world.coverage.count(`update: a disturbed run has ${run.status}`);
      askAnyNode(world, cluster, [{ verb: "node.resume", node: BY_HAND }]);
      heal(world, cluster);
      world.runUntil(world.scheduler.nowMs + 4_000);
      // Fetches that take seconds are a fault too: two in a row outlast a permit, which stops the node's roles.
      world.network.fetchDelayMaxMs = 20;
      mustUpdateAll(world, cluster, hosts);
      mustServe(world, cluster);
    },
  };
}
