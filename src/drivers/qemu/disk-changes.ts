import { spawn } from "node:child_process";
import { once } from "node:events";
import { SNAPSHOT_PREFIX } from "../../model/backups/records.ts";
import type { JobControl } from "../../model/operations.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { CANCELLED } from "../../model/vms/requests.ts";
import type { DiskContents, VmDisks, VmOrder, VmSnapshot } from "../../model/vms/requests.ts";
import { vmSockets, rbdDiskOf } from "../../model/vms/spec.ts";
import type { VmDisk } from "../../model/vms/spec.ts";
import { withinMs } from "../../platform/clock.ts";
import { isRemoved } from "../storage/ceph/image-removal.ts";
import { diskToolArguments } from "./arguments.ts";
import { nodeOf } from "./block-nodes.ts";
import type { BlockNode } from "./block-nodes.ts";
import { qemuCapabilities, qemuPath } from "./capabilities.ts";
import { afterImageLock, LOCK_REFUSED } from "./image-lock.ts";
import {
  changeStateSnapshot,
  discardSavedMemory,
  diskExists,
  hasSavedMemory,
  inDirectory,
  LONG_MS,
  IMAGE_USER,
  run,
  runRbd,
  sizeOfDisk,
  withPins,
} from "./images.ts";
import { wake } from "./migration.ts";
import { Qmp } from "./qmp.ts";
import { pinDisk, requireSingleFiles } from "./vm-files.ts";

/**
 * Snapshots and resizing. The disks of a running VM are changed only through its QEMU. Every function throws an
 * Error that is a clause.
 */

const CONNECT_MS = 10_000;
const ERRORS_MAX = 1_000;

async function withQemu<Result>(uuid: string, work: (qmp: Qmp) => Promise<Result>): Promise<Result> {
  const qmp = await Qmp.connect(vmSockets(uuid).control, CONNECT_MS);
  try {
    return await work(qmp);
  } finally {
    qmp.close();
  }
}

/**
 * The cluster's state may be a moment behind; QEMU knows whether a migration has begun.
 *
 * @param argsFor gets the names of the disks' block nodes
 */
function changeRunning({ uuid, disks }: VmDisks, command: string, argsFor: (nodes: string[]) => object) {
  return withQemu(uuid, async (qmp) => {
    const migration = await qmp.execute<{ status?: string }>("query-migrate");
    const { status } = await qmp.execute<{ status: string }>("query-status");
    if (/migrate/.test(status) || !/^(none|completed|failed|cancelled)$/.test(migration.status ?? "none"))
      throw new Error("the machine is being moved or saved. Try again when that is done");
    const nodes = await Promise.all(disks.map(async (disk) => (await nodeOf(qmp, disk))["node-name"]));
    return qmp.execute(command, argsFor(nodes), { limitMs: LONG_MS });
  });
}

async function infoOf({ uuid, isRunning }: VmDisks, disk: VmDisk): Promise<BlockNode["image"]> {
  // With -U it takes no lock, so a start at the same moment does not fail.
  if (!isRunning) return JSON.parse(await runOnImage(disk, ["info", "-U", "--output=json"]));
  return (await withQemu(uuid, (qmp) => nodeOf(qmp, disk))).image;
}

async function snapshotsOf(vm: VmDisks, disk: VmDisk): Promise<Omit<VmSnapshot, "disks">[]> {
  if (disk.kind === "file")
    return ((await infoOf(vm, disk)).snapshots ?? []).map(({ name, "date-sec": at }) => ({
      name,
      atMs: at * 1e3,
    }));
  const text = await runRbd(disk, ["snap", "list", "--format=json", rbdDiskOf(disk).path]);
  const found = JSON.parse(text) as { name: string; timestamp: string }[];
  return found.map(({ name, timestamp }) => ({ name, atMs: Date.parse(timestamp) || 0 }));
}

/** Oldest first. @param vm its disks are qcow2 files and RBD images */
export async function listSnapshots(vm: VmDisks): Promise<VmSnapshot[]> {
  const found = new Map<string, VmSnapshot>();
  for (const disk of vm.disks)
    for (const one of await snapshotsOf(vm, disk))
      found.set(one.name, { ...one, disks: [...(found.get(one.name)?.disks ?? []), disk.name] });
  return [...found.values()].sort((one, other) => one.atMs - other.atMs);
}

