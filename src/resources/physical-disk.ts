import { isAbsolute, normalize } from "node:path";
import type { Claimant, Volume, VolumeWork } from "../drivers/storage/contract.ts";
import { drivers } from "../drivers/storage/disks/index.ts";
import { DamageError, recordedErrors } from "../drivers/storage/file-system-check.ts";
import { isMounted, PROGRAMS, releaseVolume, takeVolume, unblockVolume } from "../drivers/storage/file-system.ts";
import { lackOfSpace, whyNotWritable } from "../drivers/storage/file-system.ts";
import type { Mounted } from "../drivers/storage/file-system.ts";
import { isInUse, numberOf } from "../drivers/storage/mounts.ts";
import { whyUnreadable } from "../drivers/storage/read-probe.ts";
import type { ReleaseOrder } from "../drivers/storage/release-main.ts";
import { silenceServersOn } from "../drivers/storage/volumes/nfs/server.ts";
import { invalid } from "../model/errors.ts";
import { WRITE_LIMIT_MS } from "../model/fault-times.ts";
import { diskSpecOf, PHYSICAL_DISK } from "../model/storage/disks.ts";
import type { FileSystem } from "../model/storage/disks.ts";
import { COORDINATOR_ROOT, VOLUMES_ROOT } from "../model/storage/volumes.ts";
import { muster, sh } from "../model/text/quote.ts";
import { defineResourceType } from "../monitor/resource-type.ts";
import type { Examining, PrivateValues, ResourceContext } from "../monitor/resource-type.ts";
import { TIMER_MAX_MS } from "../platform/clock.ts";
import { programPath } from "../platform/programs.ts";
import { TOOL_PATH } from "../platform/run.ts";
import { text } from "./application-place.ts";
import { builtIn } from "./built-in.ts";
import { WriteCheck } from "./write-check.ts";

const CHECKS = ["ifNeeded", "always", "never"] as const;
const RELEASE_LIMIT_MS = 180_000;
const PROGRESS_MS = 5_000;
/** An unmount stops the processes that use the mount point, and a mount hides what is there. */
const SYSTEM_DIRECTORIES =
  /^\/((bin|boot|dev|etc|lib\w*|proc|run|sbin|sys|usr)(\/|$)|(root|tmp|var|var\/lib|var\/log)?$|var\/lib\/muster)/;
/** These would keep the write check from working, or let two nodes believe that they only read. */
const REFUSED_OPTIONS = /(^|,)(ro|noload|norecovery|bind|remount)(,|$)/;

interface Disk {
  readonly volume: Volume;
  readonly claimant: Claimant;
  /** Whether this start has begun to take the disk. If not, a stop unmounts nothing. */
  isTaken: boolean;
  mounted: Mounted | null;
  readonly writes: WriteCheck;
  defender: NodeJS.Timeout | null;
  /** The problem that the driver has with a disk that still works, as a clause. */
  trouble: string | null;
  isReadingSpace: boolean;
}

