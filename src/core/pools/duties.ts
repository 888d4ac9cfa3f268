import type { Command } from "../../model/inputs.ts";
import type { PoolMember } from "../../model/pools/records.ts";
import { footprintOf, guestVolumeOf, inExtents, POOL_DISK_BYTES, verifyIntervalMs } from "../../model/pools/records.ts";
import { recordOfCopy } from "../../model/storage/disk-ledger.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { runningDiskOperations } from "../operations/steps.ts";
import { copyViews, isPartlyCopied } from "../state/copy-states.ts";
import { isNodeUp, replicatedDisk } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { clusterHold, roleOnHold } from "../state/on-hold.ts";
import { allPools, contentsOf, memberOfCopy, spaceLeftOn, volumeOfCopy } from "../state/pools.ts";
import type { PoolContents, PooledDisk } from "../state/pools.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { runningUpdate } from "../state/updates.ts";
import { runningServer, volumeNamed } from "../state/volumes.ts";
import { candidatesOf, largestDiskIn, placeCopy } from "./placement.ts";

/** The automatic duties of a pool: rebuilding lost copies, comparing copies, and growing the volume of its guests. */

/** The volume of the guests grows by a quarter when less than a tenth is free. */
const GUESTS = { freePercentMin: 10, growth: 1.25 } as const;

export type RebuildStep =
  | { readonly kind: "wait"; readonly why: string; readonly command?: string }
  /** The role uses the disk on the node that loses its copy. */
  | { readonly kind: "move"; readonly to: string }
  | { readonly kind: "rebuild"; readonly to: string };

/** Whether the copy will not come back, because its devices are no longer part of the pool. */
export function isGivenUp({ pool }: PooledDisk, copy: string): boolean {
  const member = memberOfCopy(pool, copy);
  return member === undefined || member.isLeaving === true;
}

/** DRBD notices a missing device only when it writes, and is never given one whose pool hangs. */
function hasLostDevice({ pool, ledger }: PooledDisk, copy: string): boolean {
  const { fault, start } = recordOfCopy(ledger, copy);
  const ofMember = memberOfCopy(pool, copy)?.report?.fault;
  return fault === "failed" || ofMember === "missing" || (ofMember === "failed" && start?.awaits === "device");
}

/** The copy that has lost its node or its device; undefined = none has. A lost link is no reason to rebuild. */
export function lostCopyOf(state: ClusterState, disk: PooledDisk): string | undefined {
  const { copies, ledger } = disk;
  const lost = copies.filter(
    (copy) => isGivenUp(disk, copy) || !isNodeUp(state, nodeOfCopy(copy)) || hasLostDevice(disk, copy),
  );
  return lost.find((copy) => !ledger.complete.includes(copy)) ?? lost[0];
}

/** Why the pool starts nothing by itself for this disk, as a clause; null = it may. It reads only durable tables. */
export function whyHeld(state: ClusterState, { resource }: PooledDisk): string | null {
  if (clusterHold(state) !== null) return "the cluster is on hold";
  if (roleOnHold(state, groupOf(state, resource))) return "its role is on hold";
  return runningUpdate(state)?.isPreview === false ? "an update run is in progress" : null;
}

/** The node on which the disk is in use; undefined = it is offline. */
export function userOfDisk({ tables }: ClusterState, { resource }: PooledDisk): string | undefined {
  const isOffline = /^(Offline|Failed)$/.test(tables.resourceRuntime.get(resource.id)?.state ?? "Offline");
  return isOffline ? undefined : tables.nodes.get(String(tables.groupRuntime.get(resource.group)?.owner))?.name;
}

/** The nodes that send or receive a synchronization. Each does one at a time, so that the rate limit holds. */
function synchronizingNodes(state: ClusterState, { disks }: PoolContents): string[] {
  return disks
    .filter((disk) => lostCopyOf(state, disk) === undefined)
    .filter((disk) => disk.copies.some((copy) => isPartlyCopied(disk.ledger, copy)))
    .flatMap(({ copies }) => copies.map(nodeOfCopy));
}

/** The next step in the rebuild of a lost copy, once its delay is over. */
export function nextRebuildStep(
  state: ClusterState,
  contents: PoolContents,
  disk: PooledDisk,
  lost: string,
): RebuildStep {
  const kept = copyViews(state, disk).find(({ node }) => node !== nodeOfCopy(lost))!;
  if (!kept.isComplete || kept.state === "NodeDown" || kept.state === "DeviceFailed")
    return { kind: "wait", why: `the other copy, on ${kept.node}, ${kept.text}` };
  if (hasLostDevice(disk, copyOn(disk.copies, kept.node)!))
    return { kind: "wait", why: `the device of the other copy, on ${kept.node}, is missing` };
  const isComing = ({ node, isNew, report }: PoolMember): boolean =>
    node === nodeOfCopy(lost) && isNew === true && !report?.problem && isNodeUp(state, node);
  if (disk.pool.members.some(isComing)) return { kind: "wait", why: "its node is still preparing its new devices" };
  // A member that still has the volume can have it back without a rebuild.
  const own = memberOfCopy(disk.pool, lost);
  const hasVolume = own?.report?.volumes.some(({ name }) => name === volumeOfCopy(lost)) === true;
  const candidates = candidatesOf(state, contents).filter(({ member }) => member !== own || !hasVolume);
  const to = placeCopy(state, disk, kept.node, candidates)?.member.node;
  if (to === undefined)
    return {
      kind: "wait",
      why: "no other node has space for it",
      command: muster`pool show ${disk.pool.name}`,
    };
  // After a boot of both nodes, DRBD needs the lost copy to prove that the other one is the newest.
  const { start } = recordOfCopy(disk.ledger, copyOn(disk.copies, kept.node)!);
  if (start?.awaits != null) return { kind: "wait", why: `DRBD cannot use the other copy, on ${kept.node}, alone yet` };
  const held = whyHeld(state, disk);
  if (held !== null) return { kind: "wait", why: held };
  if (synchronizingNodes(state, contents).some((node) => node === to || node === kept.node))
    return { kind: "wait", why: "another copy is being synchronized" };
  const isInUseThere = userOfDisk(state, disk) === nodeOfCopy(lost) && to !== nodeOfCopy(lost);
  return isInUseThere ? { kind: "move", to: kept.node } : { kind: "rebuild", to };
}

