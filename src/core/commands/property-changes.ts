import type { Command } from "../../model/commands/index.ts";
import { typedLine } from "../../model/commands/syntax.ts";
import { placeLeftBy } from "../../model/data-places.ts";
import { MusterError } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { changeEffectOf, objectsOf } from "../../model/properties/changes.ts";
import type { PrivateProperty, PropertyValue } from "../../model/properties/definition.ts";
import { hasClientAddress, outlivesRole } from "../../model/resource-types.ts";
import { hideSealed } from "../../model/secrets.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { roleOf } from "../state/instances.ts";
import { findType, groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { resourceWantedOnline } from "../state/wanted.ts";

/**
 * Enforces what properties declare about their changes. Every interface changes them with `resource.set`. Commands
 * that take the data along, such as the move of a guest's disk, have verbs of their own.
 */

/**
 * Refuses a change of a fixed value, and one that separates a role from its data. To be called after the handler.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function refuseUnsafeChanges(state: ClusterState, command: Command): void {
  if (command.verb !== "resource.set") return;
  for (const [id, before] of state.tables.resources.former) {
    const after = state.tables.resources.get(id);
    // An incomplete resource has never run.
    if (before === undefined || after === undefined || before.isIncomplete === true) continue;
    for (const property of findType(state, before.type).privateProperties) {
      const from = before.privateProperties[property.name] ?? property.default;
      const to = after.privateProperties[property.name] ?? property.default;
      if (JSON.stringify(from) !== JSON.stringify(to))
        checkChange(state, before, { property, from, to }, command.dataMoved === true);
    }
  }
}

interface Change {
  readonly property: PrivateProperty;
  readonly from: PropertyValue;
  readonly to: PropertyValue;
}

function checkChange(state: ClusterState, resource: ResourceRecord, change: Change, isMoved: boolean): void {
  const { property, from, to } = change;
  const { name: field } = property;
  const refusal = (problem: string, next: string): MusterError =>
    new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem: hideSealed(problem), next: hideSealed(next) });
  const effect = changeEffectOf(property);
  if (effect === "fixed")
    throw refusal(
      `it was set to ${from} when '${resource.name}' was created, and cannot change`,
      `Keep that value. See: ${muster`resource show ${resource.name}`}`,
    );
  const place = placeLeftBy(property, from, to);
  if (place === null || (field === "MountPoint" && isUnusedDisk(state, resource))) return;
  const group = groupOf(state, resource);
  if (group.name === AVAILABLE_STORAGE) return;
  const role = state.tables.groups.get(roleOf(group))!.name;
  const replicas = state.tables.replicaSets.get(roleOf(group));
  if (field === "Directory" && replicas?.resource === resource.id && replicas.ledger.chosen?.source !== undefined)
    throw refusal(
      `'${resource.name}' has not run since it was created or restored, and could begin with an empty database there`,
      "If it has no data yet, delete the role and create it again. Otherwise start it once: " +
        muster`role start ${role}`,
    );
  const stop = muster`role stop ${role}`;
  const isOnline = resourceWantedOnline(group, resource);
  if (!isMoved) {
    const set = { verb: "resource.set", resource: resource.name, privateProperties: { [field]: to } } as const;
    throw refusal(
      `'${resource.name}' finds its data by ${place}. After the change, it would no longer find them`,
      `${isOnline ? `To move them, first stop the role: ${stop}\n` : ""}` +
        `Only when you have moved the data: ${typedLine({ ...set, dataMoved: true }, [property])}`,
    );
  }
  // Objects in a list can be exchanged while the others serve.
  if (isOnline && objectsOf(property) === undefined)
    throw refusal(
      `'${resource.name}' is set to online, so a copy of its data may lack the latest writes`,
      `Stop the role before you move the data: ${stop}`,
    );
}

/** A disk takes its files along to a new mount point. Only the programs of its role would miss them. */
function isUnusedDisk(state: ClusterState, disk: ResourceRecord): boolean {
  const ids = [disk.group, roleOf(groupOf(state, disk))].flatMap((group) => state.resourceIdsOf(group));
  return ids
    .map((id) => state.tables.resources.get(id)!.type)
    .every((type) => outlivesRole(type) || hasClientAddress(type));
}
