import { drbdMetadataBytes, EXTENT_BYTES, footprintOf, inExtents, isErasedBy } from "../../model/pools/records.ts";
import { MEMBER_DEVICES_MAX, MEMBER_VOLUMES_MAX, METADATA_SUFFIX, RESERVED_SHARE } from "../../model/pools/records.ts";
import { snapshotOfVolume, USE_PERCENT, VOLUME_NAME } from "../../model/pools/records.ts";
import type { Erasure, MemberReport, MemberState, PoolMember } from "../../model/pools/records.ts";
import type { MemberStep, MemberSurvey, SurveyedVolume } from "../../model/pools/survey.ts";
import { copiesOnMember, dueErasures, isDissolving, volumeOfCopy } from "../state/pools.ts";
import type { PoolContents } from "../state/pools.ts";

/**
 * What a node does with its part of a pool: the difference between the log and what LVM shows. Each step is one LVM
 * command, and nothing else is remembered, so a node that loses power simply continues.
 */

/** The desired state of a member, according to the log. */
export interface MemberPlan {
  readonly member: Omit<PoolMember, "report" | "erasures">;
  /** Only a copy that is about to be initialized may get a new volume. For any other, a missing one is a fault. */
  readonly volumes: readonly { readonly name: string; readonly sizeBytes: number; readonly mayCreate: boolean }[];
  readonly erasures: readonly Erasure[];
  /** Nothing on it is still needed. */
  readonly dissolves: boolean;
}

/** Twice the 64 bytes for each chunk of 256 KiB that lvmthin(7) estimates, so that snapshots fit. */
const METADATA = {
  share: 1 / 2_048,
  minBytes: 16 * 1024 ** 2,
  maxBytes: 15 * 1024 ** 3,
  extendsAtPercent: 60,
} as const;

export function planOfMember(contents: PoolContents, whole: PoolMember): MemberPlan {
  const { report: _report, erasures: _erasures, ...member } = whole;
  const erasures = dueErasures(contents, whole);
  const volumes = copiesOnMember(contents, whole).map(({ disk: { entry, ledger }, copy }) => ({
    name: volumeOfCopy(copy),
    sizeBytes: entry.sizeBytes,
    mayCreate: ledger.fresh.some((one) => one.copy === copy),
  }));
  return { member, volumes, erasures, dissolves: isDissolving(contents, whole) };
}

/** The space that the thin pool has or could get, with its metadata and their spare. */
function spaceOf({ member }: MemberPlan, { devices, thinPool }: MemberSurvey) {
  const staying = devices.filter(
    ({ uuid, path, isInGroup }) => isInGroup && path !== null && !member.leavingDevices?.includes(uuid),
  );
  const sizeBytes = staying.reduce((sum, one) => sum + one.sizeBytes, 0);
  const freeBytes = staying.reduce((sum, one) => sum + one.sizeBytes - one.usedBytes, 0);
  const ownBytes = thinPool === null ? 0 : thinPool.sizeBytes + 2 * thinPool.metadataBytes;
  const totalBytes = member.volumeGroup === undefined ? sizeBytes : ownBytes + freeBytes;
  const wanted = inExtents(Math.min(METADATA.maxBytes, Math.max(METADATA.minBytes, totalBytes * METADATA.share)));
  const metadataBytes = Math.max(wanted, thinPool?.metadataBytes ?? 0);
  // There is always space to double the metadata, and their spare.
  const capacityBytes = Math.max(
    0,
    totalBytes - 2 * Math.max(2 * wanted, metadataBytes),
    thinPool === null ? 0 : EXTENT_BYTES,
  );
  return { paths: staying.map(({ path }) => path!), freeBytes, metadataBytes, capacityBytes };
}

