import type { CallName, ClusterEventName } from "../../model/events.ts";
import type { EventId } from "../../model/identifiers.ts";
import type { GroupRecord } from "../../model/objects.ts";
import type { ReasonRule } from "../../model/reasons.ts";
import { titleOf } from "../state/instances.ts";
import type { EventFields, StepContext } from "./context.ts";

/** A role's current activity, without its name: "moves from n1 to n2: an administrator asked for it." */
export interface GroupNews extends Omit<EventFields, "group" | "text"> {
  readonly event: Exclude<ClusterEventName, CallName>;
  readonly rule: ReasonRule;
  readonly what: string;
}

/** Logs what a role does now, and keeps it as the role's reason. The event is the cause of what follows. */
export function logGroupNews(context: StepContext, group: GroupRecord, news: GroupNews): EventId {
  const { event: name, rule, what, ...fields } = news;
  const event = context.event(name, { ...fields, group: group.name, text: `${titleOf(context.state, group)} ${what}` });
  context.setGroup(group.id, { cause: event, reason: context.reason(rule, `It ${what}`) });
  return event;
}
