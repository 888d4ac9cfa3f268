/** The bridges of virtual machines (Hyper-V: protected network). */

/** Each node reads the state of its bridges this often. */
export const BRIDGE_CHECK_MS = 2_000;
/** A bridge may be without a carrier for this long. The ports of a switch that restarts come up one by one. */
export const BRIDGE_SETTLE_MS = 10_000;
/** From the loss of the carrier until a guest begins to migrate. */
export const BRIDGE_FAILOVER_MS = BRIDGE_CHECK_MS + BRIDGE_SETTLE_MS;

/** Whether a port that leads to other machines has a carrier, by bridge. Bridges without such a port are left out. */
export type BridgeCarriers = Readonly<Record<string, boolean>>;
