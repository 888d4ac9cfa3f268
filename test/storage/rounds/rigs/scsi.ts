import { DISK, HOSTS } from "../rig.ts";
import type { Rig } from "../rig.ts";
import { DISK_BYTES, SECTOR_BYTES, STRAY_FILE, StrayWriter, lastMount, readSector, sectorOf } from "../watchers.ts";

/** An iSCSI LUN with two paths. */
export const scsi: Rig = {
  kernel: { storage: "iscsi", disks: [DISK_BYTES] },
  owners: HOSTS,
  refusesLoser: true,
  async addDisk(cluster) {
    const { lab } = cluster;
    const { device, file } = lab.storage!.disks[0]!;
    await cluster.muster("n1", "disk", "add", DISK, device, "--timeout", "3m");
    return {
      lastMount: () => lastMount(file),
      startWriter: (owner) => new StrayWriter(lab.host(owner), writeEachPath(owner), () => readSector(file, owner)),
      images: () => [file],
    };
  },
};

/** The generic SCSI devices do not keep the disk open. */
function writeEachPath(host: string): string {
  const address = sectorOf(host).toString(16).padStart(8, "0").replaceAll(/../g, "$& ");
  return `for path in /dev/sg*; do
    sg_raw --timeout=5 --send=${SECTOR_BYTES} --infile=${STRAY_FILE} $path 2a 00 ${address} 00 00 01 00
  done`;
}
