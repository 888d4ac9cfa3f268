import { parseAgentName } from "../../model/agents.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { builtInResourceTypes } from "../../model/resource-types.ts";

/** The name of a monitor process of a node. */
export type MonitorName = string;

/** What comes with Muster shares it. */
export const COMMON: MonitorName = "";

const builtIn: ReadonlySet<string> = new Set(builtInResourceTypes.map(({ name }) => name));

/** Code of users: a module of theirs, that Muster was not tested with. */
export function isOfUsers(type: string): boolean {
  return !builtIn.has(type) && parseAgentName(type) === null;
}

/**
 * The monitor process of a resource. Whatever hangs, crashes or eats memory there takes all others in it along, so each
 * type that is code of users has one, and so has each resource with SeparateMonitor.
 */
export function monitorOf({ id, type, properties }: ResourceRecord): MonitorName {
  if (numberPropertyOf(resourceProperties, properties, "SeparateMonitor") !== 0) return `resource ${id}`;
  return monitorOfType(type);
}

/** That of resources of the type that have none of their own. */
export function monitorOfType(type: string): MonitorName {
  return isOfUsers(type) ? `type ${type}` : COMMON;
}