/** Physical Disk (Windows: resource types): a disk that is fenced, checked and mounted on the owner of its role. */
export const physicalDisk = defineResourceType<Disk>({
  ...builtIn(PHYSICAL_DISK),

  validate(values) {
    const path = text(values, "MountPoint");
    if (path !== "" && (!isAbsolute(path) || normalize(path).replace(/(?<=.)\/$/, "") !== path))
      throw invalid("MountPoint", "a plain path that begins with / is required, without a / at its end");
    if (path !== "" && SYSTEM_DIRECTORIES.test(path)) throw invalid("MountPoint", `${path} belongs to the machine`);
    if (`${path}/`.startsWith(`${VOLUMES_ROOT}/`) && !path.startsWith(`${COORDINATOR_ROOT}/`))
      throw invalid("MountPoint", `${VOLUMES_ROOT} is for shared volumes. See: muster volume add --help`);
    const option = REFUSED_OPTIONS.exec(text(values, "MountOptions"))?.[2];
    if (option !== undefined) throw invalid("MountOptions", `a cluster disk cannot be mounted with ${option}`);
  },

  whyNotHere,

  isAliveLimitMs: () => WRITE_LIMIT_MS + 2_000,

  open(context) {
    const { values, clusterId, nodeName, startGeneration, diskConsent } = context;
    const volume: Volume = {
      get name() {
        return context.resource.name;
      },
      disk: diskSpecOf(values),
      fileSystem: values["FileSystem"] as FileSystem,
      uuid: text(values, "FileSystemUuid"),
      mountPoint: text(values, "MountPoint"),
      mountOptions: text(values, "MountOptions"),
      check: CHECKS[Number(values["DiskRunChkDsk"])]!,
    };
    const claimant = {
      clusterId,
      nodeName,
      get diskName() {
        return volume.name;
      },
      generation: startGeneration,
      consent: diskConsent,
    };
    return {
      volume,
      claimant,
      isTaken: false,
      mounted: null,
      writes: new WriteCheck(context),
      defender: null,
      trouble: null,
      isReadingSpace: false,
    };
  },

  async online(context, disk) {
    const { volume, claimant } = disk;
    const driver = drivers[volume.disk.driver];
    const device = driver.isSurelyUnused?.(volume.disk) === true ? null : await driver.deviceOf(volume.disk);
    // With a wrong id this may be a disk of the machine, which a failed start must not unmount.
    if (device !== null && (await isInUse(device)))
      throw new Error(`${device} is in use on this node, and not by the cluster. Unmount it. See: lsblk ${device}`);
    context.mayStart();
    noteRemainder(context, disk, device === null ? null : numberOf(device));
    disk.isTaken = true;
    const work = { ...workOf(context), onFenced: () => defend(context, disk) };
    disk.mounted = await takeVolume(volume, claimant, work).catch((error: unknown) => {
      if (error instanceof DamageError) context.setMemo(error.damage);
      throw error;
    });
    noteRemainder(context, disk, disk.mounted.number);
    context.setMemo(recordedErrors(disk.mounted.number) ?? "");
    await watchFileSystem(context, disk);
  },

  looksAlive: (_context, { mounted, writes }) => mounted !== null && isMounted(mounted) && !writes.isStalled,

  async isAlive(context, disk) {
    const { volume, claimant, mounted } = disk;
    if (mounted === null) return { reason: "it was not started" };
    // The role's programs would write into the empty directory. On hold, an administrator may unmount the disk for a
    // repair.
    if (!isMounted(mounted)) return { reason: `${mounted.path} was unmounted`, isFinal: !context.isOnHold };
    void watchFileSystem(context, disk);
    const outcome = await disk.writes.run(() => whyNotWritable(mounted, TIMER_MAX_MS));
    if (outcome === "waits" || outcome === "written") return true;
    // The programs of the role are stopped before the disk. On hold they run on, and their I/O may still succeed.
    if (context.isOnHold) return { reason: outcome.reason };
    // The clients of a shared volume wait for the next coordinator instead of getting errors, so there is no way back.
    const isServed = await silenceServersOn(mounted.number).catch(() => true);
    void unblockVolume(volume.disk, claimant, context.log, disk.writes.isStalled ? WRITE_LIMIT_MS : 0);
    return { reason: outcome.reason, isFinal: isServed || outcome.isFinal === true };
  },

  async clear(context, disk) {
    if (disk.defender !== null) clearTimeout(disk.defender);
    disk.defender = null;
    if (!disk.isTaken) return null;
    const left = await releaseVolume(
      disk.volume.disk,
      disk.claimant,
      disk.mounted?.number ?? null,
      context.log,
      context.progress,
    );
    if (left === null) context.noteRemainder(null);
    return left;
  },
});

