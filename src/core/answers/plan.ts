import { MusterError } from "../../model/errors.ts";
import type { ErrorBody } from "../../model/errors.ts";
import type { DryRun, Hypothesis, Outage, Plan } from "../../model/explanations.ts";
import type { Command } from "../../model/inputs.ts";
import { finish } from "../../model/sliced.ts";
import type { Sliced } from "../../model/sliced.ts";
import { changeText } from "../../model/status/restart-pending.ts";
import { howItMoves } from "../roles/move-method.ts";
import { sortedText } from "../state/order.ts";
import type { ClusterState } from "../state/state.ts";
import { nodeName } from "./describe.ts";
import { failoverNotes } from "./failover-time.ts";
import { longestOutages } from "./fault-outages.ts";
import { rolesHeldBy } from "./held-roles.ts";
import { keptDefaultsNotes } from "./kept-defaults.ts";
import { Rehearsal } from "./rehearsal.ts";
import { watchSettings } from "./setting-changes.ts";

/** More would take too long to send. */
const PLAN_EVENTS_MAX = 10_000;

/**
 * "What if?": runs the state machine on a fork. Every order is assumed to succeed, and time advances until the state
 * settles.
 */
export function whatIf(state: ClusterState, steps: readonly Hypothesis[], check?: Check): Plan {
  return finish(whatIfSliced(state, steps, check));
}

/** {@link whatIf} for a service. It answers for the state as it is at this call. */
export function whatIfSliced(live: ClusterState, steps: readonly Hypothesis[], check?: Check): Sliced<Plan> {
  const state = frozen(live);
  return (function* () {
    const commands = steps.flatMap((step) => (step.what === "command" ? [step.command] : []));
    const outages: Outage[][] = [];
    const rehearsal = yield* rehearsed(state, steps, check, outages);
    const whole = { ...withSettings(state, rehearsal, commands), outages: longestOutages(outages.flat()) };
    const plan = commands.length === steps.length ? withMethods(state, rehearsal.after, whole) : whole;
    return yield* withAnyway(state, { ...plan, notes: [...plan.notes, ...failoverNotes(state, steps, plan)] });
  })();
}

/** Sees each command with the state that the steps before it have left. @throws MusterError to refuse it */
type Check = (state: ClusterState, command: Command) => void;

/** The plan, and the state at its end. */
export function rehearse(
  state: ClusterState,
  steps: readonly Hypothesis[],
  check?: Check,
): { readonly plan: Plan; readonly after: ClusterState } {
  const rehearsal = finish(rehearsed(state, steps, check));
  return { plan: rehearsal.plan(), after: rehearsal.after };
}

/** The plan of a command, or the reason for its refusal. Nothing is changed. */
export function dryRun(state: ClusterState, command: Command, before: readonly Command[] = []): DryRun {
  return finish(dryRunSliced(state, command, before));
}

/** {@link dryRun} for a service. It answers for the state as it is at this call. */
export function dryRunSliced(live: ClusterState, command: Command, before: readonly Command[] = []): Sliced<DryRun> {
  const state = frozen(live);
  return (function* () {
    const rehearsal = new Rehearsal(state);
    for (const one of [...before, command]) {
      const error = rehearsal.assume({ what: "command", command: one });
      if (error !== null) return { plan: null, error };
    }
    yield* rehearsal.settle();
    const plan = withMethods(state, rehearsal.after, withSettings(state, rehearsal, [command]));
    const kept = command.verb === "cluster.upgrade" ? keptDefaultsNotes(rehearsal.after) : [];
    return { plan: yield* withAnyway(state, { ...plan, notes: [...plan.notes, ...kept] }), error: null };
  })();
}

/** Why a command would be refused at once; null = it would not. Costs one step. */
export function refusalOf(state: ClusterState, command: Command): ErrorBody | null {
  return new Rehearsal(state).assume({ what: "command", command });
}

/**
 * Names of the roles that a command would start, stop, move or keep from moving, directly or as a consequence.
 *
 * @throws MusterError the refusal of the command
 */
export function rolesTouchedSliced(live: ClusterState, command: Command): Sliced<string[]> {
  const state = frozen(live);
  return (function* () {
    const withIt = (yield* rehearsed(state, [{ what: "command", command }])).actions;
    const without = (yield* leftAlone(state)).actions;
    const roles = new Set([...withIt.keys(), ...without.keys()]);
    const changed = [...roles].filter((role) => withIt.get(role) !== without.get(role));
    return sortedText([...new Set([...changed, ...rolesHeldBy(state, command)])]);
  })();
}

