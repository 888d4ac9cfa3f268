import type { GroupId } from "../../model/identifiers.ts";
import type { DueInput } from "../../model/inputs.ts";
import type { StepContext } from "../context/context.ts";
import { recordWhenDue } from "../context/recording.ts";
import { quarantineOver } from "../nodes/quarantine.ts";
import { failBackDue } from "../roles/failback.ts";
import { leaveMissingAdapter } from "../roles/failed-adapter.ts";
import { attemptDue } from "../roles/failure.ts";
import { endOwnerWait } from "../roles/owner-wait.ts";
import { rebalancingDue } from "../roles/rebalancing.ts";
import type { DeadlineKind } from "../state/deadlines.ts";
import { ONLY } from "../state/state.ts";
import { interfaceSettled } from "./connectivity.ts";
import { isolationDue } from "./isolation.ts";
import { holdEndDue } from "./on-hold.ts";
import { takeoverWaitDue } from "./released.ts";
import { openWhenAllReported } from "./view.ts";

/** The handler for each kind of deadline. */
const reactions: Readonly<Record<DeadlineKind, (context: StepContext, id: string) => void>> = {
  balancing: rebalancingDue,
  failback: failBackDue,
  group: checkGroup,
  hold: takeoverWaitDue,
  holdEnd: holdEndDue,
  interface: interfaceSettled,
  isolation: isolationDue,
  owner: ownerWaitDue,
  quarantine: (context, id) => quarantineOver(context, Number(id)),
  resource: attemptDue,
  view: openWhenAllReported,
};

/** A deadline of the state has passed, perhaps several. */
export function reactToDue(context: StepContext, input: DueInput): void {
  noteLocalTime(context, input.utcOffsetMinutes);
  recordWhenDue(context);
  for (const { kind, id } of context.state.dueDeadlines(context.now)) reactions[kind](context, id);
}

/** Clear the deadline; the group sets it again if needed. A deadline left in the past would be the next one forever. */
function checkGroup(context: StepContext, id: GroupId): void {
  context.setGroup(id, { lookAtMs: null });
  const group = context.state.tables.groups.get(id);
  if (group !== undefined) leaveMissingAdapter(context, group);
  // A drain counts a role with this deadline as coming up.
  for (const node of context.state.nodeIds())
    if (context.node(node).drainAwaits?.includes(id)) context.relieved.add(node);
  context.touched.add(id);
}

function ownerWaitDue(context: StepContext, id: GroupId): void {
  endOwnerWait(context, id);
  context.touched.add(id);
}

/**
 * Hours of the day (failback windows) are the orderer's local time. Only it can know: time zones change with laws and
 * seasons. So its offset comes with each deadline it stamps, and is the same for every node that handles the entry.
 */
function noteLocalTime(context: StepContext, utcOffsetMinutes: number | undefined): void {
  const { localTime } = context.state.tables;
  if (utcOffsetMinutes === undefined || localTime.get(ONLY)?.utcOffsetMinutes === utcOffsetMinutes) return;
  localTime.put(ONLY, { utcOffsetMinutes });
}
