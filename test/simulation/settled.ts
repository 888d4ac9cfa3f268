import {
  clusterHold,
  describeAffinityRules,
  describeGroup,
  describeGroups,
  describeRoles,
  explainGroup,
  whatIf,
  witnessState,
} from "../../src/core/index.ts";
import type { ClusterState } from "../../src/core/index.ts";
import type { GroupRecord } from "../../src/model/objects.ts";
import type { GroupView } from "../../src/model/views.ts";
import { BrokenInvariant } from "./checker.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import { carriersOf, isOfPrimary, isServed, mayHost } from "./rules.ts";
import type { World } from "./world.ts";

/** What must hold once everything has been healthy for a while. */

/**
 * Every role that is set to online is online on one node, and runs there and nowhere else; or a rule explains why not.
 */
export function mustServe(world: World, cluster: SimulatedCluster): void {
  const { state } = cluster.nodes.get(1)!.stateMachine;
  for (const view of describeGroups(state)) {
    const wanted = view.wantedState === "Online" ? "Online" : "Offline";
    if (view.state === wanted) continue;
    const problem = wanted === "Offline" ? "nobody wants it" : whyItShouldServe(state, view);
    if (problem === null) world.coverage.count(`in the end: ${view.reason.rule}`);
    else
      throw new BrokenInvariant(
        `the role ${view.name} shall be ${wanted} and is ${view.state} on ${view.ownerNode}, ${problem}: ` +
          `${view.reason.rule}: ${view.reason.text}`,
      );
  }
  runsAsReported(state, cluster);
}

/** null = it is rightly not online. */
function whyItShouldServe(state: ClusterState, view: GroupView): string | null {
  const group = state.tables.groups.get(view.id)!;
  const here = state.tables.nodeRuntime
    .keys()
    .map(Number)
    .filter((node) => mayHost(state, group, node));
  // It waits for an instance, which has its own reason.
  if (isOfPrimary(group) && state.nodeIds().every((node) => !isServed(state, group, node))) return null;
  // What was asked for in the trouble may be carried out only after the last repair.
  if (view.properties["OnHold"] === 1 || clusterHold(state) !== null) return null;
  switch (view.reason.rule) {
    case "by hand":
      return group.properties["Priority"] === 0 ||
        group.properties["ColdStartSetting"] === 1 ||
        state.tables.cluster.get("-")?.properties["IgnorePersistentStateOnStartup"] === 1
        ? null
        : "but nothing says that it is started by hand";
    case "start order":
      return waitsRightly(state, group) ? null : "but everything it waits for is online";
    case "waiting":
    case "preempted":
      return here.length === 0 ? null : `but n${here.join(", n")} may host it`;
    default:
      return "and no rule says so";
  }
}

/** Whether a role or a member of a set that comes before it is not online. A set may ask for more than that. */
function waitsRightly(state: ClusterState, group: GroupRecord): boolean {
  const { groupSets, groupRuntime, groups } = state.tables;
  const sets = groupSets.keys().map((key) => groupSets.get(key)!);
  const own = sets.find((set) => set.groups.includes(group.id));
  const names = [
    ...(group.startsAfter ?? []),
    ...(own?.startsAfter ?? []),
    ...sets.filter((set) => set.properties["IsGlobal"] === 1 && set !== own).map((set) => set.id),
  ];
  const providers = names.flatMap((id) => groupSets.get(id)?.groups ?? [id]);
  return providers.some((id) => groups.has(id) && groupRuntime.get(id)?.announced !== "Online");
}

function runsAsReported(state: ClusterState, cluster: SimulatedCluster): void {
  const running = cluster.host.running();
  const owners = new Map(
    describeGroups(state).flatMap((group) => group.resources.map((resource) => [resource, group] as const)),
  );
  for (const copy of running) {
    const group = owners.get(copy.resource);
    if (group === undefined || group.ownerNode !== `n${copy.node}` || group.state !== "Online")
      throw new BrokenInvariant(
        `${copy.resource} runs on node ${copy.node}, but ` +
          `${group === undefined ? "it was deleted" : `its role is ${group.state} on ${group.ownerNode}`}`,
      );
  }
  for (const [resource, group] of owners) {
    if (group.state === "Online" && !running.some((copy) => copy.resource === resource))
      throw new BrokenInvariant(`${resource} shall run on ${group.ownerNode} and does not`);
  }
}

