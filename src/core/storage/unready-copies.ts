import type { NodeId } from "../../model/identifiers.ts";
import type { Command } from "../../model/inputs.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { COPY_WAITS, isOutside, isResting, recordOfCopy } from "../../model/storage/disk-ledger.ts";
import type { CopyWait } from "../../model/storage/disk-ledger.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { howToHandOver } from "../state/copy-states.ts";
import { followingCopy, isNodeUp, replicatedDisk, replicatedDisks, usableCopies } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { incarnationOf } from "../state/incarnations.ts";
import { levelOf } from "../state/level.ts";
import { poolOfDisk } from "../state/pools.ts";
import type { ClusterState } from "../state/state.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import type { StartWait } from "./start-waits.ts";

/** Complete copies on which a disk cannot start yet, as after a boot. Its role waits, and counts no failure. */

/** Long enough for the other server to boot. */
const PATIENCE_MS = 300_000;

export interface UnreadyCopy {
  readonly disk: ReplicatedDisk;
  readonly own: string;
  readonly peer: string;
}

/** The device or peer that the copy waits for; null = a start is to be tried. */
function awaitedByCopy(state: ClusterState, disk: ReplicatedDisk, copy: string): CopyWait | null {
  if (isOutside(disk, copy)) return "device";
  const { ledger, copies } = disk;
  const { start, fault } = recordOfCopy(ledger, copy);
  if (start === undefined) return null;
  if (start.incarnation !== incarnationOf(state, nodeOfCopy(copy))) return "device";
  if (start.awaits !== "peer") return start.awaits;
  // A start without the peer strikes it, so a peer that is up gets a moment to connect.
  const isAlone = fault !== undefined || copies.some((one) => !isNodeUp(state, nodeOfCopy(one)));
  return ledger.chosen === copy || (isAlone && isResting(ledger, copy)) ? null : "peer";
}

/** The first copy that the role would wait for on the node; null = none. @param node default: its owner */
export function unreadyCopyOf(
  state: ClusterState,
  group: GroupRecord,
  node: NodeId | null = state.tables.groupRuntime.get(group.id)?.owner ?? null,
): UnreadyCopy | null {
  const { nodes, resourceRuntime } = state.tables;
  for (const disk of replicatedDisks(state, group)) {
    const own = copyOn(usableCopies(disk), nodes.get(String(node))?.name ?? "");
    const isOffline = (resourceRuntime.get(disk.resource.id)?.state ?? "Offline") === "Offline";
    if (own === undefined || !isOffline || !resourceWantedOnline(group, disk.resource)) continue;
    if (awaitedByCopy(state, disk, own) !== null) return { disk, own, peer: disk.copies.find((one) => one !== own)! };
  }
  return null;
}

/** Whether the resource is a disk that is being started, on a copy that has since turned out not to be ready. */
export function startsOnUnreadyCopy(state: ClusterState, resource: ResourceRecord): boolean {
  const { groupRuntime, nodes, resourceRuntime } = state.tables;
  const disk = resourceRuntime.get(resource.id)?.state === "OnlinePending" ? replicatedDisk(state, resource) : null;
  if (disk === null) return false;
  const own = copyOn(disk.ledger.complete, nodes.get(String(groupRuntime.get(resource.group)?.owner))?.name ?? "");
  return own === undefined || awaitedByCopy(state, disk, own) !== null;
}

/** The stopped disks whose copy on this node is about to be recorded as resting. Its service waits for that. */
export function disksComingToRest(state: ClusterState, node: string): ReplicatedDisk[] {
  if (levelOf(state) < 8) return [];
  return replicatedDisks(state).filter(({ resource, ledger }) => {
    const own = copyOn(ledger.complete, node);
    const isOffline = state.tables.resourceRuntime.get(resource.id)?.state === "Offline";
    return (
      isOffline && own !== undefined && recordOfCopy(ledger, own).start?.awaits === null && !isResting(ledger, own)
    );
  });
}

/** Whether the copies have had time to connect, and have not. Otherwise a report may just be on its way. */
export function isLasting({ disk, peer }: UnreadyCopy): boolean {
  return recordOfCopy(disk.ledger, peer).fault !== undefined;
}

