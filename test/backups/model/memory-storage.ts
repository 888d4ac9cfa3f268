import { readFileSync } from "node:fs";
import type { Capture, Reading } from "../../../src/drivers/backups/reading.ts";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import type { SnapshotOptions, Stored } from "../../../src/drivers/backups/repository.ts";
import { imageNameOf, savedDisksOf } from "../../../src/model/backups/contents.ts";
import type { BackupOrder, GuestSource } from "../../../src/model/backups/contents.ts";
import { asidePlaceOf, placeOf } from "../../../src/model/backups/former-data.ts";
import { JobFailure } from "../../../src/model/job-failure.ts";
import type { VmOrder } from "../../../src/model/vms/requests.ts";
import type { Level6Order } from "../../../src/service/peers/rpc.ts";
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
let snapshotCount = 0;

export function openStorage(): Storage {
  disks.clear();
  snapshots.clear();
  return {
    root: "/model",
    directory: (name) => `/model/guests/${name}`,
    fill: (disk, value) => void disks.set(disk, value),
    read: (disk) => disks.get(disk) ?? null,
    readBackup: (id, disk) =>
      Number([...snapshots.values()].find((one) => one.disk === disk && one.tags.includes(`backup=${id}`))!.content),
    files: () => [...disks.keys()],
    snapshots: () => [...snapshots.keys()],
    removeSnapshot: (id) => void snapshots.delete(id),
    answerVmOrder: async (order) => answerVmOrder(order),
    close: () => undefined,
  };
}

function answerVmOrder({ name, order }: Level6Order) {
  const { disks: named = [], images = [], dryRun } = order as Partial<VmOrder<"create"> & VmOrder<"remove">>;
  const missing = named.filter(({ source }) => !disks.has(source)).map((disk) => disk.name);
  if (images.some(({ disk }) => disks.has(disk.source))) return { problem: "it exists already" };
  if (name === "checkDisks" && missing.length > 0) return { problem: "there is no file" };
  for (const { disk, content } of dryRun === false ? images : [])
    disks.set(disk.source, content.kind === "disk" ? disks.get(content.from.source)! : 0);
  for (const { source } of name === "remove" ? named : []) disks.delete(source);
  const results = {
    sizes: DISK_BYTES * (named.length - missing.length),
    snapshots: [],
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

Object.assign(Repository.prototype, {
  id: async () => "0".repeat(64),
  probe: async () => undefined,
  unlock: async () => undefined,
  snapshots: async () => [...snapshots].map(([id, { tags }]) => ({ id, tags })),
  manifest: async (entry) => JSON.parse(snapshots.get(entry.snapshots.at(-1)!)!.content),
  storePath: (path, options) => store(readFileSync(path, "utf8"), options),
  forget,
  prune: forget,
  restic: (args) => Promise.reject(new Error(`the model has no 'restic ${args[0]}'`)),
} satisfies Partial<Repository>);

export async function captureGuest({ resource, spec }: GuestSource, reading: Reading): Promise<Capture> {
  const storeDisks = async (): Promise<void> => {
    for (const disk of savedDisksOf(spec))
      await reading.store({ kind: "disk", resource, name: imageNameOf(disk) }, (options) =>
        store(String(disks.get(disk.source)), options, disk.name),
      );
  };
  return { consistency: "application", isFixed: true, store: storeDisks };
}

function rename(from: string, to: string): void {
  if (disks.has(from)) disks.set(to, disks.get(from)!);
  disks.delete(from);
}

export async function replace(_repository: unknown, order: BackupOrder<"replace">): Promise<null> {
  const { step, backup, token, staged = "new", undoes = staged } = order;
  for (const one of order.replacements) {
    const [live, former, incoming] = [placeOf(one), asidePlaceOf(one, token), asidePlaceOf(one, undoes)];
    if (step === "check" && disks.has(live)) throw new JobFailure("exists", `${live} exists already`);
    if (step === "stage" && backup !== undefined && one.part !== null)
      disks.set(incoming, Number(snapshots.get(backup.snapshots![one.part]!)!.content));
    const isPending = one.part === null ? !disks.has(former) : disks.has(incoming);
    if ((step === "commit" || step === "resume") && isPending) void (rename(live, former), rename(incoming, live));
    if (step === "revert" && !isPending) void (rename(live, incoming), rename(former, live));
    if (step === "discard" || step === "finish") disks.delete(asidePlaceOf(one, staged));
    if (step === "finish") disks.delete(former);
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
export const removeSnapshotsOfGuest = async () => undefined;
export const spacesBeside = async () => [];
export const extract = () => Promise.reject(new Error("a guest has no single files"));
