import type { ResourceRecord, ResourceTypeRecord } from "./objects.ts";
import { numberPropertyOf, resourceProperties, resourceTypeProperties } from "./properties.ts";
import { UNSET } from "./states.ts";

/** How long it takes to notice a fault, in milliseconds. The code that waits and "what if?" both read these. */

/** corosync gives up a silent link. */
export const LINK_TIMEOUT_MS = 2_000;
/** Storage traffic gets another route then, and TCP, which doubles its pauses, takes as long again to notice. */
export const REROUTE_MS = 2 * (LINK_TIMEOUT_MS + 1_500);
/** Storage traffic leaves a link that has lost `lostMin` full-size probes in these rounds, until it has lost none. */
export const LINK_PROBE = { roundMs: 1_000, rounds: 20, lostMin: 4 } as const;
/** The orderer asks Ceph for its health. Each time starts a Python program. */
export const CEPH_HEALTH_MS = 20_000;
/** A node that hears no other on a network asks its gateway, and gives up after these rounds. */
export const GATEWAY_PROBE = { roundMs: 1_000, rounds: 3 } as const;
/** DRBD pings an idle peer, and then waits for the answer. */
export const DRBD_PING = { intervalMs: 2_000, timeoutMs: 1_000 } as const;
/** dm-multipath gives up a silent path. With the defaults of open-iscsi: 5 s + 5 s for its ping, 5 s for recovery. */
export const PATH_SWITCH_MS = 15_000;
/** The write check of a disk. It outlasts the switch to another path. */
export const WRITE_LIMIT_MS = PATH_SWITCH_MS + 10_000;
/** A device below DRBD that answers nothing is detached. */
export const DEVICE_HUNG_MS = 30_000;
/** One request of a file server's health check. */
export const PROBE_LIMIT_MS = 10_000;
/** One command to CTDB. */
export const CTDB_LIMIT_MS = 10_000;
/** QEMU does not answer while it takes a snapshot, or flushes to a volume that is paused. */
export const QEMU_SILENCE_MS = 120_000;
/** Measured on slow machines: a coordinator mounts the disk and starts its server, and the nodes reconnect. */
export const VOLUME_START_MS = 10_000;
/** Measured: a replica that has replayed its log is promoted, and the others follow it. */
export const PROMOTION_MS = 400;
/** In a failover, a role waits at most this long for the starts of roles with a higher priority. */
export const HEAD_START_MS = 2_000;

export interface PollIntervals {
  readonly looksAliveMs: number;
  readonly isAliveMs: number;
}

/** The resource's intervals, with its type's as defaults. */
export function pollIntervals(type: Pick<ResourceTypeRecord, "properties">, resource: ResourceRecord): PollIntervals {
  const interval = (name: "LooksAlivePollInterval" | "IsAlivePollInterval"): number => {
    const own = numberPropertyOf(resourceProperties, resource.properties, name);
    return own === UNSET ? numberPropertyOf(resourceTypeProperties, type.properties, name) : own;
  };
  return { looksAliveMs: interval("LooksAlivePollInterval"), isAliveMs: interval("IsAlivePollInterval") };
}
