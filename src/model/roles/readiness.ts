import type { ResourceId } from "../identifiers.ts";
import type { Uplinks } from "../vms/bridges.ts";
import type { GuestMounts } from "../vms/guest-mounts.ts";

/** Readiness: whether a node could start a resource now, as far as that can be seen without starting it. */

/** Every node checks all resources that it may host this often, and after each change. */
export const READINESS_INTERVAL_MS = 45_000;
/** Problems in one report. With more, the remaining resources count as not checked. */
export const READINESS_PROBLEMS_MAX = 500;
/** A text may contain output of a program or the system. */
export const READINESS_TEXT_MAX = 400;

/** Why a node could not start a resource. */
export interface ReadinessProblem {
  readonly resource: ResourceId;
  /** Digest of the resource's configuration that was checked. The problem no longer counts once that has changed. */
  readonly digest: string;
  /** A clause: "there is no user 'www'". */
  readonly text: string;
  /** The check did not finish, so the node is known neither to be ready nor not to be. */
  readonly isUnknown?: true;
  /** Clients cannot reach a running copy either, so its role leaves the node. */
  readonly isCutOff?: true;
}

/** The results of a node's checks. It is sent only when it changes: a check that is overdue becomes a problem. */
export interface ReadinessReport {
  /** Digest of the configuration of all resources, if it has checked each of them; null = it has not finished. */
  readonly checked: string | null;
  readonly problems: readonly ReadinessProblem[];
  /** Of the bridges that virtual machines use; absent = none. */
  readonly bridges?: Uplinks;
  /** The mounts that contain files of VMs and that Muster cannot fence; absent = none. */
  readonly mounts?: GuestMounts;
}

/** The readiness of one node, for people. */
export interface ReadinessView {
  readonly node: string;
  /** Whether the node is up and has checked the current configuration. */
  readonly isChecked: boolean;
  /** Age of its oldest result; null = the node does not answer, or has no result yet. */
  readonly ageMs: number | null;
  /** For a node that is down, the last reported problems. */
  readonly problems: readonly {
    readonly role: string;
    readonly resource: string;
    readonly text: string;
    readonly isUnknown: boolean;
    readonly forMs: number;
  }[];
}

/** Begins the text of a problem that only keeps a running virtual machine from migrating to the node. */
const RUNNING_HARDWARE = "it still runs with hardware that was removed. ";

/** The text of a readiness problem that a start, which takes the configured hardware, would not have. */
export function migrationProblem(text: string): string {
  return `${RUNNING_HARDWARE}${text}`;
}

export function isMigrationProblem(text: string): boolean {
  return text.startsWith(RUNNING_HARDWARE);
}

/** "could not start", for a sentence about a node with this problem. */
export function couldNot({ text, isUnknown }: Pick<ReadinessProblem, "text" | "isUnknown">): string {
  return `could not ${isUnknown === true ? "check" : isMigrationProblem(text) ? "receive" : "start"}`;
}