/** As the order "examineDisks". */
export async function examineDisks(order: VmOrder<"examineDisks">): Promise<DiskContents> {
  const present: VmDisk[] = [];
  for (const disk of order.disks)
    if ((await diskExists(disk)) && !(disk.kind === "rbd" && (await isRemoved(rbdDiskOf(disk))))) present.push(disk);
  for (const disk of present) await (disk.kind === "rbd" ? checkImage(order, disk) : checkFile(order, disk));
  const disks = present.filter(({ kind, format }) => kind === "rbd" || format === "qcow2");
  return {
    isSaved: await hasSavedMemory(order),
    missing: order.disks.filter((disk) => !present.includes(disk)).map(({ name }) => name),
    // An image that is damaged, or was never completed, can still be deleted.
    snapshots: await listSnapshots({ ...order, disks }).catch(() => []),
  };
}

/** Without -U, qemu-img is refused the lock of an image to which another program writes. */
async function checkFile({ isRunning }: VmDisks, disk: VmDisk): Promise<void> {
  if (isRunning || disk.format !== "qcow2") return;
  await runOnImage(disk, ["info"]).catch(({ message }: Error) => {
    if (LOCK_REFUSED.test(message)) throw new Error(`another program has ${disk.source} open. Stop it first`);
  });
}

async function checkImage({ isRunning, snapshot }: VmOrder<"examineDisks">, disk: VmDisk): Promise<void> {
  const { path } = rbdDiskOf(disk);
  const ask = async <Answer>(...args: string[]): Promise<Answer> =>
    JSON.parse(await runRbd(disk, [...args, "--format=json", path]));
  const { watchers } = await ask<{ watchers: { address: string }[] }>("status");
  if (!isRunning && watchers.length > 0)
    throw new Error(
      `${watchers[0]!.address} has the image ${path} open. ` +
        "If that is a QEMU that was killed, Ceph lists it for another 30 s. Try again after that",
    );
  const kept = (await ask<{ name: string; protected: string }[]>("snap", "list")).find(
    (one) => one.protected === "true" && one.name === (snapshot ?? one.name),
  );
  if (kept !== undefined) throw new Error(`the snapshot ${path}@${kept.name} is protected, and may have clones`);
}

/** As the order "wake". */
export function wakeGuest(uuid: string): Promise<void> {
  return withQemu(uuid, async (qmp) => {
    if ((await wake(qmp)) === "suspended") throw new Error("the guest does not wake up");
  });
}

/** QEMU must not be interrupted while it changes an image, so a cancelled snapshot is finished and then deleted. */
export async function changeSnapshot(order: VmOrder<"snapshot">, { signal }: JobControl): Promise<void> {
  const { action, directory, name } = order;
  const changeState = async (step: typeof action): Promise<void> => {
    if (directory !== null) await inDirectory(directory, (pinned) => changeStateSnapshot(pinned, step, name));
  };
  await changeAllDisks(order);
  try {
    await changeState(action);
    if (action === "create" && signal.aborted) throw new Error(CANCELLED);
  } catch (error) {
    if (action === "create") await changeAllDisks({ ...order, action: "delete" }).then(() => changeState("delete"));
    throw error;
  }
}

/** All disks of a running VM get their snapshot at the same instant. */
async function changeAllDisks(order: VmOrder<"snapshot">): Promise<void> {
  const { isRunning, disks, action, name } = order;
  if (isRunning && action === "revert") throw new Error("a running machine cannot be reverted");
  if (isRunning && action === "create") {
    const type = "blockdev-snapshot-internal-sync";
    const argsFor = (nodes: string[]) => ({ actions: nodes.map((device) => ({ type, data: { device, name } })) });
    return void (await changeRunning(order, "transaction", argsFor));
  }
  if (action === "revert") await discardSavedMemory(order);
  for (const [at, disk] of disks.entries())
    try {
      const one = { ...order, disks: [disk] };
      if (isRunning)
        await changeRunning(one, "blockdev-snapshot-delete-internal-sync", ([device]) => ({ device, name }));
      else await changeStopped(disk, action, name);
    } catch (error) {
      if (action === "create") for (const done of disks.slice(0, at)) await changeStopped(done, "delete", name);
      if (action === "create" || at === 0) throw error;
      const done = disks.slice(0, at).map((one) => one.name);
      throw new Error(`${(error as Error).message}. It was done only for ${done.join(", ")}: repeat the command`, {
        cause: error,
      });
    }
}

