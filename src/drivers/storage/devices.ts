import { existsSync, globSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { basename } from "node:path";
import { POOL_DEVICE_PREFIX } from "../../model/pools/records.ts";
import { RBD_PREFIX } from "../../model/storage/rbd.ts";
import { deviceNumber } from "../../platform/progress.ts";

/** The block devices of this machine, and what identifies each on every node. Reads sysfs, not the disks. */

export interface BlockDevice {
  /** As in /sys/block: "sdb", "dm-3". */
  readonly name: string;
  readonly path: string;
  /** "major:minor". */
  readonly number: string;
  /** Its WWID, or "serial:…", "rbd:…", "LVM-…", or "file:…" of a loop device; null = it has none. */
  readonly id: string | null;
  readonly sizeBytes: number;
  readonly isReadOnly: boolean;
  /** For a dm-multipath device: the names of its paths. Otherwise empty. */
  readonly paths: readonly string[];
}

const SYSFS = "/sys/block";
const SECTOR_BYTES = 512;

/** An attribute of a device in sysfs; "" = it has none. */
export function attributeOf(name: string, attribute: string): string {
  try {
    return readFileSync(`${SYSFS}/${name}/${attribute}`, "utf8").trim();
  } catch {
    return "";
  }
}

function entriesOf(name: string, directory: string): string[] {
  try {
    return readdirSync(`${SYSFS}/${name}/${directory}`).sort();
  } catch {
    return [];
  }
}

/** The kernel's own path of a block device. Without udev, those in /dev/mapper are device nodes instead of links. */
export function kernelPathOf(path: string): string {
  return `/dev/${basename(realpathSync(`/sys/dev/block/${deviceNumber(statSync(path).rdev)}`))}`;
}

/** Whether it is a dm-multipath device. */
export function isMultipath(name: string): boolean {
  return attributeOf(name, "dm/uuid").startsWith("mpath-");
}

/** Whether it is a volume of a pool, or one of the layers below those. */
export function isPartOfPool(name: string): boolean {
  return /-muster_[\da-f]{8}/.test(attributeOf(name, "dm/name"));
}

/** By device. `diskseq` is a number that the kernel never gives to a second disk. */
const serials = new Map<string, { readonly diskseq: string; readonly serial: string }>();

/** virtio-blk asks the disk for its serial number at each read of the attribute, which waits while the disk hangs. */
function serialOf(name: string): string {
  const diskseq = attributeOf(name, "diskseq");
  const known = serials.get(name);
  if (known?.diskseq === diskseq) return known.serial;
  try {
    const serial = readFileSync(`${SYSFS}/${name}/serial`, "utf8").trim();
    if (diskseq !== "") serials.set(name, { diskseq, serial });
    return serial;
  } catch {
    return "";
  }
}

function idOf(name: string): string | null {
  // The name of the logical volume is stored on its devices, and the log has chosen it.
  const volume = /-muster_([\da-f]{8}_[\da-f]{8}_\w+)$/.exec(attributeOf(name, "dm/name"))?.[1];
  if (volume !== undefined) return POOL_DEVICE_PREFIX + volume;
  if (name.startsWith("rbd"))
    return `${RBD_PREFIX}${attributeOf(name, "device/pool")}/${attributeOf(name, "device/name")}`;
  const prefixed = (prefix: string, attribute: string): string => {
    const value = (attribute === "serial" ? serialOf(name) : attributeOf(name, attribute))
      .replace(/(\\0|\s)+/g, "_")
      .replace(/_$/, "");
    return value === "" ? "" : prefix + value;
  };
  const id =
    prefixed("", "device/wwid") ||
    prefixed("", "wwid") ||
    prefixed("serial:", "serial") ||
    prefixed("file:", "loop/backing_file") ||
    // The number in /dev/dm-N can change at a reboot.
    (attributeOf(name, "dm/uuid").startsWith("LVM-") ? attributeOf(name, "dm/uuid") : "");
  return id === "" ? null : id;
}

/** Fibre Channel removes dead paths. A multipath device without any still has the WWID, as multipathd writes it. */
function idOfMap(name: string): string | null {
  const [, type, digits] = /^mpath-([23])([\da-f]+)$/.exec(attributeOf(name, "dm/uuid")) ?? [];
  return type === undefined ? null : `${type === "3" ? "naa" : "eui"}.${digits}`;
}

/** Whole disks with a size and a device node. A dm-multipath device stands for its paths. */
export function blockDevices(): BlockDevice[] {
  return readdirSync(SYSFS)
    .sort()
    .filter((name) => !entriesOf(name, "holders").some(isMultipath) && existsSync(`/dev/${name}`))
    .map((name): BlockDevice => {
      const paths = isMultipath(name) ? entriesOf(name, "slaves") : [];
      return {
        name,
        path: `/dev/${name}`,
        number: attributeOf(name, "dev"),
        id: [name, ...paths].map(idOf).find((id) => id !== null) ?? idOfMap(name),
        sizeBytes: Number(attributeOf(name, "size")) * SECTOR_BYTES,
        isReadOnly: attributeOf(name, "ro") === "1",
        paths,
      };
    })
    .filter(({ sizeBytes }) => sizeBytes > 0);
}

/** Only the copy of an adopted DRBD resource can be on a partition. Its id is that of its disk, and its number. */
export function withPartitions(disks = blockDevices()): BlockDevice[] {
  const partitionsOf = (disk: BlockDevice): BlockDevice[] =>
    entriesOf(disk.name, "")
      .filter((name) => name.startsWith(disk.name) && existsSync(`/dev/${name}`))
      .map((name) => {
        const read = (attribute: string): string => attributeOf(`${disk.name}/${name}`, attribute);
        const id = disk.id === null ? null : `${disk.id}-part${read("partition")}`;
        const sizeBytes = Number(read("size")) * SECTOR_BYTES;
        return { ...disk, name, path: `/dev/${name}`, number: read("dev"), id, sizeBytes, paths: [] };
      });
  return [...disks, ...disks.flatMap(partitionsOf)];
}

/** Whether DRBD has the disk or partition attached. */
export function isUnderDrbd({ number }: BlockDevice): boolean {
  return globSync(`/sys/dev/block/${number}/holders/drbd*`).length > 0;
}

/** The symbolic links that udev has made for devices, by the path of the device. */
export function deviceLinks(): Map<string, string[]> {
  const links = globSync(["/dev/mapper/*", "/dev/disk/by-id/*", "/dev/disk/by-path/*"]).sort();
  return Map.groupBy(links, (link) => {
    try {
      return realpathSync(link);
    } catch {
      return "";
    }
  });
}

/** The link to the device that was at this path when it became a cluster disk, see renamed-devices.ts. */
export function linkOfRenamed(path: string): string {
  return `/run/muster-renamed/${encodeURIComponent(path)}`;
}

/**
 * @param id of a device, or for one without an id its path
 * @param all for callers that look for many ids, so that sysfs is read once
 */
export function devicesWithId(id: string, all = blockDevices()): BlockDevice[] {
  const path = id.startsWith("/") ? [linkOfRenamed(id), id].find((one) => existsSync(one)) : undefined;
  const name = path === undefined ? null : basename(realpathSync(path));
  return all.filter((device) => device.id === id || device.name === name);
}

/**
 * @throws Error, as a clause, unless exactly one device has it
 */
export function findDevice(id: string, all = blockDevices()): BlockDevice {
  const found = devicesWithId(id, all);
  if (found.length === 0) throw new Error(`no disk with the id ${id} is attached. See: muster disk list --available`);
  if (found.length === 1) return found[0]!;
  throw new Error(
    `${found.map(({ path }) => path).join(" and ")} have the same id ${id}. If they are paths to one disk, set up ` +
      "dm-multipath. If one is a clone, detach it",
  );
}

/** The path of the device; null = not exactly one has this id. */
export function pathOfDevice(id: string, all = blockDevices()): string | null {
  const found = devicesWithId(id, all);
  return found.length === 1 ? found[0]!.path : null;
}

/** Like {@link findDevice}, for a disk that is to be written. */
export function findWritableDevice(id: string, all = blockDevices()): BlockDevice {
  const device = findDevice(id, all);
  if (device.isReadOnly) throw new Error(`${device.path} is read-only. Allow writes at the storage or the hypervisor`);
  return device;
}

/** The message of what `look` throws; null = it throws nothing. */
export function problemOf(check: () => unknown): string | null {
  try {
    check();
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}
