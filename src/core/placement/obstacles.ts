import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { ObstacleCode } from "../../model/reasons.ts";
import type { StepContext } from "../context/context.ts";
import { incompleteDiskOn, whyNoCopy } from "../state/disk-copies.ts";
import { INVENTORY_WAIT_MS } from "../state/limits.ts";
import { awaitsStandby } from "../state/pairing.ts";
import { whyNoCompleteReplica } from "../state/replicas.ts";
import { isClusterStopped } from "../state/shutdown.ts";
import { runsOn } from "../state/unmanaged-copies.ts";
import { cutOffAddress } from "./adapters.ts";
import { affinityOf } from "./affinity.ts";
import type { AffinityView } from "./affinity.ts";
import { obstacleOfInstance } from "./instances.ts";
import { whyNotPrimary } from "./primary.ts";
import { whyNotReadable } from "./replicas.ts";
import { whyNoVolume } from "./volumes.ts";

/** Obstacles for a role on a node, other than capacity and roles that have to move along. */

/** A reason why a node cannot host a group. */
export interface Obstacle {
  readonly code: ObstacleCode;
  /** The end of a sentence "node X …". */
  readonly text: string;
}

/**
 * Roles that hard rules keep in the fault domain of others, on nodes of their own. When one of them has no place left
 * there, all leave it together.
 */
export interface Companions {
  /** The fault domain that all of them are in. */
  readonly home: string;
  /** Most important first; each unit has one node. */
  readonly units: readonly (readonly GroupRecord[])[];
}

/** Roles that go to one node together, with the rules looked up already: one question asks it of many nodes. */
export interface PartyRules {
  readonly groups: readonly GroupRecord[];
  readonly affinities: readonly (AffinityView | null)[];
  /** The roles that leave the fault domain with them; absent = none. */
  readonly companions?: Companions | null;
}

/** @param free see {@link affinityOf} */
export function partyWith(
  context: StepContext,
  groups: readonly GroupRecord[],
  free: ReadonlySet<GroupId> = new Set(groups.map(({ id }) => id)),
): PartyRules {
  return { groups, affinities: groups.map((one) => affinityOf(context, one, free)) };
}

/** Whether the only obstacles are capacity and that the node has just joined. */
export function isOpenTo(context: StepContext, { groups, affinities }: PartyRules, node: NodeId): boolean {
  const now = whyNotNow(context, node);
  return (
    (now === null || isComing(context, node)) &&
    groups.every((one, position) => ownObstacle(context, one, node, affinities[position]!, null) === null)
  );
}

/** The obstacle for the role itself, ignoring capacity. */
export function ownObstacle(
  context: StepContext,
  group: GroupRecord,
  node: NodeId,
  affinity: AffinityView | null,
  now: Obstacle | null,
): Obstacle | null {
  const never = whyNeverOn(context, group, node);
  if (never !== null) return { code: "notPossibleOwner", text: never };
  if (now !== null) return now;
  const stale = incompleteDiskOn(context.state, group, node)?.resource;
  // An owner whose own copy has failed continues with that of its peer.
  if (stale !== undefined && !runsOn(context.state, stale.id, node))
    return { code: "staleCopy", text: `has no complete copy of disk '${stale.name}'` };
  const unmounted = whyNoVolume(context.state, group, node);
  if (unmounted !== null) return { code: "noVolume", text: unmounted };
  const instance = obstacleOfInstance(context, group, node);
  if (instance !== null) return instance;
  const outdated = whyNoCompleteReplica(context.state, group, node);
  if (outdated !== null) return { code: "staleReplica", text: outdated };
  const unreadable = whyNotReadable(context, group, node);
  if (unreadable !== null) return { code: "noInstance", text: unreadable };
  const declines = whyNotPrimary(context, group, node);
  if (declines !== null) return { code: "score", text: declines };
  const cutOff = cutOffAddress(context, group, node);
  if (cutOff !== null) return { code: cutOff.code, text: cutOff.text };
  if (affinity === null || isIgnored(context, group, node)) return null;
  const broken = affinity.broken(node);
  if (broken !== null) return { code: "affinity", text: broken };
  const lacks = affinity.lacks(node);
  return lacks === null ? null : { code: "noInstance", text: lacks };
}

/** An administrator put it there, or sent it, in spite of the rules. */
function isIgnored(context: StepContext, group: GroupRecord, node: NodeId): boolean {
  if (context.state.tables.affinityIgnored.get(group.id)?.node !== node) return false;
  const { owner, movingTo } = context.group(group.id);
  return owner === node || movingTo === node;
}

/** The part of it that is the same for every group. */
export function whyNotNow(context: StepContext, node: NodeId): Obstacle | null {
  const row = context.node(node);
  if (row.state === "Down") return { code: "down", text: "is down" };
  if (row.state === "Joining") return { code: "joining", text: "is joining" };
  if (context.state.tables.nodes.get(String(node))?.paused === true) return { code: "paused", text: "is paused" };
  if (row.leaving) return { code: "stopping", text: "is about to stop" };
  if (isClusterStopped(context.state)) return { code: "stopping", text: "takes no roles while the cluster is stopped" };
  if (awaitsStandby(context.state))
    return { code: "stopping", text: "takes no roles until it is known that the standby was not promoted" };
  if (!row.inventoryKnown) return { code: "notReported", text: "has not yet reported what it runs" };
  return null;
}

/**
 * The node has joined a moment ago and is about to report what it runs. Roles that others must be with, or apart from,
 * wait for that: otherwise the first node to report gets them all.
 */
export function isComing(context: StepContext, node: NodeId): boolean {
  const { reason } = context.node(node);
  return whyNotNow(context, node)?.code === "notReported" && context.now - reason.sinceMs < INVENTORY_WAIT_MS;
}

/** Checks only the configuration: null = the node is a possible owner of every resource. */
export function whyNeverOn(context: StepContext, group: GroupRecord, node: NodeId): string | null {
  if (
    !context.state.someResourceOf(
      group.id,
      (id) => context.state.tables.resources.get(id)?.possibleOwners?.includes(node) === false,
    )
  )
    return whyNoCopy(context.state, group, node);
  for (const resource of context.resourcesOf(group.id)) {
    if (resource.possibleOwners !== null && !resource.possibleOwners.includes(node))
      return `is not a possible owner of resource '${resource.name}'`;
  }
  return whyNoCopy(context.state, group, node);
}
