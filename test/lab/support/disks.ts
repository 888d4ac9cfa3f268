import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Lab } from "../../../src/lab/lab.ts";
import { labPaths, readProcess } from "../../../src/lab/record.ts";

const execute = promisify(execFile);

/** State on a disk of its own, which can fail: ext4 in a file in memory, where the switch of the lab lives. */
export async function giveDisks(lab: Lab, bytes: number): Promise<void> {
  await Promise.all(
    lab.hosts.map(async ({ name }) => {
      await lab.powerOff(name);
      await inSwitch(
        lab,
        `truncate -s ${bytes} "$SCRATCH/${name}.disk"; mkfs.ext4 -q "$SCRATCH/${name}.disk"
         ${mountOf(lab, name)}
         mkdir -p "${placeOf(lab, name)}/var" "${placeOf(lab, name)}/etc"`,
      );
      await lab.powerOn(name);
    }),
  );
}

/** The process that froze it may be killed, and processes that wait for a disk cannot be. */
const FROZEN_SECONDS_MAX = 90;

/** Blocks all writes. @returns a function that unblocks them */
export async function freezeDisk(lab: Lab, name: string): Promise<() => Promise<void>> {
  const place = placeOf(lab, name);
  const sleeper = await inSwitch(
    lab,
    `fsfreeze --freeze "${place}"
     sh -c 'sleep ${FROZEN_SECONDS_MAX}; fsfreeze --unfreeze "$0"' "${place}" >/dev/null 2>&1 </dev/null & echo $!`,
  );
  return async () => {
    // The disk thaws by itself after this time.
    await inSwitch(
      lab,
      `fsfreeze --unfreeze "${place}" || :; pkill -P ${Number(sleeper)} || :; kill ${Number(sleeper)} || :`,
    );
  };
}

const SLOW_SECONDS = 0.5;

/** Freezes the disk repeatedly for half a second, which delays writes. @returns a function that stops this */
export async function slowDisk(lab: Lab, name: string): Promise<() => Promise<void>> {
  const place = placeOf(lab, name);
  const flag = `"$SCRATCH/${name}.slow"`;
  // The caller may be killed, so the loop stops by itself and never leaves the disk frozen.
  await inSwitch(
    lab,
    `touch ${flag} ${flag}.runs
     sh -c 'end=$(($(date +%s) + ${FROZEN_SECONDS_MAX}))
       while [ -e "$0" ] && [ $(date +%s) -lt $end ]; do
         fsfreeze --freeze "$1"; sleep ${SLOW_SECONDS}; fsfreeze --unfreeze "$1"; sleep 0.05
       done; rm -f "$0.runs"' ${flag} "${place}" >/dev/null 2>&1 </dev/null &`,
  );
  return async () => {
    await inSwitch(lab, `rm -f ${flag}; while [ -e ${flag}.runs ]; do sleep 0.1; done`);
  };
}

/** Every write is refused for lack of space. @returns the undo function */
export async function fillDisk(lab: Lab, name: string): Promise<() => Promise<void>> {
  const filler = `"${placeOf(lab, name)}/var/filler"`;
  // Most of it in one step, so that no event reports the free space of a disk that is still being filled.
  await inSwitch(
    lab,
    `fallocate -l $(df -B1 --output=avail "${placeOf(lab, name)}" | tail -n 1) ${filler} || :
     dd if=/dev/zero bs=64k >> ${filler} 2>/dev/null || :`,
  );
  return async () => {
    await inSwitch(lab, `rm -f ${filler}`);
  };
}

/**
 * As after an error of the device: ext4 takes no more writes, and each one fails. @returns the repair function, which
 * powers the machine off
 */
export async function breakDisk(lab: Lab, name: string): Promise<() => Promise<void>> {
  const place = placeOf(lab, name);
  await inSwitch(
    lab,
    `device=$(findmnt -no SOURCE "${place}"); echo 1 > "/sys/fs/ext4/\${device##*/}/trigger_fs_error"`,
  );
  return async () => {
    await lab.powerOff(name);
    // Hosts that were switched on since have copies of all mounts, and would keep the broken disk: it gets another one.
    await inSwitch(
      lab,
      `umount -n "${place}"
       cp --sparse=always "$SCRATCH/${name}.disk" "$SCRATCH/${name}.new"
       mv "$SCRATCH/${name}.new" "$SCRATCH/${name}.disk"
       ${mountOf(lab, name)}`,
    );
    await lab.powerOn(name);
  };
}

function mountOf(lab: Lab, name: string): string {
  return `mount -n -o loop,errors=remount-ro "$SCRATCH/${name}.disk" "${placeOf(lab, name)}"`;
}

/** Of the host's state, as the switch sees it. */
export function placeOf(lab: Lab, name: string): string {
  return lab
    .host(name)
    .stateDirectory.replace(/^\/proc\/\d+\/root/, "")
    .replace(/\/var$/, "");
}

export async function inSwitch(lab: Lab, script: string): Promise<string> {
  const { processId } = readProcess(labPaths.switchProcess(lab.name))!;
  const { stdout } = await execute("nsenter", [`--mount=/proc/${processId}/ns/mnt`, "sh", "-euc", script], {
    env: { ...process.env, SCRATCH: labPaths.scratch(lab.name) },
  });
  return stdout;
}
