import type { VolumeDuty } from "./volume-duties.ts";

/** Steps for a node's own mount of a shared volume. The service carries the steps out one at a time. */

/** A mount that alone gets no answer for this long is given up, so that its roles can move. */
export const UNREACHABLE_MS = 60_000;
/** While a volume is being closed, its roles wait this long for a server that does not answer. */
export const CLOSING_MS = 20_000;

export interface MountSituation {
  /** The duty of this node; null = the volume no longer exists. */
  readonly duty: VolumeDuty | null;
  readonly client: string | null;
  /** Something of a client may be left in the kernel. */
  readonly hasRemains: boolean;
  /** The mount of `client` has succeeded. */
  readonly isMounted: boolean;
  /** Why that mount can no longer be used, as a clause; null = nothing is known against it. */
  readonly damage: string | null;
  /** For how long the probe has waited: at all, and while the volume worked elsewhere. */
  readonly waitedMs: number;
  readonly waitedAloneMs: number;
}

export type MountStep =
  /** Choose a new client and report it, so that the coordinator admits it. */
  | { readonly kind: "announce" }
  | { readonly kind: "mount" }
  /** Stop its users, send its writes, and unmount it. */
  | { readonly kind: "unmount" }
  /** Report that the client is gone, so that the coordinator bars it. */
  | { readonly kind: "abandon"; readonly problem: string | null }
  /** Disconnect it for good, kill its users, and drop its unsent writes. */
  | { readonly kind: "discard" };

/** @returns null = nothing is to be done now */
export function nextMountStep(situation: MountSituation): MountStep | null {
  const { duty, client, isMounted } = situation;
  // The discard lets the roles of this node stop. They may start elsewhere only after the bar, so that comes first.
  if (client === null && situation.hasRemains) return duty?.reported == null ? { kind: "discard" } : null;
  if (client === null) return duty?.isWanted === true ? { kind: "announce" } : null;
  if (!isMounted) {
    if (duty?.isWanted !== true) return { kind: "abandon", problem: null };
    return duty.admitted.includes(client) ? { kind: "mount" } : null;
  }
  const why = whyGivenUp(situation);
  if (why !== null) return { kind: "abandon", problem: `${why}. Writes that were not synced are lost` };
  return duty?.isWanted === true ? null : { kind: "unmount" };
}

function whyGivenUp({ duty, damage, waitedMs, waitedAloneMs }: MountSituation): string | null {
  if (damage !== null) return damage;
  if (waitedAloneMs >= UNREACHABLE_MS) return `its server has not answered for ${UNREACHABLE_MS / 1_000} s`;
  return duty?.isClosing !== false && waitedMs >= CLOSING_MS ? "it did not answer while it was being closed" : null;
}