async function whyNotHere(
  values: PrivateValues,
  { probe, mayRunHere, isReadinessCheck }: Examining,
): Promise<string | null> {
  if (process.getuid?.() !== 0) return "the Cluster Service must run as root to mount disks";
  for (const [program, source] of Object.entries(PROGRAMS[values["FileSystem"] as FileSystem]))
    if ((await probe.whyNoProgram(program, "/", TOOL_PATH)) !== null)
      return `there is no program '${program}'. On Debian: ${sh`apt install ${source}`}`;
  const path = text(values, "MountPoint");
  // On the owner this would ask the disk itself, which may hang.
  const found = path === "" || mayRunHere ? null : await probe.file(path);
  if (found !== null && found.kind !== "directory") return `MountPoint: ${path} is not a directory. Remove it`;
  const disk = diskSpecOf(values);
  const driver = drivers[disk.driver];
  // Paths can look healthy while the storage hangs. The other drivers have a device only on the owner.
  const isRead = isReadinessCheck && disk.driver !== "drbd" && disk.driver !== "rbd";
  const problem = await driver.whyUnreachable(disk);
  const device = problem === null && isRead ? await driver.deviceOf(disk) : null;
  return device === null ? problem : whyUnreadable(device);
}

function noteRemainder(context: ResourceContext, { volume, claimant }: Disk, number: string | null): void {
  const order: ReleaseOrder = { disk: volume.disk, claimant, number };
  context.noteRemainder({
    command: process.execPath,
    words: [programPath("diskRelease"), JSON.stringify(order)],
    environment: {},
    limitMs: RELEASE_LIMIT_MS,
    goodCodes: [0],
  });
}

function workOf(context: ResourceContext): VolumeWork {
  return {
    signal: context.signal,
    progress: context.progress,
    log: context.log,
    warn: context.warn,
    ledger: (change) => context.changeDiskLedger(text(context.values, "DiskId"), change),
    async run(program, args) {
      const environment = { PATH: TOOL_PATH, LC_ALL: "C" };
      const child = context.spawn(program, args, { environment, isBare: true, capture: true, main: false });
      // The check of a large file system takes long, and would start again from the beginning if it were killed.
      const timer = program === "mount" ? undefined : setInterval(() => context.progress(), PROGRESS_MS);
      const { code } = await child.exited.finally(() => clearInterval(timer));
      return { code, output: await child.output() };
    },
  };
}

/**
 * Reports recorded errors and a lack of space. No restart would help with either. Errors outlast this start and its
 * node, so they are the disk's memo (core/state/disks.ts).
 */
async function watchFileSystem(context: ResourceContext, disk: Disk): Promise<void> {
  const { mounted, volume, claimant } = disk;
  const isWatched = (): boolean => mounted !== null && disk.defender !== null && isMounted(mounted);
  if (mounted === null || mounted.path === "" || !isWatched()) return;
  context.setMemo(recordedErrors(mounted.number) ?? "");
  if (disk.isReadingSpace) return;
  disk.isReadingSpace = true;
  const lack = await lackOfSpace(mounted, volume.name);
  disk.isReadingSpace = false;
  if (!isWatched()) return;
  const condition = lack && { text: lack.text, command: muster`disk show ${claimant.diskName}` };
  context.setCondition("diskFull", lack?.isFull === true ? condition : null);
  context.setCondition("diskAlmostFull", lack?.isFull === false ? condition : null);
}

/** No restart would help, so it is only shown, for as long as it lasts. */
function noteTrouble(context: ResourceContext, disk: Disk, text: string | null): void {
  if (disk.trouble !== text) context.signalEmbeddedFailure(text);
  disk.trouble = text;
}

/** Asks the driver every DiskArbInterval whether the disk is still this node's. */
function defend(context: ResourceContext, disk: Disk): void {
  const { volume, claimant } = disk;
  disk.defender = setTimeout(
    async () => {
      const problem = await drivers[volume.disk.driver]
        .check(volume.disk, claimant)
        .catch((error: Error) => ({ text: error.message, isLost: false }));
      if (disk.defender === null || context.signal.aborted) return;
      if (problem?.isLost === true) return context.signalFailure({ reason: problem.text, isFinal: true });
      noteTrouble(context, disk, problem?.text ?? null);
      void watchFileSystem(context, disk);
      defend(context, disk);
    },
    1_000 * Number(context.values["DiskArbInterval"]),
  );
}
