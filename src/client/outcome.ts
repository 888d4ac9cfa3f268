import type { Settled } from "../model/commands/declaration.ts";
import { same } from "../model/identifiers.ts";
import { hasClientAddress, replicationPartOf, traitsOf } from "../model/resource-types.ts";
import { ResourceStatus } from "../model/states.ts";
import { PHYSICAL_DISK } from "../model/storage/disks.ts";
import { muster } from "../model/text/quote.ts";
import type { ClusterView, GroupView, ResourceView } from "../model/views.ts";
import type { NodeAnswer } from "./queries.ts";
import { nodesOf, whereIs } from "./where.ts";

/**
 * Derives the outcome of a command from the current state, without I/O. For every verb, the outcome is done, something
 * else happened instead, or still pending.
 */
export interface Outcome {
  readonly kind: "done" | "failed" | "instead" | "pending";
  /**
   * The result ("web is online on n3"), the cause of a failure, or progress and deadline. Empty = use the command's own
   * message.
   */
  readonly text: string;
}

export interface Asked {
  readonly settled: Settled;
  /** Where it was to run; null = no node was named. */
  readonly node: string | null;
  readonly isRestart?: boolean;
}

export interface RoleSeen {
  readonly role: GroupView;
  readonly resources: readonly ResourceView[];
}

/** A program without a health check is online as soon as it runs. A broken one exits within this time. */
const STEADY_MS = 2_000;

/** A program that has passed a health check may have answered once and exited, as a daemon does that forks. */
const CHECKED_STEADY_MS = 500;

/** A role that has had no candidate for its primary for this long needs an administrator. */
export const NO_PRIMARY_MS = 15_000;

const list = (names: readonly string[]): string => names.join(", ");
const done = (text: string): Outcome => ({ kind: "done", text });
const failed = (text: string): Outcome => ({ kind: "failed", text });
const instead = (text: string): Outcome => ({ kind: "instead", text });
const pending = (text: string): Outcome => ({ kind: "pending", text });

/** @param before its places when it was asked */
export function roleOutcome(
  asked: Asked,
  before: readonly string[],
  seen: RoleSeen,
  nowMs: number = Date.now(),
): Outcome {
  const { role, resources } = seen;
  const { name, state, reason } = role;
  if (asked.settled === "offline") return stopOutcome(seen, nowMs);
  if (reason.rule === "cluster stopped") return instead(`${name} starts with the cluster: muster cluster start`);
  if (role.queuedMoveTo !== null) return done(`The move of ${name} to ${role.queuedMoveTo} is queued: ${reason.text}`);
  if (role.wantedState === "Offline" && asked.settled === "online" && state === "Offline")
    return instead(`${name} is offline: ${reason.text}`);
  if (isInTransition(seen, asked.settled)) return pending(standing(seen, "online", nowMs));
  const where = `${name} is ${asText(state)} on ${whereIs(role, "no node")}`;
  if (state === "Failed") return failed(reason.text);
  // The resources are those of the first instance.
  const broken = [...resources, ...role.instances].find((one) => one.state === "Failed");
  // The rest of the role works, and does not suffer from a resource that never has.
  if (asked.settled === "online" && state === "PartialOnline" && broken !== undefined)
    return instead(`${where}: '${broken.name}' has failed. ${broken.reason.text}`);
  if (asked.settled === "online" && reason.rule === "incomplete") return instead(`${where}: ${reason.text}`);
  if (lacksPrimary(asked, seen))
    return (reason.forMs < NO_PRIMARY_MS ? pending : instead)(`${name} does not serve: ${reason.text}`);
  const nodes = placesOf(role);
  if (asked.node !== null && !nodes.some((node) => same(node, asked.node!)))
    return instead(`${name} is not on ${asked.node}. It is ${asText(state)} on ${whereIs(role, "no node")}`);
  if (asked.settled === "moved" && asked.node === null && nodes.join() === before.join())
    return instead(`${name} did not move. It is ${asText(state)} on ${whereIs(role, "no node")}`);
  return done(where);
}

