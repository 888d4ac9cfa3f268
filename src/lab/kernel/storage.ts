import { invalid } from "../../model/errors.ts";
import { STORAGE_NAME, findHost } from "../plan.ts";
import { diskFiles, diskNames, labPaths, readDiskFaults, writeJson } from "../record.ts";
import type { DiskFault, LabRecord } from "../record.ts";
import { diskName } from "./boot.ts";
import { KernelHost } from "./host.ts";
import { devicesScript, loginScript, targetScript, wwidOf } from "./iscsi.ts";
import type { InitiatorOptions } from "./iscsi.ts";

/** The two sides of the iSCSI storage of a lab. */

export interface LabDisk {
  readonly name: string;
  readonly bytes: number;
  /** Its path in every host. */
  readonly device: string;
  /** The file on the machine that holds it. */
  readonly file: string;
  readonly fault: DiskFault | null;
}

const SECTOR_BYTES = 512;
const DEVICE_MAPPER = "set -e; export DM_DISABLE_UDEV=1";

function portalsOf({ hosts }: LabRecord): readonly string[] {
  return findHost(hosts, STORAGE_NAME).addresses.map(({ ipv4 }) => ipv4);
}

/** Exports the disks with LIO. Below each is a device-mapper table, which makes the faults. */
export class StorageHost extends KernelHost {
  get disks(): readonly LabDisk[] {
    const faults = readDiskFaults(this.record.name);
    return diskNames(this.record).map((name, lun) => ({
      name,
      bytes: this.record.kernel!.disks[lun]!,
      device: `/dev/mapper/${wwidOf(lun)}`,
      file: diskFiles(this.record)[lun]!,
      fault: faults[name] ?? null,
    }));
  }

  /** Whether it runs, and no disk has a fault. */
  get isHealthy(): boolean {
    return this.isOn && !this.isPaused && this.disks.every(({ fault }) => fault === null);
  }

  /** The fault replaces a former one, and outlasts a power-off. @throws MusterError when there is no such disk */
  async setFault(disk: string, fault: DiskFault): Promise<void> {
    const names = diskNames(this.record);
    if (!names.includes(disk)) throw invalid("disk", `there is no disk '${disk}'. Disks: ${names.join(", ")}`);
    writeJson(labPaths.diskFaults(this.record.name), { ...readDiskFaults(this.record.name), [disk]: fault });
    await this.#followFaults();
  }

  async healDisks(): Promise<void> {
    if (this.disks.every(({ fault }) => fault === null)) return;
    writeJson(labPaths.diskFaults(this.record.name), {});
    await this.#followFaults();
  }

  async #followFaults(): Promise<void> {
    if (!this.isOn || this.isPaused) return;
    const commands = this.disks.flatMap((disk, lun) =>
      disk.fault === "hang"
        ? [`dmsetup suspend --noflush --nolockfs ${disk.name}`]
        : [`dmsetup load ${disk.name} --table '${tableOf(disk, lun, disk.fault)}'`, `dmsetup resume ${disk.name}`],
    );
    await this.runScript("setting the disk faults", [DEVICE_MAPPER, ...commands].join("\n"));
  }

  protected override async afterChange(): Promise<void> {
    await super.afterChange();
    await this.#followFaults();
  }

  protected override startServices(): Promise<void> {
    const tables = this.disks.map((disk, lun) => `dmsetup create ${disk.name} --table '${tableOf(disk, lun, null)}'`);
    const devices = this.disks.map(({ name }) => `/dev/mapper/${name}`);
    const target = targetScript({ devices, portals: portalsOf(this.record) });
    return this.runScript(
      "starting the iSCSI target",
      [DEVICE_MAPPER, "modprobe dm-mod", ...tables, target].join("\n"),
    );
  }
}

/**
 * LIO reports an error of its device as a failed path, and dm-multipath retries that for ever. It refuses a request
 * beyond the end of the device with an error that reaches the program. So a disk with errors has a single sector.
 */
function tableOf({ bytes }: LabDisk, lun: number, fault: "error" | null): string {
  return fault === null ? `0 ${bytes / SECTOR_BYTES} linear /dev/${diskName(lun)} 0` : "0 1 error";
}

/** A host that gets the disks from the storage host. */
export class InitiatorHost extends KernelHost {
  protected override get ownDisks(): readonly string[] {
    return [];
  }

  protected override startServices(): Promise<void> {
    return this.runScript("starting the iSCSI initiator", loginScript(this.#initiator()));
  }

  /** Waits until every disk has all its paths. @throws LabError when one does not appear within a minute or more */
  untilDisks(): Promise<void> {
    return this.runScript("waiting for the disks", devicesScript(this.#initiator()));
  }

  #initiator(): InitiatorOptions {
    const luns = diskNames(this.record).length;
    return { name: this.name, portals: portalsOf(this.record), luns, hasMultipath: true };
  }
}
