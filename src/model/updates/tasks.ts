/** The contract between an update run (core/updating) and the machine that it updates (src/drivers/updates). */

/** `system` is `apt` or `dnf`, whichever the node has. */
export const UPDATE_PLUGINS = ["system", "apt", "dnf", "folder", "script"] as const;
export type UpdatePluginName = (typeof UPDATE_PLUGINS)[number];

/** Written as `NAME` or `NAME:ARGUMENT`: `apt`, `apt:nginx`, `folder:/srv/hotfixes`, `script:/root/firmware`. */
export interface PluginChoice {
  readonly name: UpdatePluginName;
  /** An absolute path for `folder` and `script`. For the others, the only packages to update; null = all. */
  readonly argument: string | null;
}

/** A result goes into the replicated log, so its lists and texts are cut to these lengths. */
export const UPDATE_LIST_MAX = 100;
export const UPDATE_TEXT_MAX = 500;

export interface PackageUpdate {
  readonly name: string;
  /** The installed version; null = it is not installed, or the plug-in has no versions. */
  readonly from: string | null;
  readonly to: string;
}

/** The components that run code which an update has replaced, or will replace. */
export interface Restarts {
  /** Why the machine must reboot, as a clause; null = it need not. */
  readonly reboot: string | null;
  /** Why Muster's service or its corosync must restart, as a clause; null = they need not. */
  readonly service: string | null;
  /** Units of systemd that belong to no role. */
  readonly units: readonly string[];
  /** The ids of resources. */
  readonly resources: readonly string[];
}

export const NO_RESTARTS: Restarts = { reboot: null, service: null, units: [], resources: [] };

export type UpdateWork =
  /** Installs nothing. Result: the pending updates, and what needs a restart now or after them. */
  | {
      readonly kind: "scan";
      readonly plugins: readonly PluginChoice[];
      /** The run will start these later, so the scan fails if one may not run. */
      readonly scripts?: readonly string[];
      /** The run will wait for Ceph, so the scan finds Ceph's daemons, and warns if they could not stop now. */
      readonly checksCeph?: boolean;
    }
  /** Fetches packages while the node still has its roles. */
  | { readonly kind: "download"; readonly plugins: readonly PluginChoice[] }
  /** Installs, and restarts outdated units. Result: what was installed, and what still needs a restart. */
  | { readonly kind: "install"; readonly plugins: readonly PluginChoice[] }
  /** PreUpdateScript or PostUpdateScript. */
  | { readonly kind: "script"; readonly path: string }
  /** Waits until Ceph can do without these daemons, or until they are up. Result: the OSDs without noout. */
  | { readonly kind: "ceph"; readonly until: "mayStop" | "up"; readonly daemons: readonly string[] };

/** @param daemon as Ceph names it: "osd.3", "mon.a" */
export const isOsd = (daemon: string): boolean => daemon.startsWith("osd.");

/** A task with the same id is carried out once, even if the service restarts meanwhile. */
export type UpdateTask = UpdateWork & {
  /** Letters, digits, dots and hyphens. */
  readonly id: string;
  /** After this time the task is killed, and fails. */
  readonly limitMs: number;
  /** Where this node mounts cluster disks. A package must not leave files in those that are not mounted. */
  readonly mountPoints: readonly string[];
};

export interface UpdateTaskResult {
  /** Whole sentences, with a command that helps if there is one; null = success. */
  readonly error: string | null;
  /** The first {@link UPDATE_LIST_MAX} of `count`. */
  readonly updates: readonly PackageUpdate[];
  readonly count: number;
  readonly restarts: Restarts;
  /** Whole sentences. */
  readonly warnings: readonly string[];
  /** The OSDs and monitors of Ceph that run on the node, after a scan; absent = none. */
  readonly cephDaemons?: readonly string[];
  /** The OSDs that do not have Ceph's flag noout, after a task of the kind "ceph". */
  readonly withoutNoout?: readonly string[];
}
