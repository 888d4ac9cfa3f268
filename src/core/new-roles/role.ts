import { commands } from "../../model/commands/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { findProperty, splitPair } from "../../model/commands/property-syntax.ts";
import { readBags } from "../../model/commands/syntax.ts";
import { IMAGE, isPinned } from "../../model/containers/images.ts";
import type { ContainerImage } from "../../model/containers/images.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import type { Volume } from "../../model/containers/volumes.ts";
import { invalid } from "../../model/errors.ts";
import { installAdvice } from "../../model/metapackages.ts";
import { parseSubnet } from "../../model/networks/subnets.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import { groupProperties, refuseWithoutEffect, resourceProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { NEW_ACCESS_RULES } from "../../model/replicas/postgresql-settings.ts";
import { readSource } from "../../model/replicas/postgresql-source.ts";
import { postgresqlProperties, REPLICAS_ROOT } from "../../model/replicas/postgresql.ts";
import { containerSuffix, dataDirectoryOf, imagePart, volumeValues } from "../../model/roles/new-containers.ts";
import type { ReplicatedRole } from "../../model/roles/new-replicated-role.ts";
import { newReplicatedRole } from "../../model/roles/new-replicated-role.ts";
import { newRole } from "../../model/roles/new-role.ts";
import type { NewRole, RolePart } from "../../model/roles/new-role.ts";
import { withServiceDisk } from "../../model/roles/service-data.ts";
import type { UnitState } from "../../model/roles/service-data.ts";
import { applyTemplate, splitTemplate } from "../../model/roles/templates.ts";
import { givenAddresses, isReplicated, newDiskOf, readRoleDisk, workloadOf } from "../../model/roles/workloads.ts";

/**
 * The half of the planner (plan.ts) that reads no state: what the input of `role create` makes at a given place. All of
 * these throw MusterError naming the option.
 */

export type RoleInput = InputOf<"role create">;

/** What a role must not share with another one. */
export interface Place extends Required<Pick<NewRole, "addresses" | "disks">> {
  readonly readAddress: string | null;
  /** The name that the clients of a file server use. */
  readonly serverName: string;
  /** Of a replicated server, unless the input names others. No port = the default. */
  readonly directory: string;
  readonly port?: number;
  /** The first one gets the first copy. */
  readonly members: readonly string[];
}

/** A service of a compose file. */
export interface ComposedContainer extends Pick<RolePart, "needs" | "properties"> {
  readonly name: string;
  readonly values: PropertyBag;
  /** Absent = `values` has them. */
  readonly volumes?: readonly Volume[];
}

/** What only the nodes know. Each is needed only for the input that it names. */
export interface RoleFacts {
  /** For `postgresql` without a version: the newest one that is installed; absent = none is. */
  readonly postgresql?: string | undefined;
  /** For `agent` with settings: its private properties, if the cluster does not have its type yet. */
  readonly agent?: PropertyTable | undefined;
  /** For `unit`; absent = this node does not know it, or the role has several instances. */
  readonly unit?: UnitState | undefined;
  /** For `image`. */
  readonly image?: ContainerImage | undefined;
  /** For a compose file. */
  readonly containers?: readonly ComposedContainer[] | undefined;
  /** For `replicas`: values that are drawn for this role. */
  readonly identity?: { readonly DataId: string; readonly Credential: string } | undefined;
  /** For `replicas`: why a node cannot keep a copy, as a clause. */
  readonly obstacles?: ReadonlyMap<string, string | null> | undefined;
  /** For `adopt`. */
  readonly adopted?: AdoptedServer | undefined;
  /** For `follow`. */
  readonly followed?: OldServer | undefined;
}

/** The server whose place a replicated role takes. */
export interface OldServer {
  readonly version: number;
  readonly port: number | null;
  /** Private properties, from its configuration. */
  readonly values: PropertyBag;
}

interface AdoptedServer extends OldServer {
  readonly node: string;
  readonly path: string;
  /** Only a dry run accepts that. */
  readonly isRunning?: boolean;
}

