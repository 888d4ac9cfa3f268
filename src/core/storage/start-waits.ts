import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import type { StepContext } from "../context/context.ts";
import { titleOf } from "../state/instances.ts";

/** Why a role waits for its storage. */
export interface StartWait {
  /** Whole sentences. */
  readonly text: string;
  readonly command: string;
  /** For so long, the wait is expected to finish by itself. 0 = it needs a person. */
  readonly patienceMs: number;
}

/** Makes the wait the reason of the resource, and logs it. @param alarm the event when the patience is over */
export function logStartWait(
  context: StepContext,
  group: GroupRecord,
  resource: ResourceRecord,
  wait: StartWait,
  alarm: "GroupBlocked" | "GroupAwaitsDisk",
): void {
  const isNew = context.resource(resource.id).reason.text !== wait.text;
  if (isNew) context.setResource(resource.id, { reason: context.reason("waits", wait.text, wait.command) });
  const { owner, cause, hasCalled, lookAtMs: checkAtMs } = context.group(group.id);
  const callAtMs = context.resource(resource.id).reason.sinceMs + wait.patienceMs;
  const calls = context.now >= callAtMs;
  if (!calls && callAtMs < (checkAtMs ?? Number.POSITIVE_INFINITY)) context.setGroup(group.id, { lookAtMs: callAtMs });
  if (!isNew && (!calls || hasCalled === true)) return;
  context.setGroup(group.id, { hasCalled: calls });
  const text = `${titleOf(context.state, group)} waits. ${wait.text}`;
  context.event(calls ? alarm : "GroupWaiting", {
    node: owner,
    group: group.name,
    text,
    next: wait.command,
    cause,
  });
}
