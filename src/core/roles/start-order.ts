import type { GroupId } from "../../model/identifiers.ts";
import type { GroupRecord, GroupSetRecord } from "../../model/objects.ts";
import { groupProperties, groupSetProperties, numberPropertyOf } from "../../model/properties.ts";
import type { ReasonRule } from "../../model/reasons.ts";
import { ColdStartSetting, ReadySetting, ResourceStatus, UNSET } from "../../model/states.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { wholeRole } from "../context/text.ts";
import { operationOn } from "../state/activities.ts";
import { clusterNumber } from "../state/cluster-properties.ts";
import { isRunning } from "../state/group-state.ts";
import { instancesOf, roleOf, titleOf } from "../state/instances.ts";
import { lockOfRole } from "../state/locks.ts";
import { isOnHold } from "../state/on-hold.ts";
import { sortedText } from "../state/order.ts";
import { isResting } from "../state/pairing.ts";
import { WAITING } from "../state/placement-indices.ts";
import type { GroupRow } from "../state/records.ts";
import { priorityOf } from "../state/start-priority.ts";
import type { ClusterState } from "../state/state.ts";
import { groupWantedOnline, wantsAnything } from "../state/wanted.ts";

/**
 * When a group may be started (Windows: start order): after the groups and sets it waits for, after its own delay, and
 * by itself only when its priority and the settings for a cold start allow it. Once it was started it is never
 * stopped for the sake of order.
 */

/** Opens the gate of a group whose turn it is. Returns whether its starts may proceed. */
export function mayStart(context: StepContext, group: GroupRecord): boolean {
  const row = context.group(group.id);
  if (row.startGate === "open") return true;
  if (!wantsAnything(context.state, group.id) || isResting(context.state, group.id)) return true;
  const runs = context.resourcesOf(group.id).some((resource) => isRunning(context.resource(resource.id)));
  if (runs && row.startGate !== "woken") return open(context, group);
  if (row.startGate === "byHand") {
    // The group had no node for a while, which replaced its reason.
    if (row.reason.rule === WAITING)
      context.setGroup(group.id, { reason: context.reason("by hand", ONLY_BY_HAND, startCommand(group)) });
    return false;
  }

  const sinceMs = row.gateSinceMs ?? context.now;
  const waitsFor = notReady(context, group, row.startGate === "continuing");
  const untilMs = sinceMs + 1_000 * clusterNumber(context.state, "GroupDependencyTimeout");
  const isOver = context.now >= untilMs;
  if (waitsFor.length > 0 && (!isOver || isHeldBack(context, waitsFor))) {
    const readyMs = nextReadyMs(context, waitsFor);
    wait(context, group, {
      sinceMs,
      waitsFor,
      lookAtMs: isOver ? readyMs : Math.min(untilMs, readyMs ?? untilMs),
      rule: "start order",
      text: `It waits for ${describeProviders(context, waitsFor)}.`,
    });
    return false;
  }
  const delayMs = row.automatic ? numberPropertyOf(groupProperties, group.properties, "GroupStartDelay") : 0;
  if (context.now < sinceMs + delayMs) {
    wait(context, group, {
      sinceMs,
      waitsFor: [],
      lookAtMs: sinceMs + delayMs,
      rule: "start delay",
      text: `It starts ${delayMs} ms after its turn (GroupStartDelay).`,
    });
    return false;
  }
  if (waitsFor.length > 0) {
    const providers = describeProviders(context, waitsFor);
    const text = `${titleOf(context.state, group)} starts without waiting any longer for ${providers}.`;
    const cause = context.event("GroupDependencyTimeout", {
      node: row.owner,
      group: group.name,
      text,
      next: muster`why ${group.name}`,
      cause: row.cause,
    });
    context.setGroup(group.id, { cause });
  }
  return open(context, group);
}

function open(context: StepContext, group: GroupRecord): true {
  context.setGroup(group.id, {
    startGate: "open",
    gateSinceMs: null,
    lookAtMs: null,
    waitsFor: [],
    startedAtMs: context.now,
  });
  return true;
}

interface Wait {
  readonly sinceMs: number;
  /** Ids of groups and group sets. */
  readonly waitsFor: readonly string[];
  /** When to check again. */
  readonly lookAtMs: number | null;
  readonly rule: ReasonRule;
  readonly text: string;
}

function wait(
  context: StepContext,
  group: GroupRecord,
  { sinceMs, waitsFor, lookAtMs: checkAtMs, rule, text }: Wait,
): void {
  const row = context.group(group.id);
  const isNews = row.reason.rule !== rule;
  const cause = isNews
    ? context.event("GroupWaitsToStart", {
        node: row.owner,
        group: group.name,
        text: `${titleOf(context.state, group)} is not started yet. ${text}`,
        next: muster`why ${group.name}`,
        cause: row.cause,
      })
    : row.cause;
  const reason =
    row.reason.rule === rule && row.reason.text === text
      ? row.reason
      : {
          ...context.reason(rule, text, muster`role move ${group.name} --high-priority-start`),
          sinceMs: isNews ? context.now : row.reason.sinceMs,
        };
  // The same list keeps the index of those who wait as it is.
  const same =
    row.waitsFor.length === waitsFor.length && row.waitsFor.every((id, position) => id === waitsFor[position]);
  if (same && row.gateSinceMs === sinceMs && row.lookAtMs === checkAtMs && row.reason === reason) return;
  context.setGroup(group.id, {
    gateSinceMs: sinceMs,
    lookAtMs: checkAtMs,
    waitsFor: same ? row.waitsFor : waitsFor,
    cause,
    reason,
  });
}

