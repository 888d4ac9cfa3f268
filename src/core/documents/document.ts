import { OF_THE_MOMENT } from "../../model/cluster-document.ts";
import type {
  AlertDocument,
  ByName,
  ClusterDocument,
  OrderDocument,
  ResourceDocument,
  RoleDocument,
  RuleDocument,
  SiteDocument,
  UserDocument,
} from "../../model/cluster-document.ts";
import type { GroupId, NodeId } from "../../model/identifiers.ts";
import type { SecondFactorDocument } from "../../model/logins/second-factors.ts";
import type { GroupRecord, ResourceRecord } from "../../model/objects.ts";
import {
  clusterProperties,
  groupProperties,
  groupSetProperties,
  networkProperties,
  nodeProperties,
  resourceProperties,
} from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { witnessProperties } from "../../model/properties/witness.ts";
import { describeAlerts } from "../answers/alerts.ts";
import { nameOfProvider, nodeName } from "../answers/describe.ts";
import { describeRealms } from "../answers/realms.ts";
import { keptAdmissions } from "../networks/forwarding.ts";
import { allAlerts } from "../state/alerts.ts";
import { printDependency } from "../state/dependency.ts";
import { initialValuesOf } from "../state/file-servers.ts";
import { isOfPrimary, primaryOf } from "../state/instances.ts";
import { compareText } from "../state/order.ts";
import { findType } from "../state/resolve.ts";
import { allSecondFactors, nameOfOwner } from "../state/second-factors.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { secretTableOf, shownValues } from "../state/unsorted-values.ts";
import { updateSettings } from "../state/updates.ts";
import { groupWantedOnline, isSetToOnline } from "../state/wanted.ts";

/** The configuration as a document; see the model for what is in it. */

/** The document form of a property bag that may hold secrets. */
type Show = (table: PropertyTable, bag: PropertyBag) => PropertyBag;

const asKept: Show = (_table, bag) => bag;

function asShown(state: ClusterState): Show {
  return (table, values) => shownValues(state, table, values);
}

/** @param isWhole for a backup: with secrets, encrypted as they are kept */
export function describeDocument(state: ClusterState, isWhole = false): ClusterDocument {
  const show = isWhole ? asKept : asShown(state);
  const cluster = state.tables.cluster.get(ONLY)!;
  const { witness = null } = cluster;
  const updates = updateSettings(state).properties;
  return {
    name: cluster.name,
    ...bag(clusterProperties, show(clusterProperties, cluster.properties)),
    ...(witness === null
      ? {}
      : {
          witness: {
            kind: witness.kind,
            ...bag(witnessProperties[witness.kind], show(witnessProperties[witness.kind], witness.properties)),
          },
        }),
    ...(Object.keys(updates).length === 0 ? {} : { updates: { properties: updates } }),
    ...section("sites", sites(state)),
    ...section("nodes", nodes(state, show)),
    ...section("networks", networks(state)),
    ...section("roles", roles(state, show)),
    ...section("orders", orders(state)),
    ...section("rules", rules(state)),
    ...section(
      "realms",
      describeRealms(state, isWhole).map(({ name, ...realm }) => [name, realm] as const),
    ),
    ...section("users", users(state, isWhole)),
    ...section("secondFactors", isWhole ? secondFactors(state) : []),
    ...section("alerts", alerts(state, isWhole)),
  };
}

/** The values that an administrator set. */
export function bag(table: PropertyTable, properties: PropertyBag): { readonly properties?: PropertyBag } {
  const kept = Object.entries(properties).filter(([name]) => {
    const definition = table.find((one) => one.name === name);
    return definition?.readOnly !== true && !OF_THE_MOMENT.includes(name);
  });
  return kept.length === 0 ? {} : { properties: Object.fromEntries(kept) };
}

function section<const Name extends string, Value extends object>(
  name: Name,
  all: readonly (readonly [string, Value])[],
): { readonly [Key in Name]?: ByName<Value> } {
  const sorted = [...all].sort(([left], [right]) => compareText(left, right));
  return (sorted.length === 0 ? {} : { [name]: Object.fromEntries(sorted) }) as { [Key in Name]?: ByName<Value> };
}

function listed<const Name extends string>(
  name: Name,
  items: readonly string[],
): { readonly [Key in Name]?: readonly string[] } {
  return (items.length === 0 ? {} : { [name]: items }) as { [Key in Name]?: readonly string[] };
}

function rowsOf<Row extends object>(table: { keys(): string[]; get(key: string): Row | undefined }): Row[] {
  return table.keys().map((key) => table.get(key)!);
}

function sites(state: ClusterState): (readonly [string, SiteDocument])[] {
  return rowsOf(state.tables.faultDomains).map(({ name, type, parent, location, description }) => [
    name,
    {
      type,
      ...(parent === null ? {} : { in: state.tables.faultDomains.get(parent)?.name ?? parent }),
      ...(location === "" ? {} : { location }),
      ...(description === "" ? {} : { description }),
    },
  ]);
}

/** Omits entries that have no settings. */
function nodes(state: ClusterState, show: Show): (readonly [string, NonNullable<ClusterDocument["nodes"]>[string]])[] {
  return rowsOf(state.tables.nodes)
    .map(({ name, faultDomain, properties }) => {
      const site = faultDomain === undefined ? undefined : state.tables.faultDomains.get(faultDomain)?.name;
      return [
        name,
        { ...(site === undefined ? {} : { site }), ...bag(nodeProperties, show(nodeProperties, properties)) },
      ] as const;
    })
    .filter(([, one]) => Object.keys(one).length > 0);
}

