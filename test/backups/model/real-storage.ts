import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { doPlainJob } from "../../support/jobs.ts";
import { DISK_BYTES, PASSWORD } from "./storage.ts";
import type { Storage } from "./storage.ts";

function valueOf(bytes: Buffer): number {
  assert.ok(bytes.equals(Buffer.alloc(DISK_BYTES, bytes[0])), "a disk has mixed bytes, or another size");
  return bytes[0]!;
}

/** qcow2 files that QEMU's tools read and write, and a repository of restic. */
export function openStorage(): Storage {
  const root = mkdtempSync(`${tmpdir()}/muster-model-`);
  return {
    root,
    directory: (name) => (mkdirSync(`${root}/guests/${name}`, { recursive: true }), `${root}/guests/${name}`),
    fill: (disk, value) => void execFileSync("qemu-io", ["-f", "qcow2", "-c", `write -q -P ${value} 0 1M`, disk]),
    read(disk) {
      if (!existsSync(disk)) return null;
      execFileSync("qemu-img", ["convert", "-f", "qcow2", "-O", "raw", disk, `${root}/raw`]);
      return valueOf(readFileSync(`${root}/raw`));
    },
    readBackup(id, disk) {
      const env = { ...process.env, RESTIC_REPOSITORY: `${root}/repository`, RESTIC_PASSWORD: PASSWORD };
      const restic = (...args: string[]) => execFileSync("restic", ["--no-cache", "--no-lock", ...args], { env });
      const target = mkdtempSync(`${root}/restored-`);
      for (const { id: part } of JSON.parse(String(restic("snapshots", "--json", `--tag=backup=${id}`))))
        restic("restore", part, `--target=${target}`, `--include=/${disk}.*`);
      const last = globSync(`${target}/${disk}.*.qcow2`).sort().at(-1);
      return last === undefined ? valueOf(readFileSync(`${target}/${disk}.raw`)) : this.read(last)!;
    },
    keptIn: (disk) => String(execFileSync("qemu-img", ["snapshot", "-l", disk])).match(/muster-backup-\w+/g) ?? [],
    files: () => globSync(`${root}/guests/**/*.qcow2*`),
    snapshots: () => readdirSync(`${root}/repository/snapshots`),
    removeSnapshot: (id) => rmSync(`${root}/repository/snapshots/${id}`),
    doVmJob: (job) => doPlainJob(job),
    close: () => rmSync(root, { recursive: true }),
  };
}