// ---- what it waits for -----------------------------------------------------------

/** Ids of the groups and sets that must be ready before a group, its set's and the global sets included. */
export function startsAfter(state: ClusterState, group: GroupRecord): string[] {
  const own = state.setIdOf(roleOf(group));
  const set = own === undefined ? undefined : state.tables.groupSets.get(own);
  const isGlobal = own !== undefined && state.globalSetIds().includes(own);
  return sortedText(
    new Set([...(group.startsAfter ?? []), ...(set?.startsAfter ?? []), ...(isGlobal ? [] : state.globalSetIds())]),
  );
}

/**
 * After the loss of its node a group that was running waits only for those that are being restarted themselves: a
 * provider that was taken offline long ago did not hold it up before.
 */
function notReady(context: StepContext, group: GroupRecord, continuing: boolean): string[] {
  return startsAfter(context.state, group).filter((id) => {
    const groups = groupsOf(context.state, id).flatMap((role) => instancesOf(context.state, role));
    return !isReady(context, id) && !(continuing && groups.every((member) => !isComing(context, member)));
  });
}

/**
 * Whether one of these roles or sets waits for a claim, a copy or a fence, also through its own start order. Such a
 * wait never expires, and a role that started before it would only use up its restarts.
 */
function isHeldBack(context: StepContext, ids: readonly string[], seen = new Set<GroupId>()): boolean {
  const { state } = context;
  const groups = ids.flatMap((id) => groupsOf(state, id)).flatMap((role) => instancesOf(state, role));
  return groups.some((id) => {
    if (seen.has(id) || !isComing(context, id)) return false;
    seen.add(id);
    const isWaiting = state.someResourceOf(id, (resource) => context.resource(resource).waitsFor === "copy");
    return isWaiting || isHeldBack(context, context.group(id).waitsFor, seen);
  });
}

function isComing(context: StepContext, id: GroupId): boolean {
  const { announced, startGate } = context.group(id);
  return wantsAnything(context.state, id) && announced !== "Online" && announced !== "Failed" && startGate !== "byHand";
}

export function isReady(context: StepContext, id: string): boolean {
  const set = context.state.tables.groupSets.get(id);
  if (set === undefined) return isRoleReady(context, id, ReadySetting.Online, 0);
  const { setting, delayMs, needed } = readiness(set);
  return set.groups.filter((role) => isRoleReady(context, role, setting, delayMs)).length >= needed;
}

/** A role with several instances is ready when any of them is. */
function isRoleReady(context: StepContext, role: GroupId, setting: number, delayMs: number): boolean {
  return instancesOf(context.state, role).some((id) => isGroupReady(context, id, setting, delayMs));
}

function isGroupReady(context: StepContext, id: GroupId, setting: number, delayMs: number): boolean {
  const row = context.group(id);
  // A role without resources has nothing that could start or show a heartbeat: no role must wait for it.
  if (!context.state.someResourceOf(id, () => true)) return row.announced === "Online";
  switch (setting) {
    case ReadySetting.Delay:
      // A role without a start time was found running after a start of the whole cluster, so it started long ago.
      return row.startedAtMs === null ? row.announced === "Online" : context.now >= row.startedAtMs + delayMs;
    case ReadySetting.OsHeartbeat:
      return hasStatus(context, id, ResourceStatus.OsHeartbeat);
    case ReadySetting.ApplicationReady:
      return hasStatus(context, id, ResourceStatus.ApplicationReady);
    default:
      return row.announced === "Online";
  }
}

function hasStatus(context: StepContext, group: GroupId, bit: number): boolean {
  return context.state.someResourceOf(group, (id) => (context.resource(id).status & bit) !== 0);
}

/** The next time at which one of these sets may become ready. With the trigger "Delay", only time makes a set ready. */
function nextReadyMs(context: StepContext, ids: readonly string[]): number | null {
  let next: number | null = null;
  for (const id of ids) {
    const set = context.state.tables.groupSets.get(id);
    if (set === undefined || readiness(set).setting !== ReadySetting.Delay) continue;
    for (const group of set.groups.flatMap((role) => instancesOf(context.state, role))) {
      const { startedAtMs } = context.group(group);
      const at = startedAtMs === null ? null : startedAtMs + readiness(set).delayMs;
      if (at !== null && at > context.now && (next === null || at < next)) next = at;
    }
  }
  return next;
}

