import { invalid } from "../../model/errors.ts";
import { uuidOfText } from "../../model/hash.ts";
import type { Stamp } from "../../model/inputs.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { GroupType } from "../../model/states.ts";
import { deviceOfCopy } from "../../model/storage/disk-ledger.ts";
import {
  AVAILABLE_STORAGE,
  copiesOf,
  diskOf,
  isReplicated,
  PHYSICAL_DISK,
  repairCommand,
} from "../../model/storage/disks.ts";
import type { DiskConsent, DiskHolder } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { retryDrains } from "../nodes/drain.ts";
import { replicatedDisks } from "../state/disk-copies.ts";
import { damageOf, diskRecord } from "../state/disks.ts";
import { filesClaimId } from "../state/network-files.ts";
import { requireConfiguredOwnership } from "../state/ownership.ts";
import { findResource, groupOf, requireBag, requireText } from "../state/resolve.ts";
import { claimedRole, requiresFencing } from "../state/role-claims.ts";
import { ONLY } from "../state/state.ts";
import type { ClusterState } from "../state/state.ts";
import { touchRolesOf } from "../storage/claims.ts";
import { groupsHandlers } from "./groups.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { resourcesHandlers } from "./resources.ts";

export const disksHandlers = {
  "disk.add": addDisk,
  "disk.consent": giveConsent,
  "disk.record": recordDisk,
} satisfies Partial<Handlers>;

/** The resource that `disk.add` creates. @param uuid of its file system, if the command names none */
export function resourceOfDisk(
  command: CommandOf<"disk.add">,
  uuid: string,
  copies?: readonly string[],
): CommandOf<"resource.create"> {
  const { name, id, driver, settings = [], fileSystem = "ext4" } = command;
  return {
    verb: "resource.create",
    name,
    group: AVAILABLE_STORAGE,
    type: PHYSICAL_DISK,
    privateProperties: {
      DiskId: id,
      DiskDriver: driver,
      ...(copies && { DiskCopies: copies }),
      FileSystem: fileSystem,
      FileSystemUuid: command.uuid ?? uuid,
      ...(Array.isArray(settings) && settings.length === 0 ? {} : { DiskSettings: settings }),
    },
  };
}

/** @param copies of a replicated disk */
export function addDisk(
  configuring: Configuring,
  command: CommandOf<"disk.add">,
  copies?: readonly string[],
): Reaction {
  const { state, stamp } = configuring;
  const id = requireText(command.id, "id");
  if (claimedRole(id) !== null) throw invalid("id", `'${id}' is not the id of a disk. See: muster disk list --help`);
  // A copy that is detached, or whose node is down, is not in use.
  const replicated = replicatedDisks(state).find((one) => one.copies.some((copy) => deviceOfCopy(copy) === id));
  if (replicated !== undefined) throw invalid("id", `${id} holds a copy of '${replicated.resource.name}'`);
  if (command.uuid !== undefined && command.force === true)
    throw invalid("force", "force formats the disk, whereas uuid keeps its file system. Give only one of the two");
  const group = { name: AVAILABLE_STORAGE, properties: { GroupType: GroupType.AvailableStorage } };
  const reactions = [
    ...(state.groupIdNamed(AVAILABLE_STORAGE) === undefined
      ? [groupsHandlers["group.create"](configuring, { verb: "group.create", ...group })]
      : []),
    resourcesHandlers["resource.create"](configuring, resourceOfDisk(command, newUuid(state, stamp), copies)),
  ];
  if (command.uuid === undefined) requireConfiguredOwnership(state, state.groupIdNamed(AVAILABLE_STORAGE), [id]);
  const format = command.force === true ? "force" : "ifEmpty";
  state.tables.disks.put(id, { ...diskRecord(state, id), consent: command.uuid === undefined ? { format } : {} });
  return (context) => {
    for (const reaction of reactions) reaction(context);
    return null;
  };
}

/**
 * The core has no source of randomness, and needs none: no other cluster has this id, and no other entry this position.
 */
export function newUuid(state: ClusterState, { epoch, index, wallTimeMs }: Stamp): string {
  return uuidOfText(`${state.tables.cluster.get(ONLY)?.id} ${epoch}.${index} ${wallTimeMs}`);
}

