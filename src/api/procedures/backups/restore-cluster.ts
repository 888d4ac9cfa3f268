import { applyRestore } from "../../../client/restore.ts";
import { changesBackTo, configurationAfterRoles, fork, operationOn, rolesToRestore } from "../../../core/index.ts";
import type { ClusterBackup } from "../../../model/backup.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { finish } from "../../../model/sliced.ts";
import { VOLUME_SERVER } from "../../../model/volumes.ts";
import { asText } from "../../routes/document.ts";
import { Work } from "../work.ts";
import { openBackup, storedBackups } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";
import { restoreAsNew } from "./restore-new.ts";

/**
 * Restores a lost cluster into a new one: the volumes, the other roles with data, and then the configuration, which
 * starts them. A role that fails does not stop the others, and a repetition does only what is left.
 *
 * @throws MusterError if anything is left
 */
export async function restoreCluster(work: Work, input: InputOf<"backup restore">): Promise<ProcedureOutcome> {
  const backups = await storedBackups(work, input.target);
  const others = backups.filter((one) => one.role === null && one.clusterId !== work.facade.configuration.clusterId);
  const stored = input.backup === undefined ? others.at(-1) : others.find(({ id }) => id === input.backup);
  if (stored === undefined)
    throw invalid("--all", "it needs a backup of another cluster's configuration. See: muster backup list");
  if (input.backup === undefined && new Set(others.map(({ clusterId }) => clusterId)).size > 1)
    work.warn(
      "Several clusters have used this target, and the newest backup was chosen. To choose another: --backup ID",
    );
  const { manifest } = await openBackup(work, stored);
  for (const role of manifest.rolesWithData ?? []) {
    const unfinished = operationOn(work.state, role);
    if (unfinished !== undefined)
      throw failed(`Operation ${unfinished.id} (${unfinished.title}) is not finished.`, "See: muster status");
  }
  const { found, missing } = rolesToRestore(work.state, manifest, stored, backups);
  const problems = missing.map((role) => `Role '${role}' has no backup.`);
  const noteFailure = (role: string | null, error: unknown, remains: readonly string[] = []): void => {
    const { code, message, next } = MusterError.from(error);
    if (code === "MUSTER_CANCELLED") throw error;
    problems.push([`Role '${role}' is not restored. ${message}`, next, ...remains].join(" "));
  };
  const opened: OpenBackup[] = [];
  for (const one of found)
    await openBackup(work, one).then(
      (backup) => opened.push(backup),
      (error: unknown) => noteFailure(one.role, error),
    );
  for (const backup of opened.toSorted((one, other) => Number(isVolume(other)) - Number(isVolume(one)))) {
    // With an operation of its own, an interruption names the role that is half restored.
    const own = new Work(work.facade, work.request);
    try {
      const how = { pool: input.pool, mayReplace: false, starts: isVolume(backup) };
      const { name, steps, warnings, pending } = await restoreAsNew(own, backup, how);
      await own.finishOperation(null);
      for (const step of steps) work.step(step);
      for (const warning of warnings) work.warn(warning);
      if (pending !== undefined) await work.complete({ verb: "group.online", group: name });
    } catch (error) {
      const remains = await own.rollBack();
      await own.finishOperation(MusterError.from(error));
      noteFailure(backup.stored.role, error, remains);
    }
  }
  problems.push(...(await restoreConfiguration(work, manifest.cluster!, manifest.rolesWithData ?? [])));
  if (problems.length === 0 || work.dryRun) {
    for (const problem of problems) work.warn(problem);
    return work.outcome(
      "cluster",
      work.dryRun ? {} : { message: "Everything is restored.", next: ["Next: muster status"] },
    );
  }
  throw failed(
    ["The restore is incomplete.", ...problems].join("\n"),
    "The rest is restored. Fix what is listed, then repeat the command: it does only what is left.",
  );
}

function isVolume({ manifest: { role } }: OpenBackup): boolean {
  return Object.values(role!.document.resources ?? {}).some(({ type }) => type === VOLUME_SERVER);
}

/** @returns what could not be restored, as sentences */
async function restoreConfiguration(work: Work, saved: ClusterBackup, withData: readonly string[]): Promise<string[]> {
  if (
    saved.document.witness !== undefined ||
    Object.values(saved.document.nodes ?? {}).some(({ properties }) => properties)
  )
    work.warn("The witness and the properties of the nodes, such as fence agents, stay as they are in this cluster.");
  if (work.dryRun) return (work.step("Restore the other roles, the settings, the users and the backup jobs"), []);
  await work.refresh();
  const state = fork(work.state);
  const wanted = changesBackTo(state, configurationAfterRoles(state, saved, withData), { deletes: false });
  const { commands, obstacles } = await work.facade.planRestore(state, wanted.commands);
  const plan = { ...finish(asText(state, { ...wanted, commands })), obstacles: [...wanted.obstacles, ...obstacles] };
  const left = await applyRestore(
    plan,
    (command) => work.command(command),
    () => undefined,
  );
  work.step("Restore the other roles, the settings, the users and the backup jobs");
  const sentences = left.map(({ what, outcome, problem }) => ({ text: `${what}: ${outcome}. ${problem}`, outcome }));
  const isHarmless = ({ outcome }: { outcome: string }): boolean => outcome.startsWith("left out");
  for (const { text } of sentences.filter(isHarmless)) work.warn(text);
  return sentences.filter((one) => !isHarmless(one)).map(({ text }) => text);
}
