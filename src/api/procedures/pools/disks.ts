import { choosePool, contentsOf, describeDisks, describePool, placeCopies, pooledDisk } from "../../../core/index.ts";
import { diskSpecNamed, incarnationOf, poolOfDisk, replicatedDisks, userOfDisk } from "../../../core/index.ts";
import { requireOwnership } from "../../../core/index.ts";
import type { PooledDisk } from "../../../core/index.ts";
import type { CommandOf } from "../../../model/commands/index.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import { same } from "../../../model/identifiers.ts";
import { inExtents } from "../../../model/pools/records.ts";
import type { PoolRecord } from "../../../model/pools/records.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { firstFree } from "../../../model/roles/derived-names.ts";
import { recordOfCopy } from "../../../model/storage/disk-ledger.ts";
import type { DiskView, FileSystem } from "../../../model/storage/disks.ts";
import { nodeOfCopy } from "../../../model/storage/ledger.ts";
import { muster } from "../../../model/text/quote.ts";
import { roundedSize, writeSize } from "../../../model/text/sizes.ts";
import { imageIn, promisesOf, snapshotsOf } from "../../../service/pools/figures.ts";
import { createImage } from "../../devices.ts";
import { requireSize } from "../disks/losses.ts";
import type { Work } from "../work.ts";
import { askNode, untilDone } from "./nodes.ts";
import { untilErased } from "./removal.ts";

/** The disks of pools, for every procedure that takes a size. All of these throw MusterError. */

export interface WantedDisk {
  readonly name: string;
  readonly sizeBytes: number;
  /** Absent = the only one. */
  readonly pool?: string | undefined;
  readonly fileSystem?: FileSystem | undefined;
  readonly network?: string | undefined;
  /** The copies go to these nodes as far as they have space. */
  readonly preferred?: readonly string[] | undefined;
  /** Both copies must be on the preferred nodes. */
  readonly isPinned?: boolean;
}

export interface PlannedDisk {
  /** For a rehearsal. */
  readonly command: CommandOf<"disk.allocate" | "disk.add">;
  /** false = its image does not exist yet, so the nodes cannot be asked whether they could start it. */
  readonly canBeExamined: boolean;
  /** Creates it in Available Storage, to be formatted at its first start. If the procedure fails, it is erased. */
  create(): Promise<void>;
}

/** Chooses the pool and the nodes, and reports the step. Changes nothing. */
export async function planDisk(work: Work, wanted: WantedDisk): Promise<PlannedDisk> {
  const { name, fileSystem, network } = wanted;
  const pool = choosePool(work.state, wanted.pool);
  const sizeBytes = inExtents(wanted.sizeBytes);
  requireSize("--size", fileSystem, sizeBytes);
  if (pool.ceph !== undefined) return planImage(work, pool, { ...wanted, sizeBytes });
  const preferred = (wanted.preferred ?? []).map((word) => work.nodes.find((node) => same(node, word)) ?? word);
  const nodes = placeCopies(work.state, contentsOf(work.state, pool), sizeBytes, preferred);
  if (nodes === null) {
    const { availableBytes, reason, state } = describePool(work.state, pool.name);
    const space =
      availableBytes === 0 ? "no two working nodes with space" : `space for a disk of ${roundedSize(availableBytes!)}`;
    const why = state === "Healthy" ? "" : ` ${reason}`;
    throw invalid(
      "--size",
      `pool '${pool.name}' has ${space}, and ${writeSize(sizeBytes)} are needed.${why} ` +
        `See: ${muster`pool show ${pool.name}`}`,
    );
  }
  if (wanted.isPinned === true && (preferred.length !== 2 || !nodes.every((node) => preferred.includes(node))))
    throw invalid("--nodes", `give two nodes on which the pool has space. See: ${muster`pool show ${pool.name}`}`);
  const command = {
    verb: "disk.allocate",
    name,
    pool: pool.name,
    sizeBytes,
    nodes,
    ...(network && { network }),
    ...(fileSystem && { fileSystem }),
  } as const;
  work.step(`Create the disk '${name}' with ${writeSize(sizeBytes)} in pool '${pool.name}', on ${nodes.join(" and ")}`);
  const create = async (): Promise<void> => {
    await work.command(command);
    work.undo(async () => {
      await work.command({ verb: "resource.offline", resource: name });
      await work.command({ verb: "disk.erase", resource: name });
      return untilErased(work, pool.name, `Disk '${name}' is not erased yet`).catch(
        () => `The nodes erase disk '${name}' as soon as they can. See: ${muster`pool show ${pool.name}`}`,
      );
    }, remainder(name));
    const isReady = (): boolean => findPooled(work, name)?.ledger.complete.length === 2;
    await untilDone(work, pool.name, nodes, `Disk '${name}' is not ready`, isReady, {
      stage: () => stageOfCreation(work, name),
    });
  };
  return { command, canBeExamined: true, create };
}

