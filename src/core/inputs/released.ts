import type { Member, NodeId } from "../../model/identifiers.ts";
import type { ViewInput, ReleasedInput, UnfencedInput, UnreachableInput } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import { lengthsOf } from "../../model/votes.ts";
import type { TakeoverWait } from "../../model/votes.ts";
import type { StepContext } from "../context/context.ts";
import { areOrIs } from "../context/text.ts";
import { freezesWithGate, promisedBy } from "../roles/frozen-programs.ts";
import { orderPendingAgain } from "../roles/orders.ts";
import { tenths } from "../roles/takeover-waits.ts";
import { startsBehindFence } from "../state/disks.ts";
import type { TakeoverWaitRow } from "../state/records.ts";
import { awaitedResets } from "../state/virtual-nodes.ts";
import { vmOf } from "../state/vms.ts";
import { wantsAnything } from "../state/wanted.ts";
import { endClaims } from "../storage/claims.ts";
import { isolationReleased, vmSeenRunning } from "./isolation.ts";
import { noteEndOfIncarnation } from "./on-hold.ts";

/** Takes over the waits that ACTIVE lists for nodes outside the view. This never shortens a running takeover wait. */
export function noteTakeoverWaits(context: StepContext, input: ViewInput): void {
  const { tables } = context.state;
  const present = new Set(input.members.map((member) => member.node));
  for (const wait of input.holds ?? []) addTakeoverWait(context, wait);
  const { holdAbsentMs, holdAbsentPermitMs = holdAbsentMs } = input;
  if (holdAbsentMs !== undefined) {
    const absent = context.state.nodeIds().filter((id) => !present.has(id));
    const permitMs = holdAbsentPermitMs ?? holdAbsentMs;
    for (const id of absent) addTakeoverWait(context, { node: id, incarnation: null, leaseMs: holdAbsentMs, permitMs });
    logRolesWait(context, absent, Math.max(holdAbsentMs, permitMs));
  }
  // A role that was seen running in an earlier epoch may have been given to another node since.
  for (const group of tables.holdFree.keys()) tables.holdFree.remove(group);
}

/** After a cold start no other event explains why nothing starts. */
function logRolesWait(context: StepContext, absent: readonly NodeId[], waitMs: number): void {
  const { state } = context;
  if (absent.length === 0 || waitMs === 0 || !state.tables.groups.keys().some((id) => wantsAnything(state, id))) return;
  const names = absent.map((id) => context.nodeName(id));
  context.event("RolesWaitForAbsentNode", {
    node: absent[0]!,
    text:
      `Roles wait up to ${tenths(waitMs)} s before they start: ${names.join(", ")} ${areOrIs(names)} missing at ` +
      "the start of the cluster, and may still be running them.",
    next: muster`why ${names[0]}`,
  });
}

function addTakeoverWait(context: StepContext, wait: TakeoverWait): void {
  const { node, incarnation, leaseMs, permitMs } = wait;
  const { holds } = context.state.tables;
  const key = `${node}.${incarnation ?? "*"}`;
  const known = holds.get(key);
  const leaseUntilMs = Math.max(known?.leaseUntilMs ?? 0, context.now + leaseMs);
  const permitUntilMs = Math.max(known?.permitUntilMs ?? 0, context.now + permitMs);
  const row = withNext(context, {
    ...known,
    ...promisesOf(context, wait, known),
    node,
    incarnation,
    leaseUntilMs,
    permitUntilMs,
    nextMs: null,
  });
  // A wait that elapsed unnoticed: the roles that wait for it are checked when it is removed.
  if (row.nextMs !== null || known !== undefined) holds.put(key, { ...row, nextMs: row.nextMs ?? context.now });
}

/** Promises are taken over in the first view without their incarnation, which has not changed any owner yet. */
function promisesOf(
  context: StepContext,
  wait: TakeoverWait,
  known: TakeoverWaitRow | undefined,
): Pick<TakeoverWaitRow, "promised" | "freezeUntilMs"> {
  const { node, incarnation } = wait;
  const isJustLost = known === undefined && incarnation !== null && context.node(node).incarnation === incarnation;
  const promised = known?.promised ?? (isJustLost ? promisedBy(context.state, node) : {});
  if (Object.keys(promised).length === 0) return {};
  const { freezeMs, physicalFreezeMs } = lengthsOf(wait);
  const waitMs = freezesWithGate(context.state, node) ? physicalFreezeMs : freezeMs;
  return { promised, freezeUntilMs: Math.max(known?.freezeUntilMs ?? 0, context.now + waitMs) };
}

/** From now on, the promises of the lost incarnation count. */
export function reactToUnreachable(context: StepContext, { lost }: UnreachableInput): void {
  const { holds } = context.state.tables;
  const key = `${lost.node}.${lost.incarnation}`;
  const row = holds.get(key);
  if (row?.promised === undefined) return;
  holds.put(key, { ...row, isUnreachable: true });
  resumeWaitingRoles(context);
}

