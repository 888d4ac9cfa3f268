import { programPath } from "../../../../platform/programs.ts";
import { runTool } from "../../../../platform/run.ts";
import { runForBytes } from "../../direct-io.ts";
import type { ReservationCommands } from "../scsi/arbitration.ts";
import type { Key, Registrations } from "../scsi/keys.ts";
import { parseReport } from "./report.ts";

/** NVMe reservations. They are changed through linux/pr.h, and read with nvme-cli: Linux 6.1 has no ioctl for that. */

export const NVME_CLI = "nvme";
const REQUEST = { register: 0x401870c8, reserve: 0x401070c9, preempt: 0x401870cb, preemptAndAbort: 0x401870cc };
/** PR_WRITE_EXCLUSIVE_REG_ONLY. */
const REGISTRANTS_ONLY = 3;
const IGNORE_KEY = 1;
/** Linux 6.1 returns 0x83 for NVMe and 0x118 for SCSI. Later versions return 0x18 for both. */
const CONFLICTS = [0x18, 0x83, 0x118];
const STATUS_MASK = 0x7ff;
/** A SCSI disk reports a pending unit attention in this way, instead of executing the command. */
const CHECK_CONDITION = 2;
const ATTEMPTS = 4;
/** A preemption returns when the former owner's writes have finished. */
const LIMIT_MS = 60_000;

/** @param name such as "nvme0n1" */
export async function readReport(name: string): Promise<Registrations> {
  const report = (...args: string[]): Promise<Buffer> =>
    runForBytes(
      NVME_CLI,
      ["resv-report", `/dev/${name}`, "--raw-binary", ...args],
      `/dev/${name} gives no reservation report`,
    );
  // A controller refuses the form that does not fit its host identifier.
  const extended = await report("--eds").catch(() => null);
  return extended === null ? parseReport(await report(), "short") : parseReport(extended, "extended");
}

/**
 * The parameters are for tests: the same ioctls work on a SCSI disk.
 *
 * @param program makes the ioctl
 */
export function nvmeCommands(read = readReport, program = programPath("reservationIoctl")): ReservationCommands {
  const send = async (name: string, request: number, keys: readonly Key[], word: number): Promise<boolean> => {
    const args = [program, `/dev/${name}`, String(request), structureOf(keys, word)];
    for (let attempt = 1; ; attempt++) {
      const { code, output, errors } = await runTool(process.execPath, args, LIMIT_MS);
      const result = code === 0 ? Number.parseInt(output, 10) : Number.NaN;
      if (result === 0) return true;
      if (result > 0 && CONFLICTS.includes(result & STATUS_MASK)) return false;
      if (result === CHECK_CONDITION && attempt < ATTEMPTS) continue;
      const reason = code === 0 ? `status ${result}` : errors;
      throw new Error(`a reservation command on /dev/${name} failed (${reason}). Check the storage. See: dmesg`);
    }
  };
  return {
    readHolder: async (name) => (await read(name)).holder,
    readKeys: async (name) => (await read(name)).keys,
    // NVMe has different commands for a first key and for replacing one. Linux chooses by whether an old key is given.
    register: async (name, own) =>
      (await send(name, REQUEST.register, [0n, own], 0)) || send(name, REQUEST.register, [own, own], IGNORE_KEY),
    reserve: (name, own) => send(name, REQUEST.reserve, [own], REGISTRANTS_ONLY),
    preempt: (name, own, other) => send(name, REQUEST.preempt, [own, other], REGISTRANTS_ONLY),
    preemptAndAbort: (name, own, other) => send(name, REQUEST.preemptAndAbort, [own, other], REGISTRANTS_ONLY),
    showCommand: (name) => `nvme resv-report --eds /dev/${name}`,
  };
}

/** Every structure of linux/pr.h that is used here has keys, a word of 32 bits, and a word that is zero. */
function structureOf(keys: readonly Key[], word: number): string {
  const parts = [BigUint64Array.from(keys), Uint32Array.of(word, 0)];
  return Buffer.concat(parts.map(({ buffer }) => Buffer.from(buffer))).toString("hex");
}
