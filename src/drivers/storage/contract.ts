import type { DriverChange, LedgerAnswer } from "../../model/storage/disk-ledger.ts";
import type { DiskConsent, DiskSpec, FileSystem } from "../../model/storage/disks.ts";

/**
 * What a storage engine must do for a cluster disk. A driver arbitrates; it knows nothing of file systems. Those are
 * handled once, in `file-system.ts`, and only with a {@link Fenced} from the driver.
 */

/** The start that wants the disk. */
export interface Claimant {
  readonly clusterId: string;
  readonly nodeName: string;
  /** The name of the disk's resource as one word of a shell, for the commands in messages. */
  readonly diskName: string;
  /**
   * The generation of the order to start the disk: higher with each start, on any node and in any role. A driver never
   * takes a disk from a higher one. The role's generation would not do, because a disk can move to a role with a lower
   * one.
   */
  readonly generation: number;
  readonly consent: DiskConsent;
}

/** A start that is under way. */
export interface Work {
  /** Aborted when the start is given up. */
  readonly signal: AbortSignal;
  /** How far it is, as a clause for people. It also keeps the start from timing out. */
  progress(how: string): void;
  /** A line for the log of the role. */
  log(text: string): void;
  /**
   * Changes what the cluster's log keeps about the disk. Resolves when a majority has committed the request.
   *
   * @throws Error if that is not known in time; the request may still take effect
   */
  ledger(change: DriverChange): Promise<LedgerAnswer>;
}

declare const proof: unique symbol;

/** Proof that no former owner can write to the device. Only a driver makes one, with {@link fenced}. */
export interface Fenced {
  /** The path of the block device. */
  readonly device: string;
  readonly [proof]: true;
}

/** For drivers: call it when the fence has returned, and no earlier. */
export function fenced(device: string): Fenced {
  return { device } as Fenced;
}

/** Why a disk that this node has taken is not as it should be. */
export interface DiskProblem {
  /** A clause, with what helps. */
  readonly text: string;
  /** Another node has it, or may take it: the resource fails at once. Otherwise this is a warning. */
  readonly isLost: boolean;
}

/**
 * No method blocks the thread or keeps state between calls: after a crash, another process releases the disk. Errors
 * are `Error`s whose message is a clause with the next step.
 */
export interface DiskDriver {
  /** Why this node could not take the disk, as a clause; null = it could. Only looks, cheaply: it runs every minute. */
  whyUnreachable(disk: DiskSpec): Promise<string | null>;
  /** The block device of the disk on this node, fenced or not; null = there is none now. */
  deviceOf(disk: DiskSpec): Promise<string | null>;
  /** Whether nothing on this node can have the device open, if that is known without starting a program. */
  isSurelyUnused?(disk: DiskSpec): boolean;
  /** Takes the disk. When it returns, no write of a former owner is under way or will be accepted. May be repeated. */
  acquire(disk: DiskSpec, claimant: Claimant, work: Work): Promise<Fenced>;
  /** Whether the disk is still this node's; null = it is. Called every DiskArbInterval, and may defend it. */
  check(disk: DiskSpec, claimant: Claimant): Promise<DiskProblem | null>;
  /**
   * Makes I/O fail that would wait without end, so that processes can be killed and the file system unmounted. Called
   * when the write check has failed, and before the unmount. It leaves a healthy disk as it is.
   *
   * @param waitedMs for how long a write is known to have waited
   */
  unblock?(disk: DiskSpec, claimant: Claimant, waitedMs?: number): Promise<void>;
  /**
   * Gives the disk up after its file system is unmounted. May be repeated, and called when `acquire` has failed or the
   * disk was lost: it must not touch what another owner holds. Nodes that were fenced must stay fenced.
   */
  release(disk: DiskSpec, claimant: Claimant): Promise<void>;
}

/** The file system of a cluster disk. */
export interface Volume {
  /** The name of the resource, for the commands in messages. */
  readonly name: string;
  readonly disk: DiskSpec;
  readonly fileSystem: FileSystem;
  readonly uuid: string;
  /** "" = it is not mounted. */
  readonly mountPoint: string;
  readonly mountOptions: string;
  readonly check: "ifNeeded" | "always" | "never";
}

export interface VolumeWork extends Work {
  /** The disk is this node's. It must be defended from now on: a check of its file system can take long. */
  onFenced?(): void;
  /** Raises an event. @param text a clause */
  warn?(text: string): void;
  /** Runs a program that writes to the disk, so that it is killed with the resource. */
  run(program: string, args: readonly string[]): Promise<{ readonly code: number | null; readonly output: string }>;
}