/** A node is lost, and what comes of it is what was foretold. */
export function lossIsAsForetold(world: World, cluster: SimulatedCluster): void {
  const lost = world.random.pick(world.slots);
  const witness = world.slots.find((slot) => slot !== lost)!;
  const stateNow = (): ClusterState => cluster.nodes.get(witness.node)!.stateMachine.state;
  // The random choice is made again in every view.
  const before = describeRoles(stateNow());
  const plan = whatIf(stateNow(), [{ what: "nodeDown", node: `n${lost.node}` }]);
  const isWitnessInDoubt =
    witnessState(stateNow())?.state !== "online" && (witness.process?.weights[0]?.witness?.votes ?? 0) > 0;
  world.trace.add(
    world.scheduler.nowMs,
    lost.node,
    "foretold",
    JSON.stringify({ stopped: plan.stopped, groups: plan.groups }),
  );
  world.crash(lost);
  world.runUntil(world.scheduler.nowMs + 8_000);
  const isActive = witness.process?.status.phase === "active";
  // A witness that was last found failed may have come back; one that was taken out has its vote until the next change.
  if (isActive && plan.stopped && isWitnessInDoubt) return world.start(lost);
  if (isActive === plan.stopped)
    throw new BrokenInvariant(
      `without n${lost.node} the cluster ${isActive ? "goes on" : "stands still"}, but it was foretold to ` +
        `${plan.stopped ? "stop" : "go on"}`,
    );
  world.coverage.count(plan.stopped ? "what if: the cluster stops, as foretold" : "what if: a loss is as foretold");
  if (!plan.stopped && plan.quiet && plan.durationMs < 5_000) {
    // Those that must be together are placed one by one: the first one's place may be drawn by lot, and suit no other.
    const tied = describeAffinityRules(stateNow()).flatMap(({ soft, groups }) => (soft ? [] : groups));
    for (const group of describeRoles(stateNow())) {
      if (tied.includes(group.name)) continue;
      const foretold =
        plan.groups.find((one) => one.group === group.name)?.after ??
        before.find((one) => one.name === group.name)?.state;
      if (foretold !== group.state)
        throw new BrokenInvariant(
          `without n${lost.node} the role ${group.name} is ${group.state} (${group.reason.text}), but ` +
            `${foretold} was foretold`,
        );
    }
  }
  world.start(lost);
}

/** Long enough to notice it, to wait whether it lasts, and to move. */
const ADAPTER_MS = 8_000;

/** It is known to be reached nowhere, so that no node is known to be better for its role. */
function hasAddressOfNoNetwork(state: ClusterState, { id }: GroupView): boolean {
  const addressOf = (resource: string): string =>
    String(state.tables.resources.get(resource)?.privateProperties["Address"]);
  return state.resourceIdsOf(id).some((resource) => addressOf(resource).startsWith("127."));
}

/** The adapter of an owner fails: its role goes where clients reach it, or a rule explains why not. */
export function failedAdapterIsLeft(world: World, cluster: SimulatedCluster): void {
  const stateNow = (): ClusterState => cluster.nodes.get(1)!.stateMachine.state;
  const found = describeGroups(stateNow()).find(
    (view) =>
      view.state === "Online" &&
      !hasAddressOfNoNetwork(stateNow(), view) &&
      carriersOf(stateNow(), stateNow().tables.groups.get(view.id)!, nodeOf(view)).some((id) => id.endsWith("/eth0")),
  );
  // Of two that do not hear each other neither is known to be better.
  if (found === undefined || world.slots.length < 3) return;
  const node = nodeOf(found);
  const { failovers } = explainGroup(stateNow(), found.name);
  if (!cluster.cables.cutOff(node)) return cluster.cables.heal();
  world.runUntil(world.scheduler.nowMs + ADAPTER_MS);
  const state = stateNow();
  const group = state.tables.groups.get(found.id)!;
  const after = describeGroup(state, found.name);
  const others = world.slots.map((slot) => slot.node).filter((other) => other !== node && mayHost(state, group, other));
  // After two such moves in an hour, a fault must last longer than this one does.
  const goes = failovers.threshold > 0 && (found.faultMoves ?? 0) < 2 && others.length > 0;
  if (after.state !== "Online" || (goes && nodeOf(after) === node))
    throw new BrokenInvariant(
      `the adapter of n${node} has failed, and the role ${found.name} is ${after.state} on ${after.ownerNode} ` +
        `(${after.reason.text}), although n${others.join(", n")} may host it`,
    );
  cluster.cables.heal();
  world.runUntil(world.scheduler.nowMs + ADAPTER_MS);
}

function nodeOf({ ownerNode }: GroupView): number {
  return Number(ownerNode?.slice(1));
}
