import { backupTargets, chooseRoleBackup, findBackupTarget, whyForeign } from "../../../core/index.ts";
import { clusterOfBackup, entryOfBackup } from "../../../core/index.ts";
import type { BackupFilter } from "../../../core/index.ts";
import { optionArgs } from "../../../model/activities.ts";
import type { BackupManifest } from "../../../model/backup-manifest.ts";
import type { CatalogueEntry } from "../../../model/backups/catalogue.ts";
import type { BackupReference } from "../../../model/backups/contents.ts";
import { isRenewal } from "../../../model/backups/records.ts";
import type { ListedBackup } from "../../../model/backups/views.ts";
import { invalid } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { parseTime } from "../../../platform/times.ts";
import { listBackups } from "../../../service/backups/listing.ts";
import type { Work } from "../work.ts";
import { givenPlaces, PLACE_OPTIONS } from "./destinations.ts";
import type { Places } from "./destinations.ts";
import { failed } from "./nodes.ts";

/** Finds and opens the backup that a restore is to use. These throw MusterError. */

export interface OpenBackup {
  readonly stored: ListedBackup;
  readonly manifest: BackupManifest;
  readonly reference: BackupReference;
  /** As given with --map, if its settings are those for this site. */
  readonly map?: readonly string[];
}

/**
 * The complete backups, oldest first. A target that cannot be read might have a newer one, so that is an error. So is a
 * snapshot that cannot be read, unless the user has named a backup, or the cluster's record shows which is the newest.
 */
export async function storedBackups(work: Work, { target, backup }: Choice): Promise<readonly ListedBackup[]> {
  const targets = target === undefined ? backupTargets(work.state) : [findBackupTarget(work.state, target)];
  if (targets.length === 0)
    throw invalid("--target", "there is no backup target yet. Add one: muster backup target add NAME REPOSITORY");
  const { backups, problems, unreadable } = await listBackups(work.facade, targets, work);
  if (problems.length > 0)
    throw failed(problems.join(" "), targets.length > 1 ? "Fix that, or choose another with --target." : undefined);
  const isRecorded = backups.length > 0 && backups.every(({ ownership }) => ownership === "own");
  if (unreadable === undefined || backup !== undefined || isRecorded) return backups;
  throw failed(
    unreadable.join(" "),
    "Check the permissions of its files. To settle for a backup that can be read, give --backup ID. " +
      "See: muster backup list",
  );
}

type Choice = Pick<
  InputOf<"backup restore">,
  "backup" | "before" | "timeZone" | "target" | "from" | "fromCluster" | "inPlace" | "allowIncomplete" | "map"
>;

export function filterOf(
  { time }: Work,
  { backup, before, timeZone, fromCluster, allowIncomplete }: Choice,
): BackupFilter {
  const beforeWallMs = before === undefined ? undefined : parseTime(before, "--before", Date.now(), timeZone);
  return { backup, beforeWallMs, fromCluster, allowIncomplete, nowWallMs: Date.now(), time };
}

/** By the rules of core/backups/choice.ts. It warns if the backup is not the role's own. */
export async function chooseBackup(work: Work, choice: Choice & { readonly role: string }): Promise<ListedBackup> {
  const filter = { ...choice, ...filterOf(work, choice) };
  const backups = await storedBackups(work, choice);
  const chosen = chooseRoleBackup(work.state, backups, filter);
  const foreign = whyForeign(work.state, chosen, choice.role, work.time);
  if (foreign !== null) work.warn(foreign);
  warnIfFinishedLater(work, chosen, filter);
  return chosen;
}

export function warnIfFinishedLater(work: Work, backup: ListedBackup, { beforeWallMs = Infinity }: BackupFilter): void {
  const { id, finishedAtWallMs = 0 } = backup;
  if (finishedAtWallMs > beforeWallMs)
    work.warn(
      `Backup ${id} ran until ${work.time(finishedAtWallMs)}, so it may have changes from after the given time.`,
    );
}

/** @param catalogue that of its target, if the caller has it */
export async function openBackup(
  work: Work,
  stored: ListedBackup,
  choice: Choice = {},
  catalogue?: readonly CatalogueEntry[],
): Promise<OpenBackup> {
  const { id, role, roleNow, atWallMs } = stored;
  const { openRepository } = await import("../../../service/backups/repository-access.ts");
  const target = findBackupTarget(work.state, stored.target);
  await work.lock([{ kind: "target", name: target.name }], "configuration");
  const repository = openRepository(work.facade, target, new AbortController().signal);
  const read = async () => {
    const entry = entryOfBackup(work.state, catalogue ?? (await repository.catalogue()), stored);
    if (entry === undefined)
      throw new Error(
        `some of its snapshots are gone. For the parts that are left: ${sh`restic snapshots --tag backup=${id}`}`,
      );
    if (entry.surplus !== undefined)
      throw new Error("snapshots were added to it. On its server, a dry run of 'backup prune' names them");
    return { manifest: await repository.manifest(entry), snapshots: entry.snapshots.slice(0, -1) };
  };
  const { manifest, snapshots } = await read().catch(({ message }: Error) => {
    throw failed(`Backup ${id} cannot be read: ${message}.`, "Other backups: muster backup list");
  });
  const what = role === null ? "the configuration" : `role '${roleNow}'${role === roleNow ? "" : ` (then '${role}')`}`;
  const cluster = stored.ownership === "inherited" ? ` of ${clusterOfBackup(stored)}` : "";
  work.step(`Read the backup ${id} of ${what}${cluster} from ${work.time(atWallMs)}`);
  for (const note of manifest.notes) work.warn(`About backup ${id}: ${note}`);
  if (isRenewal(stored))
    work.warn(
      `The cluster made backup ${id} by itself, when it found that earlier backups were lost. ` +
        "Check that it was made before the damage that you want to undo.",
    );
  const skipsDamage = choice.allowIncomplete === true;
  return { stored, manifest, reference: { target, id, parts: manifest.parts, snapshots, skipsDamage } };
}

/** The command that restores exactly this backup, for advice. */
export function restoreCommand(name: string, backup: ListedBackup, options: Choice & Places = {}): string {
  return muster`backup restore ${name} ${restoreOptions(name, backup, options)}`;
}

export function restoreOptions(name: string, backup: ListedBackup, options: Choice & Places): string[] {
  return [
    ...optionArgs({
      "in-place": options.inPlace,
      backup: backup.id,
      from: !same(backup.roleNow!, name) && backup.roleNow!,
    }),
    ...givenPlaces(options).flatMap((field) => [PLACE_OPTIONS[field], options[field]!]),
    ...optionArgs({ "allow-incomplete": options.allowIncomplete, map: options.map }),
  ];
}
