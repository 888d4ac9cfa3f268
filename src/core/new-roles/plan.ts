import type { Command } from "../../model/commands/index.ts";
import { declaredPaths, volumesIn, volumesToKeep } from "../../model/containers/volumes.ts";
import { invalid, MusterError } from "../../model/errors.ts";
import { PROTECT_SMB, PROTECT_SMB_LEVEL } from "../../model/file-servers/properties.ts";
import { same } from "../../model/identifiers.ts";
import { LOCAL_DATA_LEVEL } from "../../model/properties/generic-service.ts";
import { SOURCE } from "../../model/replicas/members.ts";
import { agentDirectoryOf } from "../../model/roles/agent-data.ts";
import { requireKept, TMPFS_ADVICE } from "../../model/roles/new-containers.ts";
import type { ReplicatedRole } from "../../model/roles/new-replicated-role.ts";
import { newReplicatedRole } from "../../model/roles/new-replicated-role.ts";
import { newRole, valuesOf, volumesOfRole } from "../../model/roles/new-role.ts";
import type { NewRole } from "../../model/roles/new-role.ts";
import { localDataOf, needsDisk } from "../../model/roles/service-data.ts";
import { givenAddresses, isReplicated } from "../../model/roles/workloads.ts";
import { AVAILABLE_STORAGE, copiesOf } from "../../model/storage/disks.ts";
import { nodeOfCopy } from "../../model/storage/ledger.ts";
import { TAKE_OVER_LEVEL } from "../../model/take-over.ts";
import { muster, quoteWord } from "../../model/text/quote.ts";
import { describeNodes } from "../answers/describe.ts";
import { refuseHeldAddressesOfNew } from "../networks/address-handover.ts";
import { levelOf } from "../state/level.ts";
import { findType } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { volumeNamed } from "../state/volumes.ts";
import { availableDisk, candidatesFor, checkedAddress, clashOn, diskNamed, freeDirectory } from "./places.ts";
import { freeMountPoint, freePort, freeServerName, requireNodesFor, roleOfResource } from "./places.ts";
import { replicatedRoleAt, roleAt, usualPlace } from "./role.ts";
import type { Place, RoleFacts, RoleInput } from "./role.ts";

/** The planner of a new role (docs/design/roles.md, "A new role"). All of these throw MusterError naming the option. */

export interface RolePlan {
  /** One of these two is null. */
  readonly role: NewRole | null;
  readonly replicated: ReplicatedRole | null;
  /** The disk that must be created in a pool first; null = none. Its copies go to `preferred`, as far as they can. */
  readonly disk: NewDisk | null;
  /** They leave the role offline. */
  readonly commands: readonly Command[];
  /** null = it stays offline, as an empty role does. */
  readonly start: Command | null;
}

interface NewDisk {
  readonly name: string;
  readonly sizeBytes: number;
  readonly pool: string | undefined;
  readonly preferred: readonly string[] | undefined;
}

export function planRole(state: ClusterState, input: RoleInput, facts: RoleFacts): RolePlan {
  const plan = planOf(state, input, facts);
  // A role that stays offline may have the address, so that a cluster file can hand it over.
  if (plan.start !== null) refuseHeldAddressesOfNew(state, plan.commands);
  if (!startsByTakeOver(input, facts, plan) || levelOf(state) < TAKE_OVER_LEVEL) return plan;
  const commands = plan.commands.map((one) => (one.verb === "group.create" ? { ...one, isPrepared: true } : one));
  return { ...plan, commands };
}

/** Whether a service outside the cluster may still run while the role is created. */
function startsByTakeOver(
  { start, startsLater }: RoleInput,
  { adopted }: RoleFacts,
  { replicated }: RolePlan,
): boolean {
  return (
    (start === false && startsLater !== true) || adopted?.isRunning === true || Boolean(replicated?.values[SOURCE])
  );
}

function planOf(state: ClusterState, input: RoleInput, facts: RoleFacts): RolePlan {
  const place = freePlace(state, input);
  const start = input.start === false ? null : ({ verb: "group.online", group: input.name } as const);
  if (isReplicated(input)) {
    const server = replicatedRoleAt(input, place, facts);
    const replicated = { ...server, members: chooseMembers(state, input, server, facts) };
    return { role: null, replicated, disk: null, commands: newReplicatedRole(replicated), start };
  }
  const tableOf = (type: string) => facts.agent ?? findType(state, type).privateProperties;
  const role = atLevel(state, roleAt(input, place, facts, tableOf));
  const missing = volumesOfRole(role).find((name) => volumeNamed(state, name) === undefined);
  if (missing !== undefined) throw new MusterError("MUSTER_VOLUME_NOT_FOUND", { name: missing });
  requireDataToFollow(state, role, facts);
  const commands = newRole(role);
  const disk = newDiskAt(state, input, place);
  return { role, replicated: null, disk, commands, start: commands.length > 1 ? start : null };
}

/** The core of the previous level would refuse a setting that it does not know. The raise lists such a role. */
function atLevel(state: ClusterState, role: NewRole): NewRole {
  if (role.part?.settings === undefined || levelOf(state) >= PROTECT_SMB_LEVEL) return role;
  const { [PROTECT_SMB]: _unknown, ...settings } = role.part.settings;
  return { ...role, part: { ...role.part, settings } };
}

