import { join } from "node:path";
import { createInterface } from "node:readline";
import { CEPH_POOL } from "../../../../src/lab/kernel/ceph.ts";
import type { LabHost } from "../../../../src/lab/lab.ts";
import { STORAGE_NAME } from "../../../../src/lab/plan.ts";
import { sh } from "../commands.ts";
import { DISK, HOSTS } from "../rig.ts";
import type { Rig } from "../rig.ts";
import { DISK_BYTES, MOUNT_TIME_OFFSET, SECTOR_BYTES, STRAY_FILE, StrayWriter, sectorOf } from "../watchers.ts";

/** Answers each line "OFFSET LENGTH" with the bytes in hexadecimal. A read-only client takes no lock. */
const READER = `
import rados, rbd, sys
cluster = rados.Rados(conffile="", conf={"rbd_cache": "false"})
cluster.connect()
image = rbd.Image(cluster.open_ioctx("${CEPH_POOL}"), "${DISK}", read_only=True)
for line in sys.stdin:
    print(image.read(*map(int, line.split())).hex(), flush=True)
`;

/** An image in a Ceph with three OSDs. */
export const rbd: Rig = {
  kernel: { storage: "ceph" },
  owners: HOSTS,
  refusesLoser: true,
  async addDisk(cluster) {
    const { lab } = cluster;
    const storage = lab.host(STORAGE_NAME);
    await cluster.muster(
      "n1",
      "disk",
      "create",
      DISK,
      "--rbd",
      CEPH_POOL,
      "--size",
      String(DISK_BYTES),
      "--timeout",
      "3m",
    );
    const read = startReader(storage);
    const readSector = async (host: string): Promise<string> =>
      (await read(sectorOf(host) * SECTOR_BYTES, SECTOR_BYTES)).toString().trim();
    return {
      lastMount: async () => (await read(MOUNT_TIME_OFFSET, 4)).readUInt32LE(),
      startWriter: (owner) => new StrayWriter(lab.host(owner), writeEachDevice(owner), () => readSector(owner)),
      async images() {
        await sh(storage, `rbd export --no-progress ${CEPH_POOL}/${DISK} /var/lib/muster/export.img`);
        return [join(storage.stateDirectory, "export.img")];
      },
    };
  },
};

function startReader(storage: LabHost): (offset: number, bytes: number) => Promise<Buffer> {
  const child = storage.spawn(["python3", "-c", READER], { stdio: ["pipe", "pipe", "inherit"] });
  const lines = createInterface({ input: child.stdout! })[Symbol.asyncIterator]();
  return async (offset, bytes) => {
    child.stdin!.write(`${offset} ${bytes}\n`);
    const line = await lines.next();
    if (line.done === true) throw new Error("the reader of the image has exited");
    return Buffer.from(line.value, "hex");
  };
}

/** It uses the owner's client for as long as the host has that, as the kernel's cache does. */
function writeEachDevice(host: string): string {
  return `for device in /dev/rbd[0-9]*; do
    dd if=${STRAY_FILE} of=$device bs=${SECTOR_BYTES} seek=${sectorOf(host)} oflag=direct conv=notrunc,nocreat
  done`;
}