/** Whether instances run, but not what clients need: the primary of a database, or after a restart any address. */
export function lacksPrimary(
  { settled, isRestart }: Pick<Asked, "settled" | "isRestart">,
  { role, resources }: RoleSeen,
): boolean {
  if (settled !== "online" || role.state !== "PartialOnline" || role.instances.length === 0) return false;
  const wanted = resources.filter(({ wantedState }) => wantedState === "Online");
  const primaries = wanted.filter(({ type }) => replicationPartOf(type) === "primary");
  const addresses = wanted.filter(({ type }) => isRestart === true && hasClientAddress(type));
  return [primaries, addresses].some((some) => some.length > 0 && some.every(({ state }) => state !== "Online"));
}

/** The nodes that a move changes: of a role with a primary, that of the primary alone. */
export function placesOf(role: GroupView): readonly string[] {
  const primary = role.instances.find(({ isPrimary }) => isPrimary)?.node;
  return typeof primary === "string" ? [primary] : nodesOf(role);
}

function stopOutcome(seen: RoleSeen, nowMs: number): Outcome {
  const { name, state, wantedState, reason } = seen.role;
  if (state === "Offline" || state === "Failed") return done(`${name} is offline`);
  if (wantedState === "Online" && state === "Online") return instead(`${name} is online again: ${reason.text}`);
  return pending(standing(seen, "offline", nowMs));
}

/** Whether a program has only just been started. After a recent failure, a passed check does not shorten the wait. */
function mayBeShortLived({ state, processId, reason, failures, privateProperties }: ResourceView): boolean {
  const { HealthCheckUrl: url, HealthCheckCommand: command } = privateProperties;
  if (state !== "Online" || processId === null || url === undefined) return false;
  const isChecked = (url !== "" || command !== "") && failures.count === 0;
  return reason.forMs < (isChecked ? CHECKED_STEADY_MS : STEADY_MS);
}

/** A replicated role is online while a replica starts, but a command waits for that too. */
function isChanging({ state, instances }: GroupView): boolean {
  return state === "Pending" || instances.some((one) => one.state === "Pending");
}

function isInTransition({ role, resources }: RoleSeen, settled: Settled): boolean {
  const { state, movingTo, reason } = role;
  if (movingTo !== null || isChanging(role) || state === "StateUnknown") return true;
  if (resources.some(mayBeShortLived)) return true;
  const isRestarting = resources.some((one) => one.state === "Online" && one.reason.rule === "restart");
  if (isRestarting && (state === "Online" || resources.every((one) => one.state !== "Failed"))) return true;
  // A move of a role that is offline changes its node alone.
  if (settled === "moved" || state === "Failed" || state === "Online" || reason.rule === "incomplete") return false;
  return !(state === "PartialOnline" && reason.rule === "partial");
}

/** Where a role stands that is not where it was asked to be. */
export function standing({ role, resources }: RoleSeen, wanted: string, nowMs: number): string {
  const { name, movingTo, reason } = role;
  const from = whereIs(role, "no node");
  const what =
    movingTo === null || movingTo === from
      ? `${name} is not ${wanted} yet`
      : `${name} is still moving from ${from} to ${movingTo}`;
  const slow = resources.find((one) => one.state === "OfflinePending" || one.state === "OnlinePending");
  return `${what}: ${slow === undefined ? reason.text : waitingFor(slow, nowMs)}`;
}

/** "it waits for 'db' to stop, at most until 16:02:10". The time is the deadline of the attempt. */
function waitingFor(one: ResourceView, nowMs: number): string {
  const isEnding = one.state === "OfflinePending";
  const own = one.privateProperties;
  const isBusy = (Number(one.properties["StatusInformation"]) & ResourceStatus.Busy) !== 0;
  if (isEnding && isBusy && traitsOf(one.type).runsOnSchedule === true) {
    const interrupt = muster`resource set ${one.name} WaitForRun=0`;
    return `it waits for the run of '${one.name}' to finish. '${interrupt}' interrupts this run and later ones`;
  }
  const limitMs = isEnding
    ? Number(own["StopTimeout"] ?? one.properties["PendingTimeout"])
    : Number(one.properties["PendingTimeout"]) + Number(own["HealthCheckDelay"] ?? 0);
  const untilMs = nowMs - one.reason.forMs + limitMs;
  // A disk is offline only when nothing has it open, however long that takes.
  const isBounded = !isEnding || (one.type !== PHYSICAL_DISK && one.conditions === undefined);
  const bound = isBounded && untilMs > nowMs ? `, at most until ${timeOfDay(untilMs)}` : "";
  return `it waits for '${one.name}' to ${isEnding ? "stop" : "be ready"}${bound}. ${one.reason.text}`;
}

