import { invalid } from "../errors.ts";
import type { OperationRecord } from "../operations.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { closest } from "../text/closest.ts";
import type { MigrationKind } from "../vms/migrations.ts";
import { UPDATE_PLUGINS } from "./tasks.ts";
import type { PackageUpdate, PluginChoice, Restarts } from "./tasks.ts";

/** Cluster-Aware Updating: runs, and the way of each node through one (docs/how-to/updating.md). */

/** A node in one of these has its turn. At most one node has it. */
export const UPDATE_TURN_PHASES = [
  "Staging",
  "Checking",
  "Preparing",
  "Draining",
  "Installing",
  /** The node was lost while it was installing. */
  "Interrupted",
  /** Before the reboot of a node that has daemons of Ceph. */
  "CheckingCeph",
  "Restarting",
  "Recovering",
  "Verifying",
  "Finishing",
  "Resuming",
] as const;
/** `Scanned` is the outcome of a preview for a node that needs work. */
export const UPDATE_FINAL_PHASES = ["Succeeded", "UpToDate", "Scanned", "Skipped", "Failed"] as const;
export const UPDATE_PHASES = ["Scanning", "Waiting", ...UPDATE_TURN_PHASES, ...UPDATE_FINAL_PHASES] as const;
export type UpdatePhase = (typeof UPDATE_PHASES)[number];

export const hasTurn = (phase: UpdatePhase): boolean => (UPDATE_TURN_PHASES as readonly string[]).includes(phase);
export const isFinal = (phase: UpdatePhase): boolean => (UPDATE_FINAL_PHASES as readonly string[]).includes(phase);

/** Reports of runs that are kept. Of previews, only the last is. */
export const UPDATE_RUNS_KEPT = 12;
export const UPDATE_HISTORY_KEPT = 40;

/** Why a run takes no further node: an administrator, StopAfter, or a failure. */
export const UPDATE_STOP_CAUSES = ["cancelled", "late", "failure"] as const;

export interface UpdateStop {
  readonly cause: (typeof UPDATE_STOP_CAUSES)[number];
  /** Whole sentences. */
  readonly why: string;
}

export interface UpdateSettings {
  readonly properties: PropertyBag;
  /** Times of the schedule up to this one start no run. */
  readonly dueUntilWallMs: number;
}

/** An update run. Its status and result are those of the operation with the same id. */
export interface UpdateRun {
  /** @asType integer */
  readonly id: number;
  readonly isPreview: boolean;
  readonly isScheduled: boolean;
  /** The entry of the log that started it. */
  readonly entry: readonly [epoch: number, index: number];
  /** The options that differ from the defaults. */
  readonly options: PropertyBag;
  /** The ids of its nodes. */
  readonly nodes: readonly number[];
  /** Roles that were unhealthy at the start, whose failures do not stop the run; null = not recorded yet. */
  readonly tolerated: readonly string[] | null;
  readonly stop: UpdateStop | null;
  readonly hasWarned: boolean;
}

export type RestartKind = "service" | "reboot";

export interface PlannedPlace {
  readonly role: string;
  /** Where it is while the node is updated; null = it stops. */
  readonly node: string | null;
  /** How its guest gets there; absent = it has no running guest, or it stops. */
  readonly guest?: {
    readonly migration: MigrationKind;
    /** Whole sentences, with what its clients notice. */
    readonly text: string;
  };
}

/** Whether a guest is shut down for its move. Only AllowDowntime permits that. */
export function restartsGuest(places: readonly PlannedPlace[]): boolean {
  return places.some(({ guest }) => guest?.migration === "restart");
}

/** One line for each guest that moves. */
export function guestLines(places: readonly PlannedPlace[]): string[] {
  return places.flatMap(({ role, guest }) => (guest === undefined ? [] : `Guest ${role}: ${guest.text}`));
}

