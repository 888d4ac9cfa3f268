import { invalid } from "../../model/errors.ts";
import { FINDING_TEXT_MAX } from "../../model/findings.ts";
import { LVM_UUID } from "../../model/pools/orders.ts";
import { MEMBER_DEVICES_MAX, MEMBER_FAULTS, MEMBER_ID, MEMBER_VOLUMES_MAX } from "../../model/pools/records.ts";
import { POOL_DISK_BYTES, POOL_SETTING_RANGES, VOLUME_NAME } from "../../model/pools/records.ts";
import type { CephPool, MemberReport, PoolMember, PoolRecord, PoolSettings } from "../../model/pools/records.ts";
import { DRBD_ID } from "../../model/storage/drbd.ts";
import { RBD_PREFIX, rbdImageOf } from "../../model/storage/rbd.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { requireBag, requireText } from "../state/resolve.ts";

/** Checks of the structured fields in the commands of pools. Each throws MUSTER_INVALID_ARGUMENT. */

const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && (value as number) >= 0;
const matches = (pattern: RegExp, value: unknown): boolean => typeof value === "string" && pattern.test(value);

function isListOf<Item>(value: readonly Item[], most: number, isValid: (item: Item) => boolean): boolean {
  return Array.isArray(value) && value.length <= most && value.every((item) => item != null && isValid(item));
}

/** @returns `before` with the settings that the command gives */
export function withSettings(before: PoolSettings, command: Partial<PoolSettings>): PoolSettings {
  const settings = { ...before };
  for (const name of Object.keys(POOL_SETTING_RANGES) as (keyof PoolSettings)[]) {
    const value = command[name] === undefined ? before[name] : command[name];
    const { minimum, maximum } = POOL_SETTING_RANGES[name];
    if (!isCount(value) || value < minimum || value > maximum)
      throw invalid(name, `a whole number from ${minimum} to ${maximum} is required`);
    settings[name] = value;
  }
  return settings;
}

export function checkSize(value: number): number {
  const { min, max } = POOL_DISK_BYTES;
  if (!isCount(value) || value < min || value > max)
    throw invalid("sizeBytes", `a disk of a pool has ${writeSize(min)} to ${writeSize(max)}`);
  return value;
}

export function checkCeph(value: CephPool): CephPool {
  const { pool, settings } = requireBag(value, "ceph") as unknown as CephPool;
  const isText = Object.values(requireBag(settings, "ceph")).every((one) => typeof one === "string");
  if (!isText) throw invalid("ceph", "its settings must be strings");
  const id = `${RBD_PREFIX}${requireText(pool, "ceph")}/image`;
  try {
    rbdImageOf({ id, settings });
  } catch (error) {
    throw invalid("ceph", (error as Error).message);
  }
  return { pool, settings };
}

/** Only what identifies it. The rest follows from its reports. */
export function checkMember(value: PoolMember, field: string): PoolMember {
  const { id, node, devices, volumeGroup, isNew } = requireBag(value, field) as unknown as PoolMember;
  const isValid =
    matches(MEMBER_ID, id) &&
    isListOf(devices, MEMBER_DEVICES_MAX, (one) => matches(LVM_UUID, one)) &&
    (volumeGroup === undefined ? devices.length > 0 : matches(LVM_UUID, volumeGroup) && devices.length === 0);
  if (!isValid)
    throw invalid(field, `a node gives either one volume group, or 1 to ${MEMBER_DEVICES_MAX} devices, by their UUIDs`);
  return {
    id,
    node: requireText(node, field),
    devices,
    ...(volumeGroup !== undefined && { volumeGroup }),
    ...(isNew === true && { isNew }),
  };
}

/** The disks of a pool that is restored. */
export function checkDisks(value: PoolRecord["disks"], verifiedAtWallMs: number): PoolRecord["disks"] {
  const entries = Object.entries(requireBag(value, "disks") as unknown as PoolRecord["disks"]).map(([id, disk]) => {
    if (!DRBD_ID.test(id)) throw invalid("disks", `'${id}' is not the id of a replicated disk`);
    const name = requireText(disk?.name, "disks");
    // Growing a file system that fills its disk does nothing, so it is simply repeated.
    const rest = disk.isGrowing === true ? { isGrowing: true as const } : {};
    return [id, { name, sizeBytes: checkSize(disk.sizeBytes), verifiedAtWallMs, ...rest }] as const;
  });
  return Object.fromEntries(entries);
}

export function checkReport(value: MemberReport): MemberReport {
  const report = requireBag(value, "report") as unknown as MemberReport;
  const { fault, problem, capacityBytes, usedBytes, metadataPercent, movedPercent = 0, devices, volumes } = report;
  const isValid =
    [null, ...MEMBER_FAULTS].includes(fault) &&
    (problem === null || (typeof problem === "string" && problem.length <= FINDING_TEXT_MAX)) &&
    [report.incarnation, capacityBytes, usedBytes, metadataPercent, movedPercent].every(isCount) &&
    isListOf(devices, MEMBER_DEVICES_MAX, (one) => isCount(one.sizeBytes) && isCount(one.usedBytes)) &&
    isListOf(volumes, MEMBER_VOLUMES_MAX, (one) => matches(VOLUME_NAME, one.name) && isCount(one.sizeBytes));
  if (!isValid) throw invalid("report", "it is not the report of a pool's member");
  return report;
}
