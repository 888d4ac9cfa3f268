import { readFileSync } from "node:fs";
import type { DiskSpec } from "../../../../model/storage/disks.ts";
import type { DrbdStatus } from "../../../../model/storage/drbd.ts";

/** The state of DRBD devices, from /proc/drbd. One read is one snapshot of each device, and starts no process. */

export interface DeviceStatus extends DrbdStatus {
  /** Data that a resynchronization has yet to copy, or that a verification has found to differ. */
  readonly outOfSyncKib: number;
  /** From and to the local disk. */
  readonly readKib: number;
  readonly writtenKib: number;
  /** Requests that the local disk has not answered. */
  readonly localRequests: number;
  /** The progress of a running resynchronization or verification, from 0 to 1. */
  readonly fraction: number | null;
}

/** DRBD's names for a disk on this node. */
export interface DrbdNames {
  readonly resource: string;
  readonly minor: string;
  readonly device: string;
}

export const RESOURCE_PREFIX = "muster-";

export function namesOf({ id, settings }: DiskSpec): DrbdNames {
  const minor = String(Number(settings["port"]));
  return { resource: RESOURCE_PREFIX + id.replace("drbd:", ""), minor, device: `/dev/drbd${minor}` };
}

/** @returns null = the module is not loaded */
export function readProcDrbd(): string | null {
  try {
    return readFileSync("/proc/drbd", "utf8");
  } catch {
    return null;
  }
}

/** @returns null = there is no such device */
export function statusOf({ minor }: DrbdNames, text = readProcDrbd()): DeviceStatus | null {
  const section = (text ?? "").split(/^(?= *\d+: cs:)/m).find((one) => one.trimStart().startsWith(`${minor}: cs:`));
  if (section === undefined) return null;
  const [, connection = "StandAlone", role = "Secondary", peerRole = "Unknown", disk = "Diskless", ...rest] =
    /cs:(\w+) ro:(\w+)\/(\w+) ds:(\w+)\/(\w+) . ([rs])/.exec(section) ?? [];
  const number = (name: string): number => Number(new RegExp(`\\b${name}:(\\d+)`).exec(section)?.[1] ?? 0);
  const percent = /(?:sync'ed|verified): *([\d.]+)%/.exec(section)?.[1];
  return {
    connection,
    role,
    peerRole,
    disk,
    peerDisk: rest[0] ?? "DUnknown",
    isSuspended: rest[1] === "s",
    outOfSyncKib: number("oos"),
    readKib: number("dr"),
    writtenKib: number("dw"),
    localRequests: number("lo"),
    fraction: percent === undefined ? null : Number(percent) / 100,
  };
}

/**
 * DRBD has given up a device that still has requests. If that completes an aborted one after all, the kernel panics
 * (drbdsetup(8), `disk-timeout`). The state is "Failed" until the last request has returned.
 */
export function hasAbandonedRequests(status: DeviceStatus | null): boolean {
  return status?.disk === "Failed" && status.localRequests > 0;
}
