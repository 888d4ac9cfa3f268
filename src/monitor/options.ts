import type { NodeId } from "../model/identifiers.ts";

/** The options of a monitor process: one JSON argument. */
export interface MonitorOptions {
  /** The directory of the cluster: locks and output are below it. */
  readonly directory: string;
  readonly clusterId: string;
  readonly clusterName: string;
  readonly nodeId: NodeId;
  readonly nodeName: string;
  readonly incarnation: number;
  /** The token that identifies the monitor, and that its guard has too. See `formatMonitorToken`. */
  readonly token: string;
  /** This is the common monitor, which every node has. */
  readonly isCommon: boolean;
  /** The monitor runs the virtual machines that may outlive their service (processes/kept-monitor.ts). */
  readonly keepsMachines?: true;
  /** The directory Muster was started in. */
  readonly workingDirectory: string;
  /** Directory with modules of users' resource types; null = none. */
  readonly resourceTypeDirectory: string | null;
  /** The service has a gate: addresses other than loopback can be served. */
  readonly isGated: boolean;
  /** Addresses that a dead monitor may have left on the adapters; null = all that are Muster's. */
  readonly staleAddresses: readonly string[] | null;
  /** The socket for the programs of roles, and the node's key if they need a pass for it; absent = there is none. */
  readonly api?: { readonly socket: string; readonly keyFile: string | null };
  /** The monitor notes the calls that it makes (call-journal.ts). */
  readonly hasJournal: boolean;
  /**
   * How the others learn that nothing is left when the service dies: what `leasing/release.ts` takes; null = they do
   * not need to know.
   */
  readonly release: unknown;
}
