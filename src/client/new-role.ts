import { commands } from "../model/commands/index.ts";
import type { Command } from "../model/commands/index.ts";
import { findProperty, splitPair } from "../model/commands/property-syntax.ts";
import { readBags } from "../model/commands/syntax.ts";
import { invalid } from "../model/errors.ts";
import { same } from "../model/identifiers.ts";
import { isInside, parseSubnet } from "../model/networks/subnets.ts";
import type { InputOf } from "../model/procedures/index.ts";
import { groupProperties } from "../model/properties.ts";
import { firstFree } from "../model/roles/derived-names.ts";
import { volumesOfRole } from "../model/roles/new-role.ts";
import type { NewRole, RolePart } from "../model/roles/new-role.ts";
import { applyTemplate } from "../model/roles/templates.ts";
import { hasContainers, newDiskOf, readRoleDisk, workloadOf } from "../model/roles/workloads.ts";
import { AVAILABLE_STORAGE } from "../model/storage/disks.ts";
import { findDisk } from "./disk-choice.ts";
import type { Asker } from "./queries.ts";
import { findVolume } from "./volumes.ts";

/** Turns the input of `role create` into a role, for the procedure and for `muster what-if`. */

/**
 * Resolves the disks, the address and the properties that the input names.
 *
 * @param postgresql the newest installed version, for its template
 * @param planContainers looks up the images and the compose file; absent = a container is taken for a program
 * @throws MusterError naming the field
 */
export async function roleOf(
  reader: Asker,
  input: InputOf<"role create">,
  postgresql: string | undefined,
  planContainers?: (
    place: Pick<NewRole, "disks" | "volumes">,
  ) => Promise<Partial<Pick<NewRole, "part" | "containers">>>,
): Promise<NewRole> {
  const { name, template, user, port, settings = [], volumes = [], preferredOwners, instances, force } = input;
  const workload = workloadOf(input);
  if (input.pool !== undefined && input.sizeBytes === undefined) throw invalid("--size", "--pool needs a size");
  const existing = await Promise.all((input.disks ?? []).map((word) => availableDisk(reader, word)));
  const disks = input.sizeBytes === undefined ? existing : [await freeDiskOf(reader, name), ...existing];
  const named = { name, address: await addressOfRole(reader, input.address), disks, volumes };
  const templated =
    template === undefined
      ? null
      : applyTemplate(template, { ...named, name: await freeServerName(reader, name) }, postgresql);
  const planned = hasContainers(input) ? await planContainers?.(named) : undefined;
  const part = planned === undefined ? (templated?.part ?? workload) : (planned.part ?? null);
  // Properties of the role stay with it; the others are those of what it runs.
  const isOwn = (pair: string) => part === null || findProperty(splitPair(pair).name, groupProperties) !== undefined;
  const { properties } = readBags(commands["group.create"], settings.filter(isOwn), undefined);
  const ofTemplate = templated === null ? [] : [...(user ? [`User=${user}`] : []), ...(port ? [`Port=${port}`] : [])];
  const role: NewRole = {
    ...named,
    preferredOwners,
    instances: templated?.instances ?? instances,
    properties: { ...templated?.properties, ...input.properties, ...properties },
    part: part && (await withSettings(reader, part, [...settings.filter((pair) => !isOwn(pair)), ...ofTemplate])),
    ...(planned?.containers && { containers: planned.containers }),
    port: templated === null ? (port ?? null) : null,
    force,
  };
  for (const volume of volumesOfRole(role)) await findVolume(reader, volume);
  return role;
}

async function freeDiskOf(reader: Asker, role: string): Promise<ReturnType<typeof readRoleDisk>> {
  const { name, mountPoint } = newDiskOf(role);
  const used = (await reader.ask("disk list")).filter((disk) => disk.role !== AVAILABLE_STORAGE);
  return { name, mountPoint: firstFree(mountPoint, (path) => used.some((disk) => disk.mountPoint === path)) };
}

/** A renamed file server keeps the name that its clients and its domain know. */
async function freeServerName(reader: Asker, role: string): Promise<string> {
  const used = (await reader.ask("resource list")).flatMap((one) => one.privateProperties["ServerName"] ?? []);
  return firstFree(role, (name) => used.some((one) => same(String(one), name)));
}

async function availableDisk(reader: Asker, word: string): Promise<ReturnType<typeof readRoleDisk>> {
  const wanted = readRoleDisk(word);
  const { name, role } = await findDisk(reader, wanted.name);
  if (role !== AVAILABLE_STORAGE) throw invalid("--disk", `'${name}' belongs to role '${role}'`);
  return { ...wanted, name };
}

/** An address has the length of its network, so another length is refused rather than dropped. */
export async function addressOfRole(client: Asker, text: string | undefined): Promise<string | null> {
  const subnet = text === undefined ? null : parseSubnet(text);
  if (subnet === null) return text ?? null;
  const prefixes = (await client.ask("network list")).flatMap((network) => network.prefixes);
  const own = prefixes.filter((prefix) => isInside(subnet.address, prefix));
  if (own.length > 0 && !own.includes(subnet.prefix))
    throw invalid("--address", `${subnet.address} is in the network ${own[0]}. Leave out /${subnet.length}`);
  return subnet.address;
}

/** @param pairs NAME=VALUE */
async function withSettings(reader: Asker, part: RolePart, pairs: readonly string[]): Promise<RolePart> {
  if (pairs.length === 0) return part;
  const table = (await reader.ask("type show", part.type)).privateProperties;
  const { properties, privateProperties = {} } = readBags(commands["resource.create"], pairs, table);
  // The directory of a program is a default, not an option.
  const twice = Object.keys(privateProperties).find(
    (name) => name !== "CurrentDirectory" && name in part.privateProperties,
  );
  if (twice !== undefined) throw invalid(twice, "it is given twice: as a property, and by an option or after --");
  return {
    ...part,
    properties: { ...part.properties, ...properties },
    privateProperties: { ...part.privateProperties, ...privateProperties },
  };
}

/** The command that starts a role which `creation` creates. An empty role is not started. */
export function commandsToStart(name: string, creation: readonly Command[]): Command[] {
  return creation.length > 1 ? [{ verb: "group.online", group: name }] : [];
}
