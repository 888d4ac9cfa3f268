import { describeRole, destinationInPlace, fileNameOf, hardwareChangeOf, presentNamesOf } from "../../../core/index.ts";
import { lastingIdOf, notesOnCopy, otherOwnerOf, replacementsOf, vmOf } from "../../../core/index.ts";
import { checkCopyInPlace, describeFileServers, describeVolumes, requireWhole } from "../../../core/index.ts";
import type { Exchange } from "../../../model/backups/former-data.ts";
import { readShareConfiguration } from "../../../model/file-servers/settings.ts";
import { isFileServer } from "../../../model/file-servers/types.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { Work } from "../work.ts";
import { restoreOptions } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { exchangeInPlace } from "./exchange.ts";
import { newRestoreId } from "./replacing.ts";
import { memberFor } from "./role-control.ts";
import { documentOf, savedIdsOf } from "./role-documents.ts";

/** Replaces the data of a role by those of a backup. @param isAhead as in an Exchange @throws MusterError */
export async function restoreInPlace(
  work: Work,
  backup: OpenBackup,
  name: string,
  isAhead = false,
): Promise<ProcedureOutcome> {
  const { id: role } = describeRole(work.state, name);
  const id = newRestoreId();
  requireWhole(backup);
  const isCopy = checkCopyInPlace(work.state, role, backup.stored);
  for (const note of isCopy ? notesOnCopy(documentOf(work, name)!) : []) work.warn(note);
  warnOfNewerShares(work, backup, name);
  const plan = (): Exchange => {
    const { state } = work;
    const isFree = (place: string): boolean => otherOwnerOf(state, role, place) === null;
    const options = { prefix: `${fileNameOf(name)}-${id}`, isFree };
    const found = presentNamesOf(state, savedIdsOf(backup), "resources");
    const destination = destinationInPlace(documentOf(work, name)!, backup.manifest, options, found);
    const guest = vmOf(state, role);
    const isRestored = guest !== undefined && Object.values(destination.names).includes(guest.name);
    return {
      ...(isAhead && { isAhead }),
      replacements: replacementsOf(state, role, backup.manifest, { ...destination, isCopy }),
      hardware: isRestored ? [hardwareChangeOf(guest, destination.document.resources![guest.name]!.properties!)] : [],
    };
  };
  const outcome = await exchangeInPlace(work, {
    id,
    name,
    plan,
    backup: backup.reference,
    member: work.state.tables.replicaSets.has(role) ? memberFor(work, name) : null,
    repetition: {
      options: restoreOptions(name, backup.stored, { inPlace: true, allowIncomplete: backup.reference.skipsDamage }),
    },
    message: `Restored role '${name}'.`,
  });
  // A repetition of `restore --all` recognizes by this that the role has the data of its run.
  if (!work.dryRun && backup.stored.clusterId !== work.facade.configuration.clusterId) {
    const roleId = lastingIdOf(work.state, work.state.tables.groups.get(role)!);
    await work.internally({ verb: "restore.link", group: role, roleId, backup: backup.stored.id });
  }
  return outcome;
}

/** The backup of a shared volume does not record the shares of the servers on it. */
function warnOfNewerShares(work: Work, { manifest }: OpenBackup, name: string): void {
  const onVolume = describeVolumes(work.state).flatMap(({ role, usedBy }) => (role === name ? usedBy : []));
  const servers = describeFileServers(work.state);
  if (servers.some(({ role, shares }) => onVolume.includes(role) && shares.length > 0))
    work.warn("Shares that were added after the backup will be empty.");
  const saved = Object.values(manifest.role?.document.resources ?? {})
    .filter(({ type }) => isFileServer(type))
    .flatMap(({ properties }) => readShareConfiguration({ Shares: [], Users: [], Groups: [], ...properties }).shares);
  const newer = (servers.find(({ role }) => role === name)?.shares ?? [])
    .filter(({ path }) => !saved.some((one) => one.path === path))
    .map((share) => share.name);
  if (newer.length > 0)
    work.warn(
      `The backup is older than these shares, which will be empty unless it has their paths: ${newer.join(", ")}.`,
    );
}
