import { invalid } from "../../model/errors.ts";
import { NODES_MAX } from "../../model/identifiers.ts";
import { MEMO_LENGTH_MAX } from "../../model/objects.ts";
import { groupProperties, ownPropertyOf } from "../../model/properties.ts";
import { hasMore } from "../context/recording.ts";
import { RECORDS_PER_REQUEST_MAX } from "../state/limits.ts";
import { requireBag, findNode, requireText, withProperty } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { noteOwner } from "../state/unrecorded.ts";
import { followDamage } from "./disks.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { accountFor } from "./on-hold.ts";

export const coreRecordHandlers = {
  "core.record": coreRecord,
} satisfies Partial<Handlers>;

/** Skips objects that have been deleted since: the same command may arrive late or twice. */
function coreRecord({ state }: Configuring, command: CommandOf<"core.record">): Reaction {
  const owners = command.defaultOwners ?? [];
  const quarantines = command.quarantines ?? [];
  const accounted = command.accounted ?? [];
  if (!Array.isArray(accounted) || accounted.length > NODES_MAX)
    throw invalid("accounted", `a list of at most ${NODES_MAX} is required`);
  if (!Array.isArray(owners) || owners.length > RECORDS_PER_REQUEST_MAX)
    throw invalid("defaultOwners", `a list of at most ${RECORDS_PER_REQUEST_MAX} is required`);
  if (!Array.isArray(quarantines) || quarantines.length > NODES_MAX)
    throw invalid("quarantines", `a list of at most ${NODES_MAX} is required`);
  for (const owner of owners)
    if (!Array.isArray(owner) || owner.length !== 2)
      throw invalid("defaultOwners", "pairs of a role and a node are required");
  for (const quarantine of quarantines) requireBag(quarantine, "quarantines");
  for (const { node, untilWallMs } of quarantines) {
    const record = findNode(state, String(node), "quarantines");
    if (untilWallMs !== null && !Number.isSafeInteger(untilWallMs))
      throw invalid("quarantines", "a wall time in milliseconds or null is required");
    state.tables.nodes.put(String(record.id), { ...record, quarantinedUntilWallMs: untilWallMs });
  }
  accountFor(state, accounted);
  recordCopies(state, command.copies ?? []);
  recordMemos(state, command.memos ?? []);
  const logDamage = followDamage(state);
  for (const [id, node] of owners) {
    const group = state.tables.groups.get(requireText(id, "defaultOwners"));
    if (
      group === undefined ||
      !state.tables.nodes.has(String(node)) ||
      ownPropertyOf(groupProperties, group.properties, "DefaultOwner") === node
    )
      continue;
    state.tables.groups.put(id, {
      ...group,
      properties: withProperty(groupProperties, group.properties, "DefaultOwner", node),
    });
  }
  return (context) => {
    logDamage(context);
    const { unrecorded, recording } = state.tables;
    for (const [id, node] of owners) {
      const { owner } = context.group(id);
      const exists = state.tables.groups.has(id);
      // An evicted node cannot be recorded as DefaultOwner. It can still be the owner of a VM that it may be running.
      if (exists && owner !== null && state.tables.nodes.has(String(owner))) noteOwner(context, id, owner);
      // The last owner of a role without an owner has just been recorded. If its row stayed in `unrecorded`, the core
      // would request `core.record` forever.
      else if (!exists || unrecorded.get(id)?.node === node) unrecorded.remove(id);
    }
    for (const { node, untilWallMs } of quarantines) {
      const row = state.tables.quarantines.get(String(node));
      if (row !== undefined && row.untilWallMs === untilWallMs)
        state.tables.quarantines.put(String(node), { ...row, recorded: true });
    }
    if (unrecorded.size > 0 || hasMore(state)) recording.put(ONLY, { atMs: context.now, tries: 0 });
    else recording.remove(ONLY);
    return null;
  };
}

function recordCopies({ tables }: ClusterState, all: NonNullable<CommandOf<"core.record">["copies"]>): void {
  if (!Array.isArray(all) || all.length > NODES_MAX)
    throw invalid("copies", `a list of at most ${NODES_MAX} is required`);
  for (const pair of all) {
    const [node, copies] = Array.isArray(pair) ? pair : [];
    if (!Array.isArray(copies)) throw invalid("copies", "pairs of a node and a list are required");
    for (const copy of copies) {
      requireBag(copy, "copies");
      for (const text of [copy.resource, copy.name]) requireText(text, "copies");
    }
    const found = tables.nodes.get(String(node));
    if (found === undefined) continue;
    const { unmanagedCopies: _, ...record } = found;
    tables.nodes.put(String(node), copies.length === 0 ? record : { ...record, unmanagedCopies: copies });
  }
}

function recordMemos(state: ClusterState, memos: NonNullable<CommandOf<"core.record">["memos"]>): void {
  if (!Array.isArray(memos) || memos.length > RECORDS_PER_REQUEST_MAX)
    throw invalid("memos", `a list of at most ${RECORDS_PER_REQUEST_MAX} is required`);
  for (const memo of memos) {
    const [id, text] = Array.isArray(memo) ? memo : [];
    if (typeof id !== "string" || typeof text !== "string" || text.length > MEMO_LENGTH_MAX)
      throw invalid("memos", `pairs of a resource and a string of at most ${MEMO_LENGTH_MAX} characters are required`);
    if (state.tables.resources.has(id)) state.tables.memos.put(id, { text });
  }
}

/** A deleted resource leaves no memo behind. */
export function forgetMemos({ tables: { resources, memos } }: ClusterState): void {
  for (const id of resources.former.keys()) if (!resources.has(id)) memos.remove(id);
}
