import type { ByName, ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import type { Command } from "../../model/commands/index.ts";
import { same } from "../../model/identifiers.ts";
import { resourceProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { hasClientAddress, outlivesRole, traitsOf } from "../../model/resource-types.ts";
import { PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { privateTableOf } from "../answers/command-values.ts";
import { parseDependency } from "../state/dependency.ts";
import type { ClusterState } from "../state/state.ts";

/**
 * The role that the options of an entry imply: what their procedure creates. An export writes the options, and how the
 * role differs from that (residue.ts). Applying lays those differences over it again (wanted.ts). Both use the same
 * implied role, so an export always matches its cluster.
 */

export interface Implied {
  readonly role: RoleDocument;
  /** The resource that gets the entry's properties, unless they are those of the role. */
  readonly workload: string | undefined;
}

/** The roles that these commands create, by their names. */
export function rolesMadeBy(commands: readonly Command[]): Map<string, RoleDocument> {
  const roles = new Map<string, RoleDocument & { resources: Record<string, ResourceDocument> }>();
  const change = (name: string, edit: (resource: ResourceDocument) => ResourceDocument): void => {
    for (const { resources } of roles.values()) if (name in resources) resources[name] = edit(resources[name]!);
  };
  for (const command of commands) {
    if (command.verb === "group.create") {
      const { name, properties, instances } = command;
      roles.set(name, { properties, ...(instances !== 1 && { instances }), resources: {} });
    } else if (command.verb === "resource.create") {
      const { name, group, type, primary, dependency: needs, possibleOwners } = command;
      const properties = { ...command.properties, ...command.privateProperties };
      roles.get(group)!.resources[name] = { type, ...(primary && { primary }), needs, possibleOwners, properties };
    } else if (command.verb === "resource.move")
      roles.get(command.group)!.resources[command.resource] = {
        type: PHYSICAL_DISK,
        ...(command.primary && { primary: true }),
      };
    else if (command.verb === "resource.depend")
      change(command.resource, (one) => ({ ...one, needs: command.dependency }));
    else if (command.verb === "resource.set")
      change(command.resource, (one) => ({ ...one, properties: { ...one.properties, ...command.privateProperties } }));
  }
  return roles;
}

/** An upgrade of a database changes these. */
const OF_DATABASES = ["CommandLine", "HealthCheckCommand", "DataDirectory"];

/** All properties of a resource type: the common ones and its private ones. */
export function tableOf(state: ClusterState, type: string): PropertyTable {
  return [...resourceProperties, ...privateTableOf(state, type)];
}

/** The properties of an implied resource that no export has. */
export function unexportedOf(state: ClusterState, type: string): string[] {
  const generated = tableOf(state, type).filter(({ onChange }) => onChange === "generated");
  return [...generated.map(({ name }) => name), ...(traitsOf(type).keptByApply?.elsewhere ?? [])];
}

/** The properties of an implied resource that stay as they are, unless its entry gives them. */
export function keptOf(state: ClusterState, { type, properties = {} }: ResourceDocument): string[] {
  const open = properties["DatabaseServer"] === undefined ? (traitsOf(type).keptByApply?.open ?? []) : OF_DATABASES;
  return [...unexportedOf(state, type), ...open];
}

export function without(bag: PropertyBag = {}, names: readonly string[]): PropertyBag {
  return Object.fromEntries(Object.entries(bag).filter(([name]) => !names.includes(name)));
}

export function only(bag: PropertyBag = {}, names: readonly string[]): PropertyBag {
  return Object.fromEntries(Object.entries(bag).filter(([name]) => names.includes(name)));
}

export function resourcesOf(role: RoleDocument | undefined, isOfType: (type: string) => boolean) {
  return Object.entries(role?.resources ?? {}).filter(([, { type }]) => isOfType(type));
}

function isAlike(one: ResourceDocument, other: ResourceDocument): boolean {
  if (hasClientAddress(one.type)) return hasClientAddress(other.type);
  const hasSame = (name: string): boolean => one.properties?.[name] === other.properties?.[name];
  // A disk is known only by its name.
  return one.type === other.type && !outlivesRole(one.type) && hasSame("Volume") && hasSame("ContainerName");
}

/**
 * The names that the implied resources have. One that was renamed is found by its type, and is not created twice.
 *
 * @param stated the resources of the entry
 */
export function namesInRole(
  implied: RoleDocument,
  present: RoleDocument | undefined,
  stated: ByName<{ readonly type?: string; readonly renamedFrom?: string }> = {},
): Map<string, string> {
  const own = Object.entries(present?.resources ?? {});
  const names = new Map<string, string>();
  for (const name of Object.keys(implied.resources!)) {
    const renamed = Object.keys(stated).find((key) => same(stated[key]!.renamedFrom ?? "", name));
    const found = renamed ?? own.find(([key]) => same(key, name))?.[0];
    if (found !== undefined) names.set(name, found);
  }
  for (const [name, resource] of Object.entries(implied.resources!)) {
    const isFree = (key: string): boolean => ![...names.values()].includes(key) && stated[key]?.type === undefined;
    if (!names.has(name)) names.set(name, own.find(([key, one]) => isFree(key) && isAlike(resource, one))?.[0] ?? name);
  }
  return names;
}

/** The expression with the names that its providers have. */
export function renamedNeeds(needs: string | undefined, names: ReadonlyMap<string, string>): string | undefined {
  if (needs === undefined || needs === "") return undefined;
  return parseDependency(needs)
    .map((clause) => clause.map((name) => `[${names.get(name) ?? name}]`).join(" or "))
    .map((clause) => (clause.includes("] or [") ? `(${clause})` : clause))
    .join(" and ");
}
