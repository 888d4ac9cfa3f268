import {
  FORMER_DATA_MAX,
  isOfMember,
  KEEP_FORMER_MS,
  placeOf,
  REPLACEMENTS_MAX,
} from "../../model/backups/former-data.ts";
import type { Exchange, FormerData } from "../../model/backups/former-data.ts";
import { BACKUP_ID } from "../../model/backups/records.ts";
import type { Measure, Replacement } from "../../model/backups/replacements.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { epochAtTime, generationAt, NODES_MAX } from "../../model/identifiers.ts";
import { diskOf, mountPointOf } from "../../model/storage/disks.ts";
import { discardCommandOf, shortageText } from "../backups/former-data.ts";
import { resourcesOf } from "../backups/sources.ts";
import { lastingIdOf, rolesByLastingId } from "../state/backups.ts";
import {
  allFormerData,
  formerDataOf,
  isBeingUndone,
  isRestoreRunning,
  roleNameOfFormer,
} from "../state/former-data.ts";
import { isStandby } from "../state/pairing.ts";
import { findGroup, findNode, requireBag, requireText } from "../state/resolve.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { vmOf } from "../state/vms.ts";
import { NO_REACTION } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

/**
 * The commands that restores record. The order of the log serializes two restores of a role, and an undo and an expiry.
 */

export const restoresHandlers = {
  "restore.link": linkRole,
  "restore.origin": recordOrigin,
  "restore.generations": raiseGenerations,
  "formerdata.create": createFormerData,
  "formerdata.set": setFormerData,
  "formerdata.delete": ({ state }, { id }) => {
    const former = findFormerData(state, id);
    if (former.phase !== "discarding") throw invalid("id", "those data are not discarded");
    state.tables.formerData.remove(former.id);
    return former.isSpaceShort === true ? reportSpace(state, former, false) : NO_REACTION;
  },
} satisfies Partial<Handlers>;

/** More views than a cluster has between two backups. */
const GENERATIONS_AHEAD = generationAt(2 ** 16, 0);
/** A forced start adds its own epoch, and the sum must stay a safe integer. */
const GENERATION_MAX = 2 ** 52;

/** A restore that fails returns from _kept_ to _exchanging_, and is discarded once it has reversed the exchange. */
const NEXT_PHASES: Readonly<Record<FormerData["phase"], readonly FormerData["phase"][]>> = {
  staging: ["exchanging", "discarding"],
  exchanging: ["kept", "discarding"],
  kept: ["exchanging", "discarding"],
  discarding: [],
};

function recordOrigin({ state }: Configuring, command: CommandOf<"restore.origin">): Reaction {
  const given = requireBag(command.origin, "origin") as Readonly<Record<string, unknown>>;
  const [clusterId, name, target, backup] = ["clusterId", "name", "target", "backup"].map((key) =>
    requireText(given[key], "origin"),
  ) as [string, string, string, string];
  if (!Array.isArray(given["map"])) throw invalid("origin", "its map must be a list");
  const map = given["map"].map((pair) => requireText(pair, "origin"));
  const isStranger = given["isStranger"] === true;
  const hasConfiguration = given["hasConfiguration"] === true;
  const restoredFrom = { clusterId, name, target, backup, map, isStranger, hasConfiguration };
  state.tables.cluster.put(ONLY, { ...state.tables.cluster.get(ONLY)!, restoredFrom });
  return NO_REACTION;
}

/** The other cluster has continued after its backup, perhaps with a forced start, whose epoch comes from the clock. */
function raiseGenerations({ state, stamp }: Configuring, { above = 0 }: CommandOf<"restore.generations">): Reaction {
  const wanted = Math.max(generationAt(epochAtTime(stamp.wallTimeMs) + NODES_MAX, 0), above + GENERATIONS_AHEAD);
  if (!Number.isSafeInteger(above) || wanted > GENERATION_MAX) throw invalid("above", "it is not a generation");
  const cluster = state.tables.cluster.get(ONLY)!;
  const generationOffset = Math.max(cluster.generationOffset ?? 0, wanted - generationAt(stamp.epoch, stamp.index));
  state.tables.cluster.put(ONLY, { ...cluster, generationOffset });
  return NO_REACTION;
}

