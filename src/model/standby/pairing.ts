import type { RehearsedRole } from "./rehearsal.ts";

/** Two clusters of which one serves, and the other keeps its roles ready (docs/proofs/standby.md). */

/** The functional level that has pairings. */
export const STANDBY_LEVEL = 8;
/** The backup job that feeds the standby. Both sites have it. */
export const STANDBY_JOB = "standby";
export const MAX_AGE_DEFAULT_MS = 20 * 60_000;
/** A site that has stopped its roles for a switchover starts them again if it hears nothing for this long. */
export const YIELD_MS = 60_000;
/** In the place of a backup's id: the site has the data with which it has served. */
export const OWN_MARK = "own";
export const LACK_LENGTH_MAX = 400;

/**
 * _active_: it serves. _yielding_: it has stopped its roles for a switchover, and may start them again. _standby_: it
 * follows the other site. _superseded_: the standby was promoted, and this site keeps its data as they were.
 */
export const SIDES = ["active", "yielding", "standby", "superseded"] as const;
export type Side = (typeof SIDES)[number];

export interface Position {
  readonly side: Side;
  /** It rises with each change of sites. */
  readonly term: number;
  /** The number of the last switchover for which it has yielded. It yields only once for each. */
  readonly attempt: number;
}

/** What can change the position of a site. */
export type Turn =
  | { readonly kind: "hear"; readonly side: Side; readonly term: number }
  | { readonly kind: "yield"; readonly term: number; readonly attempt: number }
  | { readonly kind: "resume" | "handOver"; readonly attempt: number }
  | { readonly kind: "promote" | "rejoin"; readonly term: number };

export interface SiteNode {
  readonly name: string;
  /** One for each link. Its databases listen on these. */
  readonly addresses: readonly string[];
  /** All addresses from which it may connect. */
  readonly sources: readonly string[];
}

/** A site as it describes itself to the other. */
export interface Site extends Pick<Position, "side" | "term"> {
  readonly clusterId: string;
  readonly name: string;
  /** The fingerprint of its authority. */
  readonly authority: string;
  readonly apiPort: number;
  readonly nodes: readonly SiteNode[];
  /** When its term began, by its own clock. Its earlier backups are out of date. */
  readonly sinceWallMs: number;
}

export interface Peer extends Site {
  /** The index of the nodes' addresses that this site reaches. */
  readonly link: number;
}

export interface StandbySettings {
  /** As OLD=NEW, from the addresses of the other site to those of this one. */
  readonly map: readonly string[];
  /** Older data are a problem at both sites. */
  readonly maxAgeMs: number;
  /** 0 = it is rehearsed only on request. */
  readonly testDays: number;
}

export interface Pairing extends Position, StandbySettings {
  /** The same at both sites. */
  readonly id: string;
  /** Encrypted. Until a standby has joined, it is that of the token. */
  readonly secret: string;
  readonly sinceWallMs: number;
  /** null = no standby has joined yet. */
  readonly peer: Peer | null;
  /** When the token expires, or the site stops yielding. */
  readonly untilWallMs: number;
  /** The backup target that both sites use. */
  readonly target: string;
  /** The target in which this site keeps earlier states while it is the standby; null = it has none. */
  readonly keepIn: string | null;
  /** It has become the standby with data that the other site may lack. */
  readonly wasSuperseded: boolean;
}

/** The state of a role at the standby. */
export interface RoleCopy {
  readonly role: string;
  /** How its data arrive. _settings_: it has none. */
  readonly method: "stream" | "backup" | "settings";
  /** It has everything from before this time; null = it has no data yet, or is current. */
  readonly dataAtWallMs: number | null;
  /** It is at most a few seconds behind, or its role is stopped. */
  readonly isCurrent: boolean;
  /** What would keep it from serving, as sentences. */
  readonly lacks: readonly string[];
}

export interface BackupMark {
  readonly id: string;
  readonly atWallMs: number;
}

