import type { GroupId } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { SOURCE } from "../../model/replicas/members.ts";
import { REPLICATION_USER } from "../../model/replicas/postgresql-sessions.ts";
import { NO_REPORT, STANDBY_JOB } from "../../model/standby/pairing.ts";
import type { Pairing, StandbyReport } from "../../model/standby/pairing.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Queries about the pairing of this cluster with another site. */

/** The members of both sites log in with the key of their role. */
export const PEER_SOURCE = `postgresql://${REPLICATION_USER}@`;

export function pairingOf({ tables }: ClusterState): Pairing | undefined {
  return tables.cluster.get(ONLY)?.pairing;
}

export function standbyReportOf({ tables }: ClusterState): StandbyReport {
  return tables.standbyReport.get(ONLY) ?? NO_REPORT;
}

export function isStandby(state: ClusterState): boolean {
  return pairingOf(state)?.side === "standby";
}

/** Whether the other site serves, or is about to. */
export function siteRests(state: ClusterState): boolean {
  return (pairingOf(state)?.side ?? "active") !== "active";
}

/** Whether the group runs only its storage and its followers, whatever it is set to. */
export function isResting(state: ClusterState, group: GroupId): boolean {
  if (pairingOf(state) === undefined) return false;
  return state.someResourceOf(group, (id) => state.tables.resources.get(id)!.atRest !== undefined);
}

/** Whether the other site could be promoted without this one's knowledge. It rejoins only after it was heard. */
export function mayBeSuperseded({ side, term, peer }: Pairing): boolean {
  return (side === "active" || side === "yielding") && peer?.term === term;
}

export function hasStandby(pairing: Pairing): boolean {
  return mayBeSuperseded(pairing) && pairing.peer!.side === "standby";
}

export function awaitsStandby(state: ClusterState): boolean {
  return state.tables.standbyWait.has(ONLY);
}

/** @param server of a replicated role */
export function followsPeer({ privateProperties }: Pick<ResourceRecord, "privateProperties">): boolean {
  return String(privateProperties[SOURCE] ?? "").startsWith(PEER_SOURCE);
}

export function feedsStandby(state: ClusterState, job: string): boolean {
  return job === STANDBY_JOB && Boolean(pairingOf(state)?.peer);
}

export function isTargetOfPairing(state: ClusterState, name: string): boolean {
  const { target, keepIn } = pairingOf(state) ?? {};
  return name === target || name === keepIn;
}
