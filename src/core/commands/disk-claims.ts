import { invalid } from "../../model/errors.ts";
import type { StepContext } from "../context/context.ts";
import { originalId } from "../state/instances.ts";
import { claimedRole, requiresFencing } from "../state/role-claims.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { touchUnfencedRoles } from "../storage/claims.ts";
import { awaitedRecord, stopAwaiting } from "../storage/lost-claims.ts";
import { forgetPromisesOf, notePromise } from "../storage/watchdogs.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/** Commands that affect when a disk without a fence may start: absent nodes, and watchdogs. */
export const diskClaimsHandlers = {
  "disk.await": awaitNodes,
  "disk.promise": promiseWatchdog,
} satisfies Partial<Handlers>;

const NAMES_MAX = 256;

function awaitNodes({ state }: Configuring, { nodes, returned = [], lineage }: CommandOf<"disk.await">): Reaction {
  const record = awaitedRecord(state);
  const names = [...new Set([...record.names, ...requireNames(nodes, "nodes")])];
  if (lineage !== undefined && !Number.isSafeInteger(lineage)) throw invalid("lineage", "a whole number is required");
  // A repeated request must not bring back a node that was declared off in between.
  if (lineage === undefined || lineage > record.lineage)
    state.tables.awaitedNodes.put(ONLY, { lineage: lineage ?? record.lineage, names: requireNames(names, "nodes") });
  stopAwaiting(state, requireNames(returned, "returned"));
  return (context) => {
    touchUnfencedRoles(context);
    return null;
  };
}

function requireNames(value: unknown, field: string): readonly string[] {
  const isName = (one: unknown): boolean => typeof one === "string" && one !== "" && one.length <= 255;
  if (Array.isArray(value) && value.length <= NAMES_MAX && value.every(isName)) return value as readonly string[];
  throw invalid(field, `a list of at most ${NAMES_MAX} names of nodes is required`);
}

function promiseWatchdog(_configuring: Configuring, command: CommandOf<"disk.promise">): Reaction {
  if (!Number.isSafeInteger(command.timeoutMs)) throw invalid("timeoutMs", "a whole number is required");
  return (context) => {
    notePromise(context, command);
    return null;
  };
}

/**
 * After every command. A role that no longer requires fencing gives up its claim, or a later setting would find a stale
 * holder. The claim of a removed instance is kept while its role exists, because the instance can be added again.
 */
export function followRoleClaims(state: ClusterState): (context: StepContext) => void {
  const { disks, endedClaims, groups } = state.tables;
  const dropped = [...groups.former].filter(
    ([id, before]) => requiresFencing(before) && !requiresFencing(groups.get(id)),
  );
  const deleted = [...groups.former.keys()].filter((id) => originalId(id) === id && !groups.has(id));
  const removed: string[] = [];
  for (const id of dropped.length + deleted.length === 0 ? [] : disks.keys()) {
    const group = claimedRole(id);
    if (group === null) continue;
    const role = groups.get(originalId(group));
    const record = disks.get(id)!;
    if (role === undefined) removed.push(id);
    else if (!requiresFencing(role) && record.holder !== null) disks.put(id, { ...record, holder: null });
  }
  for (const id of removed) disks.remove(id);
  return () => removed.forEach((id) => endedClaims.remove(id));
}

/** After every command. A node stops its watchdog when it is given another one, and promises again if it can. */
export function followWatchdogs({ tables: { nodes } }: ClusterState): (context: StepContext) => void {
  const changed = [...nodes.former]
    .filter(([key, before]) => before?.properties["Watchdog"] !== nodes.get(key)?.properties["Watchdog"])
    .map(([key]) => Number(key));
  return (context) => changed.forEach((node) => forgetPromisesOf(context, node));
}
