import type { GroupId } from "../identifiers.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { DAY_MS } from "./records.ts";
import { RESTORE_MARK } from "./replacements.ts";
import type { Measure, Replacement } from "./replacements.ts";

/** The data that a restore has replaced. They stay on their storage under another name, so that it can be undone. */

export const KEEP_FORMER_MS = DAY_MS;
/** Data that could not be deleted for this long are forgotten: their storage is gone. */
export const FORGET_FORMER_MS = 30 * DAY_MS;
export const FORMER_DATA_MAX = { ofRole: 16, ofCluster: 512 } as const;
export const REPLACEMENTS_MAX = 128;

/**
 * _staging_: the backup is being read, and the role's data are untouched. _exchanging_: they may be half replaced.
 * _kept_: the exchange is complete. _discarding_: what is left is to be deleted.
 */
export const FORMER_PHASES = ["staging", "exchanging", "kept", "discarding"] as const;

/** The private properties that a restore changes in a guest. */
export interface HardwareChange {
  /** The id of the resource. */
  readonly resource: string;
  readonly before: PropertyBag;
  readonly after: PropertyBag;
}

/** The data and the hardware that one restore, or one undo, exchanges. */
export interface Exchange {
  readonly replacements: readonly Replacement[];
  readonly hardware: readonly HardwareChange[];
  /** The id of the former data that it brings back; absent = it reads a backup. */
  readonly undoes?: string;
  /** It is a refresh of a standby, and must not begin once that serves. */
  readonly isAhead?: true;
}

export interface FormerData extends Exchange {
  /** Random. It is part of their names on the storage. */
  readonly id: string;
  readonly role: GroupId;
  /** The role's lasting id. If the role is deleted and restored, the data belong to the restored role. */
  readonly roleId: string;
  /** At that time. It is shown once the role is deleted. */
  readonly roleName: string;
  /** The id of the restore's operation. */
  readonly operation: number;
  /** The node of the restore. Only for a replicated database are the data bound to it. */
  readonly node: string;
  /** Where the role's cluster disks were mounted, by their ids. */
  readonly mounts: Readonly<Record<string, string>>;
  readonly phase: (typeof FORMER_PHASES)[number];
  readonly sinceWallMs: number;
  /** Absent = they do not expire, because the restore has not finished. */
  readonly untilWallMs?: number;
  /** One for each replacement; null = there was nothing. Absent = they are not measured. */
  readonly measures?: readonly (Measure | null)[];
  /** The storage of these data is nearly full. */
  readonly isSpaceShort?: boolean;
  /** The directory of a guest that was deleted with its files. It is removed with these data, if it is empty then. */
  readonly orphanedDirectory?: string;
}

/** The functional level that has `orphanedDirectory`. */
export const ORPHANED_DIRECTORY_LEVEL = 8;

export interface FormerDataView {
  readonly id: string;
  readonly role: string;
  /** _interrupted_: the role may have a mixture of both data. _discarding_: they are not deleted yet. */
  readonly state: "kept" | "interrupted" | "discarding";
  /** When they were replaced. */
  readonly sinceWallMs: number;
  /** The time until which the data are kept; null = until they are discarded. */
  readonly untilWallMs: number | null;
  /** The space that the data use; null = not known. */
  readonly usedBytes: number | null;
  readonly isSpaceShort: boolean;
  /** Paths, or images of Ceph. */
  readonly places: readonly string[];
}

/** The path or image that is replaced. */
export function placeOf(one: Replacement): string {
  return one.kind === "disk" ? one.disk.source : one.kind === "file" ? one.path : one.directory;
}

/** Where the data with this id are, while they are not the role's. */
export function asidePlaceOf(one: Replacement, id: string): string {
  return one.kind === "files" ? `${one.directory}/${RESTORE_MARK}/${id}` : `${placeOf(one)}${RESTORE_MARK}-${id}`;
}

/** The id under which the restore with this id stages its backup. */
export function stagedIdOf(id: string): string {
  return `${id}-new`;
}

/** Whether the data are those of one member of a replicated database. */
export function isOfMember({ replacements }: Pick<Exchange, "replacements">): boolean {
  return replacements.some((one) => one.kind === "database" && one.dataId !== undefined);
}

export function usedBytesOfFormer({ measures }: Pick<FormerData, "measures">): number | null {
  return measures?.reduce((sum, one) => sum + (one?.usedBytes ?? 0), 0) ?? null;
}

/**
 * Below a fifth of free space if the former data are a noticeable part of what is left, and otherwise below a tenth.
 *
 * @param wasShort it then takes a quarter more, so that the alert does not come and go
 */
export function isSpaceShort(formerBytes: number, space: { usedBytes: number; freeBytes: number }, wasShort: boolean) {
  const share = (formerBytes >= space.freeBytes / 10 ? 0.2 : 0.1) * (wasShort ? 1.25 : 1);
  return space.freeBytes < share * (space.usedBytes + space.freeBytes);
}
