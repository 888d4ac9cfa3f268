import { OWN_KEYS } from "../../model/cluster-backup.ts";
import type { Command, Verb } from "../../model/commands/index.ts";
import { notNow } from "../../model/errors.ts";
import { isCoreRole } from "../../model/roles/core-roles.ts";
import { pairingOf, siteRests, standbyReportOf } from "../state/pairing.ts";
import type { ClusterState } from "../state/state.ts";

/** What a site that does not serve refuses. These throw MusterError. */

/** They would have no effect, or the next refresh would undo them. */
const SERVING: readonly Verb[] = [
  "group.create",
  "group.online",
  "group.restart",
  "resource.online",
  "resource.restart",
  "replica.choose",
  "backupjob.run",
];

/** For the commands of users. The refresh of a standby sends the same ones. */
export function refuseAtRest(state: ClusterState, command: Command): void {
  if (!siteRests(state) || !SERVING.includes(command.verb)) return;
  const { name, group, resource } = command as { name?: unknown; group?: unknown; resource?: unknown };
  const named = state.tables.resources.get(state.resourceIdNamed(String(resource)) ?? "");
  if (isCoreRole(String(name ?? group)) || (named !== undefined && named.atRest !== "offline")) return;
  throw notNow(`This site does not serve: '${pairingOf(state)!.peer!.name}' has the roles.`, "muster standby show");
}

/** The standby would not get keys that are written after the last backup of a switchover. */
export function refuseLateKeys(state: ClusterState, command: Command): void {
  if (command.verb !== "database.batch") return;
  const { operations } = command;
  const { side, attempt } = pairingOf(state) ?? {};
  if (side !== "yielding" || standbyReportOf(state).lastBackupsFor !== attempt) return;
  if (!Array.isArray(operations) || operations.every((one) => String(one?.key).startsWith(OWN_KEYS))) return;
  throw notNow("This site is handing its roles and keys over to the standby.", "muster standby show");
}
