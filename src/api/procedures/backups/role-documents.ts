import { changesBackTo, describeDocument, fork, PresentNames } from "../../../core/index.ts";
import { isNotRestored } from "../../../model/cluster-backup.ts";
import type { RestoreObstacle } from "../../../model/cluster-backup.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import type { Work } from "../work.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";

/** Reads and changes the settings of a restored role. These throw MusterError. */

/** The settings of a role now, with its secrets encrypted. */
export function documentOf(work: Work, role: string): RoleDocument | undefined {
  return describeDocument(work.state, true).roles?.[role];
}

export function savedIdsOf({ stored, manifest }: OpenBackup) {
  return { clusterId: stored.clusterId, ids: manifest.role!.ids };
}

/** The settings of a role in its backup. They refer to other objects by the names that those have now. */
export function savedDocumentOf(work: Work, backup: OpenBackup): RoleDocument {
  return new PresentNames(work.state, savedIdsOf(backup)).references(backup.manifest.role!.document);
}

/** Gives a role these settings, and creates it if need be. @returns what keeps it from running */
export async function applyRole(work: Work, role: string, wanted: RoleDocument): Promise<readonly RestoreObstacle[]> {
  await work.refresh();
  const state = fork(work.state);
  const backup = { document: { name: "", roles: { [role]: wanted } }, database: {} };
  const changes = changesBackTo(state, backup, { deletes: false, role });
  const { commands, obstacles } = await work.facade.planRestore(state, changes.commands);
  const refused = [...changes.obstacles, ...obstacles].find(isNotRestored);
  if (refused !== undefined) throw failed(`The ${refused.what} cannot be restored. ${refused.problem}`);
  for (const command of commands) await work.command(command);
  for (const text of changes.warnings ?? []) work.warn(text);
  await work.refresh();
  return [...changes.obstacles, ...obstacles];
}
