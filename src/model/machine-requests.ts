import type { MachineDisk, MachineSpec } from "./machines.ts";
import type { PropertyBag } from "./property-definition.ts";
import type { PendingChange } from "./restart-pending.ts";
import type { ResourceState } from "./states.ts";
import type { ReasonView } from "./views.ts";

/** Virtual machines as the API shows them, and its requests to the nodes about them. */

export interface MachineView {
  /** The name of its role. */
  readonly name: string;
  readonly resource: string;
  readonly state: ResourceState;
  readonly ownerNode: string | null;
  readonly movingTo: string | null;
  readonly reason: ReasonView;
  /** Configured values that are not in force until a restart. */
  readonly restartPending: readonly PendingChange[];
  /** As configured; null = its properties are invalid. */
  readonly hardware: MachineSpec | null;
  /** Why its properties are invalid. */
  readonly problem: string | null;
}

/** A machine whose guest can pose as any other machine on some of its adapters. */
export interface UnfilteredMachine {
  readonly role: string;
  readonly resource: string;
  readonly adapters: readonly string[];
}

export interface MachineSnapshot {
  readonly name: string;
  /** Wall time of its creation. */
  readonly atMs: number;
  /** The disks that have it. */
  readonly disks: readonly string[];
}

export const CONSOLE_KINDS = ["serial", "vnc"] as const;
export type ConsoleKind = (typeof CONSOLE_KINDS)[number];

export const SNAPSHOT_ACTIONS = ["create", "revert", "delete"] as const;
export type SnapshotAction = (typeof SNAPSHOT_ACTIONS)[number];

/** A disk that does not exist yet. */
export interface NewImage {
  readonly disk: MachineDisk;
  readonly content:
    | { readonly kind: "empty"; readonly sizeBytes: number }
    | { readonly kind: "copy"; readonly path: string; readonly sizeBytes: number | null }
    | { readonly kind: "seed"; readonly files: Readonly<Record<string, string>> };
}

/** The capabilities of a node's QEMU. */
export interface MachineSupport {
  readonly hasKvm: boolean;
  readonly machineTypes: readonly string[];
  /** Models whose features are all available. */
  readonly cpuModels: readonly string[];
}

/** The disks of one machine. */
export interface MachineDisks {
  readonly uuid: string;
  /** True = QEMU has them open on the node that is asked, and no other program may write to them. */
  readonly isRunning: boolean;
  readonly disks: readonly MachineDisk[];
}

export interface MachineFiles {
  /** null = none. */
  readonly directory: string | null;
}

/** The RPCs about machines, and their results. Each fails with a clause that explains why. */
export interface MachineOrders {
  support(order: object): MachineSupport;
  /** Why the node could not run a machine with these values; paths in `following` need not exist yet. */
  examine(order: { readonly values: PropertyBag; readonly following: readonly string[] }): string | null;
  /** Fails unless the existing disks have their format and refer to no other file. */
  checkDisks(order: { readonly disks: readonly MachineDisk[] }): null;
  /** Creates all or nothing. */
  create(order: MachineFiles & { readonly images: readonly NewImage[]; readonly dryRun: boolean }): null;
  /** The directory is removed with the machine's state, unless it holds other files. */
  remove(order: MachineFiles & { readonly disks: readonly MachineDisk[] }): null;
  snapshots(order: MachineDisks): readonly MachineSnapshot[];
  snapshot(order: MachineDisks & MachineFiles & { readonly action: SnapshotAction; readonly name: string }): null;
  resize(order: MachineDisks & MachineFiles & { readonly sizeBytes: number; readonly dryRun: boolean }): null;
  /** Fails if libvirt runs the domain. @returns the steps that keep libvirt from starting it */
  leaveLibvirt(order: { readonly domain: string; readonly dryRun: boolean }): readonly string[];
}

export type MachineOrderName = keyof MachineOrders;
/** The problem of an order that was cancelled, and has left nothing. */
export const CANCELLED = "it was cancelled";
/** These may copy a whole disk. */
export const LONG_ORDERS: readonly MachineOrderName[] = ["create", "remove", "snapshot", "resize"];
export type MachineOrder<Name extends MachineOrderName> = Parameters<MachineOrders[Name]>[0];
export type MachineResult<Name extends MachineOrderName> = ReturnType<MachineOrders[Name]>;
export type MachineAnswer<Name extends MachineOrderName> =
  | { readonly result: MachineResult<Name> }
  | { readonly problem: string };
