import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { answerVmOrder } from "../../support/jobs.ts";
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
      const args = ["--no-cache", "--no-lock", `--tag=backup=${id}`, `--path=/${disk}.raw`, "latest", `/${disk}.raw`];
      return valueOf(execFileSync("restic", ["dump", ...args], { env, maxBuffer: 2 * DISK_BYTES }));
    },
    files: () => globSync(`${root}/guests/**/*.qcow2*`),
    snapshots: () => readdirSync(`${root}/repository/snapshots`),
    removeSnapshot: (id) => rmSync(`${root}/repository/snapshots/${id}`),
    answerVmOrder,
    close: () => rmSync(root, { recursive: true }),
  };
}
