import type { EventId, GroupId, NodeId } from "../../model/identifiers.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { RestartAction } from "../../model/states.ts";
import type { StepContext } from "../context/context.ts";
import { isOnHold } from "../state/on-hold.ts";
import { sharedVolumes, usersOfVolume } from "../state/volumes.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { callAgain } from "./moving.ts";
import { excuseFailures } from "./node-faults.ts";

/** A failed resource does not wait for its next attempt when the likely cause is repaired. */

/** @param why a clause */
export function startAgain(context: StepContext, resource: ResourceRecord, why: string, cause?: EventId): void {
  const group = context.state.tables.groups.get(resource.group)!;
  const event = context.event("ResourceRestart", {
    node: context.group(group.id).owner,
    group: group.name,
    resource: resource.name,
    text: `Resource '${resource.name}' is being started again: ${why}.`,
    cause: cause ?? context.group(group.id).cause,
  });
  context.setResource(resource.id, {
    state: "Offline",
    restartAtMs: null,
    waitsFor: null,
    reason: context.reason("retry", `It is being started again: ${why}.`),
  });
  context.setGroup(group.id, {
    cause: event,
    reason: context.reason("retry", `'${resource.name}' is being started again: ${why}.`),
  });
  context.touched.add(group.id);
}

/**
 * The storage of a group no longer has a problem, so what has failed meanwhile is started again. This includes the
 * users of a volume that the group serves.
 *
 * @param why a clause
 */
export function storageWorksAgain(context: StepContext, id: GroupId, why: string): void {
  for (const group of groupsOnStorageOf(context, id))
    for (const resource of isOnHold(context.state, group) ? [] : context.resourcesOf(group.id))
      if (context.resource(resource.id).waitsFor === "retry") startAgain(context, resource, why);
}

/** A disk of the group was found full. The programs that write to it have usually failed before that. */
export function storageIsFull(context: StepContext, id: GroupId): void {
  for (const group of groupsOnStorageOf(context, id)) {
    const { owner } = context.group(group.id);
    if (owner !== null) for (const resource of context.resourcesOf(group.id)) excuseFailures(context, resource, owner);
  }
}

function groupsOnStorageOf(context: StepContext, id: GroupId): readonly GroupRecord[] {
  const { state } = context;
  const users = sharedVolumes(state).flatMap(({ group, name }) => (group.id === id ? usersOfVolume(state, name) : []));
  return context.groupsByName([...new Set([id, ...users.map((user) => user.group)])]);
}

/** The settings of a role have changed. What has failed starts again at once, and its pauses begin short again. */
export function retryAfterChange(context: StepContext, id: GroupId): void {
  const group = context.state.tables.groups.get(id);
  if (group === undefined || isOnHold(context.state, group) || context.group(id).movingTo !== null) return;
  for (const resource of context.resourcesOf(id)) {
    const { state, waitsFor } = context.resource(resource.id);
    if (state !== "Failed" || waitsFor === "restart" || !resourceWantedOnline(group, resource)) continue;
    if (numberPropertyOf(resourceProperties, resource.properties, "RestartAction") === RestartAction.DontRestart)
      continue;
    context.setResource(resource.id, { pauseMs: null });
    callAgain(context, id);
    startAgain(context, resource, "the settings of its role have changed");
  }
}

/** The node no longer has a problem with the resource. If it has failed there, it starts again at once. */
export function retryWhenReady(context: StepContext, resource: ResourceRecord, node: NodeId): void {
  const group = context.state.tables.groups.get(resource.group)!;
  if (context.group(group.id).owner !== node || isOnHold(context.state, group)) return;
  if (context.resource(resource.id).waitsFor === "retry")
    startAgain(context, resource, `${context.nodeName(node)} is ready for it`);
}