/** Data that stayed on one node would be missing on the next, or old. */
function requireDataToFollow(state: ClusterState, role: NewRole, { image, containers = [] }: RoleFacts): void {
  const disk = "Add --size or --disk";
  for (const [at, part] of (role.containers ?? []).entries()) {
    const { name, volumes = [] } = containers[at]!;
    requireKept("--compose", name, volumes, valuesOf(role, part), () => `${disk}. ${TMPFS_ADVICE}`);
  }
  if (role.part === null) return;
  const values = valuesOf(role, role.part);
  if (role.part.word === "container") {
    const volumes = volumesToKeep(volumesIn(values), declaredPaths(image!.volumes), "");
    const waiver = (paths: readonly string[]): string => quoteWord(`DisposablePaths=${paths.join(",")}`);
    requireKept("--image", "the image", volumes, values, (paths) => `${disk}. If they may be lost: ${waiver(paths)}`);
  }
  // Each instance is a server of its own. At the previous level, a role cannot state that it wants local data.
  if ((role.instances ?? 1) !== 1 || levelOf(state) < LOCAL_DATA_LEVEL) return;
  const mountPoints = (role.disks ?? []).map(({ mountPoint }) => mountPoint);
  const local = localDataOf(role.part.type, values, mountPoints);
  if (local.length === 0) return;
  const isAgent = agentDirectoryOf(role.part.type, values) !== undefined;
  const remedy = isAgent ? `Add --disk ${quoteWord(`NAME:${local[0]}`)}` : disk;
  throw invalid(isAgent ? "--agent" : "--unit", needsDisk(local, remedy));
}

/**
 * The place that the role gets, without its members. It needs no facts, so a procedure calls it before it asks the
 * nodes for anything.
 */
export function freePlace(state: ClusterState, input: RoleInput): Place {
  const usual = usualPlace(input);
  for (const address of givenAddresses(input)) checkedAddress(state, address);
  if (input.readAddress !== undefined) checkedAddress(state, input.readAddress, "--read-address");
  if (isReplicated(input)) {
    requireNodesFor(state, input.replicas!);
    return { ...usual, directory: freeDirectory(state, usual.directory), port: freePort(state) };
  }
  const disks = usual.disks.map((disk, at) =>
    at === 0 && input.sizeBytes !== undefined
      ? { ...disk, mountPoint: freeMountPoint(state, disk.mountPoint) }
      : { ...disk, name: availableDisk(state, disk.name).name },
  );
  return { ...usual, disks, serverName: input.template ? freeServerName(state, input.name) : input.name };
}

/** Its copies go to the nodes that have the role's other disks, or else to the role's preferred owners. */
function newDiskAt(state: ClusterState, { sizeBytes, pool, preferredOwners }: RoleInput, place: Place): NewDisk | null {
  if (sizeBytes === undefined) return null;
  const { name, mountPoint } = place.disks[0]!;
  // Such a disk remains after its role is deleted, and after an interrupted creation of the role.
  if (roleOfResource(state, name) === AVAILABLE_STORAGE)
    throw invalid(
      "--size",
      `there is already a disk '${name}'. To use it, give --disk ${quoteWord(`${name}:${mountPoint}`)} ` +
        `instead. To erase it: ${muster`disk remove ${name} --erase`}`,
    );
  const others = place.disks.slice(1).map((disk) => copiesOf(diskNamed(state, disk.name)!).map(nodeOfCopy));
  return { name, sizeBytes, pool, preferred: others.find((nodes) => nodes.length > 0) ?? preferredOwners };
}

/** The node with the adopted data, then the preferred owners, then the nodes that can and have the fewest roles. */
function chooseMembers(state: ClusterState, input: RoleInput, { values }: ReplicatedRole, facts: RoleFacts): string[] {
  const count = input.replicas! + 1;
  const nodes = describeNodes(state).toSorted((left, right) => left.groups.length - right.groups.length);
  const first = [facts.adopted?.node ?? [], input.preferredOwners ?? []].flat();
  const order = candidatesFor(
    first,
    nodes.map(({ name }) => name),
  );
  const failing = order.flatMap((node) => {
    const isPaused = nodes.some((one) => one.name === node && one.state === "Paused");
    const problem = isPaused ? "it is paused" : (facts.obstacles?.get(node) ?? clashOn(state, [node], values));
    return problem === null ? [] : [{ node, problem }];
  });
  const members = order.filter((node) => !failing.some((one) => one.node === node)).slice(0, count);
  const required = order.slice(0, count).filter((node) => first.some((wanted) => same(node, wanted)));
  if (members.length === count && required.every((node) => members.includes(node))) return members;
  const reasons = [...Map.groupBy(failing, ({ problem }) => problem)].map(
    ([problem, some]) => `On ${some.map(({ node }) => node).join(", ")}: ${problem}`,
  );
  throw invalid("--replicas", `${count} nodes must keep a copy. ${reasons.join(". ")}`);
}
