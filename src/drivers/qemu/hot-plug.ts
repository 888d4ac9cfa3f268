import { chownSync, closeSync, constants, existsSync, openSync, rmSync, writeFileSync } from "node:fs";
import { open, readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { rbdDiskOf, vmSockets } from "../../model/vms/spec.ts";
import type { VmDisk, VmNetwork, VmSpec } from "../../model/vms/spec.ts";
import { sendDescriptor } from "../../platform/send-descriptor.ts";
import { openTap } from "../../platform/tap.ts";
import { identityOf } from "../storage/ceph/programs.ts";
import { usesVhost, VHOST_DEVICE } from "./arguments.ts";
import type { Launch } from "./arguments.ts";
import { diskDeviceId, diskFileNode, formatNode, netdevId, rbdNode, tapName } from "./devices.ts";
import { prepareAccess } from "./disk-access.ts";
import { run, withPins } from "./images.ts";
import type { Qmp } from "./qmp.ts";
import { pinDisk, requireSingleFiles } from "./vm-files.ts";

/**
 * Gives a running QEMU files, images and taps. It has given up root, so it gets them already open. Every function
 * throws an Error that is a clause.
 */

/** Opening a disk waits for a volume that is paused. */
export const STORAGE_LIMIT = { limitMs: 120_000 } as const;

export interface RunningQemu extends Pick<Launch, "user" | "hasKvm"> {
  readonly qmp: Qmp;
  readonly spec: VmSpec;
  /** Writes a clause to the role's output. */
  readonly log: (text: string) => void;
}

/** Adds the block node of a file or an RBD image. */
export async function openDisk(qemu: RunningQemu, disk: VmDisk, node = disk.name): Promise<void> {
  const { qmp } = qemu;
  const add = (storage: object) => qmp.execute("blockdev-add", formatNode(disk, storage, node), STORAGE_LIMIT);
  await (disk.kind === "rbd" ? withKey(qemu, disk, add) : withFile(qemu, disk, node, add));
  await requireSingleFiles(qmp, [disk], node).catch(async (error: unknown) => {
    await closeNode(qmp, node);
    throw error;
  });
}

export async function closeNode(qmp: Qmp, node: string): Promise<void> {
  await qmp.execute("blockdev-del", { "node-name": node }, STORAGE_LIMIT);
}

function withFile(qemu: RunningQemu, disk: VmDisk, node: string, add: (storage: object) => Promise<unknown>) {
  const { qmp, user } = qemu;
  return withPins(async (pins) => {
    // A raw image is locked only when a device or a job uses it.
    const opener = { userId: user.userId, locksAtOnce: disk.format === "qcow2" };
    const { file, limitation, complete } = await prepareAccess(pins, disk, await pinDisk(pins, disk), opener);
    const access = disk.media === "cdrom" ? constants.O_RDONLY : constants.O_RDWR;
    const opened = await open(file.path, access | (file.isDirect ? constants.O_DIRECT : 0));
    const { "fdset-id": set } = await pass<{ "fdset-id": number }>(qmp, opened.fd, "add-fd").finally(() =>
      opened.close(),
    );
    await add(diskFileNode(disk, { ...file, path: `/dev/fdset/${set}` })).finally(() =>
      qmp.execute("remove-fd", { "fdset-id": set }),
    );
    await complete().catch(async (error: unknown) => {
      await closeNode(qmp, node);
      throw error;
    });
    if (limitation !== null) qemu.log(limitation);
  }, STORAGE_LIMIT.limitMs);
}

async function pass<Answer>(qmp: Qmp, descriptor: number, command: string, args?: object): Promise<Answer> {
  // QMP skips white space.
  sendDescriptor(qmp.stream as Socket, descriptor, " ");
  return qmp.execute(command, args);
}

/** QEMU gets the key of this disk's user alone, because a keyring may have others. */
async function withKey({ qmp, spec, user }: RunningQemu, disk: VmDisk, add: (storage: object) => Promise<unknown>) {
  const image = rbdDiskOf(disk);
  const setting = async (name: string): Promise<string> =>
    (await run(["ceph-conf", ...identityOf(image), "--show-config-value", name])).trim();
  const keyring = (await setting("keyring")).split(/[, ;]+/).find((path) => existsSync(path)) ?? "/dev/null";
  const key =
    (await setting("key")) || (await run(["ceph-authtool", "--name", `client.${image.user}`, "--print-key", keyring]));
  const id = "ceph.key";
  const conf = `${vmSockets(spec.uuid).directory}/ceph.conf`;
  const settings = await readFile(image.configuration ?? "/etc/ceph/ceph.conf", "utf8");
  writeFileSync(conf, settings.replaceAll(/^\s*key\s*=.*$/gm, ""), { mode: 0o400 });
  chownSync(conf, user.userId, user.groupId);
  try {
    await qmp.execute("object-add", { "qom-type": "secret", id, data: key.trim(), format: "base64" });
    await add({ ...rbdNode(disk), conf, "key-secret": id }).finally(() => qmp.execute("object-del", { id }));
  } finally {
    rmSync(conf, { force: true });
  }
}

/** Also if the guest has locked the drive. Afterwards QEMU no longer has the file open. */
export async function ejectMedium(qmp: Qmp, drive: VmDisk): Promise<void> {
  const id = diskDeviceId(drive);
  await qmp.execute("eject", { id, force: true });
  await closeNode(qmp, drive.name);
  await qmp.execute("blockdev-close-tray", { id });
}

/** Puts a medium into an empty drive. */
export async function insertMedium(qemu: RunningQemu, drive: VmDisk): Promise<void> {
  const { qmp } = qemu;
  const id = diskDeviceId(drive);
  await openDisk(qemu, drive);
  await qmp.execute("blockdev-open-tray", { id, force: true });
  await qmp.execute("blockdev-insert-medium", { id, "node-name": drive.name });
  await qmp.execute("blockdev-close-tray", { id });
}

/** Creates the tap of an adapter, which is down and in no bridge. */
export async function openNetwork({ qmp, spec, hasKvm }: RunningQemu, network: VmNetwork): Promise<void> {
  const id = netdevId(network);
  const give = async (fdname: string, descriptor: number): Promise<string> => {
    await pass(qmp, descriptor, "getfd", { fdname }).finally(() => closeSync(descriptor));
    return fdname;
  };
  const fd = await give(id, openTap(tapName(spec, network)));
  try {
    const vhostfd = usesVhost(network, hasKvm) && (await give(`${id}.vhost`, openSync(VHOST_DEVICE, "r+")));
    await qmp.execute("netdev_add", { type: "tap", id, fd, ...(vhostfd !== false && { vhost: true, vhostfd }) });
  } catch (error) {
    await qmp.execute("closefd", { fdname: fd }).catch(() => undefined);
    throw error;
  }
}

/** For the next reboot. @param names all disks and drives, in order */
export async function setBootOrder(qmp: Qmp, names: readonly string[]): Promise<void> {
  const set = (name: string, value: number) =>
    qmp.execute("qom-set", { path: `/machine/peripheral/${diskDeviceId({ name })}`, property: "bootindex", value });
  // QEMU refuses an index that another device has.
  for (const name of names) await set(name, -1);
  for (const [at, name] of names.entries()) await set(name, at + 1);
}