/** The private properties of a resource type. */
type TableOf = (type: string) => PropertyTable;

const STAND_IN_DIGEST = `sha256:${"0".repeat(64)}`;

/** For a plan that is made without reading images or compose files. @param services of the compose file */
export function standInContainers({ image = "" }: Pick<RoleInput, "image">, services: readonly string[] = ["main"]) {
  const pinned = isPinned(image) ? image : `${image}@${STAND_IN_DIGEST}`;
  return {
    image: { pinned, volumes: [], ports: [], program: "", stopSignal: "", healthCheck: [] },
    containers: services.map((name) => ({ name, values: { ContainerName: name, [IMAGE]: STAND_IN_DIGEST } })),
  } satisfies RoleFacts;
}

/** The place in a cluster that has no other role. It also refuses options that contradict each other. */
export function usualPlace(input: RoleInput): Place {
  const { name, sizeBytes, disks = [] } = input;
  workloadOf(input);
  if (isReplicated(input)) checkReplicated(input);
  if (input.pool !== undefined && sizeBytes === undefined) throw invalid("--pool", "it needs a size");
  const plain = (text: string): string => parseSubnet(text)?.address ?? text;
  const addresses = givenAddresses(input).map(plain);
  if (input.address !== undefined && addresses.length === 0) throw invalid("--address", "it has no address");
  const twice = addresses.find((address, at) => addresses.indexOf(address) < at);
  if (twice !== undefined) throw invalid("--address", `${twice} is given twice`);
  return {
    addresses,
    readAddress: input.readAddress === undefined ? null : plain(input.readAddress),
    disks: [...(sizeBytes === undefined ? [] : [newDiskOf(name)]), ...disks.map(readRoleDisk)],
    serverName: name,
    directory: `${REPLICAS_ROOT}/${name.replaceAll(/[^\w-]/g, "_")}`,
    members: [],
  };
}

function checkReplicated({ template = "", replicas, readAddress, address, ...rest }: RoleInput): void {
  const { adopt, follow, password } = rest;
  if (password !== undefined && follow === undefined) throw invalid("--password-file", "it requires --follow");
  const given = Object.entries({ replicas, "read-address": readAddress, adopt, follow }).find(([, one]) => one);
  if (splitTemplate(template).server !== "postgresql" || replicas === undefined)
    throw invalid(`--${given![0]}`, "it needs the template postgresql, and a number of replicas");
  if (adopt !== undefined && follow !== undefined) throw invalid("--follow", "give either it or --adopt");
  if (follow !== undefined) readSource(follow, "--follow");
  if ((rest.sizeBytes ?? rest.pool ?? rest.disks ?? rest.volumes) !== undefined)
    throw invalid("--replicas", "each replica has its data on its own node: leave out size, pool, disk and volume");
  if (address === undefined) throw invalid("--address", "clients need an address that follows the primary");
  if (givenAddresses({ address }).length > 1)
    throw invalid(
      "--address",
      "a role with replicas has one, which follows the primary. For readers, add --read-address",
    );
}

/** The commands that create the role. It stays offline. */
export function creationAt(input: RoleInput, place: Place, facts: RoleFacts, tableOf: TableOf): readonly Command[] {
  return isReplicated(input)
    ? newReplicatedRole(replicatedRoleAt(input, place, facts))
    : newRole(roleAt(input, place, facts, tableOf));
}

/** For a template, these two options are properties of what it runs. */
export function optionsAsProperties({ template, port, user }: Omit<RoleInput, "name">): PropertyBag {
  return template === undefined ? {} : { ...(user && { User: user }), ...(port && { Port: port }) };
}

/** The properties of the role, and the NAME=VALUE words that are left for what it runs. */
function splitSettings(input: RoleInput, hasPart: boolean) {
  const { settings = [] } = input;
  const isOwn = (pair: string) => !hasPart || findProperty(splitPair(pair).name, groupProperties) !== undefined;
  const { properties } = readBags(commands["group.create"], settings.filter(isOwn), undefined);
  const ofOptions = Object.entries(optionsAsProperties(input)).map((pair) => pair.join("="));
  const own = { ...input.properties, ...properties };
  refuseWithoutEffect(groupProperties, own);
  return {
    properties: own,
    pairs: [...settings.filter((pair) => !isOwn(pair)), ...ofOptions],
  };
}