export interface LastRehearsal {
  readonly atWallMs: number;
  readonly roleCount: number;
  readonly failed: readonly RehearsedRole[];
  /** Why it could not run, as a clause; null = it has. */
  readonly problem: string | null;
}

/** What the standby reports to the active site. Both store it. */
export interface StandbyProgress {
  /** The backup of the configuration that it has applied; null = none yet. */
  readonly configuration: BackupMark | null;
  readonly copies: readonly RoleCopy[];
  /** Why the last refresh has failed as a whole, as sentences; null = it has not. */
  readonly problem: string | null;
  readonly lastTest: LastRehearsal | null;
}

/** What a site has found out. No decision about a role depends on it. */
export interface StandbyReport extends StandbyProgress {
  /** null = the other site answers. */
  readonly lost: { readonly sinceWallMs: number; readonly problem: string } | null;
  /** Changes with the backups that the active site has announced. */
  readonly announced: string;
  /** The announcement that the last refresh has begun with. */
  readonly refreshed: string;
  /** By the lasting id of the role: the backup that was restored last. */
  readonly restored: Readonly<Record<string, BackupMark>>;
  /** By the name of the role: what the last refresh has left undone, as sentences. */
  readonly undone: Readonly<Record<string, readonly string[]>>;
  /** The last refresh has left no role, setting or checkpointed file out. */
  readonly hasAllSettings: boolean;
  /** Changes with the resource types and images that the nodes have got. */
  readonly belongings: string;
  /** That of the active site, at its last backup. */
  readonly generation: number;
  /** The switchover for which the last backups were requested, after all roles had stopped. */
  readonly lastBackupsFor: number;
  /** The last term whose promotion is in the repository, and the last whose takeover is complete. */
  readonly recordedTerm: number;
  readonly completedTerm: number;
}

export const NO_REPORT: StandbyReport = {
  configuration: null,
  copies: [],
  problem: null,
  lastTest: null,
  lost: null,
  announced: "",
  refreshed: "",
  restored: {},
  undone: {},
  hasAllSettings: false,
  belongings: "",
  generation: 0,
  lastBackupsFor: 0,
  recordedTerm: 0,
  completedTerm: 0,
};

/** The backups of the job that feeds the standby. */
export interface BackupProgress {
  /** The newest of each role that does not stream, by its lasting id. "" is the configuration. */
  readonly ids: Readonly<Record<string, string>>;
  /** What is still under way, as a clause; null = nothing. */
  readonly pending: string | null;
  /** A node is making one of them. */
  readonly isAdvancing: boolean;
  /** What has failed, as a clause; null = nothing. */
  readonly problem: string | null;
}

/** Each call between the sites carries one in both directions. */
export interface Greeting {
  readonly site: Site;
  /** From a standby. */
  readonly standby?: StandbyProgress & StandbySettings;
  /** From a site that serves or yields. */
  readonly backups?: BackupProgress;
}

/** The map for the other direction. */
export function reversedMap(map: readonly string[]): string[] {
  return map.map((pair) => pair.split("=").toReversed().join("="));
}

/** The answer of `muster standby show`. */
export interface StandbyView {
  /** null = this cluster is not paired. */
  readonly side: Side | null;
  /** The name of the other cluster; null = there is none yet. */
  readonly peer: string | null;
  /** The state of the pairing, in sentences. */
  readonly text: string;
  /** null = the other site answers. */
  readonly lostSinceWallMs: number | null;
  readonly settings: (StandbySettings & Pick<Pairing, "target" | "keepIn">) | null;
  readonly roles: readonly StandbyRoleView[];
  readonly lastTest: LastRehearsal | null;
  readonly problems: readonly StandbyProblem[];
}

export interface StandbyRoleView extends RoleCopy {
  /** Of its data at the standby; null = it has none. */
  readonly ageMs: number | null;
  readonly isTooOld: boolean;
}

export interface StandbyProblem {
  readonly text: string;
  readonly command: string;
  /** Nothing is broken, but the cluster has less protection than it could. */
  readonly isRisk: boolean;
  /** It is usual for a while, as for a new role. */
  readonly isPassing?: true;
}
