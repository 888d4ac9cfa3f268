import { hasUnsortedValues, levelOf, unsortedValues } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { Command } from "../model/inputs.ts";
import type { PlacedValue } from "../model/keys.ts";
import type { Secrets } from "../platform/security/secrets.ts";
import { SORTING_LEVEL } from "./admission/secret-values.ts";
import type { Controller } from "./controllers/contract.ts";

/** Encrypts the values that an earlier release has stored in clear text, once no node can return to that release. */

const CHARACTERS_MAX = 32 * 1024;

/** The next values, as many as fit into one command; null = there is nothing to do. */
export function nextSealing(state: ClusterState, secrets: Secrets): Command | null {
  if (!hasUnsortedValues(state) || levelOf(state) < SORTING_LEVEL) return null;
  const values: PlacedValue[] = [];
  let characters = 0;
  for (const { place, text } of unsortedValues(state)) {
    const sealed = secrets.seal(text);
    characters += place.length + sealed.length;
    if (values.length > 0 && characters > CHARACTERS_MAX) break;
    values.push({ place, text: sealed });
  }
  return { verb: "keys.record", step: { kind: "seal", values } };
}

export function sealingOfFormerValues(secrets: Secrets): Controller {
  return {
    name: "encryption of former values",
    runsOn: "orderer",
    everyMs: 10_000,
    wakesOn: levelOf,
    async reconcile({ state, send, wake }) {
      const command = nextSealing(state, secrets);
      if (command !== null && (await send(command))) wake();
    },
  };
}
