import { randomBytes } from "node:crypto";
import { changesBackTo, describeDocument, fork } from "../../../core/index.ts";
import type { RestoreObstacle } from "../../../model/backup.ts";
import { RESTORE_MARK } from "../../../model/backups/contents.ts";
import type { BackupReference, Replacement, RestoreStep } from "../../../model/backups/contents.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import type { Work } from "../work.ts";
import { failed, orderOn } from "./nodes.ts";

/** What both restores of a role do: replace its data step by step, and change its settings. These throw MusterError. */

function placeOf(one: Replacement): string {
  return one.kind === "disk" ? one.disk.source : one.kind === "file" ? one.path : one.directory;
}

export class Replacer {
  readonly #work: Work;
  readonly #backup: BackupReference;
  readonly #replacements: readonly Replacement[];
  readonly #node: () => string;
  readonly #token = randomBytes(4).toString("hex");

  /** @param node that has the role's storage now */
  constructor(work: Work, backup: BackupReference, replacements: readonly Replacement[], node: () => string) {
    this.#work = work;
    this.#backup = backup;
    this.#replacements = replacements;
    this.#node = node;
  }

  /** Reports the steps. */
  describe(verb: string): void {
    for (const one of this.#replacements)
      if (one.part !== null) this.#work.step(`${verb} ${one.kind === "files" ? "the files in " : ""}${placeOf(one)}`);
  }

  async take(step: RestoreStep): Promise<void> {
    const order = { step, backup: this.#backup, replacements: this.#replacements, token: this.#token };
    await orderOn(this.#work, this.#node(), "replace", order);
  }

  /** Reads the backup onto the storage. The present data are not touched. */
  async stage(): Promise<void> {
    const remains = `Files with ${RESTORE_MARK} in their names may remain. You can delete them.`;
    // They are in the way of nothing else that is to be undone.
    this.#work.undo(() => this.take("discard").catch(() => remains), remains);
    await this.take("stage");
  }

  async commit(): Promise<void> {
    const where = `The former data have ${RESTORE_MARK} and ${this.#token} in their paths, on ${this.#node()}.`;
    // The role may need the space to start again.
    const revert = (): Promise<void> => this.take("revert").then(() => this.take("discard"));
    this.#work.undo(revert, `The data are partly restored. ${where} Repeat the restore.`);
    await this.take("commit");
  }

  /** Deletes the former data. */
  async finish(): Promise<void> {
    await this.take("finish").catch(({ message }: Error) =>
      this.#work.warn(`The former data remain, with ${RESTORE_MARK} in their paths. ${message}`),
    );
  }
}

/** The settings of a role now, with its secrets encrypted. */
export function documentOf(work: Work, role: string): RoleDocument | undefined {
  return describeDocument(work.state, true).roles?.[role];
}

/** Gives a role these settings, and creates it if need be. @returns what keeps it from running */
export async function applyRole(work: Work, role: string, wanted: RoleDocument): Promise<readonly RestoreObstacle[]> {
  await work.refresh();
  const state = fork(work.state);
  const backup = { document: { name: "", roles: { [role]: wanted } }, database: {} };
  const changes = changesBackTo(state, backup, { deletes: false, role });
  const { commands, obstacles } = await work.facade.planRestore(state, changes.commands);
  const refused = [...changes.obstacles, ...obstacles].find(({ outcome }) => outcome.startsWith("not restored"));
  if (refused !== undefined) throw failed(`The ${refused.what} cannot be restored. ${refused.problem}`);
  for (const command of commands) await work.command(command);
  await work.refresh();
  return obstacles;
}
