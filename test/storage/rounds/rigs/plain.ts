import { join } from "node:path";
import { diskName } from "../../../../src/lab/kernel/boot.ts";
import { diskFiles, readRecord } from "../../../../src/lab/record.ts";
import { PowerSwitch } from "../power-switch.ts";
import { DISK, HOSTS } from "../rig.ts";
import type { Rig } from "../rig.ts";
import { DISK_BYTES, SECTOR_BYTES, STRAY_FILE, StrayWriter, lastMount, readSector, sectorOf } from "../watchers.ts";

const DEVICE = join("/dev", diskName(0));

/** A device that all hosts can write at any time, and a fence agent that switches hosts off. */
export const plain: Rig = {
  kernel: { disks: [DISK_BYTES] },
  owners: HOSTS,
  refusesLoser: false,
  async addDisk(cluster) {
    const { lab } = cluster;
    const file = diskFiles(readRecord(lab.name)!)[0]!;
    const power = await PowerSwitch.install(cluster);
    await cluster.muster("n1", "disk", "add", DISK, DEVICE, "--driver", "plain", "--timeout", "3m");
    return {
      lastMount: () => lastMount(file),
      startWriter: (owner) => new StrayWriter(lab.host(owner), writeWhileMounted(owner), () => readSector(file, owner)),
      untilProtected: () => power.untilTrusted(),
      untilIdle: () => power.untilIdle(),
      images: () => [file],
    };
  },
};

/** Like the kernel's cache, it writes for as long as the host has the file system: its directory keeps that mounted. */
function writeWhileMounted(host: string): string {
  return `(cd /srv/${DISK} && [ -d lost+found ] &&
    exec dd if=${STRAY_FILE} of=${DEVICE} bs=${SECTOR_BYTES} seek=${sectorOf(host)} oflag=direct conv=notrunc)`;
}