/** The reasons why a new disk is not ready yet, as sentences. */
function stageOfCreation(work: Work, name: string): string {
  const disk = findPooled(work, name);
  if (disk === null) return "It was deleted.";
  const { copies, ledger } = disk;
  const lacks = copies.flatMap((copy) => {
    const node = nodeOfCopy(copy);
    const { fault, start } = recordOfCopy(ledger, copy);
    if (incarnationOf(work.state, node) === null) return `${node} is down.`;
    if (fault === "failed") return `${node} cannot use its volume: '${muster`events --node ${node}`}' has the reason.`;
    if (ledger.fresh.some((one) => one.copy === copy)) return `${node} is still preparing its copy.`;
    return start?.awaits === "device" ? `${node} is still attaching its copy.` : [];
  });
  return lacks.join(" ") || `Its copies have not connected. They use TCP port ${disk.disk.settings["port"]}.`;
}

function remainder(name: string): string {
  return `The disk '${name}' remains. To erase it: ${muster`disk remove ${name} --erase`}`;
}

/** @param bytes what is to be promised in addition */
export async function requireSpaceInCeph(
  work: Work,
  pool: PoolRecord,
  bytes: (images: Readonly<Record<string, number>>) => number,
): Promise<void> {
  const usage = await askNode(work, "--size", work.here, "pool.cephUsage", imageIn(pool, "any"));
  const { availableBytes } = promisesOf(pool, usage);
  if (bytes(usage.images) > availableBytes)
    throw invalid(
      "--size",
      `pool '${pool.name}' can promise only ${roundedSize(availableBytes)} more. See: ` +
        muster`pool show ${pool.name}`,
    );
}

async function planImage(
  work: Work,
  pool: PoolRecord,
  { name, sizeBytes, fileSystem, network, isPinned }: WantedDisk,
): Promise<PlannedDisk> {
  if (network !== undefined || isPinned === true)
    throw invalid("--pool", "Ceph chooses the networks and nodes of its images");
  const others = describeDisks(work.state).filter((one) => !same(one.name, name));
  const isTaken = (word: string): boolean => others.some(({ id }) => id === imageIn(pool, word).id);
  const image = imageIn(pool, firstFree(name.replace(/[^\w.-]/g, "_"), isTaken));
  await requireSpaceInCeph(work, pool, () => sizeBytes);
  await createImage(work.facade, image, sizeBytes, true);
  const settings = Object.entries(image.settings).map((pair) => pair.join("="));
  const command = {
    verb: "disk.add",
    name,
    id: image.id,
    driver: "rbd",
    settings,
    ...(fileSystem && { fileSystem }),
  } as const;
  work.step(`Create the disk '${name}' with ${writeSize(sizeBytes)} in pool '${pool.name}', as ${image.id}`);
  const create = async (): Promise<void> => {
    await createImage(work.facade, image, sizeBytes, false);
    work.undo(() => askNode(work, "--size", work.here, "pool.cephRemove", image), `The image ${image.id} remains.`);
    await work.command(command);
    work.undo(() => work.command({ verb: "resource.delete", resource: name, force: true }), remainder(name));
  };
  return { command, canBeExamined: false, create };
}

/** The disk; null = there is no such replicated disk in a pool. */
export function findPooled({ state }: Pick<Work, "state">, name: string): PooledDisk | null {
  return pooledDisk(state, replicatedDisks(state).find(({ resource }) => resource.name === name) ?? null);
}

