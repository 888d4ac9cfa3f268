import type { MadeBackup } from "../../../src/drivers/backups/attempt.ts";
import { replace } from "../../../src/drivers/backups/restore.ts";
import { measureSetAside } from "../../../src/drivers/backups/set-aside.ts";
import type { BackupReference } from "../../../src/model/backups/contents.ts";
import { stagedIdOf } from "../../../src/model/backups/former-data.ts";
import type { Replacement, RestoreStep } from "../../../src/model/backups/replacements.ts";
import type { Bench } from "./bench.ts";

/** A destination that gets one backup after another, with the steps of the order "replace". */
export class Standby {
  readonly #bench: Bench;
  #count = 0;
  replacements: readonly Replacement[];
  /** The backup that was staged last. */
  previous: BackupReference["previous"];

  constructor(bench: Bench, replacements: readonly Replacement[]) {
    this.#bench = bench;
    this.replacements = replacements;
  }

  get #order() {
    const token = String(this.#count);
    return { replacements: this.replacements, token, staged: stagedIdOf(token) };
  }

  /** @returns the notes */
  async stage(made: MadeBackup, more: Partial<BackupReference> = {}) {
    const { repository, target, signal } = this.#bench;
    const { previous } = this;
    const stored = { parts: await this.#bench.partsOf(made), snapshots: made.snapshots.slice(0, -1) };
    const backup = { target, id: made.id, ...stored, ...(previous && { previous }), ...more };
    this.#count++;
    const notes = await replace(repository, { ...this.#order, step: "stage", backup }, { signal, progress() {} });
    this.previous = stored;
    return notes;
  }

  /** Without a repository. */
  async take(step: RestoreStep, signal = this.#bench.signal): Promise<void> {
    await replace(null, { ...this.#order, step }, { signal, progress() {} });
  }

  /** The steps after the exchange. @returns for each replacement, whether former data were set aside */
  async finish(): Promise<("full" | "difference")[]> {
    await this.take("discard");
    const measures = await measureSetAside(this.#order, this.#bench.signal);
    await this.take("finish");
    return measures.map((one) => (one === null ? "difference" : "full"));
  }

  /** @returns as {@link finish}, with commas */
  async restore(made: MadeBackup): Promise<string> {
    await this.stage(made);
    await this.take("commit");
    return (await this.finish()).join();
  }
}

/** Makes it impossible to read the contents of the files that were backed up so far. Directories stay readable. */
export async function loseContents(bench: Bench): Promise<void> {
  const { repository } = bench;
  type Index = { packs: { id: string; blobs: { type: string }[] }[] };
  for (const index of await repository.idsOf("index"))
    for (const { id, blobs } of (JSON.parse(await repository.restic(["cat", "index", index])) as Index).packs)
      if (blobs.every(({ type }) => type === "data")) await bench.sh(`rm -f repo/data/*/${id}`);
}
