import { truncateSync, writeFileSync } from "node:fs";
import { invalid } from "../../model/errors.ts";
import type { Metapackage } from "../../model/metapackages.ts";
import { diskFiles } from "../record.ts";
import type { KernelRecord, LabRecord } from "../record.ts";
import { checkProgram } from "../requirements.ts";
import { prepareArm64 } from "../whole/arm64.ts";
import type { Arm64Options } from "../whole/arm64.ts";
import { prepareImage } from "../whole/image.ts";
import type { DebianRelease } from "../whole/image.ts";
import { findPackages } from "../whole/packages.ts";
import { CEPH_PACKAGES } from "./ceph.ts";
import { prepareKit } from "./kit.ts";
import type { KitOptions } from "./kit.ts";

/** Options for a lab whose hosts have their own kernel. */

export interface KernelOptions extends KitOptions {
  /** Memory per host. */
  readonly memoryMb?: number;
  /** Disks that all hosts share, in bytes. Without `storage` they are /dev/ubdb, /dev/ubdc and so on. */
  readonly disks?: readonly number[];
  /**
   * Adds a storage host. iscsi: it exports the disks, and every host logs in over two paths, with dm-multipath.
   * ceph: it has an empty pool, and every host has the keys. drbd: there is none, and each host has its own disks.
   */
  readonly storage?: "iscsi" | "ceph" | "drbd";
  /** Each node is a whole machine: it boots a complete Debian from a disk of its own. */
  readonly whole?: WholeOptions;
}

export interface WholeOptions {
  /** Default: 13. */
  readonly release?: DebianRelease;
  /** The package `muster`, with its metapackages beside it. Default: that of this clone; null = install none. */
  readonly packageFile?: string | null;
  /** Metapackages whose Debian packages are in the image already. apt is slow in a host. */
  readonly prepared?: readonly Metapackage[];
  /** The hosts run in QEMU, with watchdogs, IPMI and nested KVM. */
  readonly hasHardware?: boolean;
  /** Some hosts have an emulated arm64 processor. Needs `hasHardware`. */
  readonly arm64?: Arm64Options;
}

const MEMORY_MB = 1_024;
const WHOLE_MEMORY_MB = 2_048;
const MEMORY_MB_MIN = 256;
const MEMORY_MB_MAX = 65_536;
/** The kernel has 16 devices, and the first is the system disk. */
const DISKS_MAX = 15;
const SECTOR_BYTES = 512;
const DISK_BYTES_MIN = 1024 ** 2;
const DISK_BYTES_MAX = 1024 ** 4;

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function checkKernelOptions(options: KernelOptions, stateBytesMax: number | null): void {
  const { disks = [], storage, memoryMb = MEMORY_MB } = options;
  if (!(Number.isInteger(memoryMb) && memoryMb >= MEMORY_MB_MIN && memoryMb <= MEMORY_MB_MAX))
    throw invalid("--memory", "it must be from 256M to 64G, in whole megabytes");
  if (stateBytesMax !== null) throw invalid("--state-size", "it cannot be combined with --kernel or --whole");
  if (disks.length > DISKS_MAX || ((storage === "iscsi" || storage === "drbd") && disks.length === 0))
    throw invalid("--disks", `there must be 1 to ${DISKS_MAX} disks`);
  if (!disks.every((bytes) => bytes >= DISK_BYTES_MIN && bytes <= DISK_BYTES_MAX && bytes % SECTOR_BYTES === 0))
    throw invalid("--disks", `each size must be from 1M to 1024G, and a multiple of ${SECTOR_BYTES} bytes`);
}

/** @throws what {@link prepareKit} throws */
export async function prepareKernel(options: KernelOptions): Promise<KernelRecord> {
  const { whole, progress, disks = [], storage = null } = options;
  const { memoryMb = whole === undefined ? MEMORY_MB : WHOLE_MEMORY_MB } = options;
  const packages = [...(options.packages ?? []), ...(storage === "ceph" ? CEPH_PACKAGES : [])];
  if (whole === undefined) return { kit: await prepareKit({ ...options, packages }), memoryMb, disks, storage };
  checkProgram("mmdebstrap", "mmdebstrap apt-utils");
  checkProgram("apt-ftparchive", "apt-utils");
  const musterPackages = whole.packageFile === null ? [] : await findPackages(whole.packageFile, progress);
  const { release = "13", prepared = [], hasHardware = false } = whole;
  const kit = await prepareKit({ ...options, packages, needsGate: true, needsQemu: hasHardware });
  const image = await prepareImage(release, prepared, progress);
  const record = { kit, memoryMb, disks, storage, musterPackages, image, hasHardware };
  if (whole.arm64 === undefined) return record;
  const { packageFile, ...arm64 } = whole.arm64;
  const armPackages = await findPackages(packageFile);
  return { ...record, arm64: { ...arm64, ...(await prepareArm64(progress)), musterPackages: armPackages } };
}

/** Creates the disks as sparse files. */
export function createDisks(record: LabRecord): void {
  const owners = record.kernel?.storage === "drbd" ? record.hosts.map(({ name }) => name) : [undefined];
  for (const [position, file] of owners.flatMap((host) => [...diskFiles(record, host).entries()])) {
    writeFileSync(file, "");
    truncateSync(file, record.kernel!.disks[position]);
  }
}
