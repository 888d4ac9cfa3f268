import type { ResourceRecord } from "../../model/objects.ts";
import { changeEffectOf, needsRestart, objectsOf } from "../../model/properties/changes.ts";
import type { PrivateProperty, PropertyBag } from "../../model/properties/definition.ts";
import { readObjects, withRenamedOwners } from "../../model/properties/list-objects.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { allProviders } from "./dependency.ts";
import { typeNamed } from "./resolve.ts";
import type { ClusterState } from "./state.ts";

/**
 * The values that a running resource was started with. Only those that were changed since are recorded, in its row:
 * for all others the configuration has them.
 */

/** For a resource that runs: the values of its start that differ from the configuration. */
export function staleValuesOf(state: ClusterState, resource: ResourceRecord): PropertyBag {
  const row = state.tables.resourceRuntime.get(resource.id);
  if (row?.startedWith === undefined || row.state === "Offline" || row.state === "Failed") return {};
  return differing(state, row.startedWith, resource, (name) => name in row.startedWith!);
}

/** The start values to record when a command has turned `before` into `after`. */
export function startedWithAfter(state: ClusterState, before: ResourceRecord, after: ResourceRecord): PropertyBag {
  const running = withRenamedObjects(state, asRunning(state, before), after);
  const applied = readersOf(after.type).withLiveValues?.(running, after.privateProperties) ?? running;
  return differing(state, applied, after, () => true);
}

/** The values of `running`. The options of an object stay in force when it is renamed, so they get its new name. */
function withRenamedObjects(state: ClusterState, running: ResourceRecord, after: ResourceRecord): PropertyBag {
  const values = { ...running.privateProperties };
  for (const property of typeNamed(state, after.type)?.privateProperties ?? []) {
    const list = objectsOf(property);
    const { options = "", identity = "" } = list ?? {};
    if (list === undefined || values[options] === undefined) continue;
    const objectsIn = ({ privateProperties }: ResourceRecord) =>
      readObjects(property.name, list, (privateProperties[property.name] ?? []) as readonly string[]);
    const former = new Map(objectsIn(running).map((one) => [one.values[identity], one]));
    const names = objectsIn(after).flatMap(({ name, values: own }) => {
      const then = former.get(own[identity]);
      return then === undefined || then.name === name ? [] : [[then.key, name] as const];
    });
    values[options] = withRenamedOwners(values[options] as readonly string[], new Map(names));
  }
  return values;
}

/**
 * The `formerValues` to record for a change, once its start values have been recorded. They are the earlier values of
 * live properties, which must be set again if the restart fails. Two kinds are kept: lists whose items may need a
 * restart, and single values that were changed while a restart is pending, such as the health check for a new command
 * line.
 */
export function formerValuesAfter(state: ClusterState, before: ResourceRecord, after: ResourceRecord): PropertyBag {
  const recorded = state.tables.resourceRuntime.get(after.id)?.formerValues ?? {};
  const isPending = Object.keys(staleValuesOf(state, after)).length > 0;
  const table: readonly PrivateProperty[] = typeNamed(state, after.type)?.privateProperties ?? [];
  return Object.fromEntries(
    table.flatMap((one) => {
      const isSingle = changeEffectOf(one) === "live" && one.type !== "stringList";
      if (one.readAtStart !== "reported" && !(isPending && isSingle)) return [];
      const then = recorded[one.name] ?? before.privateProperties[one.name] ?? one.default;
      const now = after.privateProperties[one.name] ?? one.default;
      return JSON.stringify(then) === JSON.stringify(now) ? [] : [[one.name, then]];
    }),
  );
}

function differing(
  state: ClusterState,
  running: PropertyBag,
  { type, privateProperties }: ResourceRecord,
  isCompared: (name: string) => boolean,
): PropertyBag {
  return Object.fromEntries(
    (typeNamed(state, type)?.privateProperties ?? [])
      .filter((one) => isCompared(one.name) && needsRestart(one))
      .map((one) => [one, running[one.name] ?? one.default, privateProperties[one.name] ?? one.default] as const)
      .filter(([one, then, now]) => readAtStart(one, then) !== readAtStart(one, now))
      .map(([{ name }, then]) => [name, then]),
  );
}

/** A value as text, without the item that is applied at once. */
function readAtStart({ liveItem }: PrivateProperty, value: unknown): string {
  const hasLiveItem = liveItem !== undefined && Array.isArray(value);
  return JSON.stringify(hasLiveItem ? value.filter((item) => !String(item).startsWith(liveItem)) : value);
}

/** The record with the values that are in force. */
export function asRunning(state: ClusterState, resource: ResourceRecord): ResourceRecord {
  const stale = staleValuesOf(state, resource);
  if (Object.keys(stale).length === 0) return resource;
  return { ...resource, privateProperties: { ...resource.privateProperties, ...stale } };
}

/** The address that the resource depends on, directly or not: the first that is online. null = there is none. */
export function runningAddressOf(state: ClusterState, resource: ResourceRecord): string | null {
  const addresses = allProviders(state, resource).filter((provider) => clientAddressOf(provider) !== null);
  const chosen = addresses.find(({ id }) => state.tables.resourceRuntime.get(id)?.state === "Online") ?? addresses[0];
  return chosen === undefined ? null : clientAddressOf(asRunning(state, chosen));
}
