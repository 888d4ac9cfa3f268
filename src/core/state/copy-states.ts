import { deviceOfCopy, isOutside, recordOfCopy } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyFault } from "../../model/storage/disk-ledger.ts";
import type { CopyState, CopyView } from "../../model/storage/disks.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { ADOPTED_FROM } from "../../model/storage/plain-drbd.ts";
import { muster, sh } from "../../model/text/quote.ts";
import type { TimeText } from "../../model/text/utc.ts";
import { followingCopy, isNodeUp } from "./disk-copies.ts";
import type { ReplicatedDisk } from "./disk-copies.ts";
import type { ClusterState } from "./state.ts";

/** The state of each copy of a replicated disk. Every view, event and refusal takes it from here. */

type Described = Pick<CopyView, "state" | "text">;

/** Whether the copy is known to lack blocks, so that its file system cannot be trusted. */
export function isPartlyCopied(ledger: CopiesLedger, copy: string): boolean {
  const { isNew, percent } = recordOfCopy(ledger, copy);
  // The first copy of a new disk is Inconsistent until its first start.
  const isListed = ledger.complete.includes(copy) && !(ledger.chosen === copy && ledger.isChosenAsIntact === true);
  return !isListed && (isNew === true || percent !== undefined);
}

/**
 * The state of a copy's data, without regard to faults. Computing it needs only durable tables.
 *
 * @param time absent for a text that is stored. Its readers' zone is not known, so it names no time
 */
export function contentOfCopy(ledger: CopiesLedger, copy: string, time?: TimeText): Described {
  const { isNew, percent = 0, completeUntilWallMs } = recordOfCopy(ledger, copy);
  if (isPartlyCopied(ledger, copy)) {
    const text = `is partly copied (${percent} %)${isNew === true ? ", and has never been complete" : ""}`;
    return { state: "PartlyCopied", text };
  }
  if (ledger.complete.includes(copy)) return { state: "Complete", text: "is complete" };
  if (ledger.complete.length === 0) return { state: "Unknown", text: "is not known to be complete" };
  const since =
    time === undefined || completeUntilWallMs === undefined ? "" : ` (complete until ${time(completeUntilWallMs)})`;
  return { state: "Outdated", text: `is outdated${since}` };
}

/** Whether either node has reported this fault. */
export function hasFault({ copies, ledger }: ReplicatedDisk, fault: CopyFault): boolean {
  return copies.some((copy) => recordOfCopy(ledger, copy).fault === fault);
}

function faultOfCopy(state: ClusterState, disk: ReplicatedDisk, copy: string): Described | null {
  const { copies, ledger } = disk;
  const other = copies.find((one) => one !== copy)!;
  if (!isNodeUp(state, nodeOfCopy(copy))) return { state: "NodeDown", text: `${nodeOfCopy(copy)} is down` };
  if (recordOfCopy(ledger, copy).fault === "failed")
    return { state: "DeviceFailed", text: "its device has failed or cannot be used" };
  const isUnattached = (one: string): boolean => recordOfCopy(ledger, one).start?.awaits === "device";
  if (isUnattached(copy)) return { state: "NotAttached", text: "it is not attached yet" };
  // A missing connection counts against the copy that causes it, or else against the one that it leaves behind.
  const isAhead = ledger.complete.includes(copy) && !ledger.complete.includes(other);
  if (isAhead || isUnattached(other) || !isNodeUp(state, nodeOfCopy(other)) || hasFault(disk, "failed")) return null;
  if (hasFault(disk, "splitBrain"))
    return { state: "Refused", text: "DRBD refuses to connect it, because both copies have changed" };
  if (hasFault(disk, "refused")) return { state: "Refused", text: "DRBD refuses to connect it (see dmesg)" };
  return hasFault(disk, "disconnected") ? { state: "LinkDown", text: "its link is down" } : null;
}

/** For a disk that has a {@link followingCopy}, in whole sentences. */
export function howToHandOver({ disk, outside }: ReplicatedDisk): string {
  const resource = disk.settings[ADOPTED_FROM];
  return (
    `The DRBD resource ${resource} must be Secondary on ${nodeOfCopy(outside!.copies[1]!.copy)}, and stay connected. ` +
    `If it is down there: ${sh`drbdadm up ${resource}`}`
  );
}

function textOfOutside(disk: ReplicatedDisk, copy: string): string {
  const resource = `the DRBD resource ${disk.disk.settings[ADOPTED_FROM]}`;
  if (disk.outside!.isLeaving === true) return "is being detached";
  if (followingCopy(disk) === copy) return `follows ${resource} until its role takes over`;
  if (followingCopy(disk) !== undefined) return `belongs to ${resource}, which the old cluster may promote`;
  return "is outdated, and is adopted when its machine has joined the cluster";
}

/** In the order of the property DiskCopies. */
export function copyViews(state: ClusterState, disk: ReplicatedDisk, time?: TimeText): CopyView[] {
  return disk.copies.map((copy) => {
    const [content, fault] = isOutside(disk, copy)
      ? [{ state: "Outside", text: textOfOutside(disk, copy) } as const, null]
      : [contentOfCopy(disk.ledger, copy, time), faultOfCopy(state, disk, copy)];
    return {
      node: nodeOfCopy(copy),
      device: deviceOfCopy(copy),
      isComplete: disk.ledger.complete.includes(copy),
      state: (fault ?? content).state,
      text:
        fault === null
          ? content.text
          : `${content.text}, ${content.state === "Complete" ? "but" : "and"} ${fault.text}`,
    };
  });
}

/** Whether the disk lacks its redundancy. A lost node that has missed no write is reported as a node. */
export function isDegraded(state: ClusterState, disk: ReplicatedDisk): boolean {
  const harmless: readonly CopyState[] = ["Complete", "NodeDown"];
  return copyViews(state, disk).some((copy) => !copy.isComplete || !harmless.includes(copy.state));
}

/** Describes the copies of a disk, in whole sentences. */
export function describeCopies(state: ClusterState, disk: ReplicatedDisk, time?: TimeText): string {
  const { name } = disk.resource;
  const views = copyViews(state, disk, time);
  const complete = views.filter(({ isComplete }) => isComplete).map(({ node }) => node);
  if (disk.outside?.isLeaving === true)
    return `Disk '${name}' is being detached. Run ${muster`disk detach ${name}`} to finish that.`;
  const summary = [
    followingCopy(disk) !== undefined
      ? `Disk '${name}' is not taken over yet.`
      : `After a forced start or a restore, it is not known which copy of disk '${name}' is complete. ` +
        `The copies on ${views[0]!.node} and ${views[1]!.node} must connect, or you must choose one.`,
    `Disk '${name}' has one complete copy, on ${complete[0]}.`,
    `Disk '${name}' has two complete copies.`,
  ][complete.length]!;
  const notable = views.filter((copy) => copy.state !== "Complete" && copy.state !== "Unknown");
  return [summary, ...notable.map(({ node, text }) => `The copy on ${node} ${text}.`)].join(" ");
}