function giveConsent({ state }: Configuring, command: CommandOf<"disk.consent">): Reaction {
  const resource = findResource(state, command.resource);
  const disk = diskOf(resource);
  if (disk === null) throw invalid("resource", `'${resource.name}' is a ${resource.type}, not a disk`);
  const { format, force, takeOver, withdraw, repair } = command;
  if (format === true || (repair ?? "none") !== "none") requireConfiguredOwnership(state, resource.group, [disk.id]);
  if (repair !== undefined) return allowRepair(state, resource, command);
  if ((format === true || takeOver === true) === (withdraw === true))
    throw invalid("format", "give format or takeOver, or else withdraw");
  if (takeOver === true && isReplicated(disk))
    throw invalid("resource", `'${resource.name}' is replicated. See: muster disk use-copy --help`);
  const record = diskRecord(state, disk.id);
  const consent: DiskConsent = {
    ...(withdraw === true ? {} : record.consent),
    ...(format === true ? { format: force === true ? "force" : "ifEmpty" } : {}),
    ...(takeOver === true ? { takeOver } : {}),
  };
  state.tables.disks.put(disk.id, { ...record, consent });
  return (context) => {
    const what = format === true ? "formatted" : "taken from its holder";
    const allowed = withdraw === true ? "may no longer be formatted or taken over" : `may be ${what}`;
    const text = `Disk '${resource.name}' ${allowed} at its next start.`;
    logChanged(context, groupOf(state, resource).name, text, resource.name);
    if (consent.format !== "force" || format !== true) return null;
    const devices = isReplicated(disk) ? copiesOf(resource).join(" and ") : disk.id;
    return (
      `At the next start of disk '${resource.name}', everything on ${devices} is erased, unless it has the file ` +
      `system ${resource.privateProperties["FileSystemUuid"]}. ` +
      `To withdraw that: ${muster`disk cancel ${resource.name}`}`
    );
  };
}

function allowRepair(state: ClusterState, resource: ResourceRecord, command: CommandOf<"disk.consent">): Reaction {
  const { repair, format, takeOver, withdraw } = command;
  if (repair !== "safe" && repair !== "force" && repair !== "none") throw invalid("repair", "give safe, force or none");
  if ((format ?? takeOver ?? withdraw) !== undefined)
    throw invalid("repair", "it cannot be combined with other fields");
  const { id } = diskOf(resource)!;
  const record = diskRecord(state, id);
  const { repair: _, ...rest } = record.consent;
  if (repair !== "none" && rest.format !== undefined) {
    const cancel = muster`disk cancel ${resource.name}`;
    throw invalid("resource", `'${resource.name}' may be formatted at its next start. Withdraw that first: ${cancel}`);
  }
  state.tables.disks.put(id, { ...record, consent: repair === "none" ? rest : { ...rest, repair } });
  return (context) => {
    const text = `Disk '${resource.name}' is ${repair === "none" ? "no longer " : ""}repaired at its next start.`;
    logChanged(context, groupOf(state, resource).name, text, resource.name);
    return null;
  };
}

/** After memos were recorded: logs each file system that has got errors, or has lost them. */
export function followDamage(state: ClusterState): (context: StepContext) => void {
  const { memos, resources } = state.tables;
  const changed = [...memos.former].flatMap(([id, before]) => {
    const resource = resources.get(id);
    const hadDamage = (before?.text ?? "") !== "";
    return resource?.type === PHYSICAL_DISK && hadDamage !== (damageOf(state, resource) !== null) ? [resource] : [];
  });
  return (context) => {
    for (const resource of changed) {
      const { name, group } = resource;
      const about = { node: context.group(group).owner, group: groupOf(state, resource).name, resource: name };
      const damage = damageOf(state, resource);
      if (damage !== null) {
        const text = `Disk '${name}' may fail at its next start, on any node: ${damage}.`;
        context.event("FileSystemDamaged", { ...about, text, next: repairCommand(name) });
        continue;
      }
      context.event("FileSystemClean", { ...about, text: `The file system of disk '${name}' has no known errors.` });
      context.touched.add(group);
      retryDrains(context, context.entry);
    }
  };
}

/** The same request may come late or twice. Then the number of claims has moved on, and it changes nothing. */
function recordDisk({ state }: Configuring, command: CommandOf<"disk.record">): Reaction {
  const id = requireText(command.id, "id");
  const record = diskRecord(state, id);
  const role = claimedRole(id);
  if (record.claims !== command.claims || (role !== null && !requiresFencing(state.tables.groups.get(role))))
    return () => null;
  const holder = command.holder === undefined || command.holder === null ? command.holder : checkHolder(command.holder);
  state.tables.disks.put(id, {
    ...record,
    claims: record.claims + (holder === undefined || holder === null ? 0 : 1),
    holder: holder === undefined ? record.holder : holder,
    consent: command.isOnline === true ? {} : record.consent,
    ...(command.path !== undefined && { path: requireText(command.path, "path") }),
  });
  return (context) => {
    touchRolesOf(context, id);
    return null;
  };
}

function checkHolder(value: unknown): DiskHolder {
  const { resource, node, incarnation, generation } = requireBag(value, "holder") as unknown as DiskHolder;
  if (typeof resource !== "string" || ![node, incarnation, generation].every(Number.isSafeInteger))
    throw invalid("holder", "a resource, a node, an incarnation and a generation are required");
  return { resource, node, incarnation, generation };
}

/** A consent must not outlast its resource: the next one with this disk may hold data. A claim must. */
export function forgetDisks(state: ClusterState): void {
  const { disks, resources } = state.tables;
  for (const [key, before] of resources.former) {
    const id = before === undefined ? undefined : diskOf(before)?.id;
    const now = resources.get(key);
    if (now === undefined && disks.has(filesClaimId(key))) disks.remove(filesClaimId(key));
    if (id === undefined || !disks.has(id) || (now !== undefined && diskOf(now)?.id === id)) continue;
    disks.put(id, { ...diskRecord(state, id), consent: {} });
  }
}
