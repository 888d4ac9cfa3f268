import { join } from "node:path";
import { diskName } from "../../../../src/lab/kernel/boot.ts";
import { diskFiles, readRecord } from "../../../../src/lab/record.ts";
import type { DiskView } from "../../../../src/model/storage/disks.ts";
import { DRBD_PORTS } from "../../../../src/model/storage/drbd.ts";
import { ASK_MS, ask, sh, until } from "../commands.ts";
import { DISK } from "../rig.ts";
import type { Rig } from "../rig.ts";
import { lastMount, readSector, SECTOR_BYTES, STRAY_FILE, StrayWriter } from "../watchers.ts";

const OWNERS = ["n1", "n2"];
const DEVICE = `/dev/drbd${DRBD_PORTS.first}`;

/** A copy on a disk of n1 and of n2. n3 only votes. */
export const drbd: Rig = {
  kernel: { storage: "drbd", disks: [256 * 1024 ** 2] },
  owners: OWNERS,
  refusesLoser: true,
  async addDisk(cluster) {
    const { lab } = cluster;
    const fileOf = (host: string): string => diskFiles(readRecord(lab.name)!, host)[0]!;
    const otherThan = (owner: string): string => OWNERS.find((host) => host !== owner)!;
    const copies = OWNERS.flatMap((host) => ["--copy", `${host}:${join("/dev", diskName(0))}`]);
    await cluster.muster("n1", "disk", "create", DISK, ...copies, "--timeout", "3m");
    const isWhole = async (): Promise<boolean> =>
      (await ask<DiskView[]>(lab.host("n3"), "/v1/disks"))?.[0]?.copies.every((one) => one.isComplete) === true;
    const untilProtected = (): Promise<unknown> => until("both copies are complete", isWhole, { everyMs: ASK_MS });
    return {
      lastMount: (owner) => lastMount(fileOf(otherThan(owner))),
      startWriter: (owner) =>
        new StrayWriter(lab.host(owner), writeSpare(owner), () =>
          readSector(fileOf(otherThan(owner)), owner, spareOf(owner)),
        ),
      untilProtected,
      async images() {
        await untilProtected();
        await cluster.muster("n3", "disk", "verify", DISK);
        const [last] = (await cluster.json<{ id: number }[]>("n3", "operation", "list")).slice(-1);
        await cluster.muster("n3", "operation", "wait", String(last!.id));
        await Promise.all(OWNERS.map((host) => sh(lab.host(host), "sync")));
        return OWNERS.map(fileOf);
      },
    };
  },
};

/** ext4 does not use the first two sectors of its device. */
function spareOf(host: string): number {
  return OWNERS.indexOf(host);
}

/** Its write can be under way, or frozen, when the node is lost. */
function writeSpare(host: string): string {
  return `[ ! -b ${DEVICE} ] ||
    dd if=${STRAY_FILE} of=${DEVICE} bs=${SECTOR_BYTES} seek=${spareOf(host)} oflag=direct conv=notrunc,nocreat`;
}
