/** How a node reaches what the cluster depends on. Predictions use it to find parts that fail together. */

/** Limits of one report. Further targets count as not known. */
export const ROUTE_TARGETS_MAX = 256;
export const ROUTES_PER_TARGET_MAX = 16;

/** The target that stands for the witness. That of a shared disk is its id. */
export const WITNESS_TARGET = "witness";
/** Followed by the path of its ceph.conf. */
export const CEPH_TARGET = "ceph:";

/** One path to a disk, one monitor of Ceph, or one address of the witness. */
export interface Route {
  /** The address; null = it does not use IP, as with Fibre Channel, or its address keeps changing. */
  readonly address: string | null;
  /** The node's adapter that leads there; null = none, or not known. */
  readonly adapter: string | null;
  /** Only if it is that of one of the cluster's virtual machines. */
  readonly mac?: string;
}

export interface RoutesReport {
  /** A target whose routes are not known is left out. */
  readonly targets: Readonly<Record<string, readonly Route[]>>;
  /** The physical adapters below each bridge, bond and VLAN. */
  readonly cables: Readonly<Record<string, readonly string[]>>;
}
