import type { EventId, GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { isOnHold } from "../state/on-hold.ts";
import { sharedVolumes, usersOfVolume } from "../state/volumes.ts";

/**
 * A failed resource need not wait for its retry period when the likely cause is repaired. Its failures still count, so
 * that this cannot repeat forever.
 */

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
  const { state } = context;
  const users = sharedVolumes(state).flatMap(({ group, name }) => (group.id === id ? usersOfVolume(state, name) : []));
  for (const group of context.groupsByName([...new Set([id, ...users.map((user) => user.group)])]))
    for (const resource of isOnHold(state, group) ? [] : context.resourcesOf(group.id))
      if (context.resource(resource.id).waitsFor === "retry") startAgain(context, resource, why);
}