function linkRole({ state }: Configuring, command: CommandOf<"restore.link">): Reaction {
  const role = findGroup(state, command.group);
  const roleId = requireText(command.roleId, "roleId");
  if (role.instance !== undefined) throw invalid("group", "name the role, and not one of its instances");
  const other = rolesByLastingId(state).get(roleId);
  if (other !== undefined && other.id !== role.id) throw invalid("roleId", `it is that of role '${other.name}'`);
  const backup = command.backup !== undefined && { backup: requireText(command.backup, "backup") };
  state.tables.groups.put(role.id, { ...role, origin: { roleId, ...backup } });
  const guest = vmOf(state, role.id);
  for (const former of allFormerData(state)) {
    if (former.role !== role.id && (former.roleId !== roleId || former.phase !== "kept")) continue;
    const hardware = former.hardware.map((one) => ({ ...one, resource: guest?.id ?? one.resource }));
    state.tables.formerData.put(former.id, { ...former, role: role.id, roleId, hardware });
  }
  return NO_REACTION;
}

/** For a node that gets another machine. An interrupted exchange stays, because it keeps its role from starting. */
export function forgetFormerDataOn(state: ClusterState, node: string): Reaction[] {
  const lost = allFormerData(state).filter(
    (one) => one.node === node && isOfMember(one) && one.phase !== "exchanging" && !isRestoreRunning(state, one),
  );
  for (const { id } of lost) state.tables.formerData.remove(id);
  return lost.flatMap((one) => (one.isSpaceShort === true ? reportSpace(state, one, false) : []));
}

function findFormerData(state: ClusterState, id: unknown): FormerData {
  const former = state.tables.formerData.get(requireText(id, "id"));
  if (former === undefined) throw invalid("id", "no former data have it. See: muster backup status");
  return former;
}

function checkExchange(value: unknown): Exchange {
  const { replacements, hardware, undoes, isAhead } = requireBag(value, "exchange") as unknown as Exchange;
  const hasPlace = (one: Replacement | null): boolean =>
    Boolean(one?.kind === "disk" ? one.disk : one) && typeof placeOf(one!) === "string";
  const isList = Array.isArray(replacements) && replacements.length <= REPLACEMENTS_MAX;
  if (!isList || !replacements.every(hasPlace) || !Array.isArray(hardware))
    throw invalid("exchange", `up to ${REPLACEMENTS_MAX} replacements are required`);
  const undone = undoes !== undefined && { undoes: requireText(undoes, "undoes") };
  return { replacements, hardware, ...undone, ...(isAhead === true && { isAhead }) };
}

function createFormerData({ state, stamp }: Configuring, command: CommandOf<"formerdata.create">): Reaction {
  const { formerData } = state.tables;
  const id = requireText(command.id, "id");
  const role = findGroup(state, command.group);
  const exchange = checkExchange(command.exchange);
  const { operation } = command;
  const earlier = formerDataOf(state, role.id);
  if (!BACKUP_ID.test(id) || formerData.has(id)) throw invalid("id", "eight new hexadecimal digits are required");
  if (!Number.isSafeInteger(operation)) throw invalid("operation", "a whole number is required");
  if (earlier.some((one) => one.phase === "exchanging" || (one.phase === "staging" && isRestoreRunning(state, one))))
    throw invalid("role", `another restore of '${role.name}' is not finished. See: muster operation list`);
  const undone = earlier.find((one) => one.id === exchange.undoes);
  if (exchange.undoes !== undefined && (undone?.phase !== "kept" || isBeingUndone(state, undone)))
    throw invalid("id", "those former data are no longer kept. See: muster backup status");
  if (formerData.size >= FORMER_DATA_MAX.ofCluster)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of kept restores", limit: FORMER_DATA_MAX.ofCluster });
  const disks = resourcesOf(state, role.id).filter((one) => diskOf(one) !== null && mountPointOf(one) !== "");
  formerData.put(id, {
    ...exchange,
    id,
    role: role.id,
    roleId: lastingIdOf(state, role),
    roleName: role.name,
    operation,
    node: findNode(state, command.node).name,
    mounts: Object.fromEntries(disks.map((one) => [diskOf(one)!.id, mountPointOf(one)])),
    phase: "staging",
    sinceWallMs: stamp.wallTimeMs,
  });
  return NO_REACTION;
}