function timeOfDay(wallMs: number): string {
  return new Date(wallMs).toTimeString().slice(0, 8);
}

/** @param moves its role is on its way to another node */
export function resourceOutcome(settled: Settled, one: ResourceView, moves: boolean, nowMs = Date.now()): Outcome {
  const { name, state, reason, wantedState } = one;
  const where = `${name} is ${asText(state)} on ${one.nodes.join(", ") || "no node"}`;
  if (settled === "offline") {
    if (state === "Offline" || state === "Failed") return done(`${name} is offline`);
    return pending(`${name} is not offline yet: ${waitingFor(one, nowMs)}`);
  }
  // An online object with a pending restart is not done yet.
  const isRestarting = reason.rule === "restart";
  if (state === "Online" && !isRestarting && !mayBeShortLived(one)) return done(where);
  if (state === "Failed" && !isRestarting && !moves) return failed(reason.text);
  if (state === "Offline" && wantedState === "Offline") return instead(`${name} is offline: ${reason.text}`);
  const isInProgress = state === "OnlinePending" || state === "OfflinePending";
  return pending(`${name} is not online yet: ${isInProgress ? waitingFor(one, nowMs) : reason.text}`);
}

/** @param left the roles that are still to leave the node, or to come back to it */
export function nodeOutcome(
  settled: Settled,
  node: NodeAnswer,
  left: readonly RoleSeen[],
  nowMs = Date.now(),
): Outcome {
  const { name, state, drainStatus, failbackStatus, groups } = node;
  const rest = left.map((one) => standing(one, "online", nowMs)).join(" ");
  const still = (what: string): string => `${name} ${what}${rest === "" ? "" : `: ${rest}`}`;
  if (settled === "mayStop")
    return node.mayStop || state === "Down"
      ? done(`The service of ${name} can be stopped`)
      : pending(still(`still has ${groups.length === 0 ? "its vote" : list(groups)}`));
  if (settled === "broughtBack") {
    if (failbackStatus === "InProgress") return pending(still("does not have all of its roles back yet"));
    return failbackStatus === "Failed" ? instead(still("hosts roles again, but not all came back")) : done("");
  }
  if (state === "Down") return done(`${name} is down, and takes no roles when it is back`);
  if (drainStatus === "InProgress")
    return pending(still(groups.length === 0 ? "waits for its roles to come online" : `still has ${list(groups)}`));
  if (state === "Up") return instead(`${name} hosts roles again: ${node.reason.text}`);
  if (drainStatus !== "Failed") return done("");
  if (groups.length === 0) return instead(node.reason.text);
  return instead(still(`is paused, but not drained: it still has ${list(groups)}`));
}

export function holdOutcome({ hold }: Pick<ClusterView, "hold">): Outcome {
  if (hold === null || hold.phase === "over") return instead("The hold of the cluster was released");
  return hold.phase === "beginning"
    ? pending("The cluster is not on hold yet: actions in progress must finish first")
    : done("");
}

export function clusterStopOutcome({ stop }: Pick<ClusterView, "stop">): Outcome {
  if (stop === null) return instead("The cluster was started again");
  return stop.running.length === 0 ? done("") : pending(`Not stopped yet: ${list(stop.running)}`);
}

export function clusterStartOutcome(roles: readonly GroupView[]): Outcome {
  const missing = roles
    .filter(
      ({ wantedState, state, reason }) => wantedState === "Online" && state !== "Online" && reason.rule !== "by hand",
    )
    .filter(({ state, reason }) => state !== "PartialOnline" || reason.rule !== "partial");
  const coming = missing.filter(({ state, reason }) => state === "Pending" || reason.rule === "start delay");
  if (coming.length > 0) return pending(`Not online yet: ${list(missing.map(({ name }) => name))}`);
  const waiting = missing.filter(({ reason }) => reason.rule === "start order");
  const stuck = missing.find((role) => !waiting.includes(role));
  if (stuck !== undefined) return instead(`${stuck.name} is ${asText(stuck.state)}: ${stuck.reason.text}`);
  return waiting.length === 0 ? done("") : pending(`Not online yet: ${list(waiting.map(({ name }) => name))}`);
}

function asText(state: string): string {
  const labels: Readonly<Record<string, string>> = {
    PartialOnline: "partly online",
    StateUnknown: "in an unknown state",
  };
  return labels[state] ?? state.toLowerCase();
}
