import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import type { ResourceEntry, RoleSettings } from "../../model/cluster-file/entries.ts";
import { findProperty, lacksUnit, missingUnit, readBag } from "../../model/commands/property-syntax.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { groupProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { outlivesRole, replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { wholeTypeName } from "../../model/roles/agents.ts";
import { PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { closest } from "../../model/text/closest.ts";
import { describeRoleDocument } from "../documents/document.ts";
import { roleOfResource } from "../new-roles/places.ts";
import { parseDependency } from "../state/dependency.ts";
import type { ClusterState } from "../state/state.ts";
import { keptOf, namesInRole, only, renamedNeeds, tableOf, without } from "./implied.ts";
import type { Implied } from "./implied.ts";
import { entryNamed } from "./planner.ts";

/** A role as its entry wants it, in the stored form. All of these throw MusterError. */

/** In the units, and with the names, in which they are stored. */
export function storedBag(table: PropertyTable, bag: PropertyBag = {}): PropertyBag {
  const named = Object.entries(bag).map(([key, value]) => {
    const definition = findProperty(key, table);
    if (definition !== undefined && typeof value === "number" && lacksUnit(value, definition))
      throw missingUnit(value, definition);
    return [definition?.name ?? key, value];
  });
  return readBag(table, Object.fromEntries(named));
}

/** The properties of an entry: those of its role, and those of what it runs. */
export function splitProperties({ properties = {} }: RoleSettings): { ofRole: PropertyBag; ofWorkload: PropertyBag } {
  const names = Object.keys(properties).filter((name) => findProperty(name, groupProperties) !== undefined);
  return { ofRole: storedBag(groupProperties, only(properties, names)), ofWorkload: without(properties, names) };
}

/** The disk of the cluster with this name, in whichever role. */
export function diskDocument(state: ClusterState, name: string): ResourceDocument | undefined {
  const disk = state.tables.resources.get(state.resourceIdNamed(name) ?? "");
  if (disk === undefined || !outlivesRole(disk.type)) return undefined;
  return describeRoleDocument(state, roleOfResource(state, name)!)?.resources?.[disk.name];
}

export function wantedRole(
  state: ClusterState,
  { role: implied, workload }: Implied,
  entry: RoleSettings,
  present: RoleDocument | undefined,
): RoleDocument {
  const { resources: stated = {}, online, preferredOwners, startsAfter } = entry;
  // Later, a mistake could no longer be traced to its entry.
  for (const { needs } of Object.values(stated)) if (needs?.trim()) parseDependency(needs);
  const names = namesInRole(implied, present, stated);
  const { ofRole, ofWorkload } = splitProperties(entry);
  const [stray] = workload === undefined ? Object.keys(ofWorkload) : [];
  if (stray !== undefined) throw invalid(stray, "a role has no such property. Give it to one of its resources");
  const resources: Record<string, ResourceDocument> = {};
  for (const [usual, resource] of Object.entries(implied.resources!)) {
    const name = names.get(usual)!;
    const own = entryNamed(stated, name) ?? {};
    const properties = { ...(usual === workload && ofWorkload), ...own.properties };
    const now = outlivesRole(resource.type) ? diskDocument(state, name) : present?.resources?.[name];
    if (outlivesRole(resource.type) && now === undefined) throw noDisk(name);
    const base = { ...resource, needs: renamedNeeds(resource.needs, names) };
    resources[name] = overlaid(state, base, now, { ...own, properties });
  }
  for (const [name, own] of Object.entries(stated))
    if (![...names.values()].some((one) => same(one, name)))
      resources[name] = furtherResource(state, name, own, [...names.values()]);
  for (const [name, one] of Object.entries(resources))
    resources[name] = { ...one, properties: inPresentOrder(one.properties!, present?.resources?.[name]?.properties) };
  return {
    ...(online === false && { online }),
    instances: implied.instances,
    preferredOwners: preferredOwners?.map((node) => nodeCalled(state, node)),
    startsAfter,
    properties: { ...implied.properties, ...ofRole },
    resources,
  };
}

/** The order of a map means nothing in YAML, and a list of NAME=VALUE in another order would ask for a restart. */
function inPresentOrder(wanted: PropertyBag, present: PropertyBag = {}): PropertyBag {
  const keyOf = (item: string): string | undefined => /^([\w.:-]+)=/.exec(item)?.[1];
  const ordered = Object.entries(wanted).map(([name, value]) => {
    const before = present[name];
    if (!Array.isArray(value) || !Array.isArray(before)) return [name, value];
    const keys = new Set(value.map((item: string) => keyOf(item)?.toLowerCase()));
    if (keys.has(undefined) || keys.size < value.length) return [name, value];
    const order = [...before, ...value].map(keyOf);
    return [name, value.toSorted((one, other) => order.indexOf(keyOf(one)) - order.indexOf(keyOf(other)))];
  });
  return Object.fromEntries(ordered);
}

function nodeCalled(state: ClusterState, name: string): string {
  const nodes = state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  return nodes.find((node) => same(node, name)) ?? name;
}

export function noDisk(name: string) {
  return invalid("disk", `there is no disk '${name}'. Add it to the section 'disks', or give the role a size`);
}

function overlaid(
  state: ClusterState,
  implied: ResourceDocument,
  present: ResourceDocument | undefined,
  { renamedFrom: _done, type: _same, primary = implied.primary, properties, ...own }: ResourceEntry,
): ResourceDocument {
  const { type } = implied;
  const kept = present === undefined ? [] : keptOf(state, implied);
  const isFixed =
    replicationPartOf(type) === "member" ||
    (traitsOf(type).ownersFollowData === true && own.possibleOwners === undefined);
  return {
    type,
    needs: implied.needs,
    ...own,
    ...(primary === true && { primary }),
    // `replica add` and `replica remove` change the members.
    ...(isFixed && { possibleOwners: present?.possibleOwners }),
    properties: {
      ...without(implied.properties, kept),
      ...only(present?.properties, kept),
      ...storedBag(tableOf(state, type), properties),
    },
  };
}

function furtherResource(state: ClusterState, name: string, own: ResourceEntry, implied: string[]): ResourceDocument {
  const disk = diskDocument(state, name);
  if (disk !== undefined && same(own.type ?? disk.type, disk.type))
    return overlaid(state, { type: PHYSICAL_DISK }, disk, own);
  if (own.type === undefined) {
    const meant = closest(name, implied);
    const advice = meant === null ? "Give it a type" : `Did you mean '${meant}'? Otherwise give it a type`;
    throw invalid(name, `the options of the role create no resource '${name}'. ${advice}`);
  }
  const type = wholeTypeName(own.type);
  const { renamedFrom: _done, primary, properties, ...rest } = own;
  return {
    ...rest,
    type,
    ...(primary === true && { primary }),
    properties: storedBag(tableOf(state, type), properties),
  };
}
