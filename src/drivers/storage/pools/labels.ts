import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename, dirname } from "node:path";
import { LABEL_PREFIX } from "../../../model/pools/orders.ts";
import type { InspectedDevice, PoolOrder } from "../../../model/pools/orders.ts";
import { EXTENT_BYTES } from "../../../model/pools/records.ts";
import { describeContent } from "../../../model/storage/disks.ts";
import { runTool } from "../../../platform/run.ts";
import { contentOf } from "../content.ts";
import { attributeOf, blockDevices, isPartOfPool, kernelPathOf } from "../devices.ts";
import { whyNoDrbd } from "../disks/drbd/device.ts";
import { isInUse } from "../mounts.ts";
import { lvm, reportGroups, whyNoLvm } from "./lvm.ts";

/** How a device or a volume group joins a pool. Errors are clauses. */

const LIMIT_MS = 30_000;
const SECTOR_BYTES = 512;
const OWN_GROUP = /^muster_.+_[\da-f]{8}$/;

/** As the order "inspect". @param word a path, the id of a disk or partition, or a volume group's name or UUID */
export async function inspectDevice(word: string): Promise<InspectedDevice> {
  const problem = whyNoLvm() ?? (await whyNoDrbd()) ?? (await whyNoThinPools());
  if (problem !== null) throw new Error(problem);
  const path = pathOfId(word) ?? word;
  const isDevice = path.startsWith("/") && existsSync(path) && statSync(path).isBlockDevice();
  return isDevice ? (await inspect(kernelPathOf(path))).device : inspectGroup(word.replace(/^\/dev\//, ""), word);
}

/** The id of a partition is that of its disk, with # and its number. */
function pathOfId(word: string): string | undefined {
  const [, id = word, number] = /^(.+)#(\d+)$/.exec(word) ?? [];
  const disk = blockDevices().find((one) => one.id === id);
  if (disk === undefined || number === undefined) return disk?.path;
  const name = readdirSync(`/sys/block/${disk.name}`).find(
    (one) => attributeOf(disk.name, `${one}/partition`) === number,
  );
  return name && `/dev/${name}`;
}

async function whyNoThinPools(): Promise<string | null> {
  if (!existsSync("/sys/module/dm_thin_pool")) await runTool("modprobe", ["dm-thin-pool"], LIMIT_MS);
  return existsSync("/sys/module/dm_thin_pool") ? null : "the kernel has no thin pools. Try: modprobe dm-thin-pool";
}

async function inspectGroup(wanted: string, word: string): Promise<InspectedDevice> {
  const groups = (await reportGroups([]))
    .flatMap(({ vg }) => vg)
    .filter((one) => [one.vg_name, one.vg_uuid].includes(wanted));
  if (groups.length !== 1) throw new Error(`there is no block device or volume group ${word}. See: lsblk`);
  const { vg_name: name, vg_uuid, vg_free, vg_lock_type, vg_extent_size } = groups[0]!;
  if (OWN_GROUP.test(name)) throw new Error(`${name} belongs to a pool. Name its devices instead`);
  if (vg_lock_type !== "") throw new Error(`${name} is shared between machines, and a pool needs local storage`);
  // LVM would round its volumes up, and DRBD cannot rebuild a copy on a smaller one.
  if (EXTENT_BYTES % Number(vg_extent_size) !== 0) throw new Error(`${name} has extents of more than 4 MiB`);
  return { path: name, sizeBytes: Number(vg_free), id: null, volumeGroup: vg_uuid, holds: null };
}

/** @returns `formerGroup`: the volume group of a pool that the device was in */
async function inspect(path: string): Promise<{ device: InspectedDevice; formerGroup: string | null }> {
  const name = basename(path);
  const sysfs = realpathSync(`/sys/class/block/${name}`);
  const read = (attribute: string): string => readFileSync(`${sysfs}/${attribute}`, "utf8").trim();
  const isPartition = existsSync(`${sysfs}/partition`);
  const disk = isPartition ? basename(dirname(sysfs)) : name;
  if (/^(drbd|rbd)/.test(disk) || isPartOfPool(disk)) throw new Error(`${path} is a disk of a role or a pool`);
  if (attributeOf(disk, "dm/uuid").startsWith("LVM-"))
    throw new Error(`${path} is a logical volume. Name its volume group, whose free space the pool then uses`);
  if (read("ro") === "1") throw new Error(`${path} is read-only`);
  const content = await contentOf(path);
  const isLabeled = content.kind === "signature" && content.type === "LVM2_member";
  const physicalVolume = isLabeled ? content.uuid : undefined;
  const group = isLabeled
    ? (await reportGroups([path])).find(({ pv }) => pv.some((one) => one.pv_uuid === physicalVolume))
    : undefined;
  const groupName = group?.vg[0]?.vg_name ?? "";
  const formerGroup = OWN_GROUP.test(groupName) ? groupName : null;
  const instead = groupName === "" ? "" : `. To use the free space of its volume group, name that: ${groupName}`;
  const holds = groupName === "" ? describeContent(content) : `a part of the volume group ${groupName}`;
  if (formerGroup === null && (await isInUse(path)))
    throw new Error(`${path} is in use, and holds ${holds}${instead}. See: lsblk ${path}`);
  // An interrupted `pool create` leaves its label, and nothing else.
  const isBare =
    content.kind === "empty" || (group !== undefined && groupName === "" && physicalVolume!.startsWith(LABEL_PREFIX));
  const diskId = blockDevices().find((one) => one.name === disk)?.id ?? null;
  const id = diskId !== null && isPartition ? `${diskId}#${read("partition")}` : diskId;
  const sizeBytes = Number(read("size")) * SECTOR_BYTES;
  return {
    device: { path, sizeBytes, id, ...(physicalVolume && { physicalVolume }), holds: isBare ? null : holds },
    formerGroup,
  };
}

/** As the order "label". It checks the device again, because its name may mean another one by now. */
export async function labelDevice({ device: path, uuid, force }: PoolOrder<"label">): Promise<void> {
  const { device, formerGroup } = await inspect(path);
  if (device.holds !== null && !force) throw new Error(`${path} holds ${device.holds}`);
  if (formerGroup !== null) await lvm(["vgchange", "--activate=n", formerGroup], [path]);
  const { code, errors } = await runTool("wipefs", ["--all", "--quiet", path], LIMIT_MS);
  if (code !== 0) throw new Error(`wipefs failed: ${errors}`);
  await lvm(["pvcreate", "--yes", "--norestorefile", `--uuid=${uuid}`, path], [path]);
}
