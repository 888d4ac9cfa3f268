import type { HealthLine } from "../../model/health.ts";
import { quoteWord } from "../../model/quote.ts";
import { bridgesOf, carrierOn, hasCarrierElsewhere } from "../state/bridges.ts";
import { machineOf } from "../state/machines.ts";
import { isReadinessChecked } from "../state/readiness-digest.ts";
import { readinessProblem } from "../state/readiness.ts";
import type { ClusterState } from "../state/state.ts";
import { nodeName } from "./describe.ts";

/** For `status`: running guests whose bridge leads nowhere, also if no node is better off. Reads only. */
export function guestsWithoutNetwork(state: ClusterState): HealthLine[] {
  const { groups, groupRuntime, readiness, resourceRuntime } = state.tables;
  if (state.sight !== null || readiness.keys().every((node) => readiness.get(node)!.bridges === undefined)) return [];
  return groups.keys().flatMap((id) => {
    const [machine, owner] = [machineOf(state, id), groupRuntime.get(id)?.owner ?? null];
    if (machine === undefined || owner === null || !isReadinessChecked(machine)) return [];
    if (resourceRuntime.get(machine.id)?.state !== "Online") return [];
    const isCutOff = readinessProblem(state, machine, owner)?.isCutOff === true;
    const works = (one: string): boolean =>
      carrierOn(state, one, owner) ?? !(isCutOff && hasCarrierElsewhere(state, one, owner));
    const bridge = bridgesOf(state, machine).find((one) => !works(one));
    if (bridge === undefined) return [];
    const what = `Clients cannot reach role ${groups.get(id)!.name} through the bridge ${bridge}`;
    const why = `on ${nodeName(state, owner)}, it has no port with a carrier`;
    return [{ text: `${what}: ${why}. See there: ip -br link show master ${quoteWord(bridge)}`, command: null }];
  });
}
