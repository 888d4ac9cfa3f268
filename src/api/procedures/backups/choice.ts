import { backupTargets, chooseRoleBackup, findBackupTarget, whyForeign } from "../../../core/index.ts";
import type { BackupFilter } from "../../../core/index.ts";
import type { BackupManifest, BackupReference } from "../../../model/backups/contents.ts";
import type { ListedBackup } from "../../../model/backups/views.ts";
import { invalid } from "../../../model/errors.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { utcText } from "../../../model/utc-text.ts";
import { parseTime } from "../../../platform/times.ts";
import { listBackups } from "../../../service/backups/listing.ts";
import type { Work } from "../work.ts";
import { failed } from "./nodes.ts";

/** Finds and opens the backup that a restore is to use. These throw MusterError. */

export interface OpenBackup {
  readonly stored: ListedBackup;
  readonly manifest: BackupManifest;
  readonly reference: BackupReference;
}

/** The complete backups, oldest first. A target that cannot be read might have a newer one, so that is an error. */
export async function storedBackups(work: Work, target: string | undefined): Promise<readonly ListedBackup[]> {
  const targets = target === undefined ? backupTargets(work.state) : [findBackupTarget(work.state, target)];
  if (targets.length === 0) throw invalid("--target", "there is none yet. See: muster backup target add --help");
  const { backups, problems } = await listBackups(work.facade, targets, work);
  if (problems.length === 0) return backups;
  throw failed(problems.join(" "), targets.length > 1 ? "Fix that, or choose another with --target." : undefined);
}

type Choice = Pick<
  InputOf<"backup restore">,
  "backup" | "before" | "target" | "from" | "fromCluster" | "inPlace" | "allowIncomplete"
>;

export function filterOf({ backup, before, fromCluster, allowIncomplete }: Choice): BackupFilter {
  const beforeWallMs = before === undefined ? undefined : parseTime(before, "--before");
  return { backup, beforeWallMs, fromCluster, allowIncomplete, nowWallMs: Date.now() };
}

/** By the rules of core/backups/choice.ts. It warns if the backup is not the role's own. */
export async function chooseBackup(work: Work, choice: Choice & { readonly role: string }): Promise<ListedBackup> {
  const filter = { ...choice, ...filterOf(choice) };
  const backups = await storedBackups(work, choice.target);
  const chosen = chooseRoleBackup(work.state, backups, filter);
  const foreign = whyForeign(work.state, chosen, choice.role);
  if (foreign !== null) work.warn(foreign);
  warnIfFinishedLater(work, chosen, filter);
  return chosen;
}

export function warnIfFinishedLater(work: Work, backup: ListedBackup, { beforeWallMs = Infinity }: BackupFilter): void {
  const { id, finishedAtWallMs = 0 } = backup;
  if (finishedAtWallMs > beforeWallMs)
    work.warn(`Backup ${id} ran until ${utcText(finishedAtWallMs)}, so it may have changes from after the given time.`);
}

export async function openBackup(work: Work, stored: ListedBackup): Promise<OpenBackup> {
  const { id, role, atWallMs } = stored;
  const { openRepository } = await import("../../../service/backups/orders.ts");
  const target = findBackupTarget(work.state, stored.target);
  const repository = openRepository(work.facade, target, new AbortController().signal);
  const read = async (): Promise<BackupManifest> => {
    const entry = (await repository.catalogue()).find((one) => one.id === id && one.backup !== null);
    if (entry === undefined) throw new Error("it has just been deleted");
    return repository.manifest(entry);
  };
  const manifest = await read().catch(({ message }: Error) => {
    throw failed(`Backup ${id} cannot be read: ${message}.`, "Other backups: muster backup list");
  });
  work.step(
    `Read the backup ${id} of ${role === null ? "the configuration" : `role '${role}'`} from ${utcText(atWallMs)}`,
  );
  for (const note of manifest.notes) work.warn(`About backup ${id}: ${note}`);
  return { stored, manifest, reference: { target, id, parts: manifest.parts } };
}
