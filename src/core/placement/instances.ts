import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { isOnTrial, standInsFor } from "../state/group-state.ts";
import { isOfPrimary, roleOf } from "../state/instances.ts";
import { WAITING } from "../state/placement-indices.ts";
import type { GroupRow } from "../state/records.ts";
import { instancesInRestartOrder, isReplicaMissing, isReplicaReturning } from "../state/replicas.ts";
import { restartsTogether } from "../state/shared-values.ts";
import { staleValuesOf } from "../state/started-values.ts";
import { resourceWantedOnline, wantsAnything } from "../state/wanted.ts";

/** Where instances of a role may be: never two on one node, and the primary where one of them is. */

interface InstanceObstacle {
  readonly code: "instance" | "noInstance";
  /** The end of a sentence "node X …". */
  readonly text: string;
}

/** The obstacle that the role's other instances cause on a node; null = none. */
export function obstacleOfInstance(context: StepContext, group: GroupRecord, node: NodeId): InstanceObstacle | null {
  if (isOfPrimary(group))
    return hostOf(context, group, node) === undefined ? { code: "noInstance", text: "has no instance of it" } : null;
  const other = instanceOn(context, group, (id, { owner, movingTo }) => {
    return id !== group.id && (owner === node || movingTo === node);
  });
  return other === undefined ? null : { code: "instance", text: "already has an instance of it" };
}

/** The instance with which the primary's own could be on the node: it is there, and stays. */
export function hostOf(context: StepContext, group: GroupRecord, node: NodeId): GroupId | undefined {
  return instanceOn(context, group, (id, { owner, movingTo, reason }) => {
    return owner === node && movingTo === null && reason.rule !== WAITING && !isEnding(context, id);
  });
}

/** A node has at most one instance, so the order of the checks does not matter. */
function instanceOn(
  context: StepContext,
  group: GroupRecord,
  fits: (id: GroupId, row: GroupRow) => boolean,
): GroupId | undefined {
  const role = roleOf(group);
  if (fits(role, context.group(role))) return role;
  let found: GroupId | undefined;
  context.state.placement.instances.some(role, (id) => {
    if (fits(id, context.group(id))) found = id;
    return found !== undefined;
  });
  return found;
}

/**
 * All of the instance that is to be online is. A resource that was added and has not been online yet does not count:
 * the rest of the role works without it.
 */
export function works(context: StepContext, id: GroupId): boolean {
  const group = context.state.tables.groups.get(id);
  if (group === undefined || !wantsAnything(context.state, id)) return false;
  const all = context.resourcesOf(id).map((record) => ({ record, row: context.resource(record.id) }));
  return all.every(
    ({ record, row }) =>
      row.state === "Online" ||
      !resourceWantedOnline(group, record) ||
      isOnTrial(row) ||
      row.waitsFor === "subnet" ||
      (row.state === "Failed" && standInsFor(record, all) !== null),
  );
}

/** The instance leaves its node without moving to another. */
export function isEnding(context: StepContext, group: GroupId): boolean {
  return context.state.tables.preempted.get(group)?.by === group;
}

/** The instance has a node and is not online yet, and nothing has gone wrong there so far. */
export function isStarting(context: StepContext, id: GroupId): boolean {
  const { owner, movingTo, startGate, reason } = context.group(id);
  if (owner === null || movingTo !== null || startGate === "byHand" || reason.rule === WAITING) return false;
  if (!wantsAnything(context.state, id) || context.state.tables.preempted.has(id) || works(context, id)) return false;
  const isOffCourse = (resource: string): boolean =>
    ["Failed", "OfflinePending", "StateUnknown"].includes(context.resource(resource).state);
  return context.node(owner).state === "Up" && !context.state.someResourceOf(id, isOffCourse);
}

/** An administrator has asked for a restart, and it is this instance's turn. */
export function isRestartDue(context: StepContext, group: GroupRecord): boolean {
  return (
    context.state.someResourceOf(group.id, (id) => context.resource(id).isRestarting) && !waitsForTurn(context, group)
  );
}

/** Instances are restarted one after the other, so that the others serve meanwhile, unless a shared value changes. */
export function waitsForTurn(context: StepContext, group: GroupRecord): boolean {
  const instances = instancesInRestartOrder(context.state, roleOf(group));
  if (instances.length === 1 || isOfPrimary(group)) return false;
  if (restartsTogether(context.state, group)) return false;
  const position = instances.indexOf(group.id);
  return instances.some((id, place) => {
    const { owner, reason } = context.group(id);
    if (place === position || owner === null || reason.rule === WAITING || !wantsAnything(context.state, id))
      return false;
    const isRestarting = context.state.someResourceOf(id, (resource) => context.resource(resource).isRestarting);
    if ((isRestarting && place < position) || !works(context, id) || isReplicaReturning(context.state, id)) return true;
    // New settings may be why the other member has not returned. A member that is missing itself has nothing to lose.
    const isMissing = !isRestarting && isReplicaMissing(context.state, id);
    return isMissing && !isReplicaMissing(context.state, group.id) && awaitsNewSettings(context, group.id);
  });
}

function awaitsNewSettings(context: StepContext, instance: GroupId): boolean {
  return context
    .resourcesOf(instance)
    .some(
      (one) =>
        Object.keys(staleValuesOf(context.state, one)).length > 0 ||
        (context.resource(one.id).replica?.restartFor.length ?? 0) > 0,
    );
}
