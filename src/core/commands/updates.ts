import { invalid, MusterError } from "../../model/errors.ts";
import { propertyOf } from "../../model/properties.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { updateProperties } from "../../model/properties/update.ts";
import { muster } from "../../model/text/quote.ts";
import { hasTurn, isFinal, readPlugins, UPDATE_HISTORY_KEPT, UPDATE_PHASES } from "../../model/updates/records.ts";
import { restartsGuest, UPDATE_RUNS_KEPT } from "../../model/updates/records.ts";
import type { NodeUpdate, UpdatePhase, UpdateRun } from "../../model/updates/records.ts";
import { NO_RESTARTS, UPDATE_LIST_MAX } from "../../model/updates/tasks.ts";
import type { PackageUpdate } from "../../model/updates/tasks.ts";
import { findFaultDomain } from "../placement/fault-domains.ts";
import { leftFlags } from "../state/noout.ts";
import { clusterHold } from "../state/on-hold.ts";
import { findNode, mergeProperties } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { nodesOfRun, nodeUpdateKey, numberOption, restartOf, runningUpdate } from "../state/updates.ts";
import { updateRuns, updateSettings } from "../state/updates.ts";
import { NO_REACTION, logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { nodesHandlers } from "./nodes.ts";
import { addOperation, stopUpdate } from "./operations.ts";

/**
 * The records of update runs. What happens next is decided in core/updating; these commands only write it down. A node
 * is paused and resumed in the same entry that changes its phase, so no failure can separate the two.
 */

export const updatesHandlers = {
  "update.scan": (configuring, { properties }) => start(configuring, properties, { isPreview: true }),
  "update.run": (configuring, { properties }) => start(configuring, properties, {}),
  "update.stop": ({ state }) => stopUpdate(state),
  "update.set": setOptions,
  "update.due": startScheduled,
  "update.record": record,
  "update.cleared": forgetNoout,
  "update.advance": advance,
  "update.report": report,
} satisfies Partial<Handlers>;

/** A run that could not start within this time after it was due waits for the next time in the schedule. */
const LATE_START_MS = 3_600_000;
/** By the value of FailbackMode. */
const FAILBACK = ["DoNotFailbackGroups", "FailbackGroupsImmediately", "FailbackGroupsPerPolicy"] as const;

/** The stored options with these changes. @throws MusterError naming the option */
function optionsWith(state: ClusterState, changes: PropertyBag | undefined): PropertyBag {
  const { properties } = updateSettings(state);
  const options = mergeProperties(updateProperties, properties, changes, "properties", "an update run");
  const given = (name: string): readonly string[] =>
    options[name] === properties[name] ? [] : ((options[name] ?? []) as readonly string[]);
  readPlugins(propertyOf(updateProperties, options, "CauPluginName") as readonly string[]);
  // A stored name may be that of a node or site that was removed since. It then matches nothing.
  for (const node of given("NodeOrder")) findNode(state, node, "NodeOrder");
  for (const site of given("SiteAwareUpdatingOrder")) findFaultDomain(state, site, "SiteAwareUpdatingOrder");
  for (const name of ["PreUpdateScript", "PostUpdateScript"])
    if (!String(options[name] ?? "/").startsWith("/")) throw invalid(name, "an absolute path is required");
  if (Number(options["WarnAfter"] ?? 0) >= Number(options["StopAfter"] ?? Infinity))
    throw invalid("WarnAfter", "it must be shorter than StopAfter");
  return options;
}

function setOptions({ state, stamp }: Configuring, command: CommandOf<"update.set">): Reaction {
  const before = updateSettings(state);
  const properties = optionsWith(state, command.properties);
  const isSameSchedule = ["Schedule", "TimeZone"].every((name) => properties[name] === before.properties[name]);
  const dueUntilWallMs = isSameSchedule ? before.dueUntilWallMs : stamp.wallTimeMs;
  state.tables.updateSettings.put(ONLY, { properties, dueUntilWallMs });
  return (context) => {
    logChanged(context, null, "The options of update runs were changed.");
    return runningUpdate(state) === null ? null : "The run in progress keeps its options.";
  };
}

function start(
  configuring: Configuring,
  given: PropertyBag | undefined,
  { isPreview = false, isScheduled = false },
): Reaction {
  const { state, stamp } = configuring;
  const running = runningUpdate(state);
  if (running !== null) throw new MusterError("MUSTER_UPDATE_RUNNING", { id: running.id });
  const options = optionsWith(state, given);
  for (const name of ["Schedule", "TimeZone"])
    if (given?.[name] !== undefined) throw invalid(name, "it cannot be set for one run; use muster update set");
  forgetOldRuns(state);
  const kind = isPreview ? "update.scan" : "update.run";
  const { id } = addOperation(configuring, { kind, resource: null, node: null }, { name: kind });
  const nodes = state.nodeIds();
  const run = { id, isPreview, isScheduled, entry: [stamp.epoch, stamp.index] as const, options, nodes };
  state.tables.updateRuns.put(String(id), { ...run, tolerated: null, stop: null, hasWarned: false });
  for (const node of nodes) {
    const { name } = state.tables.nodes.get(String(node))!;
    state.tables.nodeUpdates.put(nodeUpdateKey(id, node), firstRow(node, name, stamp.wallTimeMs));
  }
  if (isPreview) return NO_REACTION;
  return (context) => {
    const text = `Update run ${id} has started${isScheduled ? " on schedule" : ""}.`;
    context.event("UpdateStarted", { text, next: "muster update status" });
    return null;
  };
}

function firstRow(id: number, name: string, atWallMs: number): NodeUpdate {
  return {
    id,
    name,
    phase: "Scanning",
    step: 0,
    sinceWallMs: atWallMs,
    retries: 0,
    outcome: null,
    isPausedByRun: false,
    pending: [],
    pendingCount: 0,
    installed: [],
    installedCount: 0,
    restarts: NO_RESTARTS,
    marks: null,
    restarted: null,
    places: [],
    warnings: [],
    note: "",
    history: [{ phase: "Scanning", atWallMs }],
  };
}

function forgetOldRuns(state: ClusterState): void {
  const all = updateRuns(state);
  const kept = all.filter(({ isPreview }) => !isPreview).slice(-UPDATE_RUNS_KEPT);
  const hasFlag = (run: UpdateRun): boolean => nodesOfRun(state, run).some(({ noout }) => noout !== undefined);
  for (const run of all.filter((one) => !kept.includes(one) && !hasFlag(one))) {
    state.tables.updateRuns.remove(String(run.id));
    for (const node of run.nodes) state.tables.nodeUpdates.remove(nodeUpdateKey(run.id, node));
  }
}

function startScheduled(configuring: Configuring, { atWallMs }: CommandOf<"update.due">): Reaction {
  const { state, stamp } = configuring;
  const settings = updateSettings(state);
  if (!Number.isSafeInteger(atWallMs)) throw invalid("atWallMs", "a time is required");
  if (atWallMs <= settings.dueUntilWallMs || settings.properties["Schedule"] === undefined) return NO_REACTION;
  state.tables.updateSettings.put(ONLY, { ...settings, dueUntilWallMs: Math.max(atWallMs, stamp.wallTimeMs) });
  const running = runningUpdate(state);
  const why =
    stamp.wallTimeMs - atWallMs > LATE_START_MS
      ? "the cluster was not running, or was busy with a scan, when it was due"
      : clusterHold(state) !== null
        ? "the cluster is on hold"
        : running !== null
          ? `run ${running.id} is still in progress`
          : null;
  if (why === null) return start(configuring, undefined, { isScheduled: true });
  return (context) => {
    context.event("UpdateMissed", { text: `The scheduled update run was skipped: ${why}.`, next: "muster update run" });
    return null;
  };
}

function record({ state }: Configuring, command: CommandOf<"update.record">): Reaction {
  const run = runningUpdate(state);
  if (run === null || run.id !== command.run) return NO_REACTION;
  const warns = command.warn === true && !run.hasWarned;
  state.tables.updateRuns.put(String(run.id), {
    ...run,
    tolerated: run.tolerated ?? command.tolerated ?? null,
    // A failure outranks the other causes: after it, less is attempted.
    stop: run.stop?.cause === "failure" ? run.stop : (command.stop ?? run.stop),
    hasWarned: run.hasWarned || warns,
  });
  if (!warns) return NO_REACTION;
  return (context) => {
    const text = `Update run ${run.id} takes longer than WarnAfter.`;
    context.event("UpdateSlow", { text, next: "muster update status" });
    return null;
  };
}

function forgetNoout({ state }: Configuring, command: CommandOf<"update.cleared">): Reaction {
  // A late repetition must not drop the record of a flag that is needed again.
  const left = leftFlags(state).find(({ run, node }) => run.id === command.run && node.id === command.node);
  if (left === undefined) return NO_REACTION;
  const { noout: _cleared, ...node } = left.node;
  state.tables.nodeUpdates.put(nodeUpdateKey(left.run.id, node.id), node);
  return NO_REACTION;
}

/** The run and the node that a command is about; null = the command is out of date. */
function subjectOf(state: ClusterState, command: CommandOf<"update.advance" | "update.report">) {
  const run = runningUpdate(state);
  if (run === null || run.id !== command.run) return null;
  const node = nodesOfRun(state, run).find(({ id }) => id === command.node);
  return node === undefined || node.step !== command.step || isFinal(node.phase) ? null : { run, node };
}

function advance(configuring: Configuring, command: CommandOf<"update.advance">): Reaction {
  const { state, stamp } = configuring;
  const { phase } = command;
  if (!UPDATE_PHASES.includes(phase)) throw invalid("phase", `one of ${UPDATE_PHASES.join(", ")} is required`);
  const subject = subjectOf(state, command);
  if (subject === null) return NO_REACTION;
  const { run, node } = subject;
  // Two orderers in a row may each have chosen a next node.
  if (hasTurn(phase) && nodesOfRun(state, run).some((one) => one !== node && hasTurn(one.phase))) return NO_REACTION;
  const { places = node.places } = command;
  const { isPausedByRun, react } = pauseOrResume(configuring, run, { ...node, places }, phase);
  const next: NodeUpdate = {
    ...node,
    phase,
    step: node.step + 1,
    sinceWallMs: stamp.wallTimeMs,
    retries: node.retries + (command.isRetry === true ? 1 : 0),
    outcome: null,
    isPausedByRun,
    places,
    note: command.note ?? "",
    history: [...node.history, { phase, atWallMs: stamp.wallTimeMs }].slice(-UPDATE_HISTORY_KEPT),
  };
  state.tables.nodeUpdates.put(nodeUpdateKey(run.id, node.id), next);
  if (run.isPreview) return NO_REACTION;
  if (command.stopsRun === true) {
    const stop = { cause: "failure", why: `${node.name} could not be updated.` } as const;
    record(configuring, { verb: "update.record", run: run.id, stop });
  }
  return (context) => {
    const about = { node: node.id, next: muster`update report ${run.id}` };
    if (phase === "Restarting") {
      const what = restartOf(run, next) === "reboot" ? "reboots" : "restarts its Cluster Service";
      context.event("NodeRestartsForUpdate", { node: node.id, text: `${node.name} ${what} for update run ${run.id}.` });
    }
    if (phase === "Succeeded") context.event("NodeUpdated", { ...about, text: `${node.name} was updated.` });
    if (phase === "Failed")
      context.event("NodeUpdateFailed", { ...about, text: `${node.name} could not be updated. ${next.note}` });
    react(context);
    return null;
  };
}

/** A node that an administrator had paused stays paused. */
function pauseOrResume(configuring: Configuring, run: UpdateRun, node: NodeUpdate, phase: UpdatePhase) {
  const { nodes } = configuring.state.tables;
  const configured = nodes.get(String(node.id));
  if (configured?.name !== node.name) return { isPausedByRun: false, react: NO_REACTION };
  if (phase === "Draining") {
    const force = numberOption(run, "AllowDowntime") === 1 && restartsGuest(node.places);
    const react = nodesHandlers["node.pause"](configuring, { verb: "node.pause", node: node.name, drain: true, force });
    return { isPausedByRun: node.isPausedByRun || !configured.paused, react };
  }
  if (!node.isPausedByRun || (phase !== "Resuming" && !isFinal(phase)))
    return { isPausedByRun: node.isPausedByRun, react: NO_REACTION };
  // `node resume` would also clear a quarantine, which the run has not caused.
  if (!configured.paused || configured.quarantinedUntilWallMs !== undefined) {
    nodes.put(String(node.id), { ...configured, paused: false });
    return { isPausedByRun: false, react: NO_REACTION };
  }
  // Roles do not return to a node whose installation has failed.
  const failback = FAILBACK[phase === "Resuming" || node.phase === "Draining" ? numberOption(run, "FailbackMode") : 0]!;
  const react = nodesHandlers["node.resume"](configuring, { verb: "node.resume", node: node.name, failback });
  return { isPausedByRun: false, react };
}

function report({ state, stamp }: Configuring, command: CommandOf<"update.report">): Reaction {
  const subject = subjectOf(state, command);
  if (subject === null || subject.node.outcome !== null) return NO_REACTION;
  const { run, node } = subject;
  const { error, warnings } = command.result;
  state.tables.nodeUpdates.put(nodeUpdateKey(run.id, node.id), {
    ...node,
    ...learned(run, node, command),
    outcome: { error, atWallMs: stamp.wallTimeMs },
    warnings: [...new Set([...node.warnings, ...warnings])].slice(0, UPDATE_LIST_MAX),
  });
  return NO_REACTION;
}

function learned(run: UpdateRun, node: NodeUpdate, { result, marks }: CommandOf<"update.report">): Partial<NodeUpdate> {
  const { error, updates, count, restarts } = result;
  if (node.phase === "Installing") {
    // A node that was lost after its report sends the same result again.
    const isKnown = ({ name, to }: PackageUpdate): boolean =>
      node.installed.some((one) => one.name === name && one.to === to);
    if (updates.length > 0 && updates.every(isKnown)) return { restarts, marks };
    const installed = [...node.installed, ...updates].slice(0, UPDATE_LIST_MAX);
    return { installed, installedCount: node.installedCount + count, restarts, marks };
  }
  if (error !== null) return {};
  if (node.phase === "Restarting") return { restarted: node.restarted === "reboot" ? "reboot" : restartOf(run, node) };
  const { withoutNoout: noout = [], cephDaemons = [] } = result;
  if (node.phase === "CheckingCeph") return noout.length === 0 ? {} : { noout };
  const hasScanned = node.phase === "Scanning" || node.phase === "Verifying";
  if (!hasScanned) return {};
  return { pending: updates, pendingCount: count, restarts, ...(cephDaemons.length > 0 && { cephDaemons }) };
}