function checkMeasures(measures: readonly (Measure | null)[], { replacements }: FormerData): (Measure | null)[] {
  if (!Array.isArray(measures) || measures.length !== replacements.length)
    throw invalid("measures", "one for each replacement is required");
  return measures.map((one) => {
    if (one === null) return null;
    const { files, sizeBytes, usedBytes } = requireBag(one, "measures") as unknown as Measure;
    if (![files, sizeBytes, usedBytes].every(Number.isSafeInteger)) throw invalid("measures", "use whole numbers");
    return { files, sizeBytes, usedBytes };
  });
}

function setFormerData({ state, stamp: { wallTimeMs } }: Configuring, command: CommandOf<"formerdata.set">): Reaction {
  const { formerData } = state.tables;
  const before = findFormerData(state, command.id);
  const { phase = before.phase, measures, isSpaceShort = before.isSpaceShort, orphanedDirectory } = command;
  const isNew = phase !== before.phase;
  if (isNew && !NEXT_PHASES[before.phase].includes(phase)) throw invalid("phase", `the data are ${before.phase}`);
  if (isNew && isBeingUndone(state, before)) throw invalid("id", "an undo is bringing those data back");
  const isAhead = isNew && phase === "exchanging" && before.isAhead === true;
  if (isAhead && !isStandby(state)) throw invalid("phase", "this site is no longer the standby");
  const isFinished = command.isFinished === true && phase === "kept";
  const former = {
    ...before,
    phase,
    isSpaceShort: isSpaceShort === true,
    ...(isNew && before.phase === "staging" && { sinceWallMs: wallTimeMs }),
    ...(isNew && phase === "discarding" && { untilWallMs: wallTimeMs }),
    ...(isFinished && { untilWallMs: wallTimeMs + KEEP_FORMER_MS }),
    ...(measures !== undefined && { measures: checkMeasures(measures, before) }),
    ...(orphanedDirectory !== undefined && { orphanedDirectory: requireText(orphanedDirectory, "orphanedDirectory") }),
  };
  formerData.put(former.id, former);
  // The role's data are no longer those of the backup that the role was restored from.
  const role = isAhead || (isNew && phase === "kept") ? state.tables.groups.get(former.role) : undefined;
  if (role?.origin !== undefined) state.tables.groups.put(role.id, { ...role, origin: { roleId: role.origin.roleId } });
  if (isFinished || (before.phase === "kept" && phase === "discarding")) discardUndone(state, former, wallTimeMs);
  const isSame = former.isSpaceShort === (before.isSpaceShort ?? false);
  return isSame ? NO_REACTION : reportSpace(state, former, former.isSpaceShort);
}

/** Only empty directories are left of the data that an undo has brought back. */
function discardUndone(state: ClusterState, { undoes = "" }: FormerData, untilWallMs: number): void {
  const undone = state.tables.formerData.get(undoes);
  if (undone?.phase !== "kept") return;
  state.tables.formerData.put(undone.id, { ...undone, phase: "discarding", untilWallMs });
  discardUndone(state, undone, untilWallMs);
}

function reportSpace(state: ClusterState, former: FormerData, isShort: boolean): Reaction {
  const about = { group: roleNameOfFormer(state, former), subject: former.id };
  return (context) => {
    const text = shortageText(state, former);
    const next = discardCommandOf(state, former);
    const over = `The former data of role '${about.group}' no longer cause a shortage of space.`;
    if (isShort) context.event("FormerDataSpaceShort", { ...about, text, next });
    else context.event("FormerDataSpaceFreed", { ...about, text: over });
    return null;
  };
}
