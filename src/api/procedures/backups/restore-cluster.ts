import { foreignAddresses, operationOn, roleOfStranger, titleOfOperation } from "../../../core/index.ts";
import { chooseRun, newestUsable, rolesOfRun } from "../../../core/index.ts";
import type { BackupFilter, RoleOfRun } from "../../../core/index.ts";
import type { ListedBackup } from "../../../model/backups/views.ts";
import { MusterError } from "../../../model/errors.ts";
import type { RestoredFrom } from "../../../model/objects.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { muster } from "../../../model/text/quote.ts";
import { Work } from "../work.ts";
import { filterOf, openBackup, restoreCommand, storedBackups, warnIfFinishedLater } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { placesFor, refuseUnusedPlaces } from "./destinations.ts";
import type { Places } from "./destinations.ts";
import { failed } from "./nodes.ts";
import { atThisSite, prepareNodes } from "./other-site.ts";
import { originOf, recordOrigin, restoreConfiguration } from "./restore-configuration.ts";
import { isVolume, restoreAsNew } from "./restore-new.ts";

/**
 * Restores one run of a lost cluster into a new one: the volumes, the other roles with data, and then the
 * configuration, which starts them. A role that fails does not stop the others, and a repetition does only what is
 * left.
 *
 * @throws MusterError if anything is left
 */
export async function restoreCluster(work: Work, input: InputOf<"backup restore">): Promise<ProcedureOutcome> {
  const filter = filterOf(work, input);
  const backups = await storedBackups(work, input);
  const read = await openBackup(work, chooseRun(work.state, backups, filter));
  const origin = originOf(work, read.stored, input.map);
  const adapted = (backup: OpenBackup): OpenBackup => asFor(origin, atThisSite(work, backup, origin.map));
  const configuration = adapted(read);
  const { roles, later } = rolesOfRun(work.state, backups, configuration, filter);
  for (const { name } of roles) {
    const unfinished = operationOn(work.state, name);
    if (unfinished !== undefined)
      throw failed(
        `Operation ${unfinished.id} (${titleOfOperation(work.state, unfinished)}) is not finished.`,
        "See: muster status",
      );
  }
  for (const one of later)
    work.warn(`Role '${one.roleNow}' is newer than this run. To restore it: ${restoreCommand(one.roleNow!, one)}`);
  const problems: string[] = [];
  const noteFailure = (role: string, error: unknown, remains: readonly string[] = []): void => {
    const { code, message, next } = MusterError.from(error);
    if (code === "MUSTER_CANCELLED") throw error;
    problems.push([`Role '${role}' is not restored. ${message}`, next, ...remains].join(" "));
  };
  const opened: { name: string; backup: OpenBackup; places: Places }[] = [];
  for (const role of roles)
    try {
      const stored = backupToRestore(work, role, filter);
      if (stored === null) continue;
      const backup = adapted(await openBackup(work, stored, input));
      opened.push({ name: role.name, backup, places: placesFor(work, backup.manifest.role!.document, input, true) });
    } catch (error) {
      noteFailure(role.name, error);
    }
  const saved = configuration.manifest.cluster!;
  // All roles count, so that a repetition takes the same options.
  refuseUnusedPlaces(
    input,
    roles.map(({ name }) => placesFor(work, saved.document.roles![name]!, input, true)),
  );
  await recordOrigin(work, origin);
  await prepareNodes(work, configuration);
  opened.sort((one, other) => Number(isVolume(other.backup)) - Number(isVolume(one.backup)));
  for (const { name, backup, places } of opened) {
    // With an operation of its own, an interruption names the role that is half restored.
    const own = new Work(work.facade, work.request);
    try {
      await own.start("backup restore", [{ kind: "role", name }], "running", null);
      const how = { name, places, isCopy: false, mayReplace: false, isAlone: false };
      const { steps, warnings, pending } = await restoreAsNew(own, backup, how);
      await own.finishOperation(null);
      for (const step of steps) work.step(step);
      for (const warning of warnings) work.warn(warning);
      if (pending !== undefined) await work.complete({ verb: "group.online", group: name });
    } catch (error) {
      const remains = await own.rollBack();
      await own.finishOperation(MusterError.from(error));
      noteFailure(name, error, remains);
    }
  }
  const withData = roles.map(({ name }) => name);
  const planned = new Map(work.dryRun ? opened.map(({ name, backup }) => [name, backup]) : []);
  problems.push(...(await restoreConfiguration(work, configuration, { origin, withData, planned })));
  const foreign = Object.values(saved.document.roles ?? {}).flatMap((role) => foreignAddresses(work.state, role));
  const advice = `No network of this cluster has ${foreign.join(", ")}. For other addresses, add --map OLD=NEW.`;
  return conclude(work, origin, problems, foreign.length > 0 && !origin.hasConfiguration ? [advice] : []);
}

/** The roles with data. The others follow with the configuration, under the names that they have by then. */
function asFor({ isStranger }: RestoredFrom, backup: OpenBackup): OpenBackup {
  const { role } = backup.manifest;
  if (!isStranger || role === undefined) return backup;
  return { ...backup, manifest: { ...backup.manifest, role: { ...role, document: roleOfStranger(role.document) } } };
}

function conclude(work: Work, origin: RestoredFrom, problems: readonly string[], advice: readonly string[]) {
  const { isStranger, name, target, clusterId } = origin;
  const adoption = muster`backup target adopt ${target} --from-cluster ${clusterId}`;
  if (isStranger)
    work.warn(
      `This cluster keeps its name, and runs no backup job, alert, scheduled task, archiving or subscription of ` +
        `'${name}'. If it replaces that cluster: ${adoption}`,
    );
  if (problems.length === 0)
    return work.outcome(
      "cluster",
      work.dryRun ? {} : { message: "Everything is restored.", next: ["Next: muster status"] },
    );
  const { warnings } = work.outcome("cluster");
  if (work.dryRun)
    throw failed(
      ["The restore would be incomplete.", ...problems, ...warnings].join("\n"),
      [...advice, "Nothing was changed."].join(" "),
    );
  throw failed(
    ["The restore is incomplete.", ...problems, ...warnings].join("\n"),
    "The rest is restored. Fix what is listed, then repeat the command: it does only what is left.",
  );
}

/** @returns null if this cluster has the role already @throws MusterError if it cannot get the data of the run */
function backupToRestore(work: Work, role: RoleOfRun, filter: BackupFilter): ListedBackup | null {
  const { name, backup, isOfRun, newer, present } = role;
  const commandFor = (one: ListedBackup): string => restoreCommand(present?.name ?? name, one, { inPlace: true });
  if (present !== undefined) {
    if (backup === undefined || present.origin?.backup === backup.id) return null;
    const problem = `exists, and was not restored from this run.`;
    const next = `To replace its data: ${commandFor(backup)}`;
    if (!role.isPresentAllowed) throw failed(`A role '${present.name}' ${problem}`, next);
    return (work.warn(`Role '${present.name}' ${problem} ${next}`), null);
  }
  const instead = newer && `It has a later one, from ${work.time(newer.atWallMs)}. To use that: ${commandFor(newer)}`;
  if (backup === undefined)
    throw failed("It has no backup of this run or before.", instead ?? "See: muster backup list");
  if (!isOfRun)
    work.warn(
      `This run has no backup of role '${name}'. ` +
        `The role is restored from its backup of ${work.time(backup.atWallMs)}.`,
    );
  if (instead !== undefined) work.warn(`Role '${name}' gets its backup from ${work.time(backup.atWallMs)}. ${instead}`);
  warnIfFinishedLater(work, backup, filter);
  return newestUsable([backup], filter);
}