/** In the order in which they are to be tried. Steps that depend on one of them follow after the next survey. */
export function nextMemberSteps(plan: MemberPlan, survey: MemberSurvey): MemberStep[] {
  const { member, dissolves } = plan;
  const { group, thinPool, devices } = survey;
  const unjoined = devices.filter(({ path, isInGroup }) => path !== null && !isInGroup);
  const pathsOf = (some: typeof devices): string[] => some.map(({ path }) => path!);
  if (dissolves) return dissolve(plan, survey, pathsOf(unjoined));
  if (group === null) {
    const mayCreate = member.isNew === true && member.volumeGroup === undefined && unjoined.length > 0;
    return mayCreate ? [{ kind: "createGroup", paths: pathsOf(unjoined) }] : [];
  }
  const joining = unjoined.filter(({ uuid }) => !member.leavingDevices?.includes(uuid));
  const ofDevices: MemberStep[] = [
    ...(joining.length === 0 ? [] : [{ kind: "extendGroup", paths: pathsOf(joining) } as const]),
    ...(member.volumeGroup === undefined ? deviceSteps(plan, survey) : []),
  ];
  const { paths, metadataBytes } = spaceOf(plan, survey);
  if (thinPool === null) {
    if (member.isNew !== true || ofDevices.length > 0) return ofDevices;
    // lvcreate builds a thin pool from plain volumes, which stay if it is interrupted.
    if (survey.debris.length > 0) return [{ kind: "removeDebris", names: survey.debris }];
    return [{ kind: "createThinPool", sizeBytes: 4 * EXTENT_BYTES, metadataBytes, paths }];
  }
  if (thinPool.usage === null)
    return [{ kind: "activateThinPool" }, ...ofDevices.filter(({ kind }) => kind !== "move")];
  if (thinPool.usage.mode === "failed") return [{ kind: "deactivate" }];
  const growth = growthSteps(plan, survey);
  const mustWait = [...ofDevices, ...growth].some(({ kind }) => kind === "extendGroup" || kind === "extendData");
  const ofVolumes = plan.volumes.flatMap((volume) => volumeSteps(volume, survey.volumes));
  return [
    ...survey.volumes
      .filter(({ name, isActive }) => !isActive && !isDoomed(plan, name))
      .map(({ name }) => ({ kind: "activate", name }) as const),
    ...survey.volumes.filter(({ name }) => isDoomed(plan, name)).map(({ name }) => ({ kind: "erase", name }) as const),
    ...ofDevices,
    ...growth,
    ...snapshotToDrop(plan, survey),
    // A size is promised only when its space has been taken from the volume group.
    ...(mustWait ? [] : ofVolumes),
  ];
}

function isDoomed({ erasures, volumes }: MemberPlan, name: string): boolean {
  const volume = name.endsWith(METADATA_SUFFIX) ? name.slice(0, -METADATA_SUFFIX.length) : name;
  return erasures.some((one) => isErasedBy(one, volume)) && !volumes.some((one) => one.name === volume);
}

function dissolve({ member }: MemberPlan, { group, thinPool, debris }: MemberSurvey, unjoined: string[]): MemberStep[] {
  if (thinPool !== null) return [{ kind: "removeThinPool" }];
  if (debris.length > 0) return [{ kind: "removeDebris", names: debris }];
  if (group !== null && member.volumeGroup === undefined) return [{ kind: "removeGroup" }];
  return unjoined.map((path) => ({ kind: "unlabel", path }));
}

function deviceSteps({ member }: MemberPlan, { devices, movedPercent }: MemberSurvey): MemberStep[] {
  const { leavingDevices = [] } = member;
  return devices.flatMap(({ uuid, path, usedBytes, isInGroup, hasGrown }): MemberStep[] => {
    if (!leavingDevices.includes(uuid)) return hasGrown ? [{ kind: "resizeDevice", path: path! }] : [];
    if (!isInGroup) return path === null ? [] : [{ kind: "unlabel", path }];
    if (path === null) return usedBytes === 0 ? [{ kind: "dropMissing" }] : [];
    if (usedBytes === 0 && movedPercent === null) return [{ kind: "reduceGroup", path }];
    const targets = devices.filter((one) => one.isInGroup && one.path !== null && !leavingDevices.includes(one.uuid));
    return [{ kind: "move", path, paths: targets.map((one) => one.path!) }];
  });
}

/** A thin pool cannot shrink. So it takes only what is promised, which leaves the devices removable for longer. */
function growthSteps(plan: MemberPlan, survey: MemberSurvey): MemberStep[] {
  const thinPool = survey.thinPool!;
  const { usedBytes, metadataPercent } = thinPool.usage!;
  const { paths, freeBytes, metadataBytes, capacityBytes } = spaceOf(plan, survey);
  const isTight = metadataPercent >= METADATA.extendsAtPercent;
  const wantedMetadata = Math.min(
    METADATA.maxBytes,
    isTight ? Math.max(metadataBytes, 2 * thinPool.metadataBytes) : metadataBytes,
  );
  const extraBytes = wantedMetadata - thinPool.metadataBytes;
  if (extraBytes > 0 && 2 * extraBytes <= freeBytes)
    return [{ kind: "extendMetadata", sizeBytes: wantedMetadata, paths }];
  const sizes = new Map(
    survey.volumes
      .filter(({ name }) => VOLUME_NAME.test(name) && !isDoomed(plan, name))
      .map((one) => [one.name, one.sizeBytes]),
  );
  for (const { name, sizeBytes } of plan.volumes) sizes.set(name, Math.max(sizeBytes, sizes.get(name) ?? 0));
  const neededBytes = Math.max(
    usedBytes,
    [...sizes.values()].reduce((sum, one) => sum + footprintOf(one), 0),
  );
  const sizeBytes = Math.min(
    inExtents(neededBytes / (1 - RESERVED_SHARE)),
    capacityBytes,
    thinPool.sizeBytes + freeBytes,
  );
  return sizeBytes - thinPool.sizeBytes >= survey.group!.extentBytes ? [{ kind: "extendData", sizeBytes, paths }] : [];
}