async function changeStopped(disk: VmDisk, action: VmOrder<"snapshot">["action"], name: string) {
  if (disk.kind === "rbd") {
    const verb = { create: "create", revert: "rollback", delete: "remove" }[action];
    return runRbd(disk, ["snap", verb, "--no-progress", `${rbdDiskOf(disk).path}@${name}`], LONG_MS);
  }
  const flag = { create: "-c", revert: "-a", delete: "-d" }[action];
  return runOnImage(disk, ["snapshot", flag, name], LONG_MS);
}

/** Runs qemu-img on a qcow2 file. `qemu-img snapshot` has no option -f in QEMU 7.2, and refuses a data file itself. */
function runOnImage(disk: VmDisk, args: readonly string[], limitMs?: number): Promise<string> {
  return withPins(async (pins) => {
    const { path, isDevice } = await pinDisk(pins, disk);
    const options = `driver=qcow2,backing=,file.driver=${isDevice ? "host_device" : "file"},file.filename=${path}`;
    return afterImageLock(() => run(["qemu-img", ...args, "--image-opts", options], limitMs));
  }, limitMs);
}

/**
 * Has a QEMU without a guest change a file. qemu-img would also write to an external data file, but QEMU can be asked
 * what it has opened.
 */
export function withDiskTool(disk: VmDisk, userId: number, work: (qmp: Qmp) => Promise<unknown>): Promise<void> {
  return withPins(async (pins) => {
    const launch = { version: (await qemuCapabilities()).version, user: { userId, groupId: userId } };
    const args = diskToolArguments(disk, await pinDisk(pins, disk), launch);
    const child = spawn(qemuPath(), args, { cwd: "/", timeout: LONG_MS, killSignal: "SIGKILL" });
    let errors = "";
    child.stderr.on("data", (text) => (errors = `${errors}${text}`.slice(-ERRORS_MAX)));
    const closed = once(child, "close").catch(() => [null]);
    try {
      const qmp = await Qmp.overPipes(child, LONG_MS);
      await requireSingleFiles(qmp, [disk]);
      await work(qmp);
      qmp.execute("quit").catch(() => undefined);
      if ((await closed)[0] !== 0) throw new Error("QEMU has not stored the change");
    } catch (error) {
      child.kill("SIGKILL");
      await withinMs(closed, CONNECT_MS, null);
      throw new Error(errors.split("}: ").at(-1)!.trim() || (error as Error).message, { cause: error });
    }
  }, LONG_MS);
}

/** The size that the guest sees, in bytes. A running QEMU may know a newer one than the file has. */
export async function sizeInUse(vm: VmDisks, disk: VmDisk): Promise<number> {
  const isOpen = vm.isRunning && disk.kind === "file" && disk.media === "disk";
  return isOpen ? (await infoOf(vm, disk))["virtual-size"] : sizeOfDisk(disk);
}

/** Grows the one disk of the order. The guest of a running VM is notified. */
export async function resizeDisk(order: VmOrder<"resize">): Promise<void> {
  const { isRunning, sizeBytes, dryRun } = order;
  const disk = order.disks[0]!;
  const now = await sizeInUse(order, disk);
  if (sizeBytes < now) throw new Error(`'${disk.name}' has ${writeSize(now)}, and a disk cannot shrink`);
  if (!isRunning && (await hasSavedMemory(order)))
    throw new Error("the machine is saved, and its guest would not notice the new size. Start it first");
  if (dryRun) return;
  // A backup cannot continue its chain with another size, and QEMU refuses to resize some images with a snapshot.
  for (const { name } of sizeBytes > now && (disk.kind === "rbd" || disk.format === "qcow2")
    ? await snapshotsOf(order, disk)
    : [])
    if (name.startsWith(SNAPSHOT_PREFIX)) await changeAllDisks({ ...order, action: "delete", name });
  if (isRunning) await changeRunning(order, "block_resize", ([node]) => ({ "node-name": node, size: sizeBytes }));
  else if (disk.kind === "file")
    await withDiskTool(disk, IMAGE_USER, (qmp) =>
      qmp.execute("block_resize", { "node-name": disk.name, size: sizeBytes }, { limitMs: LONG_MS }),
    );
  else if (sizeBytes > now)
    await runRbd(disk, ["resize", "--no-progress", `--size=${sizeBytes}B`, rbdDiskOf(disk).path]);
}
