import { mailSettingsOf } from "../../model/alerts/mail.ts";
import type { MailSettings } from "../../model/alerts/mail.ts";
import { sourceOf } from "../../model/alerts/records.ts";
import type { AlertRecord } from "../../model/alerts/records.ts";
import { MusterError } from "../../model/errors.ts";
import { EVENT_LEVELS } from "../../model/event-levels.ts";
import type { ClusterEvent } from "../../model/events.ts";
import { compareOrdinalIds } from "../../model/identifiers.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { foldName } from "./order.ts";
import { requireText } from "./resolve.ts";
import { ONLY } from "./state.ts";
import type { ClusterState } from "./state.ts";

/** Where events are sent, which of them, and by whom. */

/** In the order in which they were made. */
export function allAlerts(state: ClusterState): AlertRecord[] {
  return state.tables.alerts.keys().map((id) => state.tables.alerts.get(id)!);
}

/** By name or id. @throws MusterError MUSTER_ALERT_NOT_FOUND */
export function findAlert(state: ClusterState, name: unknown, field = "alert"): AlertRecord {
  const text = requireText(name, field);
  const found = allAlerts(state).find((one) => foldName(one.name) === foldName(text)) ?? state.tables.alerts.get(text);
  if (found === undefined) throw new MusterError("MUSTER_ALERT_NOT_FOUND", { field, name: text });
  return found;
}

/**
 * The node that sends the events of the log: the member whose service has run longest. So a returning node never takes
 * over from another.
 */
export function alertingNode(state: ClusterState): NodeId | null {
  const members = state.tables.view.get(ONLY)?.members ?? [];
  const [first = null] = [...members].sort(
    (left, right) => left.incarnation - right.incarnation || left.node - right.node,
  );
  return first === null ? null : first.node;
}

/**
 * What was sent last, by its source. A note about an epoch that is still to come is from another log, from which this
 * configuration was copied: by it, nothing would ever be sent.
 */
export function lastSent({ sent }: Pick<AlertRecord, "sent">, epoch: number): AlertRecord["sent"] {
  const { log, ...own } = sent;
  return log === undefined || Number(log.split(".")[0]) > epoch ? own : sent;
}

/** All of them, with what was sent of the log that the cluster has now. */
export function alertsNow(state: ClusterState): AlertRecord[] {
  const epoch = state.tables.view.get(ONLY)?.epoch ?? 0;
  return allAlerts(state).map((alert) => ({ ...alert, sent: lastSent(alert, epoch) }));
}

/** Whether an event is still to be sent there, by any node. @param alert as {@link alertsNow} has it */
export function isAwaited({ level, sinceWallMs, sent }: AlertRecord, event: ClusterEvent): boolean {
  if (EVENT_LEVELS.indexOf(event.level) > EVENT_LEVELS.indexOf(level)) return false;
  const last = sent[sourceOf(event.id)];
  return last === undefined ? event.wallTimeMs >= sinceWallMs : compareOrdinalIds(event.id, last) > 0;
}

/** The SMTP server of the cluster. Its password is encrypted. */
export function mailSettings(state: ClusterState): MailSettings {
  return mailSettingsOf(state.tables.cluster.get(ONLY)!.properties);
}
