import type { LastBackup } from "../../src/model/backups/records.ts";
import { snapshotNameOf } from "../../src/model/backups/records.ts";
import type { BackupStatus, RoleBackupView } from "../../src/model/backups/views.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { digestByHand } from "../backups/support/bare-guest.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import type { Site } from "./site.ts";

/** The check of chains in both matrices. Their guests write all the time, so it compares with a snapshot. */

export async function backupOf(site: Site, role: string): Promise<RoleBackupView | undefined> {
  return (await site.ask<BackupStatus>("/backup-status"))?.backups.find((one) => one.role === role);
}

/**
 * Restores the last backup of a guest with restic and qemu-img alone, and compares it with the snapshot that the guest
 * has kept of it. The target is the directory `backups` in the site's shared one.
 *
 * @returns that backup, and what is wrong with it; null = nothing
 */
export async function checkLastBackup(site: Site, role: string): Promise<[LastBackup, string | null]> {
  // A cleanup moves data, which the restore reads without a lock.
  const isCleanedUp = async (): Promise<boolean> =>
    /Succeeded|Failed/.test((await site.ask<BackupStatus>("/backup-status"))?.targets[0]!.cleanup.state ?? "");
  await until("the cleanup has finished", isCleanedUp, { everyMs: 500 });
  const last = (await backupOf(site, role))!.last!;
  const { ownerNode, hardware } = (await site.ask<VmView>(`/machines/${role}`))!;
  const [host, { source }, snapshot] = [site.lab.host(ownerNode!), hardware!.disks[0]!, snapshotNameOf(last.id)];
  const image = source.startsWith("rbd:") ? `-f raw ${source}@${snapshot}` : `-l snapshot.name=${snapshot} ${source}`;
  const kept = await sh(host, `set -e; f=$(mktemp); qemu-img convert -U -T none ${image} $f; sha256sum < $f; rm $f`);
  const restic = `restic --no-cache --repo ${site.shared}/backups --password-file ${site.shared}/password`;
  const isSame = (await digestByHand(host, restic, last.id)) === kept;
  return [last, isSame ? null : `backup ${last.id} of '${role}' differs from its snapshot`];
}
