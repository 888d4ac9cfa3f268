import type { ResourceId } from "./identifiers.ts";

/** A process that runs the program of a resource, and that the cluster did not start. */
export interface ProcessCopy {
  readonly processId: number;
  /** Clock ticks after boot. With the process ID, it identifies one process. */
  readonly startTicks: number;
}

/** The service of a resource runs on a node without the cluster, so no lease stops it. */
export interface UnmanagedCopy {
  readonly resource: ResourceId;
  /** For messages: `shop.service`, `process 4711`, or `a mount of /dev/sdb`. */
  readonly name: string;
  /** Absent = it is a mount, or a unit of systemd, which its node can restart under the cluster's control. */
  readonly process?: ProcessCopy;
}
