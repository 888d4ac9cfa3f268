import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { sh } from "../storage/rounds/commands.ts";

/** An ext4 of its own for a host that is a namespace. The mount and its loop device go with the host's power. */

const PROGRAM = fileURLToPath(new URL("programs/disk.py", import.meta.url));
const IMAGE = "/var/lib/muster/member-disk";

/** Creates it at the first boot. */
export function mountDisk(host: LabHost, path: string): Promise<unknown> {
  const create = `truncate --size 3G ${IMAGE}; mkfs.ext4 -q -m 0 -E lazy_journal_init ${IMAGE}`;
  return sh(host, `[ -e ${IMAGE} ] || { ${create}; }; mkdir -p ${path}; mount -o loop,noinit_itable ${IMAGE} ${path}`);
}

/**
 * Keeps the file system open in a process outside the lab, which outlives the host and this process.
 *
 * @returns what thaws it after "freeze", or discards all that was not flushed after "crash". It may be called again
 */
export async function holdDisk(host: LabHost, path: string, action: "freeze" | "crash"): Promise<() => Promise<void>> {
  const args = [PROGRAM, action, `/proc/${host.initProcessId}/root${path}`];
  const child = spawn("/usr/bin/python3", args, { stdio: ["pipe", "pipe", "inherit"], detached: true });
  const exited = once(child, "exit").then(([code]) => {
    if (code !== 0) throw new Error(`could not ${action} ${path} on ${host.name}`);
  });
  await Promise.race([once(child.stdout, "data"), exited]);
  return () => (child.stdin.end(), exited);
}
