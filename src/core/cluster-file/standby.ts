import type { ClusterFile } from "../../model/cluster-file/entries.ts";
import { invalid } from "../../model/errors.ts";
import { readAddressMap } from "../../model/networks/address-map.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { MAX_AGE_DEFAULT_MS } from "../../model/standby/pairing.ts";
import { refuseNewPairing } from "../commands/standby.ts";
import { pairingOf } from "../state/pairing.ts";
import type { ClusterState } from "../state/state.ts";
import { changedValues, compact, hasKeys } from "./planner.ts";
import type { Planner } from "./planner.ts";

/** The section `standby`. A file pairs a cluster and changes its settings, but never changes which site serves. */

const DEFAULTS = { map: [] as readonly string[], maxAgeMs: MAX_AGE_DEFAULT_MS, testDays: 0 };

export function standbyEntry(state: ClusterState): ClusterFile["standby"] {
  const { side, map = [], maxAgeMs, testDays, keepIn } = pairingOf(state) ?? {};
  if (side !== "standby") return undefined;
  return compact({
    token: HIDDEN,
    ...changedValues(DEFAULTS, { map, maxAgeMs, testDays }),
    keepIn: keepIn ?? undefined,
  });
}

export function planStandby(planner: Planner): void {
  const { standby: entry } = planner.file;
  if (entry === undefined) return;
  const at = ["standby"];
  const { token, target: _chosenOnce, ...settings } = entry;
  const pairing = pairingOf(planner.state);
  readAddressMap(entry.map);
  if (!pairing?.peer) {
    if (token === undefined || token === HIDDEN)
      throw invalid("token", "this cluster is not paired yet. Create a token at the first site: muster standby token");
    refuseNewPairing(planner.state, "standby");
    return planner.run(at, "standby pair", entry, { lane: "" });
  }
  if (pairing.side !== "standby")
    return planner.warn(at, "This site is not the standby now, so the section is skipped.");
  const changed = changedValues({ ...pairing, keepIn: pairing.keepIn ?? undefined }, { ...DEFAULTS, ...settings });
  if (hasKeys(changed)) planner.run(at, "standby pair", changed, { lane: "" });
}