/**
 * From now on, starts wait until the machine of this lost incarnation has been reset.
 *
 * @param silentMs the part of its takeover waits that has passed before the view
 */
export function beginResetWait(context: StepContext, { node, incarnation }: Member, silentMs: number): void {
  const { holds } = context.state.tables;
  const key = `${node}.${incarnation}`;
  const row = holds.get(key) ?? { node, incarnation, leaseUntilMs: 0, permitUntilMs: 0, nextMs: null };
  const whole = (untilMs: number): number => Math.max(0, untilMs - context.now) + silentMs;
  holds.put(key, { ...row, awaitsReset: { leaseMs: whole(row.leaseUntilMs), permitMs: whole(row.permitUntilMs) } });
}

/** A machine that runs may have just resumed, and its clock has then missed the time that the others have waited. */
export function reactToUnfenced(context: StepContext, { lost, isRunning }: UnfencedInput): void {
  const { holds } = context.state.tables;
  const key = `${lost.node}.${lost.incarnation}`;
  const row = holds.get(key);
  if (row?.awaitsReset === undefined) return;
  if (isRunning) {
    const { promised: _promised, freezeUntilMs: _freezeUntilMs, ...unpromised } = row;
    holds.put(key, unpromised);
    addTakeoverWait(context, { ...lost, ...row.awaitsReset });
  }
  endResetWait(context, lost.node);
}

/** Only the takeover wait remains. @returns whether a reset was awaited */
export function endResetWait(context: StepContext, node: NodeId): boolean {
  const { holds } = context.state.tables;
  const lost = awaitedResets(context.state).find((one) => one.node === node);
  if (lost === undefined) return false;
  const key = `${node}.${lost.incarnation}`;
  const { awaitsReset: _awaitsReset, ...row } = holds.get(key)!;
  holds.put(key, row);
  takeoverWaitDue(context, key);
  return true;
}

function withNext(context: StepContext, row: TakeoverWaitRow): TakeoverWaitRow {
  const ahead = [row.leaseUntilMs, row.freezeUntilMs ?? 0, row.permitUntilMs].filter((at) => at > context.now);
  return { ...row, nextMs: ahead.length === 0 ? null : Math.min(...ahead) };
}

/** A deadline of a takeover wait has passed. */
export function takeoverWaitDue(context: StepContext, key: string): void {
  const { holds } = context.state.tables;
  const row = holds.get(key);
  if (row === undefined) return;
  const next = withNext(context, row);
  if (next.nextMs === null && next.awaitsReset === undefined) holds.remove(key);
  else holds.put(key, next);
  resumeWaitingRoles(context);
}

/**
 * The monitor of a dead service has stopped everything: no role needs to wait for that incarnation, or an earlier one.
 */
export function reactToReleased(context: StepContext, { released }: ReleasedInput): void {
  isolationReleased(context, released);
  noteEndOfIncarnation(context, released.node, released.incarnation);
  endClaims(context, released.node, released);
  cancelTakeoverWaits(
    context,
    released.node,
    (incarnation) => incarnation !== null && incarnation <= released.incarnation,
  );
}

/** A later incarnation that joined has stopped what earlier ones left, and runs nothing itself. */
export function cleanInventory(context: StepContext, node: NodeId, joined: number): void {
  cancelTakeoverWaits(context, node, (incarnation) => incarnation === null || incarnation < joined);
}

function cancelTakeoverWaits(context: StepContext, node: NodeId, ends: (incarnation: number | null) => boolean): void {
  const { holds } = context.state.tables;
  if (holds.size === 0) return;
  let ended = false;
  for (const key of holds.keys()) {
    const row = holds.get(key);
    if (row === undefined || row.node !== node || !ends(row.incarnation)) continue;
    holds.remove(key);
    ended = true;
  }
  if (ended) resumeWaitingRoles(context);
}

function resumeWaitingRoles(context: StepContext): void {
  const { held, holdFree, holds } = context.state.tables;
  for (const group of held.keys()) {
    context.touched.add(group);
    held.remove(group);
    const { owner } = context.group(group);
    if (owner === null) continue;
    for (const resource of context.resourcesOf(group))
      if (context.resource(resource.id).state === "OnlinePending") orderPendingAgain(context, resource, owner);
  }
  if (holds.size === 0) for (const group of holdFree.keys()) holdFree.remove(group);
}

/** A member of this view has a resource online: then none of those that were left out has its role. */
export function seenRunning(context: StepContext, resource: ResourceRecord): void {
  vmSeenRunning(context, resource);
  const { holds, holdFree } = context.state.tables;
  // A resource covered by a fence has started without waiting, so it proves nothing about the rest of its role. Its
  // declaration may have been withdrawn since.
  if (holds.size === 0 || holdFree.has(resource.group) || startsBehindFence(context.state, resource)) return;
  // The source of a migration is online too, while a lost target may have taken over.
  if (vmOf(context.state, resource.group) !== undefined) return;
  holdFree.put(resource.group, { epoch: context.stamp.epoch });
}
