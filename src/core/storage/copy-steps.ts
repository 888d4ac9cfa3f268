import { isResting } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyChange, FreshCopy } from "../../model/storage/disk-ledger.ts";
import { hasData, isAttached, isInStep, isResyncing } from "../../model/storage/drbd.ts";
import type { DrbdStatus } from "../../model/storage/drbd.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";

/**
 * What a node does with its copy of a replicated disk (docs/proofs/disks.md, "A replicated disk"). The service and the
 * simulator carry the steps out one at a time.
 */

export interface CopySituation {
  /** Read before `status`. */
  readonly ledger: CopiesLedger;
  /** The forced start that this node's log descends from. */
  readonly lineage: number;
  readonly own: string;
  readonly peer: string;
  /** The peer belongs to a plain DRBD resource, so there is nothing to connect to. */
  readonly isPeerOutside?: boolean;
  /** The node that has the newest start of the disk; null = there was none. */
  readonly owner: string | null;
  /** Every node's driver commits a promotion before it writes. That is so from level 8 on. */
  readonly arePromotionsLogged: boolean;
  /** The status of the copy; null = DRBD has no device for it. */
  readonly status: DrbdStatus | null;
  /** DRBD has called its fence-peer handler, which waits for a verdict. */
  readonly isAsked: boolean;
  /** The last attempt to attach the device has failed, or it has failed since. */
  readonly hasFailed: boolean;
  /** An attempt to initialize its device has found a copy of this disk there. */
  readonly holdsCopy: boolean;
  /** This incarnation has seen it without a connection, so the present one is younger than any forced start. */
  readonly wasDisconnected: boolean;
}

export type CopyStep =
  /** Commit the request, if there is one. The handler lets DRBD continue if it is accepted. */
  | { readonly kind: "answer"; readonly change: CopyChange | null }
  | { readonly kind: "record"; readonly change: CopyChange }
  /** @param mayErase also if the device holds a copy of this disk */
  | { readonly kind: "initialize"; readonly fresh: FreshCopy; readonly mayErase: boolean }
  | { readonly kind: "attach" }
  | { readonly kind: "disconnect" }
  /** @param discards if both copies have changed, this one is overwritten */
  | { readonly kind: "connect"; readonly discards: boolean };

const STALE = /^(Diskless|Failed|Inconsistent|Outdated)$/;

/** @returns null = nothing is to be done */
export function nextCopyStep(situation: CopySituation): CopyStep | null {
  const { ledger, own, peer, status } = situation;
  if (situation.isAsked) return { kind: "answer", change: requestToContinue(situation) };
  if (mustAvoidPeer(situation)) return { kind: "disconnect" };
  if (ledger.lineage !== situation.lineage) return { kind: "record", change: { kind: "lineage" } };
  if (ledger.awaitsDemotion === true && isStruck(ledger, own) && status?.role !== "Primary")
    return { kind: "record", change: { kind: "demoted", version: ledger.version } };
  const fresh = ledger.fresh.find(({ copy }) => copy === own);
  if (fresh !== undefined && fresh.isUnconfirmed !== true) {
    const mayErase = isRedundant(status) || (fresh.force && situation.hasFailed);
    const holdsCopy = situation.holdsCopy || (status !== null && status.disk !== "Diskless");
    if (mayErase || !holdsCopy) return { kind: "initialize", fresh, mayErase };
  }
  const isAwaited = ledger.fresh.some(({ copy, isUnconfirmed }) => copy === peer && isUnconfirmed);
  if (isAwaited && status?.disk === "UpToDate" && ledger.complete.includes(own))
    return { kind: "record", change: { kind: "confirm", version: ledger.version } };
  // This copy may not have noticed a cut, after which its peer continued with an entry that the forced start lost.
  if (ledger.complete.length === 0 && !situation.wasDisconnected) return { kind: "disconnect" };
  const complete = completeCopies(situation);
  const isNews = complete.length !== ledger.complete.length || complete.some((one) => !ledger.complete.includes(one));
  if (isNews && complete.length > 0 && (ledger.complete.length === 0 || ledger.complete.includes(own)))
    return { kind: "record", change: { kind: "observed", version: ledger.version, complete } };
  const resting = restingCopies(situation);
  if (resting.some((copy) => !isResting(ledger, copy)))
    return { kind: "record", change: { kind: "rested", version: ledger.version, resting } };
  // This node has lost the disk, and its file system is out of date. It must not get data again before the unmount.
  if (status?.role === "Primary" && !hasData(status)) return null;
  if (status === null || status.disk === "Diskless") return { kind: "attach" };
  return status.connection === "StandAlone" && !mayPeerBeFrozen(situation) && situation.isPeerOutside !== true
    ? { kind: "connect", discards: isStruck(ledger, own) && status.role === "Secondary" }
    : null;
}

