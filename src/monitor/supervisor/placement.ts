import type { ResourceRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { builtInResourceTypes, replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { parseAgentName } from "../../model/roles/agents.ts";
import { whyNotFenced } from "../../model/vms/resiliency.ts";

/** The name of a monitor process of a node. */
export type MonitorName = string;

/** The built-in types share this monitor. */
export const COMMON: MonitorName = "";

/** Runs the virtual machines to which a resiliency period can apply. It can outlive its service (kept-monitor.ts). */
export const VM_MONITOR: MonitorName = "machines";

/** The resources of a replicated role share their server, so they need one monitor. A disk that hangs can block it. */
export const REPLICA_MONITOR: MonitorName = "replicas";

const builtIn: ReadonlySet<string> = new Set(builtInResourceTypes.map(({ name }) => name));

/** Whether the type is a user's own module, which Muster was not tested with. */
export function isOfUsers(type: string): boolean {
  return !builtIn.has(type) && parseAgentName(type) === null;
}

/**
 * The monitor process of a resource. Whatever hangs, crashes or eats memory there takes all others in it along, so each
 * type that is code of users has one, and so has each resource with SeparateMonitor.
 */
export function monitorOf(resource: ResourceRecord, keepsVms = false): MonitorName {
  const { id, properties, dependencies } = resource;
  const isSeparate = numberPropertyOf(resourceProperties, properties, "SeparateMonitor") !== 0;
  if (isSeparate && replicationPartOf(resource.type) === undefined) return `resource ${id}`;
  // A machine stays with its providers, whose loss the monitor must see.
  return monitorOfKind(resource, keepsVms && dependencies.length === 0);
}

/** The monitor for such resources when they have none of their own. */
export function monitorOfKind(
  { type, privateProperties }: Pick<ResourceRecord, "type" | "privateProperties">,
  keepsVms: boolean,
): MonitorName {
  if (keepsVms && traitsOf(type).mayOutliveService && whyNotFenced(privateProperties) === null) return VM_MONITOR;
  if (replicationPartOf(type) !== undefined) return REPLICA_MONITOR;
  return isOfUsers(type) ? `type ${type}` : COMMON;
}
