import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import type { TestContext } from "node:test";
import type { MadeBackup } from "../../../src/drivers/backups/attempt.ts";
import { removeSnapshotsOfGuest } from "../../../src/drivers/backups/guest-snapshots.ts";
import { replaceDisk } from "../../../src/drivers/backups/restore-objects.ts";
import type { ChainPlan } from "../../../src/model/backups/chains.ts";
import { snapshotNameOf } from "../../../src/model/backups/records.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import type { VmDisk } from "../../../src/model/vms/spec.ts";
import { checkSafety } from "../../support/safety.ts";
import { Bench } from "./bench.ts";

/** A guest that is off, and the chains of its backups. */
export class Guest {
  readonly bench: Bench;
  readonly disks: VmDisk[];
  last: MadeBackup | undefined;

  constructor(bench: Bench, count: number) {
    this.bench = bench;
    this.disks = Array.from({ length: count }, (_, at) => {
      const [name, source] = [`disk${at}`, `${bench.top}/disk${at}.qcow2`];
      return { name, source, kind: "file", format: "qcow2", media: "disk", slot: 8 + at, settings: {} };
    });
  }

  /** It has had its first backup. */
  static async open(t: TestContext, { options = "", count = 1, size = "8M" } = {}): Promise<Guest> {
    const guest = new Guest(await Bench.open(t), count);
    await guest.bench.useCheapKey();
    for (const [at, { source }] of guest.disks.entries())
      await guest.bench.sh(`qemu-img create -q -f qcow2 ${options} ${source} ${size}
        qemu-io -c 'write -q -P ${at + 1} 0 3M' ${source}`);
    assert.equal((await guest.backUp()).whyFull, "first");
    return guest;
  }

  io(...commands: string[]): Promise<string> {
    return this.bench.sh(`qemu-io -d unmap ${commands.map((one) => `-c '${one}'`).join(" ")} disk0.qcow2`);
  }

  get #source() {
    const spec = { ...vmSpecOf({ Uuid: randomUUID(), MachineType: "pc-q35-7.2" }), disks: this.disks };
    return { kind: "guest", resource: "web", spec, isRunning: false } as const;
  }

  /** It continues the last backup, as the cluster would have it do. */
  attempt(plan?: ChainPlan, spool = this.bench.top): Promise<MadeBackup> {
    const { chain, snapshots = [] } = this.last ?? {};
    const disks = chain?.disks.map((one) => ({ ...one, resticId: snapshots[one.part]! })) ?? [];
    const chains = plan ?? { keepsSnapshot: true, parent: chain ? { backup: chain.backup, disks } : "first" };
    return this.bench.backUp({ sources: [this.#source], chains, spool });
  }

  /** An attempt that the cluster records, with the sweep that follows. */
  async backUp(plan?: ChainPlan, spool?: string): Promise<MadeBackup> {
    const { id } = (this.last = await this.attempt(plan, spool));
    await removeSnapshotsOfGuest(this.#source, (name) => name !== snapshotNameOf(id));
    return this.last;
  }

  /** Restores a disk as Muster does. @returns the path */
  async restore(made: MadeBackup, format: VmDisk["format"] = "qcow2", part = 0): Promise<string> {
    const { bench } = this;
    await bench.sh("rm -rf out; mkdir out");
    const disk = { ...this.disks[part]!, source: `${bench.top}/out/disk`, format };
    const restoring = { signal: bench.signal, token: "a", staged: "b", note: () => undefined };
    await replaceDisk("stage", { kind: "disk", part, disk }, { ...restoring, reader: await bench.reader(made) });
    await replaceDisk("commit", { kind: "disk", part, disk }, { ...restoring, reader: null });
    return disk.source;
  }

  /** Makes a backup, and compares its restore with the disks. @returns its increments, or why it was full */
  async check(format: VmDisk["format"] = "qcow2", spool?: string): Promise<number | string | undefined> {
    const made = await this.backUp(undefined, spool);
    for (const [part, { source }] of this.disks.entries()) {
      const path = await this.restore(made, format, part);
      const answer = await this.bench.sh(`qemu-img compare -f qcow2 -F ${format} ${source} ${path} || :`);
      checkSafety("lost write", () => assert.equal(answer, "Images are identical."));
    }
    assert.equal(made.note, "");
    return made.whyFull ?? made.increments;
  }

  async snapshots(): Promise<string[]> {
    return (await this.bench.sh("qemu-img snapshot -l disk0.qcow2")).match(/muster-backup-\w+/g) ?? [];
  }
}
