import { MusterError, notNow } from "../../model/errors.ts";
import type { MoveFlags } from "../../model/inputs.ts";
import type { GroupRecord } from "../../model/objects.ts";
import { groupProperties, numberPropertyOf } from "../../model/properties.ts";
import type { StepContext } from "../context/context.ts";
import { lockedResources } from "../context/status-bits.ts";
import { quoted } from "../context/text.ts";
import { ignoreAffinityOn } from "../placement/affinity.ts";
import { whyCompanionStays, whyLocked } from "../placement/locks.ts";
import { bestNode, whyNot, whyNowhere } from "../placement/placement.ts";
import { remarkOnScore } from "../roles/election.ts";
import { forgetFailback } from "../roles/failback.ts";
import { whyFollowerStays } from "../roles/following.ts";
import { companionsOf, move, whyCopyForbidsMove } from "../roles/moving.ts";
import { callOff, queueMove } from "../roles/queued-moves.ts";
import { titleOf } from "../state/instances.ts";
import { unheardOwner } from "../state/on-hold.ts";
import { whySlotsForbidMove } from "../state/replicas.ts";
import { findGroup, findNode } from "../state/resolve.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { refuseMigration } from "./migrations.ts";
import { refuseUnheardOwner } from "./refuse-on-hold.ts";

export const movesHandlers = {
  "group.move": moveGroup,
  "group.cancel": cancelMove,
} satisfies Partial<Handlers>;

/**
 * Requested moves (Windows: moving groups). A move is an event: it changes nothing durable and leaves no rule behind.
 */
function moveGroup({ state }: Configuring, command: CommandOf<"group.move">): Reaction {
  const group = findGroup(state, command.group);
  if (command.node !== undefined) findNode(state, command.node);
  if (numberPropertyOf(groupProperties, group.properties, "LockedFromMoving") === 1)
    throw new MusterError("MUSTER_GROUP_LOCKED", { field: "group", name: group.name });
  return (context) => moveAsAsked(context, group, command.node, moveFlagsOf(command));
}

/** The flags given in a command that moves a group. */
export function moveFlagsOf(command: MoveFlags): MoveFlags {
  const { ignoreLocked, returnToSource, queue, highPriorityStart, ignoreAffinity, loseSlots } = command;
  const flags = { ignoreLocked, returnToSource, queue, highPriorityStart, ignoreAffinity, loseSlots };
  const given = Object.fromEntries(Object.entries(flags).filter(([, value]) => value === true));
  return command.migration === undefined ? given : { ...given, migration: command.migration };
}

/** @throws MusterError when the group cannot go there, or is locked and the move is not to be queued */
export function moveAsAsked(
  context: StepContext,
  group: GroupRecord,
  node: string | undefined,
  flags: MoveFlags,
): string | null {
  const { owner, movingTo } = context.group(group.id);
  const requested = node === undefined ? null : findNode(context.state, node);
  if (requested !== null && requested.id === owner) return alreadyThere(context, group, requested.name, flags);
  if (requested !== null && requested.id === movingTo)
    return `${titleOf(context.state, group)} is already moving to ${requested.name}.`;
  refuseUnheardOwner(context.state, group, unheardOwner(context.state, group.id));
  if (requested !== null) {
    const problem = whyNot(context, group, requested.id, flags);
    if (problem !== null)
      throw new MusterError("MUSTER_NODE_NOT_AVAILABLE", {
        field: "node",
        node: requested.name,
        group: group.name,
        reason: `${requested.name} ${problem}`,
      });
  }
  const to = requested?.id ?? bestNode(context, group, owner, flags);
  if (to === null)
    throw new MusterError("MUSTER_NO_NODE_AVAILABLE", { group: group.name, reason: whyNowhere(context, group, owner) });
  const copy = whyCopyForbidsMove(context, group, to, flags);
  if (copy !== null) throw new MusterError("MUSTER_UNMANAGED_COPY", { group: group.name, reason: copy });
  refuseMigration(context, group, to, flags);
  const slots = flags.loseSlots === true ? null : whySlotsForbidMove(context.state, group, to);
  if (slots !== null)
    throw notNow(`${titleOf(context.state, group)} stays, because ${slots}.`, "To move it anyway, add --lose-slots.");
  const [locked] = flags.ignoreLocked === true ? [] : lockedResources(context, group);
  if (locked !== undefined && flags.queue !== true)
    throw new MusterError("MUSTER_RESOURCE_LOCKED", { name: locked.name });
  if (locked !== undefined) return queueMove(context, group, { to: requested?.id ?? null, flags });
  const companions = companionsOf(context, group, flags);
  const held =
    flags.ignoreLocked === true
      ? null
      : (whyCompanionStays(context, companions) ??
        (flags.ignoreAffinity === true ? null : whyFollowerStays(context, group, whyLocked)));
  if (held !== null)
    throw new MusterError("MUSTER_NODE_NOT_AVAILABLE", {
      field: "node",
      node: context.nodeName(to),
      group: group.name,
      reason: held,
    });
  if (flags.ignoreAffinity === true) ignoreAffinityOn(context, group.id, to);
  const others = move(context, group, { to, kind: "move", why: "an administrator requested it", flags, mayStay: true });
  for (const { id } of [group, ...companions, ...others]) forgetFailback(context, id);
  if (others.length === 0) return remarkOnScore(context, group, to);
  const names = quoted(others.map(({ name }) => name));
  return `${names} must stay with '${group.name}' and ${others.length === 1 ? "moves" : "move"} too.`;
}

function alreadyThere(context: StepContext, group: GroupRecord, node: string, flags: MoveFlags): string {
  const { movingTo, queuedMove, startGate } = context.group(group.id);
  if (movingTo !== null || queuedMove !== null) return callOff(context, group);
  if (flags.highPriorityStart === true && startGate !== "open") {
    context.setGroup(group.id, {
      startGate: "open",
      gateSinceMs: null,
      lookAtMs: null,
      waitsFor: [],
      startedAtMs: context.now,
      reason: context.reason("asked online", "An administrator started it ahead of its turn."),
    });
    context.touched.add(group.id);
    return `Role '${group.name}' is already on ${node} and now starts ahead of its turn.`;
  }
  return `${titleOf(context.state, group)} is already on ${node}.`;
}

/** Cancels a move that is queued or under way: the group stays, or comes back up, where it is. */
function cancelMove({ state }: Configuring, command: CommandOf<"group.cancel">): Reaction {
  const group = findGroup(state, command.group);
  return (context) => {
    const { owner, movingTo, queuedMove } = context.group(group.id);
    if (movingTo === null && queuedMove === null)
      throw new MusterError("MUSTER_NOTHING_TO_CANCEL", {
        field: "group",
        name: group.name,
        node: owner === null ? "no node" : context.nodeName(owner),
      });
    return callOff(context, group);
  };
}
