import { readFileSync } from "node:fs";
import type { Capture, Reading } from "../../../src/drivers/backups/reading.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import type { SnapshotOptions, Stored } from "../../../src/drivers/backups/repository.ts";
import { readCatalogue } from "../../../src/model/backups/catalogue.ts";
import type { DiskChain } from "../../../src/model/backups/chains.ts";
import { imageNameOf, savedDisksOf } from "../../../src/model/backups/contents.ts";
import type { BackupOrder, GuestSource } from "../../../src/model/backups/contents.ts";
import { asidePlaceOf, placeOf } from "../../../src/model/backups/former-data.ts";
import { snapshotNameOf } from "../../../src/model/backups/records.ts";
import { JobFailure } from "../../../src/model/job-failure.ts";
import type { VmOrder } from "../../../src/model/vms/requests.ts";
import type { JobReply, NamedJob } from "../../../src/service/peers/jobs.ts";
import { DISK_BYTES } from "./storage.ts";
import type { Storage } from "./storage.ts";

/**
 * Takes the place of the modules that only move data (`MOVERS` in modules.ts), and of the calls of restic. Everything
 * that decides is the real code.
 */

const disks = new Map<string, number>();
const snapshots = new Map<
  string,
  { readonly tags: readonly string[]; readonly content: string; readonly disk: string }
>();
/** The snapshots inside each disk, by their names. */
const kept = new Map<string, Map<string, { readonly id: string; readonly value: number }>>();
let snapshotCount = 0;

export function openStorage(): Storage {
  disks.clear();
  snapshots.clear();
  kept.clear();
  return {
    root: "/model",
    directory: (name) => `/model/guests/${name}`,
    fill: (disk, value) => void disks.set(disk, value),
    read: (disk) => disks.get(disk) ?? null,
    readBackup: (id, disk) =>
      Number([...snapshots.values()].find((one) => one.disk === disk && one.tags.includes(`backup=${id}`))!.content),
    keptIn: (disk) => [...(kept.get(disk)?.keys() ?? [])],
    files: () => [...disks.keys()],
    snapshots: () => [...snapshots.keys()],
    removeSnapshot: (id) => void snapshots.delete(id),
    doVmJob: async (job) => doVmJob(job) as JobReply,
    close: () => undefined,
  };
}

function doVmJob({ name: jobName, input: order }: NamedJob) {
  const name = jobName.slice("vm.".length);
  const { disks: named = [], images = [], dryRun } = order as Partial<VmOrder<"create"> & VmOrder<"remove">>;
  const missing = named.filter(({ source }) => !disks.has(source)).map((disk) => disk.name);
  if (images.some(({ disk }) => disks.has(disk.source))) return { problem: "it exists already" };
  if (name === "checkDisks" && missing.length > 0) return { problem: "there is no file" };
  for (const { disk, content } of dryRun === false ? images : [])
    disks.set(disk.source, content.kind === "disk" ? disks.get(content.from.source)! : 0);
  for (const { source } of name === "remove" ? named : []) remove(source);
  for (const { source } of name === "snapshot" ? named : []) kept.get(source)!.delete((order as { name: string }).name);
  const results = {
    sizes: DISK_BYTES * (named.length - missing.length),
    snapshots: named.flatMap(({ source }) => [...(kept.get(source)?.keys() ?? [])].map((one) => ({ name: one }))),
    examineDisks: { isSaved: false, missing, snapshots: [] },
  };
  return { result: results[name as keyof typeof results] ?? null };
}

async function store(content: string, { tags }: SnapshotOptions, disk = ""): Promise<Stored> {
  const snapshot = (++snapshotCount).toString(16).padStart(8, "0").repeat(8);
  snapshots.set(snapshot, { tags, content, disk });
  return { snapshot, sizeBytes: DISK_BYTES, addedBytes: 0, fileCount: 1, unread: [], unreadCount: 0 };
}

const forget = async (ids: readonly string[]): Promise<void> => ids.forEach((id) => snapshots.delete(id));
const listed = () => [...snapshots].map(([id, { tags }]) => ({ id, tags }));