function requestToContinue({ ledger, own, status }: CopySituation): CopyChange | null {
  if (status?.disk === "UpToDate") return { kind: "alone" };
  // A copy whose device had failed comes back as Consistent, and the log may still call it complete.
  return status?.disk === "Consistent" && isResting(ledger, own) ? { kind: "alone", isResting: true } : null;
}

/**
 * The copies that have every write, if no start can write before it has raised the version (docs/proofs/disks.md,
 * "Copies that rest").
 */
function restingCopies({ ledger, own, peer, status, arePromotionsLogged }: CopySituation): readonly string[] {
  if (!arePromotionsLogged || status?.role !== "Secondary" || status.disk !== "UpToDate") return [];
  const isQuiet = status.peerRole === "Secondary" || ledger.writer === own;
  // Beside a peer without a disk, DRBD calls even a stale copy UpToDate.
  const isCompared = !isInStep(status) || isAttached(status.peerDisk);
  if (!isQuiet || !isCompared || !ledger.complete.includes(own)) return [];
  const isEqual = isInStep(status) && status.peerDisk === "UpToDate" && ledger.complete.includes(peer);
  return isEqual ? [own, peer] : [own];
}

/**
 * Any connection thaws a frozen Primary, unless the other side is Primary too or still has its disk
 * (docs/proofs/disks.md, "No accidental thaw").
 */
function mayPeerBeFrozen({ ledger, peer }: CopySituation): boolean {
  return ledger.awaitsDemotion === true && isStruck(ledger, peer);
}

/**
 * A node without its disk also keeps away from a copy that may be stale, because DRBD cannot compare them
 * (findings/drbd-diskless-promoted-on-stale-peer.sh). A split brain is resolved only at a new connection.
 */
function mustAvoidPeer(situation: CopySituation): boolean {
  const { ledger, peer, owner, status } = situation;
  const isListening = status?.connection === "WFConnection" && status.role === "Secondary";
  if (isListening && mayPeerBeFrozen(situation)) return true;
  if (status?.disk !== "Diskless" || ledger.complete.includes(peer)) return false;
  if (status.connection === "WFConnection") return true;
  // The owner's copy may have caught up just before this one failed. A disconnect would stop its role.
  if (status.peerRole === "Primary" && owner === nodeOfCopy(peer)) return false;
  return isInStep(status) && status.role === "Secondary" && isStruck(ledger, peer);
}

/** Whether the local copy has nothing that the other lacks. The other may have failed since it was confirmed. */
function isRedundant(status: DrbdStatus | null): boolean {
  if (status === null) return false;
  const hasPeer = status.peerDisk === "UpToDate" && (isInStep(status) || isResyncing(status));
  return hasPeer || /^(Inconsistent|Outdated)$/.test(status.disk);
}

/** Data found only on a struck copy was never acknowledged, or an administrator has given it up. */
export function isStruck({ complete }: CopiesLedger, copy: string): boolean {
  return complete.length > 0 && !complete.includes(copy);
}

function completeCopies({ ledger, own, peer, status, hasFailed }: CopySituation): readonly string[] {
  // Without a DRBD device it has no connection, so its peer has to strike it before it writes. Its device may be late.
  if (status === null) return ledger.complete;
  if (isInStep(status) || isResyncing(status)) {
    const isPeerNew = ledger.fresh.some(({ copy }) => copy === peer);
    const current = [
      status.disk === "UpToDate" ? [own] : [],
      status.peerDisk === "UpToDate" && !isPeerNew ? [peer] : [],
    ];
    // DRBD compares the copies only if both are attached. Until then a stale one still calls itself UpToDate.
    const isCompared = isAttached(status.disk) && isAttached(status.peerDisk);
    return current.flat().filter((one) => isCompared || ledger.complete.includes(one));
  }
  // DRBD calls no handler when a device fails, or when a Secondary is taken down.
  const isOwnStale = status.disk === "Diskless" ? hasFailed : STALE.test(status.disk);
  if (isOwnStale) return ledger.complete.filter((one) => one !== own);
  const isPeerStale = status.disk === "UpToDate" && STALE.test(status.peerDisk);
  return isPeerStale ? ledger.complete.filter((one) => one !== peer) : ledger.complete;
}
