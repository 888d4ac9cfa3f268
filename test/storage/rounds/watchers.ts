import type { ChildProcess } from "node:child_process";
import { closeSync, openSync, readSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../../src/lab/lab.ts";
import { HOSTS } from "./rig.ts";
import type { Writer } from "./rig.ts";

/** What the rounds observe without asking Muster: the client's commits, and the bytes of the disk. */

export const SECTOR_BYTES = 512;
/** The end of the file system. Behind it is a sector for each host, which is too little for another block. */
export const FILE_SYSTEM_BYTES = 1024 ** 3;
export const DISK_BYTES = FILE_SYSTEM_BYTES + HOSTS.length * SECTOR_BYTES;
/** In a host: the sector that its {@link StrayWriter} writes next. */
export const STRAY_FILE = "/tmp/stray";
/** s_mtime in the superblock of ext4. */
export const MOUNT_TIME_OFFSET = 1024 + 0x2c;

function read(file: string, position: number, bytes: number): Buffer {
  const buffer = Buffer.alloc(bytes);
  const descriptor = openSync(file, "r");
  try {
    readSync(descriptor, buffer, 0, bytes, position);
  } finally {
    closeSync(descriptor);
  }
  return buffer;
}

/** Changes when the file system is mounted: the kernel writes it before `mount` returns. */
export function lastMount(file: string): number {
  return read(file, MOUNT_TIME_OFFSET, 4).readUInt32LE();
}

/** The number of the sector that belongs to a host. */
export function sectorOf(host: string): number {
  return FILE_SYSTEM_BYTES / SECTOR_BYTES + HOSTS.indexOf(host);
}

/** What the sector of a host contains. */
export function readSector(file: string, host: string, sector = sectorOf(host)): string {
  return read(file, sector * SECTOR_BYTES, SECTOR_BYTES)
    .toString()
    .trim();
}

export class Committer {
  readonly commits: { readonly id: number; readonly atMs: number }[] = [];

  constructor(client: LabHost, address: string) {
    const program = fileURLToPath(new URL("committer.ts", import.meta.url));
    const child = client.spawn([process.execPath, program, address], { stdio: ["ignore", "pipe", "inherit"] });
    createInterface({ input: child.stdout! }).on("line", (id) =>
      this.commits.push({ id: Number(id), atMs: Date.now() }),
    );
  }

  /** When the first commit after a moment was acknowledged. */
  firstAfter(ms: number): number | undefined {
    return this.commits.find(({ atMs }) => atMs > ms)?.atMs;
  }
}

/** A writer that Muster does not know and cannot kill, like a kernel that writes back its cache. */
export class StrayWriter implements Writer {
  attempts = 0;
  readonly onDisk: Writer["onDisk"];
  readonly #child: ChildProcess;

  /** @param write a shell command that writes {@link STRAY_FILE} to the disk */
  constructor(host: LabHost, write: string, onDisk: Writer["onDisk"]) {
    this.onDisk = onDisk;
    const script = `
      while :; do
        printf %-${SECTOR_BYTES}s ${Date.now()}-$((count += 1)) > ${STRAY_FILE}
        { ${write}; } >&2
        echo
        sleep 0.3
      done`;
    this.#child = host.spawn(["sh", "-c", script], { stdio: ["ignore", "pipe", "ignore"] });
    createInterface({ input: this.#child.stdout! }).on("line", () => this.attempts++);
  }

  stop(): void {
    this.#child.kill("SIGKILL");
  }
}
