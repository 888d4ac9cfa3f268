import { chmodSync, mkdirSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import type { TestContext } from "node:test";
import { ResticWriter } from "../../../bench/support/restic-writer.ts";
import { makeBackup } from "../../../src/drivers/backups/attempt.ts";
import type { Attempt, MadeBackup } from "../../../src/drivers/backups/attempt.ts";
import { findDamage } from "../../../src/drivers/backups/damage.ts";
import { openParts } from "../../../src/drivers/backups/part-reader.ts";
import { run, script } from "../../../src/drivers/backups/programs.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import { mountsOf } from "../../../src/drivers/storage/mounts.ts";
import type { BackupReference, FilesSource } from "../../../src/model/backups/contents.ts";
import type { BackupTarget } from "../../../src/model/backups/records.ts";
import type { JobControl } from "../../../src/model/operations.ts";

/** A node's part of backups without a cluster: real restic, its repository `repo`, and a mounted `disk`. Needs root. */
export class Bench {
  readonly top = mkdtempSync(`${tmpdir()}/muster-bench-`);
  readonly signal = new AbortController().signal;
  readonly target = { name: "nas", repository: `${this.top}/repo`, password: "secret", bandwidth: 0 } as BackupTarget;
  readonly repository = new Repository({
    target: this.target,
    cacheDirectory: `${this.top}/cache`,
    signal: this.signal,
  });
  #count = 0;

  /** @param stop a script that runs before everything is removed */
  static async open(t: TestContext, stop = ":"): Promise<Bench> {
    const bench = new Bench();
    t.after(async () => {
      const mounts = mountsOf("self").filter(({ path }) => path.startsWith(`${bench.top}/`));
      const unmount = mounts.toReversed().map(({ path }) => `umount -l '${path}'`);
      await bench.sh([`${stop} || :`, ...unmount, `rm -rf ${bench.top}`].join("\n"));
    });
    chmodSync(bench.top, 0o755);
    await bench.sh("mkdir disk; truncate -s 96M image; mkfs.ext4 -q image; mount -o loop --make-private image disk");
    await bench.repository.create();
    return bench;
  }

  async useCheapKey(): Promise<void> {
    const key = JSON.parse(await this.repository.restic(["cat", "masterkey"]));
    new ResticWriter(this.target.repository, key).useCheapKey(this.target.password);
  }

  /** Runs bash in the top directory. */
  async sh(text: string): Promise<string> {
    return (await run({ command: script(text), directory: this.top }, this.signal)).trim();
  }

  files(more: Partial<FilesSource> = {}): FilesSource {
    const directory = `${this.top}/disk`;
    const snapshot = { kind: "none", why: "it is not in a pool", diskId: this.top } as const;
    return {
      kind: "files",
      resource: "data",
      directory,
      shownAt: "/srv/data",
      excluded: ["lost+found"],
      snapshot,
      ...more,
    };
  }

  backUp(more: Partial<Attempt> = {}): Promise<MadeBackup> {
    const id = String(++this.#count).padStart(8, "0");
    return makeBackup({
      repository: this.repository,
      signal: this.signal,
      backup: { id, clusterId: "c1", job: "nightly", role: "files", atWallMs: this.#count },
      parentOfFiles: null,
      chains: { keepsSnapshot: false, parent: "optedOut" },
      clusterName: "office",
      hooks: { before: "", after: "" },
      sources: [this.files()],
      settings: {},
      spool: this.top,
      snapshotDisk: () => Promise.resolve(null),
      onProgress: () => undefined,
      onLeftover: () => undefined,
      ...more,
    });
  }

  async partsOf({ id, snapshots }: MadeBackup) {
    return (await this.repository.manifest({ id, snapshots, clusterId: "c1", backup: null })).parts;
  }

  async reader(made: MadeBackup, more: Partial<BackupReference> = {}) {
    const parts = more.parts ?? (await this.partsOf(made));
    const reference = { target: this.target, id: made.id, parts, snapshots: made.snapshots.slice(0, -1), ...more };
    const control = { signal: this.signal, progress: () => undefined } as unknown as JobControl;
    return openParts(this.repository, reference, control);
  }

  /** Restores the first part into `out`. @returns the notes */
  async restore(made: MadeBackup, more: Partial<BackupReference> = {}, only: string | null = null): Promise<string> {
    await this.sh("rm -rf out");
    mkdirSync(`${this.top}/out`);
    const reader = await this.reader(made, more);
    await reader.restore(0, `${this.top}/out`, only);
    return reader.notes.join(" ");
  }

  async damage(readsData = true) {
    return findDamage(this.repository, await this.repository.catalogue(), { readsData });
  }
}
