import { DEVICE_HUNG_MS, pollIntervals } from "../../model/fault-times.ts";
import type { PollIntervals } from "../../model/fault-times.ts";
import type { ResourceRecord, ResourceTypeRecord } from "../../model/objects.ts";
import { numberPropertyOf, resourceProperties } from "../../model/properties.ts";
import { replicaProperties } from "../../model/replicas/members.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { clientAddressOf, replicationPartOf, traitsOf, usedVolumeOf } from "../../model/resource-types.ts";
import { diskOf, isCephImage } from "../../model/storage/disks.ts";
import { STORAGE_FAILOVER_MS } from "../../model/storage/outage.ts";
import { rbdImageOf } from "../../model/storage/rbd.ts";
import { BRIDGE_FAILOVER_MS } from "../../model/vms/bridges.ts";
import { replicaSetOf } from "../state/replicas.ts";
import type { ReplicaSet } from "../state/replicas.ts";
import { resourceTypes } from "../state/resolve.ts";
import { ClusterState } from "../state/state.ts";
import { UNREACHABLE_MS } from "../storage/mount-steps.ts";
import type { Unusable } from "./fault-reports.ts";

/** How long the health checks take to fail a resource, at worst, in milliseconds. */

/** From the moment it hangs; null = no check would notice. */
export function hangNoticedMs(state: ClusterState, resource: ResourceRecord): number | null {
  const { silenceLimitMs } = traitsOf(resource.type);
  if (silenceLimitMs !== undefined) return intervalsOf(state, resource).isAliveMs + silenceLimitMs;
  if (usedVolumeOf(resource) !== null) return UNREACHABLE_MS;
  const set = replicationPartOf(resource.type) ? replicaSetOf(state, state.tables.groups.get(resource.group)) : null;
  if (set !== null) return timeoutOf(set, "HangTimeout");
  const limitMs = checkLimitMs(resource, typeOf(state, resource));
  return limitMs === null ? null : failedAfterMs(state, resource, limitMs);
}

export function timeoutOf({ resource }: ReplicaSet, name: "ReplicaTimeout" | "HangTimeout"): number {
  return numberPropertyOf(replicaProperties, resource.privateProperties, name);
}

/** From the moment its node loses what it needs. */
export function lossNoticedMs({ resource, lacks }: Unusable): number {
  if (lacks === "bridge") return BRIDGE_FAILOVER_MS;
  if (usedVolumeOf(resource) !== null) return UNREACHABLE_MS;
  const disk = diskOf(resource);
  // The kernel does not give up a mapped image before its requests have timed out.
  return Math.max(STORAGE_FAILOVER_MS, disk && isCephImage(disk) ? 1_000 * rbdImageOf(disk).timeoutSeconds : 0);
}

/** From the moment the owner's device below a replicated disk hangs, until it is detached. */
export function deviceHangNoticedMs(state: ClusterState, disk: ResourceRecord): number {
  return intervalsOf(state, disk).isAliveMs + DEVICE_HUNG_MS;
}

function typeOf(state: ClusterState, { type }: ResourceRecord): ResourceTypeRecord | undefined {
  return resourceTypes(state).find(({ name }) => name === type);
}

function intervalsOf(state: ClusterState, resource: ResourceRecord): PollIntervals {
  return pollIntervals(typeOf(state, resource) ?? { properties: {} }, resource);
}

/** @param checkMs how long each failing check takes */
function failedAfterMs(state: ClusterState, resource: ResourceRecord, checkMs: number): number {
  const { looksAliveMs, isAliveMs } = intervalsOf(state, resource);
  const checks = numberPropertyOf(resourceProperties, resource.properties, "HealthCheckThreshold");
  return isAliveMs + checks * checkMs + (checks - 1) * Math.min(looksAliveMs, isAliveMs);
}

function checkLimitMs(resource: ResourceRecord, type: ResourceTypeRecord | undefined): number | null {
  const value = (name: string): unknown =>
    resource.privateProperties[name] ?? type?.privateProperties.find((one) => one.name === name)?.default;
  const hasOwnCheck = readersOf(resource.type).hasOwnCheck?.(resource.privateProperties) === true;
  if (value("HealthCheckUrl") === "" && value("HealthCheckCommand") === "" && !hasOwnCheck) return null;
  if (value("HealthCheckTimeout") !== undefined) return Number(value("HealthCheckTimeout"));
  const own = traitsOf(resource.type).checkLimitMs;
  if (own !== undefined) return own;
  // The monitor's limit for a type that has none of its own. An address cannot hang.
  return clientAddressOf(resource) === null ? pollIntervals(type ?? { properties: {} }, resource).isAliveMs : 0;
}