/**
 * The commands that the orderer is to send now. Each may be sent twice.
 *
 * @param runsSinceWallMs when the orderer joined. Delays count from then at the earliest, so that a node which boots a
 *   little later after a long shutdown keeps its copies
 */
export function poolDuties(state: ClusterState, nowWallMs: number, runsSinceWallMs: number): Command[] {
  if (state.tables.clusterStop.size > 0) return [];
  return allPools(state).flatMap((pool) => {
    const contents = contentsOf(state, pool);
    const notes = contents.disks.flatMap((disk): Command[] => {
      const noted = disk.entry.lost?.copy ?? null;
      // A failing device comes back for a moment at every attempt. It is back when its copy is complete.
      const isBehind = noted !== null && disk.copies.includes(noted) && !disk.ledger.complete.includes(noted);
      const lost = lostCopyOf(state, disk) ?? (isBehind ? noted : null);
      return lost === noted ? [] : [{ verb: "pool.note", disk: disk.disk.id, lost }];
    });
    if (notes.length > 0) return notes;
    const isDue = (disk: PooledDisk): boolean => {
      const { lost } = disk.entry;
      if (lost === undefined || lost.copy !== lostCopyOf(state, disk)) return false;
      const sinceMs = Math.max(lost.sinceWallMs, runsSinceWallMs);
      return isGivenUp(disk, lost.copy) || nowWallMs >= sinceMs + pool.settings.rebuildAfterMs;
    };
    // One at a time: each changes the space and the load that the next one must consider.
    const [rebuild] = contents.disks.filter(isDue).flatMap((disk) => rebuildCommands(state, contents, disk));
    return [
      ...(rebuild === undefined ? verification(state, contents, nowWallMs) : [rebuild]),
      ...growth(state, contents),
    ];
  });
}

function rebuildCommands(state: ClusterState, contents: PoolContents, disk: PooledDisk): Command[] {
  const lost = disk.entry.lost!.copy;
  const step = nextRebuildStep(state, contents, disk, lost);
  const { id: resource, group } = disk.resource;
  if (step.kind === "rebuild") return [{ verb: "disk.relocate", resource, from: nodeOfCopy(lost), to: step.to, lost }];
  const isMoving = (state.tables.groupRuntime.get(group)?.movingTo ?? null) !== null;
  return step.kind === "move" && !isMoving ? [{ verb: "group.move", group, node: step.to }] : [];
}

function hasBothCopies(state: ClusterState, disk: ReplicatedDisk): boolean {
  return copyViews(state, disk).every((copy) => copy.state === "Complete");
}

function isWhole(state: ClusterState, disk: PooledDisk): boolean {
  return disk.entry.isGrowing !== true && hasBothCopies(state, disk);
}

/** A comparison that waits for a lost copy does not hold up those of other disks. */
function isComparing(state: ClusterState): boolean {
  return runningDiskOperations(state).some(({ kind, resource }) => {
    const disk = kind === "disk.verify" ? replicatedDisk(state, state.tables.resources.get(resource)) : null;
    return disk !== null && hasBothCopies(state, disk);
  });
}

function verification(state: ClusterState, { pool, disks }: PoolContents, nowWallMs: number): Command[] {
  const due = disks.find(
    (disk) =>
      nowWallMs >= disk.entry.verifiedAtWallMs + verifyIntervalMs(pool.settings) &&
      isWhole(state, disk) &&
      whyHeld(state, disk) === null,
  );
  if (due === undefined || isComparing(state)) return [];
  return synchronizingNodes(state, { pool, disks }).length > 0
    ? []
    : [{ verb: "disk.verify", resource: due.resource.id }];
}

/** The size up to which a disk can grow on its present nodes. */
function sizeLimitOf(contents: PoolContents, { pool, copies, entry }: PooledDisk): number {
  const spaces = copies.map((copy) => memberOfCopy(pool, copy)).map((one) => (one ? spaceLeftOn(contents, one) : 0));
  return Math.min(POOL_DISK_BYTES.max, largestDiskIn(Math.min(...spaces) + footprintOf(entry.sizeBytes)));
}

/** Snapshots of guests and copied images take space that no command has asked for. */
function growth(state: ClusterState, contents: PoolContents): Command[] {
  const volume = volumeNamed(state, guestVolumeOf(contents.pool.name));
  const disk = contents.disks.find(({ resource }) => resource.group === volume?.group.id);
  const space = volume && runningServer(state, volume)?.report?.space;
  if (disk === undefined || !space || space.freePercent >= GUESTS.freePercentMin) return [];
  const now = disk.entry.sizeBytes;
  const isFromBeforeGrowth = space.sizeBytes * GUESTS.growth <= now;
  if (isFromBeforeGrowth || !isWhole(state, disk) || whyHeld(state, disk) !== null) return [];
  const sizeBytes = Math.min(inExtents(now * GUESTS.growth), sizeLimitOf(contents, disk));
  return sizeBytes > now ? [{ verb: "disk.resize", resource: disk.resource.id, sizeBytes }] : [];
}