Object.assign(Repository.prototype, {
  id: async () => "0".repeat(64),
  probe: async () => undefined,
  unlock: async () => undefined,
  snapshots: async () => listed(),
  async contents(this: Repository) {
    return { catalogue: readCatalogue(this.target.name, listed()), unreadable: [] };
  },
  manifest: async (entry) => JSON.parse(snapshots.get(entry.snapshots.at(-1)!)!.content),
  storePath: (path, options) => store(readFileSync(path, "utf8"), options),
  forget,
  prune: forget,
  restic: (args) => Promise.reject(new Error(`the model has no 'restic ${args[0]}'`)),
} satisfies Partial<Repository>);

/** An increment has only what differs from the kept snapshot. So a backup with a wrong parent has wrong bytes. */
export async function captureGuest(source: GuestSource, reading: Reading): Promise<Capture> {
  const { parent } = reading.chains;
  const [former, before] = typeof parent === "string" ? ["", []] : [snapshotNameOf(parent.backup), parent.disks];
  const storeDisks = async (): Promise<void> => {
    const chains: DiskChain[] = [];
    for (const disk of savedDisksOf(source.spec)) {
      const own = kept.get(disk.source) ?? kept.set(disk.source, new Map()).get(disk.source)!;
      const [from, to] = [own.get(former), { id: String(++snapshotCount), value: disks.get(disk.source)! }];
      own.set(snapshotNameOf(reading.id), to);
      const link = before.find((one) => one.disk === disk.name && one.snapshotId === from?.id);
      const base = snapshots.get(link?.resticId ?? "");
      const content = base !== undefined && from!.value === to.value ? base.content : String(to.value);
      const part = { kind: "disk", resource: source.resource, name: imageNameOf(disk) } as const;
      const { position } = await reading.store(part, (options) => store(content, options, disk.name));
      const sizes = { sizeBytes: DISK_BYTES, baseBytes: DISK_BYTES, changedBytes: 0 };
      const increments = base === undefined ? 0 : link!.increments + 1;
      chains.push({ disk: disk.name, part: position, snapshotId: to.id, increments, ...sizes });
    }
    const increments = Math.min(...chains.map((one) => one.increments));
    const whyFull = typeof parent === "string" ? parent : "snapshotGone";
    reading.describeGuest(increments > 0 ? { increments } : { whyFull }, { backup: reading.id, disks: chains });
  };
  return { consistency: "application", isFixed: true, store: storeDisks };
}

export async function removeSnapshotsOfGuest({ spec }: GuestSource, isLeftOver: (name: string) => boolean) {
  for (const own of savedDisksOf(spec).flatMap(({ source }) => kept.get(source) ?? []))
    for (const name of own.keys()) if (isLeftOver(name)) own.delete(name);
}

function remove(path: string): void {
  disks.delete(path);
  kept.delete(path);
}

function rename(from: string, to: string): void {
  if (disks.has(from)) void (disks.set(to, disks.get(from)!), kept.set(to, kept.get(from) ?? new Map()));
  remove(from);
}

export async function replace(_repository: unknown, order: BackupOrder<"replace">): Promise<null> {
  const { step, backup, token, staged, undoes = staged } = order;
  for (const one of order.replacements) {
    const [live, former, incoming] = [placeOf(one), asidePlaceOf(one, token), asidePlaceOf(one, undoes)];
    if (step === "check" && disks.has(live)) throw new JobFailure("exists", `${live} exists already`);
    if (step === "stage" && backup !== undefined && one.part !== null)
      disks.set(incoming, Number(snapshots.get(backup.snapshots![one.part]!)!.content));
    const isPending = one.part === null ? !disks.has(former) : disks.has(incoming);
    if ((step === "commit" || step === "resume") && isPending) void (rename(live, former), rename(incoming, live));
    if (step === "revert" && !isPending) void (rename(live, incoming), rename(former, live));
    if (step === "discard" || step === "finish") remove(asidePlaceOf(one, staged));
    if (step === "finish") remove(former);
  }
  return null;
}

export async function measureSetAside({ replacements, token }: BackupOrder<"measure">) {
  const measure = { files: 1, sizeBytes: DISK_BYTES, usedBytes: DISK_BYTES };
  return replacements.map((one) => (disks.has(asidePlaceOf(one, token)) ? measure : null));
}

/** The sequences remove whole snapshots, which only the cluster's record shows. */
export const findDamage = async () => ({ backups: [], problem: null });
export const repairRepository = async () => undefined;
export const bytesOfSnapshot = async () => 0;
export const spacesBeside = async () => [];
export const extract = () => Promise.reject(new Error("a guest has no single files"));
