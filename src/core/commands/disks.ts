import { AVAILABLE_STORAGE, diskOf, isReplicated, PHYSICAL_DISK } from "../../model/disks.ts";
import type { DiskConsent, DiskHolder } from "../../model/disks.ts";
import { invalid } from "../../model/errors.ts";
import { hashText, printHash } from "../../model/hash.ts";
import type { Stamp } from "../../model/inputs.ts";
import { GroupType } from "../../model/states.ts";
import { diskRecord } from "../state/disks.ts";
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
  if (command.uuid !== undefined && command.force === true)
    throw invalid("force", "it formats the disk, and uuid keeps its file system: give one of them");
  const group = { name: AVAILABLE_STORAGE, properties: { GroupType: GroupType.AvailableStorage } };
  const reactions = [
    ...(state.groupIdNamed(AVAILABLE_STORAGE) === undefined
      ? [groupsHandlers["group.create"](configuring, { verb: "group.create", ...group })]
      : []),
    resourcesHandlers["resource.create"](configuring, resourceOfDisk(command, newUuid(state, stamp), copies)),
  ];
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
  const seed = `${state.tables.cluster.get(ONLY)?.id} ${epoch}.${index} ${wallTimeMs}`;
  const digits = printHash(hashText(`a ${seed}`)) + printHash(hashText(`b ${seed}`));
  return digits.replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12})$/, "$1-$2-4$3-8$4-$5");
}

function giveConsent({ state }: Configuring, command: CommandOf<"disk.consent">): Reaction {
  const resource = findResource(state, command.resource);
  const disk = diskOf(resource);
  if (disk === null) throw invalid("resource", `'${resource.name}' is a ${resource.type}, not a disk`);
  const { format, force, takeOver, withdraw } = command;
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
    return null;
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
    if (id === undefined || !disks.has(id) || (now !== undefined && diskOf(now)?.id === id)) continue;
    disks.put(id, { ...diskRecord(state, id), consent: {} });
  }
}
