import type { ChildProcess } from "node:child_process";
import { closeSync, openSync, readSync } from "node:fs";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../../src/lab/lab.ts";

/** What the rounds observe without asking Muster: the client's commits, and the bytes of the disk. */

export const SECTOR_BYTES = 512;
/** The file system ends here. Behind it is a sector for each host, which is too little for another block. */
export const FILE_SYSTEM_BYTES = 1024 ** 3;
/** s_mtime in the superblock of ext4. */
const MOUNT_TIME_OFFSET = 1024 + 0x2c;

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

export class Committer {
  readonly commits: { readonly id: number; readonly atMs: number }[] = [];

  constructor(client: LabHost, address: string) {
    const program = fileURLToPath(new URL("committer.ts", import.meta.url));
    const child = client.spawn([process.execPath, program, address], { stdio: ["ignore", "pipe", "inherit"] });
    createInterface({ input: child.stdout! }).on("line", (id) =>
      this.commits.push({ id: Number(id), atMs: Date.now() }),
    );
  }
}

/**
 * A writer that Muster does not know and cannot kill, like a kernel that writes back its cache. It writes a new value
 * to the host's sector on each path in turn. It uses the generic SCSI devices, so it does not keep the disk open.
 */
export class StrayWriter {
  /** How often it has tried all paths. */
  attempts = 0;
  readonly #child: ChildProcess;
  readonly #file: string;
  readonly #sector: number;

  constructor(host: LabHost, position: number, file: string) {
    this.#file = file;
    this.#sector = FILE_SYSTEM_BYTES / SECTOR_BYTES + position;
    const address = this.#sector.toString(16).padStart(8, "0").replaceAll(/../g, "$& ");
    const script = `
      while :; do
        for path in /dev/sg*; do
          printf %-${SECTOR_BYTES}s ${Date.now()}-$((count += 1)) > /tmp/stray
          sg_raw --timeout=5 --send=${SECTOR_BYTES} --infile=/tmp/stray $path 2a 00 ${address} 00 00 01 00 >&2
        done
        echo
        sleep 0.3
      done`;
    this.#child = host.spawn(["sh", "-c", script], { stdio: ["ignore", "pipe", "ignore"] });
    createInterface({ input: this.#child.stdout! }).on("line", () => this.attempts++);
  }

  /** The last value that has reached the disk. */
  get onDisk(): string {
    return read(this.#file, this.#sector * SECTOR_BYTES, SECTOR_BYTES)
      .toString()
      .trim();
  }

  stop(): void {
    this.#child.kill("SIGKILL");
  }
}
