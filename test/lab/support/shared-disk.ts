import { execFileSync } from "node:child_process";
import { closeSync, openSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import type { LabHost } from "../../../src/lab/lab.ts";

const SIZE_BYTES = 320 * 1_048_576;

/**
 * A disk that several hosts with systemd see. Each gets its own loop device on one file, and so its own cache, as
 * machines on a SAN have.
 */
export class SharedDisk {
  readonly file: string;
  /** As `muster disk list --available` shows it. */
  readonly id: string;
  readonly #devices = new Map<string, { readonly path: string; readonly descriptor: number }>();

  constructor(file: string, sizeBytes = SIZE_BYTES) {
    this.file = file;
    this.id = `file:${file}`;
    writeFileSync(file, "");
    truncateSync(file, sizeBytes);
  }

  /** Makes the disk appear on the host, also after a boot. @returns the path of its device */
  async attach(host: LabHost): Promise<string> {
    if (!this.#devices.has(host.name)) {
      const path = execFileSync("/usr/sbin/losetup", ["--find", "--show", this.file], { encoding: "utf8" }).trim();
      this.#devices.set(host.name, { path, descriptor: openSync(path, "r") });
      // While it is open, this only marks it: the kernel removes it with its last user, even if the test is killed.
      execFileSync("/usr/sbin/losetup", ["--detach", path]);
    }
    const path = this.deviceOn(host.name);
    const number = readFileSync(`/sys/block/${basename(path)}/dev`, "utf8").trim();
    await host.run(["mknod", path, "b", ...number.split(":")]);
    return path;
  }

  deviceOn(host: string): string {
    return this.#devices.get(host)!.path;
  }

  close(): void {
    for (const { descriptor } of this.#devices.values()) closeSync(descriptor);
    this.#devices.clear();
  }
}
