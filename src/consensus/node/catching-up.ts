import type { DurableChange } from "../database/contract.ts";
import type { ReplicatedLog } from "../log/log.ts";
import type { LogCopy, LogEntry, RuntimePosition } from "../log/types.ts";
import type { Row, StateMachine } from "./state-machine.ts";

/** Requests and responses between a node that catches up and its peer. */

export type FetchRequest =
  | { readonly what: "log"; readonly epoch: number; readonly after: number; readonly upTo: number }
  | { readonly what: "state"; readonly epoch: number };
export type LogReply = {
  readonly entries: readonly LogEntry[];
  readonly copy: (LogCopy & { readonly rows: readonly Row[] }) | null;
};
export type StateReply = { readonly position: RuntimePosition; readonly applied: number; readonly state: string };

/** The copy from which a peer answers. */
interface Copy {
  readonly log: ReplicatedLog;
  readonly stateMachine: StateMachine<unknown>;
  /** Sequence up to which the machine has the durable entries. */
  readonly applied: number;
}

/** Answers a peer that catches up; null = not now. */
export function answerFetch(copy: Copy, request: FetchRequest): LogReply | StateReply | null {
  // A later epoch may have cut what was asked for.
  if (!copy.log.mayServe(request.epoch)) return null;
  return request.what === "log" ? logFor(copy, request) : stateOf(copy);
}

/** The changes that turn the former rows into the fetched ones. */
export function changesBetween(former: readonly Row[], fetched: readonly Row[]): DurableChange[] {
  const before = new Map(former.map((row) => [`${row.table} ${row.key}`, row]));
  const changes: DurableChange[] = [];
  for (const row of fetched) {
    const known = before.get(`${row.table} ${row.key}`);
    before.delete(`${row.table} ${row.key}`);
    if (known?.value !== row.value) changes.push(row);
  }
  for (const row of before.values()) changes.push({ table: row.table, key: row.key, value: null });
  return changes;
}

function logFor(
  { log, stateMachine, applied }: Copy,
  { after, upTo }: Extract<FetchRequest, { readonly what: "log" }>,
): LogReply {
  const entries = log.readLog(after, upTo);
  if (entries !== null) return { entries, copy: null };
  return {
    entries: log.readLog(applied, upTo) ?? [],
    copy: { upTo: applied, ...log.describeCopy(applied), rows: stateMachine.rows() },
  };
}

function stateOf({ log, stateMachine, applied }: Copy): StateReply | null {
  const position = log.runtime;
  return position === null ? null : { position, applied, state: stateMachine.snapshot() };
}
