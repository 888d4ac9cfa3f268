import type { ClusterBackup } from "../../model/cluster-backup.ts";
import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import { replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { SECRET_MARK } from "../../model/secrets.ts";
import { isIsolatedSetting, NO_SUBSCRIPTIONS, settingsOfCopy } from "../backups/copy-isolation.ts";
import { described } from "../backups/replacements.ts";
import { databaseServerOf } from "../backups/sources.ts";
import { describeDocument } from "../documents/document.ts";
import { mapValues } from "../documents/values.ts";
import { withoutResources } from "../new-roles/restored.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * A restored cluster may be a rehearsal. Until it adopts the backups of its original, it is a _stranger_, and lacks
 * everything that would act for that (docs/proofs/backups.md, "A stranger").
 */

/** The command line of a server takes precedence over its files. */
const ISOLATION = {
  postgresql: ` -c archive_mode=off -c ${NO_SUBSCRIPTIONS}`,
  mariadb: " --skip-slave-start --loose-wsrep-on=OFF",
} as const;

/** PostgreSQL's default. A restore removes no setting, so this must replace the stranger's. */
const SUBSCRIPTIONS = "max_logical_replication_workers=4";

const isTask = ({ type }: ResourceDocument): boolean => traitsOf(type).runsOnSchedule === true;
const isMember = ({ type }: ResourceDocument): boolean => replicationPartOf(type) === "member";
const settingsOf = (values: PropertyBag = {}): readonly string[] => (values["Settings"] ?? []) as readonly string[];

export function roleOfStranger(role: RoleDocument): RoleDocument {
  const resources = mapValues(withoutResources(role.resources ?? {}, isTask), (resource) => {
    const { properties = {} } = resource;
    const server = databaseServerOf(described(resource));
    if (server === null) return resource;
    const changed = (more: PropertyBag): ResourceDocument => ({ ...resource, properties: { ...properties, ...more } });
    if (isMember(resource)) return changed({ Settings: settingsOfCopy(settingsOf(properties)) });
    const { CommandLine: line } = properties;
    return line === undefined ? resource : changed({ CommandLine: `${line}${ISOLATION[server]}` });
  });
  return { ...role, resources };
}

export function backupOfStranger(state: ClusterState, { backups: _later, ...saved }: ClusterBackup): ClusterBackup {
  const { name, alerts } = describeDocument(state, true);
  const roles = mapValues(saved.document.roles ?? {}, roleOfStranger);
  return { ...saved, document: { ...saved.document, name, alerts: alerts ?? {}, roles } };
}

/**
 * The present configuration with what the stranger lacked.
 *
 * @param saved under the present names
 * @param open decrypts a secret
 */
export function backupOfSuccessor(state: ClusterState, saved: ClusterBackup, open: (text: string) => string) {
  const present = describeDocument(state, true);
  const roles = mapValues(present.roles ?? {}, (role, name): RoleDocument => {
    const before = saved.document.roles?.[name]?.resources;
    if (before === undefined) return role;
    const isMissing = ([task, one]: [string, ResourceDocument]) =>
      isTask(one) && state.resourceIdNamed(task) === undefined;
    const own = mapValues(role.resources ?? {}, (resource) => withoutIsolation(resource, before, open));
    return { ...role, resources: { ...own, ...Object.fromEntries(Object.entries(before).filter(isMissing)) } };
  });
  const { name, alerts } = saved.document;
  const document = { ...present, name, roles, alerts: { ...alerts, ...present.alerts } };
  return { document, database: {}, ...(saved.backups && { backups: saved.backups }) };
}

function withoutIsolation(
  resource: ResourceDocument,
  saved: NonNullable<RoleDocument["resources"]>,
  open: (text: string) => string,
): ResourceDocument {
  const { properties = {} } = resource;
  const server = databaseServerOf(described(resource));
  if (server === null) return resource;
  if (isMember(resource)) {
    const own = settingsOf(properties).filter((line) => line !== NO_SUBSCRIPTIONS);
    const nameOf = (line: string): string => line.split("=")[0]!.trim().toLowerCase();
    const isWithheld = (line: string): boolean =>
      isIsolatedSetting(line) && !own.some((one) => nameOf(one) === nameOf(line));
    const original = settingsOf(Object.values(saved).find(isMember)?.properties);
    const hasOwnValue = original.some((line) => nameOf(line) === nameOf(SUBSCRIPTIONS));
    const Settings = [...own, ...[...original, ...(hasOwnValue ? [] : [SUBSCRIPTIONS])].filter(isWithheld)];
    return { ...resource, properties: { ...properties, Settings } };
  }
  const stored = String(properties["CommandLine"] ?? "");
  const text = open(stored);
  if (!text.includes(ISOLATION[server])) return resource;
  const CommandLine = (text === stored ? "" : SECRET_MARK) + text.replace(ISOLATION[server], "");
  return { ...resource, properties: { ...properties, CommandLine } };
}
