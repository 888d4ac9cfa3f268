import type { RoleDocument } from "../../model/cluster-document.ts";
import { workloadTypeOf } from "../../model/cluster-file/declaration.ts";
import type { FilePath, RoleEntry } from "../../model/cluster-file/entries.ts";
import type { ProcedureCall } from "../../model/cluster-file/plan.ts";
import type { Command } from "../../model/commands/index.ts";
import { findProperty } from "../../model/commands/property-syntax.ts";
import { dockerImageName, IMAGE, imageNameOf, podmanImageOf } from "../../model/containers/images.ts";
import { containerText } from "../../model/containers/settings.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import { volumeAround, volumesIn } from "../../model/containers/volumes.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { groupProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { writeValue } from "../../model/properties/text.ts";
import { READS_FROM } from "../../model/replicas/members.ts";
import { POSTGRESQL_SERVER, POSTGRESQL_VERSION_MIN } from "../../model/replicas/postgresql.ts";
import { outlivesRole, replicationPartOf, traitsOf } from "../../model/resource-types.ts";
import { readKeptPath } from "../../model/roles/new-containers.ts";
import { commandsToAddDisk } from "../../model/roles/new-role.ts";
import { splitTemplate } from "../../model/roles/templates.ts";
import { givenAddresses, hasResources, readRoleDisk } from "../../model/roles/workloads.ts";
import { GroupType } from "../../model/states.ts";
import { AVAILABLE_STORAGE } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { VIRTUAL_MACHINE } from "../../model/vms/spec.ts";
import { privateTableOf } from "../answers/command-values.ts";
import { asGivenInFile } from "../answers/kept-properties.ts";
import { resourceWithAddress } from "../networks/address-holders.ts";
import { availableDisk, candidatesFor, diskNamed, requireNodesFor, roleOfResource } from "../new-roles/places.ts";
import { planRole } from "../new-roles/plan.ts";
import type { RoleFacts, RoleInput } from "../new-roles/role.ts";
import { standInContainers } from "../new-roles/role.ts";
import { allOperations } from "../operations/steps.ts";
import { isDoing } from "../state/activities.ts";
import { replicaSetOf } from "../state/replicas.ts";
import { findNode } from "../state/resolve.ts";
import { findGroup } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { newPoolDisk, planSize } from "./disks.ts";
import { only, resourcesOf, without } from "./implied.ts";
import { compact, entryNamed, optionsOf, requireValues } from "./planner.ts";
import type { Planner } from "./planner.ts";
import { refuseUnstatedRename } from "./renames.ts";
import { workloadOptions } from "./role-export.ts";
import { creationOf, kindOf, plainAddress, postgresqlVersionOf, sizedDiskOf } from "./role-options.ts";
import { planServer } from "./servers.ts";
import { guestOf } from "./vm-options.ts";
import { noDisk, splitProperties, storedBag } from "./wanted.ts";

/** The procedures for the section `roles`. What commands alone can change is in stored.ts. These throw MusterError. */

const RESTART = "it takes effect at the next restart, which interrupts its clients";

/**
 * Whether an interrupted procedure has left the role without what it is to run. It is then created again.
 *
 * @throws MusterError if it lacks that for another reason
 */
export function isUnfinished({ state }: Planner, name: string, present: RoleDocument, neededType: string): boolean {
  const isReplicated = replicationPartOf(neededType) === "member";
  const isInterrupted = present.online === false && wasCreationInterrupted(state, name, present, neededType);
  if (resourcesOf(present, (type) => type === neededType).length > 0) {
    // The last step of the creation chooses the first primary. No node has data before that.
    const { ledger } = replicaSetOf(state, state.tables.groups.get(state.groupIdNamed(name)!)) ?? {};
    return isReplicated && isInterrupted && ledger?.generation === 0 && ledger.chosen === null;
  }
  if (isInterrupted && resourcesOf(present, (type) => !traitsOf(type).precedesWorkload).length === 0) return true;
  throw invalid(
    "name",
    `the role exists, and runs something else. Choose another name, or first: ${muster`role delete ${name}`}`,
  );
}

/** A role that an administrator has built so far looks the same, and may have rules, backups and operators. */
function wasCreationInterrupted(state: ClusterState, name: string, present: RoleDocument, neededType: string): boolean {
  // `vm create` makes the role before it records its operation.
  if (neededType === VIRTUAL_MACHINE) return present.properties?.["GroupType"] === GroupType.VirtualMachine;
  const creation = { name: "role create", subject: findGroup(state, name).name } as const;
  const last = allOperations(state).findLast((one) => isDoing(state, one, creation));
  return last !== undefined && last.status !== "succeeded";
}

function needsCreation(planner: Planner, name: string, entry: RoleEntry, present: RoleDocument | undefined): boolean {
  if (present === undefined) return hasResources(entry);
  const type = entry.replicas ? POSTGRESQL_SERVER : (entry.image ?? entry.compose) ? CONTAINER : undefined;
  return type !== undefined && isUnfinished(planner, name, present, type);
}

/** Removes what an interrupted creation has left. Its disks stay. */
export function clearUnfinished(planner: Planner, at: FilePath, name: string): void {
  planner.send(at, { verb: "group.delete", group: name, force: true }, { effect: "its creation was not finished" });
}

/** For a role that exists. @returns false if it must be created first */
export function changeRole(planner: Planner, at: FilePath, name: string, entry: RoleEntry): boolean {
  const present = planner.role(name);
  if (needsCreation(planner, name, entry, present)) return (present && clearUnfinished(planner, at, name), false);
  if (present === undefined) return true;
  const hasVm = Object.values(entry.resources ?? {}).some(({ type = "" }) => same(type, VIRTUAL_MACHINE));
  if (guestOf(present) !== undefined && !hasVm)
    throw invalid("name", "it is a virtual machine. Write it in the section 'vms', or choose another name");
  // Called only to check the options.
  creationOf(planner.state, name, entry, present);
  const is = kindOf(workloadOptions(name, present) ?? {});
  const wanted = kindOf(entry);
  if (is !== undefined && wanted !== undefined && is !== wanted)
    throw invalid(
      "template",
      `the role runs ${is}, and cannot become ${wanted}. Choose another name, or delete it first`,
    );
  refuseOtherVersion(name, entry, present);
  if (entry.sizeBytes !== undefined) planOwnDisk(planner, at, name, entry, present);
  if (entry.replicas !== undefined) planMembers(planner, at, name, entry, present);
  if (entry.image !== undefined) planImage(planner, at, name, entry, present);
  if (entry.compose !== undefined) planCompose(planner, at, name, entry, present);
  planContents(planner, at, name, entry);
  return true;
}

/** Plans the parts that a role gets after its creation, such as its certificate. */
export function planContents(planner: Planner, at: FilePath, name: string, entry: RoleEntry): void {
  const { certificate, key } = entry;
  if ((certificate ?? key) !== undefined && entry.replicas === undefined)
    throw invalid("certificate", "it needs 'template: postgresql' and 'replicas'");
  if (planner.facts.newCertificates.has(name))
    planner.run(at, "postgresql set-certificate", { group: name, certificate, key });
  planServer(planner, at, name, entry);
}

function refuseOtherVersion(name: string, { template = "" }: RoleEntry, present: RoleDocument): void {
  const [is] = resourcesOf(present, () => true).flatMap(([, one]) => postgresqlVersionOf(one) ?? []);
  const { version: wanted = is } = splitTemplate(template);
  if (is === undefined || wanted === is) return;
  const upgrade = Number(wanted) > Number(is) ? `, or first: ${muster`postgresql upgrade ${name} --to ${wanted}`}` : "";
  throw invalid("template", `the role has the data of PostgreSQL ${is}. Write postgresql-${is}${upgrade}`);
}

function planOwnDisk(planner: Planner, at: FilePath, name: string, entry: RoleEntry, present: RoleDocument): void {
  const { name: disk } = sizedDiskOf(planner.state, name, entry, present);
  if (diskNamed(planner.state, disk) !== undefined) return planSize(planner, at, disk, entry);
  const { rehearsal, lane } = newPoolDisk(planner, disk, entry, entry.preferredOwners);
  const input = { name: disk, sizeBytes: entry.sizeBytes, pool: entry.pool };
  planner.run(at, "disk create", input, { rehearsal: [rehearsal], lane });
}

/** The members that an entry names, as the possible owners of its server. */
function statedMembers(planner: Planner, server: string, { resources }: RoleEntry): string[] | undefined {
  const own = entryNamed(resources, server) ?? Object.values(resources ?? {}).find((one) => one.renamedFrom === server);
  return own?.possibleOwners?.map((node) => findNode(planner.state, node, "possibleOwners").name);
}

/** The present members, then the preferred owners, then the other nodes. */
function membersFor(planner: Planner, server: string, entry: RoleEntry, present: readonly string[]): string[] {
  const { state } = planner;
  const count = entry.replicas! + 1;
  const stated = statedMembers(planner, server, entry);
  if (stated !== undefined && Math.max(2, stated.length) !== count)
    throw invalid("replicas", `a primary and ${entry.replicas} more copies need ${count} possible owners`);
  const preferred = (entry.preferredOwners ?? []).map((node) => findNode(state, node, "preferredOwners").name);
  const nodes = stated ?? state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  if (stated === undefined) requireNodesFor(state, entry.replicas!);
  return candidatesFor([...present, ...preferred], nodes).slice(0, count);
}

function planMembers(planner: Planner, at: FilePath, group: string, entry: RoleEntry, present: RoleDocument): void {
  const [resource, server] = resourcesOf(present, (type) => replicationPartOf(type) === "member")[0]!;
  let members = [...(server.possibleOwners ?? [])];
  const wanted = membersFor(planner, resource, entry, members);
  const change = (name: "replica add" | "replica remove", node: string, effect: string): void => {
    members = name === "replica add" ? [...members, node] : members.filter((one) => one !== node);
    const asynchronous = (server.properties?.["AsynchronousReplicas"] ?? []) as readonly string[];
    const privateProperties = { AsynchronousReplicas: asynchronous.filter((one) => members.includes(one)) };
    const rehearsal = [{ verb: "resource.set", resource, possibleOwners: members, privateProperties } as const];
    planner.run(at, name, { group, node }, { rehearsal, effect, probe: name === "replica add" });
  };
  for (const node of wanted.filter((one) => !members.includes(one))) change("replica add", node, "it copies all data");
  for (const node of members.filter((one) => !wanted.includes(one))) {
    if (!planner.removes(`a replica of role ${group}`)) continue;
    if (statedMembers(planner, resource, entry) === undefined)
      throw invalid(
        "replicas",
        "the file has fewer replicas than the role, and does not name the one to remove. " +
          `First: ${muster`replica remove ${group} NODE`}`,
      );
    change("replica remove", node, "its files stay");
  }
}

/** As for the command, a tag keeps its digest. */
function isImage(pinned: string, wanted: string): boolean {
  const name = imageNameOf(pinned);
  if (/(^|[@=])(sha256:)?[\da-f]{12,64}$/.test(wanted) && !wanted.includes("/"))
    return podmanImageOf(pinned).includes(wanted.replace(/^(.*[@=])?(sha256:)?/, ""));
  const tagged = dockerImageName(wanted);
  return (
    [pinned, name].includes(wanted) ||
    dockerImageName(name) === tagged ||
    tagged.replace("docker.io/library", "localhost") === name
  );
}

function planImage(planner: Planner, at: FilePath, group: string, entry: RoleEntry, present: RoleDocument): void {
  const [, { properties = {} }] = resourcesOf(present, (type) => type === CONTAINER)[0]!;
  const image = entry.image!;
  if (firstDiskToGive(planner, group, entry) !== undefined && entry.keep === undefined)
    throw invalid("size", "the container would not use its first disk. Name the paths with its data in the key 'keep'");
  const options = { probe: true, effect: RESTART };
  if (!isImage(containerText(properties, IMAGE), image))
    planner.run(at, "role set-image", { group, image, force: planner.options.force }, options);
  for (const path of (entry.keep ?? []).map((one) => readKeptPath(one, "keep")))
    if (volumeAround(volumesIn(properties), path) === undefined) {
      const { disk, rehearsal } = firstDiskToGive(planner, group, entry) ?? {};
      planner.run(at, "role keep", { group, path, disk }, { effect: RESTART, rehearsal });
    }
}

/** For a role that gets its first disk now. The procedure moves that into the role. */
function firstDiskToGive(planner: Planner, group: string, entry: RoleEntry) {
  const present = planner.role(group)!;
  if (resourcesOf(present, outlivesRole).length > 0) return undefined;
  const [listed] = (entry.disks ?? []).map((word) => readRoleDisk(word));
  const first = entry.sizeBytes === undefined ? listed : sizedDiskOf(planner.state, group, entry, present);
  if (first === undefined) return undefined;
  const rehearsal = commandsToAddDisk(first.name, first.mountPoint, group, present.online !== false);
  return { disk: `${first.name}:${first.mountPoint}`, rehearsal };
}

function planCompose(planner: Planner, at: FilePath, group: string, entry: RoleEntry, present: RoleDocument): void {
  const { compose, variables, composeProfiles, allowNodeAccess } = entry;
  const facts = planner.facts.compose.get(group);
  if (facts === undefined)
    return planner.warn(at, "Its compose file was not compared. Only administrators may do that.", "unchecked");
  const changed = resourcesOf(present, (type) => type === CONTAINER).flatMap(([name, { properties = {} }]) => {
    const service = containerText(properties, "ContainerName");
    const stated = Object.keys(entryNamed(entry.resources, name)?.properties ?? {});
    const own = (facts.services.get(service)?.changed ?? []).filter((key) => !stated.some((one) => same(one, key)));
    return own.length === 0 ? [] : `${own.join(", ")} of ${service}`;
  });
  if (changed.length === 0 && !facts.isRestructured) return;
  const what = [...changed, ...(facts.isRestructured ? ["its services"] : [])].join("; ");
  const { disk, rehearsal } = firstDiskToGive(planner, group, entry) ?? {};
  const input = { group, compose, variables, composeProfiles, allowNodeAccess, disk, force: planner.options.force };
  const effect = `it changes ${what}; those containers restart`;
  planner.run(at, "role update", input, {
    effect,
    rehearsal,
    probe: disk === undefined && planner.before.groupIdNamed(group) !== undefined,
  });
}

/** NAME=VALUE words. */
function pairsOf(table: PropertyTable, bag: PropertyBag): string[] {
  return Object.entries(bag).map(([name, value]) => `${name}=${writeValue(value, findProperty(name, table))}`);
}

/** The private properties that `role create` takes as words. The others are set before the first start. */
function valuesAtCreation(planner: Planner, entry: RoleEntry, workload: Command | undefined): PropertyBag {
  if (workload?.verb !== "resource.create") return {};
  const table = privateTableOf(planner.state, workloadTypeOf(entry));
  const { ofWorkload } = splitProperties(entry);
  const own = storedBag(
    table,
    only(
      ofWorkload,
      Object.keys(ofWorkload).filter((key) => findProperty(key, table)),
    ),
  );
  // The command line of a template is only a default, whose program the nodes may not have.
  const ofProgram = entry.template === undefined ? ["CommandLine"] : [];
  const ofOptions = [...ofProgram, "Command", "ServiceName", "ScriptFilepath", "DatabaseServer", IMAGE];
  // These properties are set later. Those of a file server name shares and users, which do not exist yet.
  const later = ["SambaOptions", "Administrators", "AsynchronousReplicas"];
  const given = [...(entry.user === undefined ? [] : ["User"]), ...(entry.port === undefined ? [] : ["Port"])];
  const asArgs = without(own, [
    ...ofOptions.filter((name) => name in (workload.privateProperties ?? {})),
    ...later,
    ...given,
  ]);
  return asGivenInFile(planner.state, { ...workload, privateProperties: asArgs }).privateProperties;
}

export function createRole(planner: Planner, at: FilePath, name: string, entry: RoleEntry): void {
  refuseUnstatedRename(planner, name, entry);
  const { input, effect } = inputOfNewRole(planner, name, entry);
  const plan = withAdviceForFile(() => planRole(planner.state, input, standInFacts(planner, name, entry)));
  const disk = plan.disk && newPoolDisk(planner, plan.disk.name, plan.disk, plan.disk.preferred);
  const isStorageThere =
    (input.disks ?? []).every(
      (word) => roleOfResource(planner.before, readRoleDisk(word).name) === AVAILABLE_STORAGE,
    ) &&
    !planner.steps.some((step) => step.at[0] === "volumes") &&
    disk?.isPoolThere !== false;
  planner.run(at, "role create", input, {
    rehearsal: [...(disk === null ? [] : [disk.rehearsal]), ...plan.commands],
    lane: plan.replicated === null ? disk?.lane : "replicas",
    effect,
    probe: probeOf(planner, input, isStorageThere),
  });
}

function inputOfNewRole(planner: Planner, name: string, entry: RoleEntry): { input: RoleInput; effect?: string } {
  const { state } = planner;
  const { properties, resources = {} } = entry;
  const options = optionsOf("role create", entry);
  const type = workloadTypeOf(entry);
  const workload = creationOf(state, name, entry, undefined).findLast(
    (one) =>
      one.verb === "resource.create" &&
      (replicationPartOf(type ?? "") === "member" ? one.type === type : type !== null),
  );
  requireValues({ ...options, properties, resources });
  const settings = [
    ...pairsOf(groupProperties, without(splitProperties(entry).ofRole, [READS_FROM])),
    ...pairsOf(privateTableOf(state, type), valuesAtCreation(planner, entry, workload)),
  ];
  // The procedure takes its members from the preferred owners, which are set as the entry has them afterwards.
  const server = `${name} database`;
  const hasMembers = entry.replicas !== undefined && statedMembers(planner, server, entry) !== undefined;
  const preferredOwners = hasMembers ? membersFor(planner, server, entry, []) : entry.preferredOwners;
  // A resource may need the entry's values to run at all. The nodes are asked when those are set.
  const force =
    planner.options.force || Object.values(resources).some((one) => !one.type && one.properties) || undefined;
  const startsLater = entry.online !== false || undefined;
  const input = compact({ ...options, name, preferredOwners, settings, start: false, startsLater, force });
  const sized = entry.sizeBytes === undefined ? undefined : sizedDiskOf(state, name, entry, undefined);
  if (sized === undefined || diskNamed(state, sized.name) === undefined) return { input };
  // An interrupted run has left it, or a role of this name that was deleted.
  const disks = [`${sized.name}:${sized.mountPoint}`, ...(entry.disks ?? [])];
  return {
    input: compact({ ...input, sizeBytes: undefined, pool: undefined, disks }),
    effect: `it gets the existing disk '${sized.name}', with the data on it`,
  };
}

/** The procedure asks the nodes when its step is taken. Each server needs a mark of its own. */
function standInFacts({ state, facts }: Planner, name: string, entry: RoleEntry): RoleFacts {
  const { services } = facts.compose.get(name) ?? {};
  const DataId = `${state.tables.replicaSets.size}`.padStart(16, "0");
  return {
    ...standInContainers(entry, services && [...services.keys()]),
    postgresql: `${POSTGRESQL_VERSION_MIN}`,
    identity: { DataId, Credential: `planned for ${name}` },
  };
}

/** The advice of a refusal of storage is for the command line. A file has sections and keys instead. */
function withAdviceForFile<Result>(plan: () => Result): Result {
  try {
    return plan();
  } catch (error) {
    if (!(error instanceof MusterError)) throw error;
    const { name, owner, problem } = error.details;
    if (error.code === "MUSTER_DISK_NOT_FOUND") throw noDisk(String(name));
    if (error.code === "MUSTER_VOLUME_NOT_FOUND")
      throw invalid("volumes", `there is no volume '${name}'. Add it to the section 'volumes'`);
    throw owner === undefined
      ? error
      : invalid("disk", `${problem}. If that is this role, add: renamed-from: ${owner}`);
  }
}

export function requireFreeDisk({ state }: Planner, disk: string): void {
  withAdviceForFile(() => availableDisk(state, disk));
}

/** The dry run of a new role. If its storage is still to be made, at least its address can be tried. */
function probeOf(planner: Planner, input: RoleInput, isStorageThere: boolean): ProcedureCall | undefined {
  const { before } = planner;
  const { name, address, force, startsLater } = input;
  const isHeld = givenAddresses(input).some((one) => resourceWithAddress(before, plainAddress(one)) !== null);
  const hasNewPlaces = planner.steps.some(({ at }) => ["networks", "sites", "nodes"].includes(at[0]!));
  if (isHeld || hasNewPlaces || before.groupIdNamed(name) !== undefined) return undefined;
  if (isStorageThere) return { name: "role create", input };
  if (address === undefined) return undefined;
  return { name: "role create", input: { name, address, force, start: false, startsLater } };
}