function volumeSteps(
  { name, sizeBytes, mayCreate }: MemberPlan["volumes"][number],
  all: readonly SurveyedVolume[],
): MemberStep[] {
  const wanted = { name: name + METADATA_SUFFIX, sizeBytes: drbdMetadataBytes(sizeBytes) };
  const [data, metadata] = [name, wanted.name].map((one) => all.find((volume) => volume.name === one));
  if (data === undefined || metadata === undefined) {
    if (!mayCreate) return [];
    if (data !== undefined) return [{ kind: "create", ...wanted }];
    // Metadata that outlast their data would present an empty volume as a copy.
    return [metadata === undefined ? { kind: "create", name, sizeBytes } : { kind: "erase", name: wanted.name }];
  }
  if (metadata.sizeBytes < wanted.sizeBytes) return [{ kind: "extend", ...wanted }];
  return data.sizeBytes < sizeBytes ? [{ kind: "extend", name, sizeBytes }] : [];
}

/** A snapshot must never stop a role. The oldest goes first. */
function snapshotToDrop(plan: MemberPlan, { thinPool, volumes }: MemberSurvey): MemberStep[] {
  const { usedBytes, metadataPercent } = thinPool!.usage!;
  if (Math.max((100 * usedBytes) / thinPool!.sizeBytes, metadataPercent) < USE_PERCENT.dropsSnapshots) return [];
  const [oldest] = volumes
    .filter(({ name }) => snapshotOfVolume(name) !== null && !isDoomed(plan, name))
    .sort((left, right) => left.createdAtWallMs - right.createdAtWallMs);
  return oldest === undefined ? [] : [{ kind: "dropSnapshot", name: oldest.name }];
}

/** The erasures that the survey shows to be complete. It must have begun after the plan was read. */
export function finishedErasures({ erasures }: MemberPlan, { thinPool, volumes }: MemberSurvey): string[] {
  if (thinPool === null) return [];
  const names = volumes.map(({ name }) =>
    name.endsWith(METADATA_SUFFIX) ? name.slice(0, -METADATA_SUFFIX.length) : name,
  );
  return erasures.filter((one) => !names.some((name) => isErasedBy(one, name))).map(({ prefix }) => prefix);
}

/** @param failure of a step, as a clause; null = none has failed */
export function reportOf(plan: MemberPlan, survey: MemberSurvey, failure: string | null): MemberState {
  const { thinPool, devices, volumes, movedPercent } = survey;
  const [fault, problem] = faultOf(plan, survey, failure);
  const isStillMember = (one: (typeof devices)[number]): boolean =>
    one.isInGroup || one.path !== null || !plan.member.leavingDevices?.includes(one.uuid);
  return {
    fault,
    problem,
    capacityBytes: thinPool === null ? 0 : spaceOf(plan, survey).capacityBytes,
    usedBytes: thinPool?.usage?.usedBytes ?? 0,
    metadataPercent: thinPool?.usage?.metadataPercent ?? 0,
    ...(movedPercent !== null && { movedPercent }),
    devices: devices
      .filter(isStillMember)
      .slice(0, MEMBER_DEVICES_MAX)
      .map(({ uuid, path, sizeBytes, usedBytes }) => ({ uuid, path, sizeBytes, usedBytes })),
    volumes: volumes
      .filter(({ name }) => VOLUME_NAME.test(name))
      .slice(0, MEMBER_VOLUMES_MAX)
      .map(({ name, sizeBytes, createdAtWallMs, path }) => ({
        name,
        sizeBytes,
        createdAtWallMs,
        ...(!plan.volumes.some((one) => one.name === name) && { path }),
      })),
  };
}

function faultOf(
  { member }: MemberPlan,
  survey: MemberSurvey,
  failure: string | null,
): [MemberReport["fault"], string | null] {
  const { group, thinPool, devices } = survey;
  const missing = devices.filter(
    ({ uuid, path, usedBytes }) => path === null && (usedBytes > 0 || !member.leavingDevices?.includes(uuid)),
  );
  const absent =
    missing.length === 0
      ? null
      : `the device ${missing.map(({ uuid }) => uuid).join(", ")} is missing or cannot be read`;
  if (group === null && failure === null) return ["missing", absent ?? "its volume group is missing"];
  if (thinPool === null && member.isNew !== true) return ["missing", absent ?? "its thin pool is missing"];
  if (thinPool?.isPartial === true) return ["missing", absent];
  const mode = thinPool?.usage?.mode;
  if (mode === undefined || mode === "failed")
    return ["failed", failure ?? "LVM has stopped its thin pool. See: dmesg"];
  if (mode === "dataFull") return ["full", "writes that need new space fail"];
  return mode === "metadataFull" ? ["full", "its metadata have no space left"] : [null, absent ?? failure];
}