/** A role without replicas. */
export function roleAt(input: RoleInput, place: Place, facts: RoleFacts, tableOf: TableOf): NewRole {
  const { name, template, port = null, volumes = [], preferredOwners, instances, force } = input;
  const named = { name, addresses: place.addresses, disks: place.disks, volumes };
  const templated =
    template === undefined ? null : applyTemplate(template, { ...named, name: place.serverName }, facts.postgresql);
  const { image, program: args = [], keep = [], publish = [] } = input;
  const part =
    templated?.part ??
    (image === undefined ? workloadOf(input) : imagePart(facts.image!, named, { args, keep, publish }));
  const { properties, pairs } = splitSettings(input, part !== null);
  const isComposed = (input.compose ?? input.composeContent) !== undefined;
  return {
    ...named,
    preferredOwners,
    instances: templated?.instances ?? instances,
    properties: { ...templated?.properties, ...properties },
    part:
      part &&
      withServiceDisk(pairs.length === 0 ? part : withSettings(part, pairs, tableOf(part.type)), place, facts.unit),
    ...(isComposed && { containers: facts.containers!.map((one) => composedPart(one, place)) }),
    port: templated === null ? port : null,
    force,
  };
}

function composedPart({ name, values, volumes, ...rest }: ComposedContainer, place: Place): RolePart {
  const privateProperties = { ...values, ...(volumes && volumeValues(volumes, dataDirectoryOf(place))) };
  return { ...rest, word: "container", suffix: containerSuffix(name), type: CONTAINER, privateProperties };
}

function withSettings(part: RolePart, pairs: readonly string[], table: PropertyTable): RolePart {
  const { properties, privateProperties = {} } = readBags(commands["resource.create"], pairs, table);
  refuseWithoutEffect(resourceProperties, properties ?? {});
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

/** The private properties that the input gives to a replicated server. */
export function statedServerValues(input: RoleInput): PropertyBag {
  const { pairs } = splitSettings({ ...input, port: undefined, user: undefined }, true);
  const { properties = {}, privateProperties } = readBags(commands["resource.create"], pairs, postgresqlProperties);
  const [misplaced] = Object.keys(properties);
  if (misplaced !== undefined) throw invalid(misplaced, "set it on a resource of the role, when that has been created");
  const { version } = splitTemplate(input.template!);
  return { ...optionsAsProperties(input), ...(version && { Version: Number(version) }), ...privateProperties };
}

export function replicatedRoleAt(input: RoleInput, place: Place, facts: RoleFacts): ReplicatedRole {
  const { adopted, identity } = facts;
  const old = adopted ?? facts.followed;
  const stated = statedServerValues(input);
  const version = old?.version ?? stated["Version"] ?? facts.postgresql;
  if (version === undefined)
    throw invalid(
      "--template",
      `this node has no PostgreSQL, which every member needs. ${installAdvice("postgresql")}`,
    );
  const Port = old?.port ?? place.port;
  const values = {
    Version: Number(version),
    ...(Port && { Port }),
    Directory: place.directory,
    ...identity,
    AccessRules: NEW_ACCESS_RULES,
    ...old?.values,
    ...stated,
    // Members trust each other by this key, so the input cannot choose it.
    ...(identity && { Credential: identity.Credential }),
  };
  if (old !== undefined && values.Version !== old.version)
    throw invalid(adopted ? "--adopt" : "--follow", `it is of PostgreSQL ${old.version}, not ${values.Version}`);
  return {
    name: input.name,
    properties: splitSettings(input, true).properties,
    preferredOwners: input.preferredOwners,
    members: place.members,
    address: place.addresses[0]!,
    readAddress: place.readAddress,
    values,
    adopt: adopted?.path ?? null,
  };
}
