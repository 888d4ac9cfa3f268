import { isDisconnected, isInStep } from "../../model/storage/drbd.ts";
import type { DrbdStatus } from "../../model/storage/drbd.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";

/** What a node does with its copy of a plain DRBD resource (docs/proofs/take-over.md, "A DRBD resource"). */

export interface Adoption {
  readonly disk: ReplicatedDisk;
  readonly copy: string;
  /** _first_: it takes the disk over. _second_: it waits for that. _free_: the log has decided which copy continues. */
  readonly turn: "first" | "second" | "free";
  /** Its role is to start or waits to take over, and could run on this node. */
  readonly isAwaited: boolean;
}

export type AdoptionStep =
  /** Attach and connect the plain resource. */
  | "up"
  /** Promote it, and disconnect in the orderly way, at which the peer marks its copy as Outdated. */
  | "outdatePeer"
  | "demote"
  | "disconnect"
  /** Take the plain resource down for good, and give its device to the cluster disk. */
  | "claim";

/**
 * @param status of the plain resource; null = it is down
 * @param isSetAside its file was set aside, so a claim was interrupted
 * @returns null = nothing is to be done
 */
export function nextAdoptionStep(
  { turn, isAwaited: isWanted }: Pick<Adoption, "turn" | "isAwaited">,
  status: DrbdStatus | null,
  isSetAside: boolean,
): AdoptionStep | null {
  if (turn === "free" || (turn === "first" && isSetAside)) return "claim";
  if (status === null) return "up";
  if (turn === "first" && status.role === "Primary") return "demote";
  if (turn === "first" && isWanted && status.disk === "UpToDate") {
    if (isInStep(status) && status.peerRole === "Secondary" && status.peerDisk === "UpToDate") return "outdatePeer";
    // A copy that listens could connect at any moment, which would make the peer up to date again.
    if (isDisconnected(status) && status.peerDisk === "Outdated")
      return status.connection === "StandAlone" ? "claim" : "disconnect";
  }
  return status.connection === "StandAlone" ? "up" : null;
}

/** Why the copies of a plain resource are not equal, as a clause; null = they are. */
export function whyNotEqual(status: DrbdStatus | null): string | null {
  if (status === null) return "it is down";
  if (isDisconnected(status)) return "its copies are not connected";
  const isEqual = isInStep(status) && status.disk === "UpToDate" && status.peerDisk === "UpToDate";
  return isEqual ? null : `it is ${status.connection}, and its copies are ${status.disk} and ${status.peerDisk}`;
}
