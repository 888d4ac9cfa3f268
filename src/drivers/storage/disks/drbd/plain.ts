import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { DRBD_DIRECTORY, ownHostOf, setAsideFile, whyNotAdoptable } from "../../../../model/storage/plain-drbd.ts";
import type { PlainCopy, ReleaseOrder } from "../../../../model/storage/plain-drbd.ts";
import { pollUntil } from "../../../../platform/clock.ts";
import { createFile, moveEntry, readText, removeFile, syncDirectory } from "../../../../platform/safe-files.ts";
import { contentOf } from "../../content.ts";
import { deviceLinks, findWritableDevice, kernelPathOf, withPartitions } from "../../devices.ts";
import type { BlockDevice } from "../../devices.ts";
import { isInUse } from "../../mounts.ts";
import { onMetadata, configured, drbdsetup, findBacking, markOf } from "./device.ts";
import { returnEvents, takeEvents, uninstallHandler } from "./handler.ts";
import { drbdadm, readConfiguration } from "./plain-configuration.ts";
import { namesOf, statusOf } from "./status.ts";
import type { DrbdNames } from "./status.ts";

/** This machine's side of a plain DRBD resource. Each step may be repeated. Errors are clauses. */

/** For the service to take the device of a detached disk down. */
const DOWN = { everyMs: 50, limitMs: 30_000 };

export interface PlainSide {
  readonly names: DrbdNames;
  readonly file: string;
  /** Its disk, partition or logical volume. */
  readonly path: string;
  readonly deviceId: string;
}

/** @throws Error if it cannot be adopted */
export async function findSide(resource: string): Promise<PlainSide> {
  const configuration = await readConfiguration(resource);
  const problem = whyNotAdoptable(configuration, resource);
  if (problem !== null) throw new Error(problem);
  const { minor, disk } = ownHostOf(configuration, resource)!.volumes[0]!;
  const device = deviceAt(disk);
  if (device === undefined) throw new Error(`${disk}, the disk of ${resource}, is not a block device`);
  const names = { resource, minor: String(minor), device: `/dev/drbd${minor}` };
  if (statusOf(names) !== null && (await configured(names)) === null)
    throw new Error(`${names.device} belongs to another DRBD resource`);
  const deviceId = device.id ?? device.path;
  const { file } = configuration.resources.find(({ name }) => name === resource)!;
  // The dump does not show where these come from, and the other resources would lose them.
  if (/^\s*(common|global|include)\b/m.test(await readText(file)))
    throw new Error(`${file} has more than the resource ${resource}. Move the rest to global_common.conf`);
  return { names, file, deviceId, path: findWritableDevice(deviceId, withPartitions()).path };
}

function deviceAt(path: string): BlockDevice | undefined {
  const known = existsSync(path) ? kernelPathOf(path) : "";
  return withPartitions().find((one) => one.path === known);
}

export async function inspect(resource: string): Promise<PlainCopy> {
  const { names, path, deviceId } = await findSide(resource);
  const status = statusOf(names);
  if (status === null && (await isInUse(path))) throw new Error(`${path} is in use. See: lsblk ${path}`);
  if (status === null && (await markOf(names, { data: path, metadata: null })) === "")
    throw new Error(`${path} has no metadata of DRBD 8.4, and Muster converts none`);
  return { deviceId, status, content: await contentOf(path, true) };
}

export async function up({ names }: Pick<PlainSide, "names">): Promise<void> {
  returnEvents(names);
  await drbdadm("adjust", names.resource);
}

export async function down({ names }: Pick<PlainSide, "names">): Promise<void> {
  if (statusOf(names) !== null) await drbdsetup("down", names.resource);
  returnEvents(names);
}

/**
 * A Primary with a fencing policy leaves only a peer that has stored the mark Outdated. If the peer is lost or promoted
 * first, DRBD refuses the promotion.
 */
export async function outdatePeer({ names }: PlainSide): Promise<void> {
  takeEvents(names);
  try {
    await drbdsetup("disk-options", names.minor, "--fencing=resource-only");
    await drbdsetup("primary", names.minor);
    await drbdadm("disconnect", names.resource);
  } finally {
    returnEvents(names);
  }
}

/** The data and DRBD's record of what the other copy lacks stay as they are. @param mark the digits of the disk's id */
export async function claim({ names, file, path }: PlainSide, mark: string): Promise<void> {
  const backing = { data: path, metadata: null };
  await down({ names });
  await onMetadata(names, backing, "apply-al");
  await onMetadata(names, backing, "write-dev-uuid", mark.padEnd(16, "f"));
  await moveEntry(file, setAsideFile(names.resource));
  await syncDirectory(DRBD_DIRECTORY);
}

/** @param path the disk that a configuration file names, if there is one */
export function describeDevice(deviceId: string, path: string | null): { path: string; isSame: boolean } {
  const device = findWritableDevice(deviceId, withPartitions());
  const isSame = path !== null && deviceAt(path)?.path === device.path;
  return { path: deviceLinks().get(device.path)?.find(isLasting) ?? device.path, isSame };
}

function isLasting(link: string): boolean {
  return !link.startsWith("/dev/disk/by-path/");
}

/** The file comes last, because a boot may start the resource from then on. */
export async function release({ disk, deviceId, resource, configuration, isOutdated }: ReleaseOrder): Promise<void> {
  const own = namesOf(disk);
  if (!(await pollUntil(() => statusOf(own) === null, DOWN)))
    throw new Error(`${own.device} is still in use. See: cat /proc/drbd`);
  const mark = disk.id.slice(-8);
  const backing = await findBacking(own, deviceId, mark);
  if (!(await isInUse(backing.data)) && (await markOf(own, backing)).startsWith(mark)) {
    await onMetadata(own, backing, "apply-al");
    // drbdmeta refuses this for a copy that is Inconsistent, which cannot be promoted either.
    if (isOutdated && !(await onMetadata(own, backing, "dstate")).startsWith("Inconsistent"))
      await onMetadata(own, backing, "outdate");
    await onMetadata(own, backing, "write-dev-uuid", randomBytes(8).toString("hex"));
  }
  const file = `${DRBD_DIRECTORY}/${resource}.res`;
  if (existsSync(setAsideFile(resource)))
    await moveEntry(setAsideFile(resource), configuration === null ? file : `${file}.old`);
  if (configuration !== null) {
    await removeFile(`${file}.new`);
    await createFile(`${file}.new`, configuration, { mode: 0o600 });
    await moveEntry(`${file}.new`, file);
  }
  await syncDirectory(DRBD_DIRECTORY);
  await up(await findSide(resource));
  uninstallHandler();
}
