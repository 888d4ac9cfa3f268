import { chown } from "node:fs/promises";
import type { JobControl } from "../../model/operations.ts";
import type { DiskCopy, VmOrder } from "../../model/vms/requests.ts";
import { rbdDiskOf, VM_USER_IDS } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { CopyProgress } from "./copy-progress.ts";
import { fileNode, formatNode, rbdNode } from "./devices.ts";
import { changeSnapshot, withDiskTool } from "./disk-changes.ts";
import { whileGuestFrozen } from "./freeze.ts";
import { unprivileged, LONG_MS, IMAGE_USER, run, runRbd, withPins, withStage } from "./images.ts";
import { pinDisk } from "./vm-files.ts";

/** Copies the disks and the state of a VM. Every function throws an Error that is a clause. */

/** No other process has it, so none can replace the socket of a copy. */
const COPY_USER = VM_USER_IDS.first - 1;
const SEED_BYTES_MAX = 4 * 1024 ** 2;
const SEED_FILES = ["meta-data", "user-data", "network-config"];

/** Fills a new disk, which reads as zeros, directly from another. */
export function copyDisk({ from, snapshot, sizeBytes }: DiskCopy, to: VmDisk, control: JobControl): Promise<void> {
  return withPins(async (pins) => {
    const file = from.kind === "file" ? await pinDisk(pins, from) : null;
    const storage = file === null ? { ...rbdNode(from), snapshot: snapshot ?? undefined } : fileNode(file);
    // The clusters of a snapshot do not change while the guest writes to its file.
    const shared = file !== null && snapshot !== null ? ["-U", "-l", `snapshot.name=${snapshot}`] : [];
    const source = `json:${JSON.stringify(formatNode({ ...from, media: "cdrom" }, storage))}`;
    const copyTo = (target: object): Promise<void> => {
      const args = ["convert", "-n", "--target-is-zero", "-t", "writeback", "-O", "raw", ...shared, source];
      const command = ["qemu-img", ...args, `json:${JSON.stringify({ file: target })}`];
      return new CopyProgress(control, 1).pass(file?.sizeBytes || sizeBytes, (options) =>
        run(command, LONG_MS, options),
      );
    };
    if (to.kind === "rbd") return copyTo(rbdNode(to));
    // qemu-img would write to any data file that another writer has put into the new header meanwhile.
    await withStage(async (stage) => {
      await chown(stage, COPY_USER, COPY_USER);
      const path = `${stage}/socket`;
      await withDiskTool(to, COPY_USER, async (qmp) => {
        await qmp.execute("nbd-server-start", { addr: { type: "unix", data: { path } } });
        await qmp.execute("block-export-add", { type: "nbd", id: "copy", "node-name": to.name, writable: true });
        await copyTo({ driver: "nbd", server: { type: "unix", path }, export: to.name });
      });
    });
    await run(["sync", (await pins.file(to.source)).path], LONG_MS);
  }, 2 * LONG_MS);
}

/** As the order "frozenSnapshot". */
export function takeFrozenSnapshot(order: VmOrder<"frozenSnapshot">, control: JobControl): Promise<string | null> {
  return whileGuestFrozen(order.uuid, () => changeSnapshot({ ...order, action: "create" }, control));
}

/** As the order "copyState". */
export function copyState({ from, to, names }: VmOrder<"copyState">): Promise<void> {
  return withPins(async (pins) => {
    const target = await pins.directory(to);
    const script = 'umask 077; dd conv=excl,fsync status=none if="$1" of="$2"; sync "$3"';
    for (const name of names) {
      // The first start creates it.
      const file = await pins.find({ path: `${from}/${name}` });
      if (file !== null) await run(["sh", "-ec", script, "sh", file.path, `${target}/${name}`, target]);
    }
  });
}

/** As the order "readSeed". Others may have written the image, so it is parsed without rights. */
export function readSeed({ disk }: VmOrder<"readSeed">): Promise<Record<string, string>> {
  return withStage(async (stage) => {
    const copy = `${stage}/seed`;
    if (disk.kind === "rbd") await runRbd(disk, ["export", "--no-progress", rbdDiskOf(disk).path, copy]);
    else
      await withPins(async (pins) => {
        const { path } = await pins.file(disk.source);
        await run(["dd", `if=${path}`, `of=${copy}`, `bs=${SEED_BYTES_MAX}`, "count=1", "iflag=fullblock"]);
      });
    await chown(copy, IMAGE_USER, IMAGE_USER);
    const files: Record<string, string> = {};
    for (const name of SEED_FILES) {
      const text = await run(unprivileged(["isoinfo", "-R", "-i", "/proc/self/fd/3", "-x", `/${name}`], copy));
      if (text !== "") files[name] = text;
    }
    return files;
  });
}