function readiness(set: GroupSetRecord): {
  readonly setting: number;
  readonly delayMs: number;
  readonly needed: number;
} {
  const property = (name: (typeof groupSetProperties)[number]["name"]): number =>
    numberPropertyOf(groupSetProperties, set.properties, name);
  const count = property("StartupCount");
  return {
    setting: property("StartupSetting"),
    delayMs: 1_000 * property("StartupDelay"),
    needed: count === UNSET ? set.groups.length : Math.min(count, set.groups.length),
  };
}

export function groupsOf(state: ClusterState, id: string): readonly GroupId[] {
  return state.tables.groupSets.get(id)?.groups ?? [id];
}

/** "the group set 'infrastructure' ('database' is Pending)": for reasons and for people. */
export function describeProviders(context: StepContext, ids: readonly string[]): string {
  return ids
    .map((id) => {
      const set = context.state.tables.groupSets.get(id);
      const laggards = groupsOf(context.state, id)
        .filter((role) => !isRoleReady(context, role, ReadySetting.Online, 0))
        .map(
          (group) => `'${context.state.tables.groups.get(group)?.name ?? group}' is ${context.group(group).announced}`,
        );
      if (set === undefined)
        return `'${context.state.tables.groups.get(id)?.name ?? id}', which is ${context.group(id).announced}`;
      const { setting, delayMs } = readiness(set);
      const detail =
        setting === ReadySetting.Delay
          ? `each counts as ready ${delayMs / 1_000} s after it has started`
          : laggards.slice(0, 3).join(", ");
      return `the roles of start order '${set.name}'${detail === "" ? "" : ` (${detail})`}`;
    })
    .join(", ");
}

// ---- what closes the gate ------------------------------------------------------------

/** After a start of the whole cluster, a group that runs nowhere waits for its turn, or for a manual start. */
export function closeAtColdStart(context: StepContext, group: GroupRecord): void {
  if (context.resourcesOf(group.id).some((resource) => isRunning(context.resource(resource.id)))) return;
  if (isResting(context.state, group.id)) return;
  const setting = numberPropertyOf(groupProperties, group.properties, "ColdStartSetting");
  if (clusterNumber(context.state, "IgnorePersistentStateOnStartup") === 1)
    return onlyByHand(
      context,
      group,
      "the cluster is set to leave its roles offline at start (IgnorePersistentStateOnStartup)",
    );
  if (setting === ColdStartSetting.DoNotStart)
    return onlyByHand(context, group, "its ColdStartSetting does not let it start with the cluster");
  if (priorityOf(group) === 0) return onlyByHand(context, group, "its Priority is 0");
  if (setting === ColdStartSetting.Always && mayStartUnasked(context.state, group))
    context.requests.push({ verb: "group.online", group: group.id });
}

/** A procedure may have stopped the role for its work, or left it half changed. An instance follows its role. */
function mayStartUnasked(state: ClusterState, group: GroupRecord): boolean {
  if (groupWantedOnline(group) || group.instance !== undefined) return false;
  if (lockOfRole(state, group.id) !== undefined || operationOn(state, group.name) !== undefined) return false;
  return !isOnHold(state, group);
}

/**
 * Closes the start gate of a role whose node was lost. The role starts on another node, automatically unless its
 * priority is 0.
 */
export function closeAfterLoss(context: StepContext, group: GroupRecord, before: GroupRow): void {
  // A role that starts after this one may be served before it in this step, and must not take it for ready.
  if (before.announced === "Online" && context.state.someResourceOf(group.id, () => true))
    context.setGroup(group.id, { announced: "Pending" });
  if (before.startGate !== "open") return;
  context.setGroup(group.id, { startGate: "continuing", automatic: true, gateSinceMs: null, startedAtMs: null });
  if (priorityOf(group) === 0) onlyByHand(context, group, "its Priority is 0");
}

const ONLY_BY_HAND = "It only starts when an administrator starts it.";

function startCommand(group: GroupRecord): string {
  return muster`role start ${wholeRole(group.name)}`;
}

function onlyByHand(context: StepContext, group: GroupRecord, why: string): void {
  if (!wantsAnything(context.state, group.id)) return;
  const text = `${ONLY_BY_HAND.slice(0, -1)}: ${why}.`;
  const command = startCommand(group);
  const cause = context.event("GroupStartsByHand", {
    group: group.name,
    text: `${titleOf(context.state, group)} is not started: ${why}.`,
    next: command,
    cause: context.group(group.id).cause,
  });
  context.setGroup(group.id, { startGate: "byHand", cause, reason: context.reason("by hand", text, command) });
}

/** An administrator asks for it: from now on it takes its turn. */
export function askForStart(context: StepContext, group: GroupRecord): void {
  if (context.group(group.id).startGate !== "open")
    context.setGroup(group.id, {
      startGate: "waiting",
      automatic: false,
      gateSinceMs: null,
      lookAtMs: null,
      waitsFor: [],
    });
}

/** Closes the start of a group that has gone offline for good: its next start is a new one. */
export function closeWhenOffline(context: StepContext, id: GroupId): void {
  context.setGroup(id, {
    startGate: "waiting",
    automatic: false,
    gateSinceMs: null,
    lookAtMs: null,
    waitsFor: [],
    startedAtMs: null,
  });
}
