import { createHash } from "node:crypto";
import { mountsOn } from "../../drivers/storage/mounts.ts";
import { invalid } from "../../model/errors.ts";
import { clientAddressOf } from "../../model/resource-types.ts";
import { HIDDEN } from "../../model/secrets.ts";
import { PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { checkChapSecret, ISCSI_TARGET_SERVER, iscsiDirectory, portalOf } from "../../model/storage/iscsi.ts";
import { readIscsiSettings, writeOutcome } from "../../model/storage/iscsi.ts";
import type { IscsiDisk, IscsiTarget } from "../../model/storage/iscsi.ts";
import { defineResourceType } from "../../monitor/resource-type.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs, withinMs } from "../../platform/clock.ts";
import { makeDirectory } from "../../platform/safe-files.ts";
import { text } from "../application-place.ts";
import { builtIn } from "../built-in.ts";
import { loadTarget, remedyOf, remove, whyNoTarget } from "./configfs.ts";
import { Server } from "./server.ts";
import type { Problems, Site } from "./server.ts";

const RETRY_MS = 10_000;
const WORK_LIMIT_MS = 10_000;
/** The kernel cuts the path of a virtual disk at 255 bytes, and would create and serve that other file. */
const MOUNT_POINT_BYTES_MAX = 200;

interface Running {
  readonly owner: string;
  /** The server; null = it has not begun to serve, or it is stopping. */
  server: Server | null;
  /** The start, a change or a save that is under way. It can wait for a hung disk, so no check waits for it. */
  work: Promise<unknown> | null;
  /** false = its objects in the kernel are being removed. A save that has waited for the disk must not record that. */
  isWhole: boolean;
  /** The values that were last applied. */
  applied: string;
  retryAtMs: number;
  /** As clauses. */
  readonly troubles: Record<"settings" | "reservations", string | null>;
}

/** iSCSI Target Server (Windows: resource types): files on the role's disk as LUNs, served by the kernel's LIO. */
export const iscsiTargetServer = defineResourceType<Running>({
  ...builtIn(ISCSI_TARGET_SERVER),

  validate(values, { isGated }) {
    for (const [name, secret] of readIscsiSettings(values).secrets)
      if (secret !== HIDDEN) checkChapSecret(secret, `ChapSecrets: ${name}`);
    if (!isGated) throw invalid("type", "an iSCSI target needs a cluster of machines; these nodes share one");
  },

  whyNotHere: whyNoTarget,

  open: ({ clusterId, resource }) => ({
    owner: `muster${createHash("sha256").update(`${clusterId} ${resource.id}`).digest("hex").slice(0, 12)}`,
    server: null,
    work: null,
    isWhole: false,
    applied: "",
    retryAtMs: Infinity,
    troubles: { settings: null, reservations: null },
  }),

  online: (context, running) => begin(running, start(context, running)),

  looksAlive(context, running) {
    if (running.server !== null && running.work === null)
      begin(running, follow(context, running, running.server)).catch((error: Error) => {
        if (running.server !== null) context.signalFailure(error.message);
      });
    return true;
  },

  async offline(context, running) {
    const { server } = running;
    running.server = null;
    if (server === null || !(await isIdle(running))) return;
    await remove("close", running.owner);
    const saved = server.saveReservations(() => running.isWhole).catch((error: Error) => context.log(notSaved(error)));
    void begin(running, saved);
  },

  async clear(context, running) {
    running.server = null;
    // A change in progress may create more, so the removal must be repeated after it.
    const isLast = await isIdle(running);
    running.isWhole = false;
    try {
      await remove("server", running.owner);
    } catch (error) {
      return (error as Error).message;
    }
    if (!isLast) return "it is still waiting for the role's disk";
    context.noteRemainder(null);
    return null;
  },
});

function begin(running: Running, work: Promise<void>): Promise<void> {
  running.work = work.catch(() => null).then(() => (running.work = null));
  return work;
}

async function isIdle(running: Running): Promise<boolean> {
  if (running.work !== null) await withinMs(running.work, WORK_LIMIT_MS, null);
  return running.work === null;
}

async function start(context: ResourceContext, running: Running): Promise<void> {
  const site = siteOf(context, running.owner);
  const missing = await whyNoTarget();
  if (missing !== null) throw new Error(missing);
  await loadTarget();
  await remove("server", running.owner);
  await makeDirectory(site.directory, { mode: 0o700 });
  context.mayStart();
  context.noteRemainder(remedyOf(running.owner));
  const server = new Server(site);
  // The problem of a disk is on the role's disk, and so on every node. That of a target may be this node's.
  const failed = [...(await apply(context, running, server))].find(([subject]) => "iqn" in subject);
  if (failed !== undefined) throw new Error(describe(failed));
  running.isWhole = true;
  running.server = server;
}

/** Applies what has changed, retries what has failed, and saves the reservations. */
async function follow(context: ResourceContext, running: Running, server: Server): Promise<void> {
  const isDue = monotonicMs() >= running.retryAtMs && !context.isOnHold;
  if (isDue || running.applied !== JSON.stringify(context.values)) await apply(context, running, server);
  // If another program has removed the target, its remaining reservations are not worth saving.
  const lost = await server.whyNotServing();
  if (lost !== null) throw new Error(lost);
  const saved = server.saveReservations(() => running.isWhole);
  noteTrouble(context, running, "reservations", await saved.then(() => null, notSaved));
}

async function apply(context: ResourceContext, running: Running, server: Server): Promise<Problems> {
  const { values } = context;
  const settings = readIscsiSettings(values);
  const problems = await server.apply(settings);
  running.applied = JSON.stringify(values);
  running.retryAtMs = problems.size === 0 ? Infinity : monotonicMs() + RETRY_MS;
  noteTrouble(context, running, "settings", [...problems].map(describe).join(". Also, ") || null);
  context.setMemo(writeOutcome(values, settings, problems));
  return problems;
}

function describe([subject, problem]: readonly [IscsiTarget | IscsiDisk, string]): string {
  return `${"iqn" in subject ? "target" : "virtual disk"} '${subject.name}': ${problem}`;
}

function notSaved(error: Error): string {
  return `its reservations cannot be saved: ${error.message}`;
}

function noteTrouble(
  context: ResourceContext,
  { troubles }: Running,
  kind: keyof Running["troubles"],
  trouble: string | null,
): void {
  if (troubles[kind] === trouble) return;
  troubles[kind] = trouble;
  context.signalEmbeddedFailure(troubles.settings ?? troubles.reservations);
}

function siteOf({ providers, values, progress }: ResourceContext, owner: string): Site {
  const online = providers.filter(({ isOnline }) => isOnline).map(({ resource }) => resource);
  const disks = online.filter(({ type }) => type === PHYSICAL_DISK);
  const mountPoint = disks.length === 1 ? text(disks[0]!.privateProperties, "MountPoint") : null;
  if (mountPoint === null || mountsOn(mountPoint).length === 0)
    throw new Error("it must depend on exactly one cluster disk, which is mounted. See: muster disk list");
  if (mountPoint.includes(",")) throw new Error(`the kernel cannot use ${mountPoint}, which contains a comma`);
  if (Buffer.byteLength(mountPoint) > MOUNT_POINT_BYTES_MAX)
    throw new Error(`the mount point of its disk can have at most ${MOUNT_POINT_BYTES_MAX} bytes`);
  const addresses = online.flatMap((resource) => clientAddressOf(resource) ?? []);
  if (addresses.length === 0) throw new Error("it depends on no address. See: muster resource depend --help");
  const portals = addresses.map((address) => portalOf(address, Number(values["Port"])));
  return { owner, directory: iscsiDirectory(mountPoint), portals, onProgress: progress };
}
