import type { HealthLine } from "../../model/health.ts";
import { muster } from "../../model/text/quote.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";

/** Nothing backs up the data of a stranger (sites/stranger.ts), so `status` must not let that be forgotten. */
export function strangerRisk({ tables }: ClusterState): HealthLine[] {
  const { restoredFrom: origin } = tables.cluster.get(ONLY) ?? {};
  if (origin?.isStranger !== true) return [];
  const text =
    `This cluster is restored from '${origin.name}', and runs none of its backup jobs, alerts, scheduled tasks, ` +
    "archiving or subscriptions. If it replaces that cluster, adopt its backups.";
  return [{ text, command: muster`backup target adopt ${origin.target} --from-cluster ${origin.clusterId}` }];
}