/** The live state changes while a sliced computation pauses. */
function frozen(live: ClusterState): ClusterState {
  const state = live.fork(true);
  state.sight = live.sight;
  state.lookedAtMs = live.lookedAtMs;
  state.failoverWaits = live.failoverWaits;
  return state;
}

/** @param outages receives those of each step */
function* rehearsed(
  state: ClusterState,
  steps: readonly Hypothesis[],
  check?: Check,
  outages?: Outage[][],
): Sliced<Rehearsal> {
  const rehearsal = new Rehearsal(state);
  for (const hypothesis of steps) {
    yield;
    if (hypothesis.what === "command") check?.(rehearsal.after, hypothesis.command);
    const before = outages === undefined || hypothesis.what === "command" ? null : rehearsal.after.fork(true);
    const error = rehearsal.assume(hypothesis);
    if (error !== null) throw MusterError.fromBody(error);
    yield* rehearsal.settle();
    if (before === null) continue;
    before.failoverWaits = state.failoverWaits;
    outages?.push(rehearsal.outages(before));
  }
  return rehearsal;
}

function* leftAlone(state: ClusterState): Sliced<Rehearsal> {
  const rehearsal = new Rehearsal(state);
  yield* rehearsal.settle();
  return rehearsal;
}

/** The plan, with the old and new values if it is about one `set`. */
function withSettings(before: ClusterState, rehearsal: Rehearsal, commands: readonly Command[]): Plan {
  const plan = rehearsal.plan();
  const changes = commands.length === 1 ? (watchSettings(before, commands[0]!)?.(rehearsal.after) ?? []) : [];
  return changes.length === 0 ? plan : { ...plan, notes: [...plan.notes, `${changes.map(changeText).join("; ")}.`] };
}

/** The plan of commands, with how each running role moves. */
function withMethods(before: ClusterState, after: ClusterState, plan: Plan): Plan {
  const ids = new Map(before.nodeIds().map((id) => [nodeName(before, id), id]));
  const moves = plan.moves.map((move) => {
    const group = before.tables.groups.get(before.groupIdNamed(move.group) ?? "");
    const to = ids.get(move.to ?? "");
    if (group === undefined || to === undefined || move.from === null) return move;
    const gentlest = howItMoves(before, group, to);
    const taken = after.tables.groupRuntime.get(group.id)?.migration ?? "live";
    const method = gentlest?.kind === taken ? gentlest : howItMoves(before, group, to, taken);
    return method === null ? move : { ...move, how: method.text };
  });
  return { ...plan, moves };
}

/** The plan as it is shown. */
function* withAnyway(state: ClusterState, whole: Plan): Sliced<Plan> {
  const plan = whole.stopped || whole.groups.length === 0 ? whole : markAnyway(whole, (yield* leftAlone(state)).plan());
  if (plan.events.length <= PLAN_EVENTS_MAX) return plan;
  const notes = [...plan.notes, `Only the first ${PLAN_EVENTS_MAX} of ${plan.events.length} events are listed.`];
  return { ...plan, events: plan.events.slice(0, PLAN_EVENTS_MAX), notes };
}

/** Marks the roles to which the same would happen, at the same times, without any intervention. */
function markAnyway(plan: Plan, untouched: Plan): Plan {
  const anyway = new Set(storiesOf(untouched));
  if (anyway.size === 0) return plan;
  const stories = storiesOf(plan);
  const groups = plan.groups.map((one, at) => (anyway.has(stories[at]!) ? { ...one, isAnyway: true } : one));
  const due = new Set(groups.flatMap(({ group, isAnyway }) => (isAnyway === true ? [group] : [])));
  return { ...plan, groups, outages: plan.outages.filter(({ group, waitMs }) => waitMs === null || !due.has(group)) };
}

function storiesOf({ groups, events }: Plan): string[] {
  const byGroup = Map.groupBy(events, ({ group }) => group);
  return groups.map((one) =>
    JSON.stringify([one, byGroup.get(one.group)?.map(({ code, wallTimeMs }) => [code, wallTimeMs])]),
  );
}