/** Describes the role's wait for a copy that is not ready, with the command that shows more. */
export function waitForCopy(state: ClusterState, { disk, own, peer }: UnreadyCopy): StartWait {
  const { name } = disk.resource;
  if (followingCopy(disk) === own) {
    const text = `It waits: disk '${name}' is not taken over yet. ${howToHandOver(disk)}`;
    return { text, command: muster`disk show ${name}`, patienceMs: PATIENCE_MS };
  }
  const pool = poolOfDisk(state, disk.disk)?.name;
  const [late, attached] = COPY_WAITS.map((wait) =>
    [own, peer].find((one) => awaitedByCopy(state, disk, one) === wait),
  );
  const advice =
    attached === undefined || !disk.ledger.complete.includes(attached) || isResting(disk.ledger, attached)
      ? ""
      : ` DRBD cannot prove that the copy on ${nodeOfCopy(attached)} is the newest until the other one connects. ` +
        `If that is lost for good: ${muster`disk use-copy ${name} --node ${nodeOfCopy(attached)}`}`;
  const cause =
    late === undefined ? `the copies of disk '${name}' have not connected yet` : whyLate(state, disk, nodeOfCopy(late));
  const command = pool === undefined ? muster`disk show ${name}` : muster`pool show ${pool}`;
  const hasFailed = recordOfCopy(disk.ledger, own).fault === "failed" && String(disk.ledger.complete) === own;
  if (hasFailed) {
    const text = `It waits: the device of the only complete copy of disk '${name}', on ${nodeOfCopy(own)}, has failed.`;
    return { text, command, patienceMs: 0 };
  }
  return { text: `It waits: ${cause}.${advice}`, command, patienceMs: PATIENCE_MS };
}

function whyLate(state: ClusterState, { disk, resource }: ReplicatedDisk, node: string): string {
  if (!isNodeUp(state, node)) return `${node} is down`;
  const pool = poolOfDisk(state, disk);
  const copy = `the copy of disk '${resource.name}' on ${node}`;
  return pool === undefined ? `${copy} is not attached yet` : `pool '${pool.name}' has not yet provided ${copy}`;
}

/** The copy that the role waits for; null = the role does not wait for a copy now. */
export function diskWaitOf(state: ClusterState, group: GroupRecord): StartWait | null {
  const unready = unreadyCopyOf(state, group);
  const isWaiting = unready !== null && state.tables.resourceRuntime.get(unready.disk.resource.id)?.waitsFor === "copy";
  return isWaiting ? waitForCopy(state, unready) : null;
}

/** For rehearsals, which strike no copy of a lost node: the copies that each online disk writes to, by its id. */
export function writtenCopies(state: ClusterState): [string, string[]][] {
  return replicatedDisks(state)
    .filter(({ resource }) => state.tables.resourceRuntime.get(resource.id)?.state === "Online")
    .map(({ disk, ledger }) => [disk.id, ledger.complete.filter((copy) => isNodeUp(state, nodeOfCopy(copy)))]);
}

/**
 * For rehearsals: the reports that are expected when this node has returned, and all goes well.
 *
 * @param written the last {@link writtenCopies} of each disk
 */
export function expectedCopyReports(
  state: ClusterState,
  returned: string,
  written: ReadonlyMap<string, readonly string[]>,
): Command[] {
  const own = replicatedDisks(state).filter(({ copies }) => copyOn(copies, returned) !== undefined);
  return own.flatMap((disk) =>
    disk.ledger.complete.flatMap((copy): Command[] => {
      const node = nodeOfCopy(copy);
      const { version, lineage } = disk.ledger;
      const incarnation = incarnationOf(state, node);
      const isResolved = awaitedByCopy(state, disk, copy) === (node === returned ? "device" : "peer");
      if (incarnation === null || !isResolved) return [];
      // After a boot, DRBD trusts a copy only when it has met the other complete one.
      const complete = written.get(disk.disk.id) ?? disk.ledger.complete;
      const isAlone = complete.some((one) => !isNodeUp(state, nodeOfCopy(one)));
      const start = { incarnation, awaits: isAlone ? "peer" : null } as const;
      const change = { kind: "report", version, content: "whole", percent: null, fault: null, start } as const;
      return [{ verb: "disk.ledger", id: disk.disk.id, node, lineage: lineage ?? 0, change }];
    }),
  );
}
