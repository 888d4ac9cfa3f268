import type { ByName, ClusterDocument, ResourceDocument, RoleDocument } from "../cluster-document.ts";
import type { InputOf } from "../procedures/index.ts";

/**
 * The cluster file: a cluster as its commands state it (docs/how-to/configuration-file.md). These are its values as
 * they cross the API, with the names and units of the procedures' fields. `shape.ts` has how people write them.
 *
 * A secret that was not given is `(set)`, and keeps its stored value.
 */

export const FILE_VERSION = 3;

interface Renamable {
  /** The object's present name, if the entry gives it a new one. */
  readonly renamedFrom?: string;
}

/** With a type, it is a whole resource. Without one, it changes a resource that the options of its role create. */
export type ResourceEntry = Partial<ResourceDocument> & Renamable;

/** The settings that roles, virtual machines and volumes have in common. */
export interface RoleSettings extends Omit<RoleDocument, "resources" | "online">, Renamable {
  readonly online?: boolean;
  readonly resources?: ByName<ResourceEntry>;
}

export type ShareEntry = Omit<InputOf<"share add">, "role" | "share"> & Renamable;
export type ShareUserEntry = Omit<InputOf<"share user add">, "role" | "user">;
export type IscsiTargetEntry = Omit<InputOf<"iscsi target add">, "group" | "target">;
export type IscsiDiskEntry = Omit<InputOf<"iscsi disk add">, "group" | "disk">;

/** The fields of `role create` that the file has no key for: they are consents for one run, or have another form. */
export const NOT_IN_ROLE = [
  "name",
  "force",
  "adopt",
  "follow",
  "password",
  "start",
  "startsLater",
  "settings",
  "commandLine",
  "composeContent",
  "properties",
] as const;

export type RoleOptions = Omit<InputOf<"role create">, (typeof NOT_IN_ROLE)[number]>;

export interface RoleEntry
  extends RoleOptions, RoleSettings, Pick<InputOf<"postgresql set-certificate">, "certificate" | "key"> {
  readonly prepared?: boolean;
  readonly shares?: ByName<ShareEntry>;
  readonly users?: ByName<ShareUserEntry>;
  readonly iscsiTargets?: ByName<IscsiTargetEntry>;
  readonly iscsiDisks?: ByName<IscsiDiskEntry>;
}

export interface VmEntry extends Omit<InputOf<"vm create">, "name" | "force" | "start">, RoleSettings {
  /** The sizes of its further disks. */
  readonly addedDisks?: readonly number[];
  /** Each as an iscsi:// URL. */
  readonly sharedDisks?: readonly string[];
  /** By the names that they have in a new machine. */
  readonly devices?: ByName<Pick<InputOf<"vm set">, "diskBus" | "adapterModel" | "vlan" | "trunk">>;
}

export interface VolumeEntry extends Omit<InputOf<"volume add">, "name">, Omit<RoleSettings, "renamedFrom"> {}

export type PoolEntry = Omit<InputOf<"pool create">, "name" | "force">;

export interface DiskEntry
  extends
    Omit<InputOf<"disk create">, "name" | "force">,
    Partial<Pick<InputOf<"disk add">, "disk" | "driver">>,
    Partial<Pick<InputOf<"disk adopt">, "drbd">>,
    Renamable {
  /** Only while no role has it. */
  readonly properties?: ResourceDocument["properties"];
}

export type TargetEntry = Omit<InputOf<"backup target add">, "name">;
export type JobEntry = Omit<InputOf<"backup job add">, "name">;

export interface ClusterFile extends Partial<Omit<ClusterDocument, "version" | "roles" | "nodes">> {
  readonly version?: typeof FILE_VERSION;
  readonly nodes?: ByName<NonNullable<ClusterDocument["nodes"]>[string] & { readonly joinsLater?: boolean }>;
  /** Of the cluster's console and API. */
  readonly address?: string;
  readonly pools?: ByName<PoolEntry>;
  readonly disks?: ByName<DiskEntry>;
  readonly volumes?: ByName<VolumeEntry>;
  readonly roles?: ByName<RoleEntry>;
  readonly vms?: ByName<VmEntry>;
  readonly backups?: { readonly targets?: ByName<TargetEntry>; readonly jobs?: ByName<JobEntry> };
  readonly standby?: InputOf<"standby pair">;
}

/** A place in a file, such as ["roles", "db", "sizeBytes"]. */
export type FilePath = readonly string[];

/** A mistake, or a warning. */
export interface FileNote {
  readonly at: FilePath;
  /** Whole sentences, with the next step. */
  readonly text: string;
  /** The entry needs the value of a secret that the file has not given. */
  readonly lacksSecret?: true;
}

export interface ExportedFile {
  /** The file, in the form that it has in the request for a plan. */
  readonly file: object;
  /** About what could not be read from the nodes. */
  readonly warnings: readonly string[];
}
