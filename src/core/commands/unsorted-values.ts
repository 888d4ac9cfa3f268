import { invalid } from "../../model/errors.ts";
import type { PlacedValue } from "../../model/keys.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { isSealed, isStoredSecret, SEALED_PREFIX } from "../../model/secrets.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues, mapUnsorted, mapValuesOf, unsortedValues } from "../state/unsorted-values.ts";
import { NO_REACTION } from "./handler.ts";
import type { Reaction } from "./handler.ts";

/** For a value that only a running resource still has. All that matters is that it differs from the stored one. */
const FORGOTTEN = `${SEALED_PREFIX}former`;

/**
 * Replaces values that an earlier release has stored in clear text. They stay the same, so nothing that runs is
 * affected. A place that was set meanwhile is encrypted already, and is left alone.
 */
export function sealUnsorted(state: ClusterState, values: readonly PlacedValue[]): Reaction {
  if (!Array.isArray(values) || !values.every((one) => typeof one?.text === "string" && isSealed(one.text)))
    throw invalid("step", "encrypted values are required");
  if (!hasUnsortedValues(state)) return NO_REACTION;
  const given = new Map(values.map(({ place, text }) => [place, text]));
  const sealed = new Map<string, string>();
  mapUnsorted(state, ({ place, text }) => {
    if (given.has(place)) sealed.set(text, given.get(place)!);
    return given.get(place) ?? text;
  });
  const { hasUnsortedValues: _done, ...cluster } = state.tables.cluster.get(ONLY)!;
  const isDone = unsortedValues(state).length === 0;
  if (isDone) state.tables.cluster.put(ONLY, cluster);
  return (context) => {
    // The values that a resource was started with must still compare as equal.
    for (const id of state.tables.resources.keys()) {
      const { startedWith, formerValues } = state.tables.resourceRuntime.get(id) ?? {};
      const follow = (bag: PropertyBag): PropertyBag =>
        mapValuesOf(state, state.tables.resources.get(id)!, bag, (text, place) =>
          isSealed(text) || !isStoredSecret(text, place, true)
            ? text
            : (sealed.get(text) ?? (isDone ? FORGOTTEN : text)),
        );
      if (startedWith !== undefined) context.setResource(id, { startedWith: follow(startedWith) });
      if (formerValues !== undefined) context.setResource(id, { formerValues: follow(formerValues) });
    }
    return null;
  };
}
