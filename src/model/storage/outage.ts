import type { ResourceId } from "../identifiers.ts";

/** Shared storage that does not answer (docs/reference/storage.md, "When the storage does not answer"). */

/** The owner checks its storage this often, by default. */
export const STORAGE_CHECK_MS = 10_000;
/** A write that takes longer is reported. With default settings, that is before a program has failed three checks. */
export const STORAGE_STALL_MS = 4_000;
/** How long a node waits for a test read. A readiness check that takes 10 s has no result. */
export const STORAGE_PROBE_MS = 9_000;
/** A role waits this long for storage that another node reaches. After a pause, the nodes reconnect one by one. */
export const STORAGE_ALONE_MS = 25_000;
/** For the checks of the other nodes, and the reports. */
const REPORTS_MS = 6_000;
/** From the moment at which only the owner loses the storage, until its resource fails. */
export const STORAGE_FAILOVER_MS = STORAGE_CHECK_MS + STORAGE_PROBE_MS + REPORTS_MS + STORAGE_ALONE_MS;
/** The pause between attempts to start a resource that has failed for lack of its storage. */
export const STORAGE_RETRY_MS = 30_000;

/** A readiness problem with one of these clauses is an outage, and not a mistake in the setup of the node. */
export const NO_STORAGE = { disk: "the storage cannot be reached", ceph: "Ceph does not answer" } as const;

/** @param text of a readiness problem */
export function isStorageOutage(text: string): boolean {
  return Object.values(NO_STORAGE).some((clause) => text.includes(clause));
}

/** "wait" = its failed checks do not count, and its I/O stays queued. "leave" = it fails, so that its role moves. */
export type StorageVerdict = "wait" | "leave";

/** For the resources of one node. The others are judged by their own checks. */
export type StorageVerdicts = Readonly<Record<ResourceId, StorageVerdict>>;
