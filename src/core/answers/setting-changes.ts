import { withoutSecret } from "../../model/alerts/records.ts";
import { kebabCase } from "../../model/commands/field.ts";
import type { Command } from "../../model/commands/index.ts";
import { REALM_SETTINGS } from "../../model/logins/realms.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { commonProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { writeValue } from "../../model/properties/text.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { HIDDEN, hideSealed, hideSecrets } from "../../model/secrets.ts";
import type { SettingChange } from "../../model/status/restart-pending.ts";
import { findNetwork } from "../networks/networks.ts";
import { findAffinityRule } from "../placement/affinity.ts";
import { findFaultDomain } from "../placement/fault-domains.ts";
import { findAlert } from "../state/alerts.ts";
import { findRealm } from "../state/realms.ts";
import { findGroup, findGroupSet, findNode, findResource } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { hasUnsortedValues } from "../state/unsorted-values.ts";
import { updateSettings } from "../state/updates.ts";
import { findUser } from "../state/users.ts";
import { keptProperties } from "./kept-properties.ts";

/** The changes of a `set` command: old and new values as people write them. */

/** The properties that differ between two bags. */
export function propertyChanges(
  table: PropertyTable,
  before: PropertyBag,
  after: PropertyBag,
  isUnsorted = false,
): SettingChange[] {
  return table.flatMap((definition) => {
    const { name } = definition;
    const from = before[name] ?? definition.default;
    const to = after[name] ?? definition.default;
    if (JSON.stringify(from) === JSON.stringify(to)) return [];
    const shown = (value: typeof from): string =>
      writeValue(hideSecrets(table, { [name]: value }, isUnsorted)[name]!, definition);
    return [{ name, from: hideSealed(shown(from)), to: hideSealed(shown(to)) }];
  });
}

interface Settings {
  readonly id: string | number;
  readonly properties?: PropertyBag;
  readonly privateProperties?: PropertyBag;
}

interface Subject {
  readonly name: unknown;
  readonly find: (state: ClusterState, name: unknown) => Settings;
  readonly table?: PropertyTable;
}

function subjectOf(command: Command): Subject | null {
  const { cluster, group, groupSet, network, node, resource } = commonProperties;
  switch (command.verb) {
    case "cluster.set":
    case "quorum.set":
      return { name: null, find: (state) => state.tables.cluster.get(ONLY)!, table: cluster };
    case "update.set":
      return { name: null, find: (state) => ({ id: ONLY, ...updateSettings(state) }), table: commonProperties.update };
    case "group.set":
      return { name: command.group, find: findGroup, table: group };
    case "resource.set":
      return { name: command.resource, find: findResource, table: resource };
    case "node.set":
      return { name: command.node, find: findNode, table: node };
    case "network.set":
      return { name: command.network, find: findNetwork, table: network };
    case "groupset.set":
      return { name: command.set, find: findGroupSet, table: groupSet };
    case "affinity.set":
      return { name: command.rule, find: findAffinityRule };
    case "faultdomain.set":
      return { name: command.domain, find: findFaultDomain };
    case "user.set":
      return { name: command.user, find: findUser };
    case "realm.set":
      return { name: command.realm, find: (state) => ({ id: "", ...findRealm(state, command.realm) }) };
    case "alert.set":
      return { name: command.alert, find: findAlert };
    default:
      return null;
  }
}

/**
 * To be called before a command is carried out.
 *
 * @returns a function that lists the changes of its object in a later state; null if it is no `set`
 */
export function watchSettings(
  state: ClusterState,
  command: Command,
): ((later: ClusterState) => SettingChange[]) | null {
  const subject = subjectOf(command);
  const before = subject && attempt(() => subject.find(state, subject.name));
  if (subject === null || before === null) return null;
  const { table: privateTable } = keptProperties(state, command);
  return (later) => {
    const after = attempt(() => subject.find(later, String(before.id)));
    if (after === null) return [];
    return [
      ...fieldChanges(later, before, after),
      ...propertyChanges(
        subject.table ?? [],
        before.properties ?? {},
        after.properties ?? {},
        hasUnsortedValues(state),
      ),
      ...propertyChanges(
        privateTable,
        before.privateProperties ?? {},
        after.privateProperties ?? {},
        hasUnsortedValues(state),
      ),
    ];
  };
}

/** The command itself reports an object that does not exist. */
function attempt(find: () => Settings): Settings | null {
  try {
    return find();
  } catch {
    return null;
  }
}

/** Fields of records that are not properties, and what stands for them when they are absent. */
const FIELDS: Readonly<Record<string, { readonly label?: string; readonly absent?: string; readonly areIds?: true }>> =
  {
    name: {},
    type: {},
    instances: { absent: "1" },
    preferredOwners: { areIds: true },
    possibleOwners: { areIds: true, absent: "all" },
    startsAfter: { areIds: true },
    groups: { areIds: true, label: "roles" },
    roles: { areIds: true, absent: "all" },
    faultDomain: { areIds: true, label: "site" },
    parent: { areIds: true, label: "in" },
    checkpoints: {},
    addresses: {},
    enabled: {},
    soft: {},
    location: {},
    description: {},
    access: {},
    login: {},
    certificate: {},
    realm: {},
    membersOf: {},
    ...Object.fromEntries(REALM_SETTINGS.map((name) => [name, {}])),
    level: {},
    to: {},
    witness: {},
  };

function fieldChanges(state: ClusterState, before: object, after: object): SettingChange[] {
  return Object.entries(FIELDS).flatMap(([field, { label = kebabCase(field), absent = "", areIds }]) => {
    const [from, to] = [before, after].map((record) => (record as Record<string, unknown>)[field] ?? absent);
    if (field === "witness" ? JSON.stringify(from) === JSON.stringify(to) : String(from) === String(to)) return [];
    const shown = (value: unknown): string => {
      if (value === absent) return absent;
      if (field === "password" || field === "authority") return HIDDEN;
      if (field === "to") return withoutSecret(String(value));
      if (field === "witness") return witnessText(value as WitnessRecord);
      return [value]
        .flat()
        .map((one) => (areIds === true ? nameOf(state, String(one)) : String(one)))
        .join(",");
    };
    return [{ name: label, from: shown(from), to: shown(to) }];
  });
}

function witnessText({ kind, properties }: WitnessRecord): string {
  return [
    kind,
    ...propertyChanges(witnessProperties[kind], {}, properties).map(({ name, to }) => `${name}=${to}`),
  ].join(" ");
}

function nameOf({ tables }: ClusterState, id: string): string {
  return (
    (tables.nodes.get(id) ?? tables.groups.get(id) ?? tables.groupSets.get(id) ?? tables.faultDomains.get(id))?.name ??
    id
  );
}
