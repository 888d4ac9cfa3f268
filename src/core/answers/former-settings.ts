import { typedLine } from "../../model/commands/syntax.ts";
import { placeLeftBy } from "../../model/data-places.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { objectsOf } from "../../model/properties/changes.ts";
import type { PrivateProperty, PropertyValue } from "../../model/properties/definition.ts";
import { readObjects } from "../../model/properties/list-objects.ts";
import { mapTexts, withPlainMark } from "../../model/secrets.ts";
import type { FormerSettings } from "../../model/status/restart-pending.ts";
import { sameValue } from "../state/resolve.ts";
import { staleValuesOf } from "../state/started-values.ts";
import type { ClusterState } from "../state/state.ts";
import { shownValues } from "../state/unsorted-values.ts";
import { keptProperties } from "./kept-properties.ts";

/**
 * What brings back the settings that a resource runs with; nothing if it has no others.
 *
 * @param copies the resource in the further instances of its role
 */
export function formerSettingsOf(
  state: ClusterState,
  resource: ResourceRecord,
  copies: readonly ResourceRecord[],
): FormerSettings[] {
  const { table, kept } = keptProperties(state, { verb: "resource.set", resource: resource.id });
  const members = [resource, ...copies].map((one) => {
    const row = state.tables.resourceRuntime.get(one.id);
    return {
      values: { ...row?.formerValues, ...staleValuesOf(state, one) },
      restartFor: row?.replica?.restartFor ?? [],
    };
  });
  const reported = members.flatMap(({ restartFor }) => restartFor);
  const changes = table.flatMap((one: PrivateProperty) => {
    const now = kept[one.name] ?? one.default;
    const recorded = members.find(({ values }) => one.name in values)?.values[one.name] ?? now;
    const then = one.readAtStart === "reported" ? withFormerItems(one, now, recorded, reported) : recorded;
    if (one.onChange === "generated" || sameValue(now, then)) return [];
    const shown = shownValues(state, table, { [one.name]: then })[one.name]!;
    // A hidden secret stands for the stored one, so it brings back only what has not changed.
    const available = [shown, now].flat();
    const isSecret = [then].flat().some((item) => !available.includes(item));
    return [{ name: one.name, shown, isSecret, movesData: placeLeftBy(one, now, then) !== null }];
  });
  if (changes.length === 0) return [];
  const known = changes.filter(({ isSecret }) => !isSecret);
  const privateProperties = mapTexts(
    table,
    Object.fromEntries(known.map(({ name, shown }) => [name, shown])),
    withPlainMark,
  );
  const needsStop = known.some(({ movesData }) => movesData);
  const set = { verb: "resource.set", resource: resource.name, privateProperties } as const;
  const command = known.length === 0 ? null : typedLine({ ...set, ...(needsStop && { dataMoved: true }) }, table);
  const secrets = changes.filter(({ isSecret }) => isSecret).map(({ name }) => `${name} of '${resource.name}'`);
  return [{ command, needsStop, secrets }];
}

/** The present list, with the named items as they were. The others are in force already. */
function withFormerItems(property: PrivateProperty, now: PropertyValue, then: PropertyValue, names: readonly string[]) {
  const pick = (items: PropertyValue, isNamed: boolean): string[] =>
    readObjects(property.name, objectsOf(property)!, items as readonly string[])
      .filter(({ key }) => names.includes(key) === isNamed)
      .map(({ text }) => text);
  return sameValue(pick(now, true), pick(then, true)) ? now : [...pick(now, false), ...pick(then, true)];
}
