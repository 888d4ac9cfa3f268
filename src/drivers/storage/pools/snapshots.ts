import type { PoolOrder } from "../../../model/pools/orders.ts";
import { snapshotVolume, volumeOfDevice } from "../../../model/pools/records.ts";
import type { MemberSurvey } from "../../../model/pools/survey.ts";
import { rbdImageOf } from "../../../model/storage/rbd.ts";
import { runOutlasting } from "../../../platform/outlasting.ts";
import { identityOf } from "../ceph/programs.ts";
import { namesOf, statusOf } from "../disks/drbd/status.ts";
import { drivers } from "../disks/index.ts";
import { FREEZE_LIMIT_S, whileFrozen } from "../freeze.ts";
import { numberOf } from "../mounts.ts";
import { cephRemove } from "./ceph.ts";
import { errorOf, lvm, lvmArguments } from "./lvm.ts";
import { logicalVolumeName, pathsOf } from "./member.ts";

/** Takes read-only snapshots of the disks of pools. Errors are clauses. */

interface Method {
  readonly command: readonly [program: string, ...args: string[]];
  /** Whether what it has read was the disk's current content. */
  readonly isCurrent: () => boolean;
  readonly remove: () => Promise<void>;
}

/** As the order "snapshot". @param survey of the member that has this node's copy; null = it is not known */
export async function takeSnapshot(
  order: PoolOrder<"snapshot">,
  survey: MemberSurvey | null,
  freeze = whileFrozen,
): Promise<void> {
  const { disk, mountPoint } = order;
  const { command, isCurrent, remove } = order.copy === null ? inCeph(order) : inThinPool(order, survey);
  const stale = "its copy on this node is not up to date";
  if (!isCurrent()) throw new Error(stale);
  const device = mountPoint === "" ? null : await drivers[disk.driver].deviceOf(disk);
  const result =
    device === null
      ? { ...(await runOutlasting(command[0], command.slice(1))), isLate: mountPoint !== "" }
      : await freeze(disk.id, { mountPoint, number: numberOf(device) }, command);
  if (result.code !== 0) throw errorOf(command[0], result);
  if (!result.isLate && isCurrent()) return;
  await remove();
  throw new Error(result.isLate ? `it was not taken within the ${FREEZE_LIMIT_S} s for which a disk is frozen` : stale);
}

function inThinPool({ disk, copy, name }: PoolOrder<"snapshot">, survey: MemberSurvey | null): Method {
  if (survey?.group == null) throw new Error("its pool is not ready on this node");
  const { memberId, volume } = volumeOfDevice(copy!)!;
  const group = survey.group.name;
  const paths = pathsOf(survey);
  const snapshot = logicalVolumeName(memberId, snapshotVolume(disk.id, name));
  const origin = `${group}/${logicalVolumeName(memberId, volume)}`;
  return {
    command: [
      "lvm",
      ...lvmArguments(["lvcreate", "--snapshot", "--permission=r", `--name=${snapshot}`, origin], paths),
    ],
    isCurrent: () => statusOf(namesOf(disk))?.disk === "UpToDate",
    remove: () => lvm(["lvremove", "--yes", `${group}/${snapshot}`], paths),
  };
}

function inCeph({ disk, name }: PoolOrder<"snapshot">): Method {
  const image = rbdImageOf(disk);
  return {
    command: ["rbd", ...identityOf(image), "snap", "create", "--no-progress", `${image.path}@${name}`],
    isCurrent: () => true,
    remove: () => cephRemove({ id: disk.id, settings: disk.settings, snapshot: name }),
  };
}