function networks(state: ClusterState): (readonly [string, { readonly properties?: PropertyBag }])[] {
  // A cluster that is built from the document has no other way to know that its containers need these networks.
  const kept = new Set(keptAdmissions(state).map(({ id }) => id));
  return rowsOf(state.tables.networks)
    .map(
      ({ id, name, properties }) =>
        [name, bag(networkProperties, { ...properties, ...(kept.has(id) && { AdmitsContainers: 1 }) })] as const,
    )
    .filter(([, one]) => Object.keys(one).length > 0);
}

function roles(state: ClusterState, show: Show): (readonly [string, RoleDocument])[] {
  return rowsOf(state.tables.groups)
    .filter(({ instance }) => instance === undefined)
    .map((group) => [group.name, roleDocument(state, group, show)]);
}

/** One role, with its secrets hidden; undefined = there is none with this name. */
export function describeRoleDocument(state: ClusterState, name: string): RoleDocument | undefined {
  const group = state.tables.groups.get(state.groupIdNamed(name) ?? "");
  return group && group.instance === undefined ? roleDocument(state, group, asShown(state)) : undefined;
}

function roleDocument(state: ClusterState, group: GroupRecord, show: Show): RoleDocument {
  const primary = primaryOf(state, group.id);
  const resources = [group.id, ...(primary === undefined ? [] : [primary.id])].flatMap((id) =>
    state.resourceIdsOf(id).map((resource) => state.tables.resources.get(resource)!),
  );
  return {
    ...(groupWantedOnline(group) ? {} : { online: false }),
    ...(group.instances === undefined ? {} : { instances: group.instances }),
    ...listed("preferredOwners", namesOfNodes(state, group.preferredOwners)),
    ...listed("startsAfter", namesOf(state, group.startsAfter ?? [])),
    ...bag(groupProperties, group.properties),
    ...section(
      "resources",
      resources.map((one) => [one.name, resourceDocument(state, one, show)] as const),
    ),
  };
}

function resourceDocument(state: ClusterState, resource: ResourceRecord, show: Show): ResourceDocument {
  const { type, dependencies, possibleOwners, checkpoints = [], properties, privateProperties } = resource;
  const group = state.tables.groups.get(resource.group)!;
  const isWanted = isSetToOnline(group, resource);
  const table = secretTableOf(findType(state, type));
  // A file must state the defaults that a resource which is created from it would not get.
  const initial = show === asKept ? {} : initialValuesOf(state, type);
  const stated = table.filter(({ name }) => name in initial).map((one) => [one.name, one.default] as const);
  const own = { ...Object.fromEntries(stated), ...show(table, privateProperties) };
  const all = { ...bag(resourceProperties, properties).properties, ...own };
  return {
    type,
    ...(isWanted === groupWantedOnline(group) ? {} : { online: isWanted }),
    ...(isOfPrimary(group) ? { primary: true } : {}),
    ...(resource.isIncomplete === true ? { incomplete: true } : {}),
    ...(dependencies.length === 0 ? {} : { needs: printDependency(state, dependencies) }),
    ...(possibleOwners === null ? {} : { possibleOwners: namesOfNodes(state, possibleOwners) }),
    ...listed("checkpoints", checkpoints),
    ...(Object.keys(all).length === 0 ? {} : { properties: all }),
  };
}

function orders(state: ClusterState): (readonly [string, OrderDocument])[] {
  return rowsOf(state.tables.groupSets).map(({ name, groups, startsAfter, properties }) => [
    name,
    {
      ...listed("roles", namesOf(state, groups)),
      ...listed("startsAfter", namesOf(state, startsAfter)),
      ...bag(groupSetProperties, properties),
    },
  ]);
}

function rules(state: ClusterState): (readonly [string, RuleDocument])[] {
  return rowsOf(state.tables.affinityRules).map(({ name, type, groups, soft, enabled }) => [
    name,
    {
      type,
      ...listed("roles", namesOf(state, groups)),
      ...(soft ? { soft: true } : {}),
      ...(enabled ? {} : { enabled: false }),
    },
  ]);
}

function users(state: ClusterState, isWhole: boolean): (readonly [string, UserDocument])[] {
  return rowsOf(state.tables.users).map(
    ({ name, access, roles: own, login, certificate, realm, membersOf, password }) => [
      name,
      {
        access,
        ...(own === null || access !== "Operate" ? {} : { roles: namesOf(state, own) }),
        ...(login === undefined ? {} : { login }),
        ...(certificate === undefined ? {} : { certificate }),
        ...(realm === undefined ? {} : { realm, membersOf }),
        ...(password === undefined || !isWhole ? {} : { passwordHash: password.hash }),
      },
    ],
  );
}

function secondFactors(state: ClusterState): (readonly [string, SecondFactorDocument])[] {
  return allSecondFactors(state).map(({ owner, secret, recoveryHashes, entryId }) => [
    nameOfOwner(state, owner),
    { secret, recoveryHashes, ...(entryId !== undefined && { entryId }) },
  ]);
}

function alerts(state: ClusterState, isWhole: boolean): (readonly [string, AlertDocument])[] {
  return (isWhole ? allAlerts(state) : describeAlerts(state)).map(
    ({ name, to, format = "auto", level, subscription }) => [
      name,
      {
        to,
        ...(format === "auto" ? {} : { format }),
        ...(level === "warning" ? {} : { level }),
        ...(subscription ? { subscription } : {}),
      },
    ],
  );
}

function namesOfNodes(state: ClusterState, ids: readonly NodeId[]): string[] {
  return ids.map((id) => nodeName(state, id));
}

function namesOf(state: ClusterState, ids: readonly (GroupId | string)[]): string[] {
  return ids.map((id) => nameOfProvider(state, id)).sort(compareText);
}
