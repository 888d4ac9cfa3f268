import { setTimeout } from "node:timers/promises";
import { backupTargets } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { BackupTarget } from "../../model/backups/records.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { openRepository } from "./repository-access.ts";
import type { RepositoryAccess } from "./repository-access.ts";

/**
 * A restic that was killed, or has lost its target, leaves its lock. Only its own node can see that it is dead. That
 * node may never get another task of the target, so it tries until the target answers.
 */

/** After that, restic on any node takes the lock for stale. */
const EXPIRY_MS = 30 * 60_000;
const RETRY_MS = 10_000;

/** The latest attempt, by node and repository. It takes over from an earlier one. */
const attempts = new Map<string, symbol>();

type Access = RepositoryAccess & { readonly state: () => ClusterState };

/** Continues in the background. */
export function removeOwnLocks(access: Access, targets: readonly BackupTarget[]): void {
  for (const { repository } of targets) void unlock(access, repository);
}

async function unlock(access: Access, repository: string): Promise<void> {
  const key = `${access.nodeName} ${repository}`;
  const attempt = Symbol();
  attempts.set(key, attempt);
  for (const endMs = monotonicMs() + EXPIRY_MS; attempts.get(key) === attempt && monotonicMs() < endMs;)
    try {
      const target = backupTargets(access.state()).find((one) => one.repository === repository);
      if (target !== undefined) await openRepository(access, target, new AbortController().signal).unlock();
      return;
    } catch {
      await setTimeout(RETRY_MS, undefined, { ref: false });
    }
}
