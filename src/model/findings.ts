import type { NodeId } from "./identifiers.ts";

/** Problems that a node can detect in itself; each at most once at a time. */
export const FINDING_CODES = [
  "witness",
  "disk",
  "fencing",
  "watchdog",
  "lease",
  "realTime",
  "refused",
  "configuration",
  "heartbeats",
  "datagrams",
  "transfers",
  "clock",
  "types",
  "alerts",
  "units",
  "mounts",
  "diskCopies",
  "adoption",
  "certificate",
  "certificateExpired",
  "history",
  "keys",
  "domain",
  "routes",
  "tunnels",
  "unusedTunnels",
  "reboot",
  "ceph",
  "growth",
  "verification",
  "background",
  "standby",
  "standbyRisk",
] as const;

export type FindingCode = (typeof FINDING_CODES)[number];

/** The findings that warn of a later problem. They put the cluster at risk, and all others make it unhealthy. */
export const WARNING_CODES: readonly FindingCode[] = ["certificate", "unusedTunnels", "standbyRisk"];

/** A problem that a node reports about itself to all others. */
export interface NodeFinding {
  readonly code: FindingCode;
  /** Whole sentences that name the node: they are read on every node. */
  readonly text: string;
  /** The one command that helps, right on every node; null = there is none. */
  readonly command: string | null;
  /** Nodes that are down for this reason. */
  readonly keepsOut?: readonly NodeId[];
  /** The part of the text that is about each object, by its id. */
  readonly byObject?: Readonly<Record<string, string>>;
}

/** Clocks that are further apart are reported as a fault. */
export const CLOCK_DIFFERS_MS = 5_000;

/** Texts may hold output of a program or the system. */
export const FINDING_TEXT_MAX = 1_000;

/** A fix, done or planned, that leaves starting a role's service to the cluster. */
export interface UnitFix {
  readonly node: string;
  readonly commands: readonly string[];
  readonly problems: readonly string[];
}

/** The finding as a list of one, or an empty list if `text` is null or empty. */
export function finding(code: FindingCode, text: string | null, command: string | null = null): NodeFinding[] {
  return text === null || text === "" ? [] : [{ code, text, command }];
}
