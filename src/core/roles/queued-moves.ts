import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { lockedResources } from "../context/status-bits.ts";
import { areOrIs, quoted } from "../context/text.ts";
import { ignoreAffinityOn } from "../placement/affinity.ts";
import { bestNode, whyNot } from "../placement/placement.ts";
import { titleOf } from "../state/instances.ts";
import { mustStay } from "../state/locks.ts";
import type { QueuedMove } from "../state/records.ts";
import { resourceWantedOnline } from "../state/wanted.ts";
import { companionsOf, move, restartHere, whyCopyForbidsMove, whyGuestForbidsMove } from "./moving.ts";

/** Moves that wait, and moves that are called off (Windows: moving groups). */

export function queueMove(context: StepContext, group: GroupRecord, queued: QueuedMove): string {
  const waits = whatItWaitsFor(context, group, queued);
  const text = `The move of role '${group.name}' ${waits}.`;
  const next = muster`role cancel ${group.name}`;
  const cause = context.event("OperationBlocked", {
    node: context.group(group.id).owner,
    group: group.name,
    text,
    next,
  });
  context.setGroup(group.id, {
    queuedMove: queued,
    cause,
    reason: context.reason("move queued", `Its move ${waits}.`, next),
  });
  return text;
}

function whatItWaitsFor(context: StepContext, group: GroupRecord, queued: QueuedMove): string {
  const names = lockedOfAll(context, group, queued).map((resource) => resource.name);
  const where = queued.to === null ? "the best node" : context.nodeName(queued.to);
  return `to ${where} waits: ${quoted(names)} ${areOrIs(names)} locked`;
}

/** Covers the role and those that move with it, which would otherwise be separated. */
function lockedOfAll(context: StepContext, group: GroupRecord, { flags }: QueuedMove): ResourceRecord[] {
  return [group, ...companionsOf(context, group, flags)].flatMap((one) => lockedResources(context, one));
}

/** Begins a queued move as soon as nothing is locked; cancels it when no node can take the group. */
export function tryQueuedMove(context: StepContext, group: GroupRecord, queued: QueuedMove): boolean {
  const { owner, cause, reason } = context.group(group.id);
  if ([group, ...companionsOf(context, group, queued.flags)].some((one) => mustStay(context.state, one))) return false;
  if (lockedOfAll(context, group, queued).length > 0) {
    const text = `Its move ${whatItWaitsFor(context, group, queued)}.`;
    if (reason.rule === "move queued" && reason.text !== text)
      context.setGroup(group.id, { reason: { ...reason, text } });
    return false;
  }
  const to =
    queued.to !== null && whyNot(context, group, queued.to, queued.flags) === null
      ? queued.to
      : queued.to === null
        ? bestNode(context, group, owner, queued.flags)
        : null;
  const harm =
    to === null
      ? null
      : (whyCopyForbidsMove(context, group, to, queued.flags) ?? whyGuestForbidsMove(context, group, to, queued.flags));
  if (to === null || to === owner || harm !== null) {
    const problem =
      queued.to === null
        ? "no other node can run it"
        : `${context.nodeName(queued.to)} ${whyNot(context, group, queued.to, queued.flags)}`;
    const why = to === owner ? "it is already there" : (harm ?? problem);
    const text = `The queued move of role '${group.name}' was cancelled: ${why}.`;
    const event = context.event("QueuedMoveGivenUp", {
      node: owner,
      group: group.name,
      text,
      next: muster`why ${group.name}`,
      cause,
    });
    context.setGroup(group.id, { queuedMove: null, cause: event, reason: context.reason("move cancelled", text) });
    return true;
  }
  if (queued.flags.ignoreAffinity === true) ignoreAffinityOn(context, group.id, to);
  move(context, group, {
    to,
    kind: "move",
    why: "an administrator requested it, and the work that had locked it has finished",
    cause,
    flags: queued.flags,
    mayStay: true,
  });
  return true;
}

/** Whether something that is to be online has been stopped, or is about to stop. */
function isInterrupted(context: StepContext, group: GroupRecord): boolean {
  return context.resourcesOf(group.id).some((resource) => {
    const { state } = context.resource(resource.id);
    return resourceWantedOnline(group, resource) && (state === "Offline" || state === "OfflinePending");
  });
}

export function callOff(context: StepContext, group: GroupRecord): string {
  const { owner, movingTo, queuedMove, cause } = context.group(group.id);
  const target = movingTo ?? queuedMove?.to ?? null;
  const move = target === null ? "The move" : `The move to ${context.nodeName(target)}`;
  const where = owner === null ? "where it is" : `on ${context.nodeName(owner)}`;
  const hasBegun = movingTo !== null && isInterrupted(context, group);
  const when = hasBegun ? " after the role had begun to stop" : "";
  const text =
    `${titleOf(context.state, group)} ${hasBegun ? "starts again" : "stays"} ${where}: ` +
    `${move.replace("The", "the")} was cancelled${when}.`;
  const event = context.event(movingTo === null ? "QueuedMoveGivenUp" : "GroupMoving", {
    node: owner,
    group: group.name,
    text,
    cause,
  });
  context.setGroup(group.id, {
    movingTo: null,
    moveKind: null,
    ignoreLocked: false,
    returnTo: null,
    queuedMove: null,
    cause: event,
    reason: context.reason("move cancelled", `${move} was cancelled${when}.`),
  });
  if (movingTo !== null) restartHere(context, group);
  if (owner !== null) context.relieved.add(owner);
  context.touched.add(group.id);
  return text;
}
