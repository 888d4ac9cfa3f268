import { writeFileSync } from "node:fs";
import { basename } from "node:path";
import { attributeOf } from "../../../src/drivers/storage/devices.ts";
import { initiatorScript, targetScript } from "../../../src/lab/kernel/iscsi.ts";
import { shHere } from "./support.ts";
import type { TestNode } from "./support.ts";

/**
 * A LIO target with two portals, and two initiators with a multipath device each. multipathd would join the paths of
 * both initiators, so the maps are made with dmsetup, and the disks are named by their devices.
 */

export const PORTALS = ["127.0.0.11", "127.0.0.12"];
/** The device below the target. While it is suspended, the storage hangs. */
export const BACKING = "backing";
const SHIM = "/usr/local/sbin/sg_persist";
export const PERSIST = "/usr/bin/sg_persist --no-inquiry";

export interface ScsiNode extends TestNode {
  readonly map: string;
  /** Such as "sda". */
  readonly paths: readonly [string, string];
}

export async function startTarget(): Promise<void> {
  await shHere(`
    modprobe -a dm-multipath dm-round-robin xfs
    dmsetup --noudevsync create ${BACKING} --table "0 $(blockdev --getsz /dev/ubdb) linear /dev/ubdb 0"
    dmsetup mknodes
    ${targetScript({ devices: [`/dev/mapper/${BACKING}`], portals: PORTALS })}`);
}

export async function logIn(name: string): Promise<ScsiNode> {
  const lines = (await shHere(initiatorScript({ name, portals: PORTALS }))).split("\n");
  const [first, second] = lines.map((line) => basename(line));
  const groups = [first, second].map((path) => `round-robin 0 1 1 /dev/${path} 1`).join(" ");
  const minor = await shHere(`
    dmsetup --noudevsync create ${name} --uuid mpath-${name} \
      --table "0 ${attributeOf(first!, "size")} multipath 1 queue_if_no_path 0 2 1 ${groups}"
    dmsetup info -c --noheadings -o minor ${name}`);
  return { name, map: name, paths: [first!, second!], disk: { driver: "scsi", id: `/dev/dm-${minor}`, settings: {} } };
}

/** As the kernel leaves a path whose connection is lost. */
export async function failPath({ map }: ScsiNode, path: string): Promise<void> {
  await shHere(`echo offline > /sys/block/${path}/device/state; dmsetup message ${map} 0 fail_path /dev/${path}`);
}

export async function restorePath({ map }: ScsiNode, path: string): Promise<void> {
  await shHere(`echo running > /sys/block/${path}/device/state; dmsetup message ${map} 0 reinstate_path /dev/${path}`);
}

/** A script for a command that must not be lost to a pending unit attention. */
export function persistScript(path: string, text: string): string {
  const read = `/usr/bin/sg_persist --no-inquiry --read-keys /dev/${path}`;
  return `until ${read} > /dev/null 2>&1 || [ $? != 6 ]; do :; done; ${PERSIST} ${text} /dev/${path}`;
}

/** A script with which a path takes the disk, as another node or a stranger would. */
export function takeScript(path: string, key: string, from?: string): string {
  const take = from === undefined ? "--reserve" : `--preempt-abort --param-sark=${from}`;
  return [`--register-ignore --param-sark=${key}`, `${take} --prout-type=5 --param-rk=${key}`]
    .map((text) => persistScript(path, `--out ${text}`))
    .join("\n");
}

/** Replaces the driver's next call of sg_persist that has these words by a script, in which `real` makes that call. */
export function intercept(phrase: string, script: string): void {
  const text = `#!/bin/sh
    words="$*"; real() { /usr/bin/sg_persist $words; }
    case "$words" in *"${phrase}"*) mkdir ${SHIM}.used 2> /dev/null || exec /usr/bin/sg_persist "$@"
      ${script} ;;
    *) real ;; esac`;
  writeFileSync(SHIM, text, { mode: 0o755 });
}

/** Removes all faults, and clears the disk's registrations. */
export async function resetNodes(nodes: readonly ScsiNode[]): Promise<void> {
  const each = nodes.map(
    ({ name, map, paths, disk }) => `
      for path in ${paths.join(" ")}; do
        echo running > /sys/block/$path/device/state; dmsetup message ${map} 0 reinstate_path /dev/$path
      done
      dmsetup message ${map} 0 queue_if_no_path; dmsetup message ${map} 0 switch_group 1
      dmsetup --noudevsync resume ${map}; blockdev --setrw ${disk.id}; umount /srv/${name} 2> /dev/null || :`,
  );
  const path = nodes[0]!.paths[0];
  await shHere(`
    rm -rf ${SHIM} ${SHIM}.used; dmsetup --noudevsync resume ${BACKING}
    ${each.join("\n")}
    ${persistScript(path, "--out --register-ignore --param-sark=1")}
    ${persistScript(path, "--out --clear --param-rk=1")}`);
}
