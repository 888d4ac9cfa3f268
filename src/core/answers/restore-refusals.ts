import type { BackupManifest } from "../../model/backup-manifest.ts";
import type { BackupReference } from "../../model/backups/contents.ts";
import { FORMER_DATA_MAX } from "../../model/backups/former-data.ts";
import type { Exchange } from "../../model/backups/former-data.ts";
import type { ListedBackup } from "../../model/backups/views.ts";
import { MusterError } from "../../model/errors.ts";
import type { GroupId } from "../../model/identifiers.ts";
import { muster } from "../../model/text/quote.ts";
import { lastingIdOf } from "../state/backups.ts";
import { formerDataOf } from "../state/former-data.ts";
import { levelOf } from "../state/level.ts";
import type { ClusterState } from "../state/state.ts";
import { describeIscsiTargets } from "./iscsi.ts";
import { describeVms } from "./vms.ts";

/** The restores that would cause damage. The functions throw MusterError MUSTER_BACKUP_FAILED. */

/** From this level on, every node lists the initiators of a target, and detaches the subscriptions of a copy. */
const GUARD_LEVEL = 8;

function refusal(problem: string, next: string): MusterError {
  return new MusterError("MUSTER_BACKUP_FAILED", { problem, next });
}

/**
 * The files that a backup could not read may have no other copy than those that a restore would replace. A torn
 * database may start, and give wrong answers, so only a copy of the role gets one unasked.
 */
export function requireWhole(
  { manifest, reference }: { readonly manifest: BackupManifest; readonly reference: BackupReference },
  { mayReplace = true, isCopy = false } = {},
): void {
  const lacks = mayReplace && manifest.parts.some(({ omitted }) => (omitted?.unreadCount ?? 0) > 0);
  const isTorn = !isCopy && manifest.parts.some(({ torn }) => torn !== undefined);
  if (reference.skipsDamage === true || !(lacks || isTorn)) return;
  const damage = lacks ? "would lose files" : "may get damaged data";
  throw refusal(
    [`Backup ${reference.id} is partial, so the role ${damage}.`, ...manifest.notes].join(" "),
    "To accept that, add --allow-incomplete. For a whole backup, see: muster backup list",
  );
}

/** For a restore in place. @returns whether the role becomes a copy, because the data are of another living role */
export function checkCopyInPlace(state: ClusterState, id: GroupId, { hasRole, roleId }: ListedBackup): boolean {
  const role = state.tables.groups.get(id)!;
  const isCopy = hasRole && roleId !== lastingIdOf(state, role);
  if (isCopy && state.tables.replicaSets.has(id) && levelOf(state) < GUARD_LEVEL)
    throw refusal(
      `'${role.name}' would take the changes of the original's subscriptions.`,
      "Restore a copy with --as NAME, or raise the cluster's level first: muster cluster upgrade",
    );
  return isCopy;
}

/** An exchange must replace something, and never discards the former data of earlier ones. */
export function checkExchange(state: ClusterState, id: GroupId, { replacements, undoes }: Exchange): void {
  const { name } = state.tables.groups.get(id)!;
  if (replacements.length === 0)
    throw refusal(
      `The backup has no files of '${name}'.`,
      "Guests and databases are backed up with their own roles, so restore those. See: muster backup list",
    );
  const kept = formerDataOf(state, id).filter(({ phase }) => phase === "kept");
  if (undoes === undefined && kept.length >= FORMER_DATA_MAX.ofRole)
    throw refusal(
      `'${name}' still has the former data of ${kept.length} restores.`,
      `To delete the newest of them: ${muster`backup discard ${name} --id ${kept.at(-1)!.id}`}`,
    );
}

/**
 * An initiator reconnects to the older blocks without noticing, and its caches would damage them. This refuses those
 * that the cluster knows: its own guests.
 *
 * @returns `iqns`: the targets whose node must list the others. `hasUnseen`: the role has more targets
 */
export function checkIscsiTargets(state: ClusterState, name: string): { iqns: string[]; hasUnseen: boolean } {
  const targets = describeIscsiTargets(state).filter(({ role }) => role === name);
  for (const { iqn } of targets) {
    const guest = describeVms(state).find(
      (one) => one.state === "Online" && one.hardware?.disks.some(({ source }) => source.includes(`/${iqn}/`)),
    );
    if (guest !== undefined)
      throw refusal(`'${guest.name}' uses a virtual disk of '${name}'.`, `Next: ${muster`vm stop ${guest.name}`}`);
  }
  const iqns = levelOf(state) < GUARD_LEVEL ? [] : targets.flatMap((one) => (one.state === "Offline" ? [] : one.iqn));
  return { iqns, hasUnseen: targets.length > iqns.length };
}

/** @param initiators what the node has listed for {@link checkIscsiTargets} */
export function refuseInitiators(name: string, initiators: readonly string[]): void {
  if (initiators.length === 0) return;
  throw refusal(
    `Initiators are logged in to '${name}': ${[...new Set(initiators)].join(", ")}. ` +
      "Their caches would damage the restored disks.",
    "Unmount its disks there, and log out. On Linux: iscsiadm -m session, then iscsiadm -m session -r ID --logout",
  );
}
