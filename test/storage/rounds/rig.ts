import type { KernelOptions } from "../../../src/lab/kernel/options.ts";
import type { LabCluster } from "../../lab/support/cluster.ts";

/** What the rounds need to know about one disk driver. Each driver has a file in `rigs/`, listed in `rigs/index.ts`. */

export const HOSTS = ["n1", "n2", "n3"];
export const DISK = "data";

export interface Rig {
  /** The storage of the lab. */
  readonly kernel: KernelOptions;
  /** The hosts that can own the disk. */
  readonly owners: readonly string[];
  /** Whether the storage refuses a former owner. If so, that host must be seen to try again after each fault. */
  readonly refusesLoser: boolean;
  /** Creates the cluster disk {@link DISK} in a cluster that has just formed. */
  addDisk(cluster: LabCluster): Promise<RigDisk>;
}

/** The disk as seen without asking Muster. */
export interface RigDisk {
  /** A value that changes when a host other than `owner` mounts the file system. It is read every 20 ms. */
  lastMount(owner: string): number | Promise<number>;
  /** Starts a writer on the owner. It is started again there after a power-off if {@link Rig.refusesLoser}. */
  startWriter(owner: string): Writer;
  /** Resolves when the next fault can be survived: for example, when the copies are in sync. */
  untilProtected?(): Promise<unknown>;
  /** Resolves when the rig is no longer switching a host off or on. */
  untilIdle?(): Promise<unknown>;
  /** After the role has stopped: files on this machine with the file system, one for each copy, for e2fsck. */
  images(): readonly string[] | Promise<readonly string[]>;
}

/** Writes new values to the disk behind Muster's back. */
export interface Writer {
  /** How often it has tried. */
  readonly attempts: number;
  /** The last value that has reached the data that the next owner uses. */
  onDisk(): string | Promise<string>;
  stop(): void;
}