/** Enlarges both volumes, DRBD and the file system. The nodes finish that by themselves after an interruption. */
export async function growPooled(
  work: Work,
  { resource, pool, copies, entry }: PooledDisk,
  wantedBytes: number,
): Promise<number> {
  const { name } = resource;
  const sizeBytes = inExtents(wantedBytes);
  await work.command({ verb: "disk.resize", resource: name, sizeBytes });
  if (sizeBytes === entry.sizeBytes && entry.isGrowing !== true) {
    work.warn(`Disk '${name}' has ${writeSize(sizeBytes)} already.`);
    return sizeBytes;
  }
  work.step(`Grow disk '${name}' from ${writeSize(entry.sizeBytes)} to ${writeSize(sizeBytes)}`);
  const { state, mountPoint } = describeDisks(work.state).find((one) => one.name === name)!;
  if (state !== "Online" || mountPoint === "") work.warn("Its file system grows when it is next mounted.");
  else
    await untilDone(
      work,
      pool.name,
      copies.map(nodeOfCopy),
      `Disk '${name}' has not grown yet`,
      () => findPooled(work, name)?.entry.isGrowing !== true,
      { findingCode: "growth" },
    );
  return sizeBytes;
}

/** `disk replace` for a disk of a pool, whose copies are named by their nodes. */
export async function moveCopy(
  work: Work,
  view: DiskView,
  { copy, from: given = copy, force }: InputOf<"disk replace">,
): Promise<ProcedureOutcome> {
  const { name } = view;
  const disk = findPooled(work, name)!;
  const to = work.nodes.find((node) => same(node, copy));
  if (to === undefined) throw invalid("--copy", `'${name}' is in pool '${disk.pool.name}', so name only a node`);
  const old = view.copies.find(({ node }) => same(node, given));
  if (old === undefined)
    throw invalid("--from", `name the copy that is given up: ${view.copies.map(({ node }) => node).join(" or ")}`);
  const kept = view.copies.find((one) => one !== old)!.node;
  if (to !== old.node && userOfDisk(work.state, disk) === old.node)
    throw notNow(
      `Disk '${name}' is in use on ${old.node}.`,
      `First run: ${muster`role move ${view.role} --to ${kept}`}`,
    );
  const isInPlace = to === old.node && old.state !== "DeviceFailed";
  if (isInPlace) work.warn(`The copy on ${to} is erased. It ${old.text}.`);
  else work.warn(`The copy on ${old.node} is erased when the new one is complete.`);
  if (old.isComplete)
    work.warn(`Meanwhile, disk '${name}' has only one complete copy, on ${kept}, and cannot fail over.`);
  const { plan } = await work.command(
    isInPlace
      ? { verb: "disk.replace", resource: name, node: to, copy: `${to}:${old.device}`, ...(force && { force }) }
      : { verb: "disk.relocate", resource: name, from: old.node, to },
  );
  if (work.dryRun) return work.outcome(name, { message: `A new copy would be built on ${to}.`, plan });
  return work.outcome(name, {
    message: `A new copy is being built on ${to}.`,
    next: [`Next: ${muster`disk show ${name}`}`],
  });
}

/** `disk remove --erase`. */
export async function eraseDisk(work: Work, view: DiskView): Promise<ProcedureOutcome> {
  const { name, id, copies, fileSystem, promisedBytes } = view;
  const pool = poolOfDisk(work.state, view);
  if (pool === undefined)
    throw invalid("--erase", `'${name}' is not in a pool. Muster erases only what it has created`);
  requireOwnership(work.state, work.state.groupIdNamed(view.role), [id]);
  const { settings } = diskSpecNamed(work.state, name);
  const command = { verb: pool.ceph === undefined ? "disk.erase" : "resource.delete", resource: name } as const;
  const plan = await work.rehearse([command], { examine: false });
  const snapshots = (await snapshotsOf(work.facade, view)).map((one) => one.name);
  const what =
    pool.ceph === undefined
      ? `its copies of ${writeSize(promisedBytes!)} on ${copies.map(({ node }) => node).join(" and ")}`
      : `the image ${id}`;
  const more = snapshots.length === 0 ? "" : `, and the snapshots ${snapshots.join(", ")}`;
  work.warn(`All files in the ${fileSystem} of disk '${name}' are erased: ${what}${more}. That cannot be undone.`);
  if (work.dryRun) return work.outcome(name, { plan });
  if (pool.ceph === undefined) {
    await work.command(command);
    await untilErased(work, pool.name, `Disk '${name}' is deleted, but its volumes are not erased yet`);
  } else {
    // The image goes first, so that an interruption leaves a disk that is listed. Ceph refuses an image that is open.
    await askNode(work, "--erase", work.here, "pool.cephRemove", { id, settings });
    await work.command(command);
  }
  return work.outcome(name, { message: `Erased disk '${name}'.`, object: view });
}
