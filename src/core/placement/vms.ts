import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { vmValue } from "../../model/vms/spec.ts";
import type { StepContext } from "../context/context.ts";
import { nodeNumber } from "../state/cluster-properties.ts";
import { asRunning } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { takesCapacity } from "./capacity.ts";
import type { Obstacle } from "./obstacles.ts";
import type { Criterion } from "./preferences.ts";

/** Placement of virtual machines by what nodes have reported about themselves. Memory is never overcommitted. */

/** Guests are idle most of the time, so a processor counts as full with this many virtual ones. */
const VIRTUAL_PER_PROCESSOR = 4;

interface Size {
  readonly memoryMib: number;
  readonly processors: number;
}

/** The needs of a role's virtual machine; zeros for any other role. */
export function sizeOf(state: ClusterState, group: GroupId): Size {
  const vm = vmOf(state, group);
  if (vm === undefined) return { memoryMib: 0, processors: 0 };
  const values = asRunning(state, vm).privateProperties;
  return { memoryMib: Number(vmValue(values, "Memory")), processors: Number(vmValue(values, "Processors")) };
}

function sumOf(state: ClusterState, groups: Iterable<GroupId>): Size {
  const sizes = [...groups].map((id) => sizeOf(state, id));
  const add = (key: keyof Size): number => sizes.reduce((sum, size) => sum + size[key], 0);
  return { memoryMib: add("memoryMib"), processors: add("processors") };
}

/** The capacity used by the node's other VMs. One that is moving counts on both nodes. */
function takenOn(context: StepContext, node: NodeId, party: readonly GroupRecord[]): Size {
  const { state } = context;
  const there = new Set([...state.groupIdsOwnedBy(node), ...state.groupIdsMovingTo(node)]);
  for (const { id } of party) there.delete(id);
  return sumOf(
    state,
    [...there].filter((id) => takesCapacity(context, id)),
  );
}

/** The node's capacity for guests; null = not reported. */
function spaceOn(state: ClusterState, node: NodeId): Size | null {
  const report = state.tables.loads.get(String(node));
  if (report === undefined) return null;
  const memoryMib = Math.max(0, report.memoryMib - nodeNumber(state, node, "MemoryReserve"));
  return { memoryMib, processors: report.processors };
}

function neededBy({ state }: StepContext, party: readonly GroupRecord[]): Size | null {
  const needed =
    state.tables.loads.size === 0
      ? null
      : sumOf(
          state,
          party.map(({ id }) => id),
        );
  return needed?.memoryMib === 0 ? null : needed;
}

/** MiB that would have to be freed for the VMs among these roles; 0 or less = they fit. */
export function lackingMemory(context: StepContext, party: readonly GroupRecord[], node: NodeId): number {
  const needed = neededBy(context, party);
  const space = spaceOn(context.state, node);
  if (needed === null || space === null) return 0;
  return needed.memoryMib + takenOn(context, node, party).memoryMib - space.memoryMib;
}

export function sizeObstacle(context: StepContext, party: readonly GroupRecord[], node: NodeId): Obstacle | null {
  const needed = neededBy(context, party);
  const space = spaceOn(context.state, node);
  if (needed === null || space === null) return null;
  const processors = Math.max(...party.map(({ id }) => sizeOf(context.state, id).processors));
  if (processors > space.processors)
    return { code: "tooSmall", text: `has ${space.processors} of the ${processors} processors that the guest needs` };
  const lacking = lackingMemory(context, party, node);
  if (lacking <= 0) return null;
  const free = Math.max(0, needed.memoryMib - lacking);
  return { code: "room", text: `has ${free} MiB of memory left for guests, and ${needed.memoryMib} MiB are needed` };
}

/** The node whose scarcer resource would be least used. Nothing for other roles, or while a node has not reported. */
export function bySize(context: StepContext, party: readonly GroupRecord[]): Criterion[] {
  const { state } = context;
  const needed = neededBy(context, party);
  const isUnknown = (node: NodeId): boolean => context.node(node).state === "Up" && spaceOn(state, node) === null;
  if (needed === null || state.nodeIds().some(isUnknown)) return [];
  const shares = new Map<NodeId, readonly [number, number]>();
  const sharesOn = (node: NodeId): readonly [number, number] => {
    if (shares.has(node)) return shares.get(node)!;
    const taken = takenOn(context, node, party);
    const space = spaceOn(state, node);
    const percent = (key: keyof Size, factor: number): number =>
      Math.ceil((100 * (taken[key] + needed[key])) / Math.max(1, factor * (space?.[key] ?? 0)));
    shares.set(node, [percent("memoryMib", 1), percent("processors", VIRTUAL_PER_PROCESSOR)]);
    return shares.get(node)!;
  };
  const explain = (node: NodeId): string =>
    `guests would take ${sharesOn(node)[0]} % of its memory and ${sharesOn(node)[1]} % of its processors`;
  return [{ value: (node) => Math.max(...sharesOn(node)), better: explain, worse: explain }];
}