/** One node in one run. */
export interface NodeUpdate {
  readonly id: number;
  readonly name: string;
  readonly phase: UpdatePhase;
  /** Rises with each change of the phase. A command for an earlier step does nothing, so each may be sent twice. */
  readonly step: number;
  readonly sinceWallMs: number;
  /** @asType integer */
  readonly retries: number;
  /** The node's report for this step; null = nothing yet. */
  readonly outcome: { readonly error: string | null; readonly atWallMs: number } | null;
  /** The run has paused the node, and resumes it. */
  readonly isPausedByRun: boolean;
  /** The first of `pendingCount`, as of the last scan. */
  readonly pending: readonly PackageUpdate[];
  /** @asType integer */
  readonly pendingCount: number;
  readonly installed: readonly PackageUpdate[];
  /** @asType integer */
  readonly installedCount: number;
  /** As of the last scan or installation. */
  readonly restarts: Restarts;
  /** Identify the starts of service and machine under which the last installation ran. */
  readonly marks: Readonly<Record<RestartKind, string>> | null;
  /** The most that the run has restarted. */
  readonly restarted: RestartKind | null;
  readonly places: readonly PlannedPlace[];
  /** The OSDs and monitors of Ceph on the node, such as "osd.3"; absent = none, or WaitForCeph is off. */
  readonly cephDaemons?: readonly string[];
  /** The OSDs on which the run may have set Ceph's flag noout, and has not cleared it yet; absent = none. */
  readonly noout?: readonly string[];
  readonly warnings: readonly string[];
  /** Why it has failed or was skipped, or what a preview has against it. Whole sentences. */
  readonly note: string;
  readonly history: readonly { readonly phase: UpdatePhase; readonly atWallMs: number }[];
}

export interface NodeUpdateView extends Omit<NodeUpdate, "id" | "step" | "outcome" | "marks" | "restarts"> {
  /** The restarts needed now, or after the pending updates. */
  readonly restarts: Omit<Restarts, "resources"> & { readonly roles: readonly string[] };
  /** As a clause; null = nothing. */
  readonly waitsFor: string | null;
  /** The last line of the package manager or script that is running; null = not known. */
  readonly activity: string | null;
}

export interface UpdateRunSummary
  extends
    Pick<UpdateRun, "id" | "isPreview" | "isScheduled">,
    Pick<OperationRecord, "status" | "beganAtWallMs" | "finishedAtWallMs" | "result"> {}

export interface UpdateRunView extends UpdateRunSummary, Pick<UpdateRun, "options" | "stop"> {
  readonly nodes: readonly NodeUpdateView[];
}

export interface UpdateStatus {
  /** The stored options, with their defaults. */
  readonly properties: PropertyBag;
  /** The time of the next run; null = there is no schedule. */
  readonly nextRunAtWallMs: number | null;
  /** The run or preview in progress, or else the last run; null = there was none. */
  readonly run: UpdateRunView | null;
}

/**
 * Reads CauPluginName. `apt:a,apt:b` is one plug-in with two packages.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function readPlugins(entries: readonly string[]): PluginChoice[] {
  if (entries.length === 0 || entries.length > PLUGINS_MAX)
    throw invalid("CauPluginName", `1 to ${PLUGINS_MAX} entries are required`);
  const plugins: PluginChoice[] = [];
  for (const plugin of entries.map(readPlugin)) {
    const last = plugins.at(-1);
    if (last?.name !== plugin.name || takesPath(plugin.name) || last.argument === null || plugin.argument === null)
      plugins.push(plugin);
    else plugins[plugins.length - 1] = { ...last, argument: `${last.argument},${plugin.argument}` };
  }
  return plugins;
}

const PLUGINS_MAX = 32;

const takesPath = (name: string): boolean => name === "folder" || name === "script";

function readPlugin(entry: string): PluginChoice {
  const [word = "", ...rest] = entry.split(":");
  const argument = rest.length === 0 ? null : rest.join(":");
  const name = UPDATE_PLUGINS.find((one) => one === word);
  if (name === undefined) {
    const meant = closest(word, UPDATE_PLUGINS);
    const hint = meant === null ? "" : `; did you mean ${meant}?`;
    throw invalid("CauPluginName", `'${word}' is not one of ${UPDATE_PLUGINS.join(", ")}${hint}`);
  }
  if (takesPath(name) && argument?.startsWith("/") !== true)
    throw invalid("CauPluginName", `${name} needs an absolute path: ${name}:/PATH`);
  if (!takesPath(name) && argument !== null && !/^[A-Za-z0-9][\w.+-]*$/.test(argument))
    throw invalid("CauPluginName", `'${argument}' is not the name of a package`);
  return { name, argument };
}
