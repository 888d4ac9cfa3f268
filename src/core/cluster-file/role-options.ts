import type { ResourceDocument, RoleDocument } from "../../model/cluster-document.ts";
import { workloadTypeOf } from "../../model/cluster-file/declaration.ts";
import type { RoleEntry } from "../../model/cluster-file/entries.ts";
import type { Command } from "../../model/commands/index.ts";
import { IMAGE, isPinned } from "../../model/containers/images.ts";
import { containerText } from "../../model/containers/settings.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { normalizeAddress } from "../../model/networks/addresses.ts";
import { NEW_ACCESS_RULES } from "../../model/replicas/postgresql-settings.ts";
import { POSTGRESQL_SERVER, POSTGRESQL_VERSION_MIN } from "../../model/replicas/postgresql.ts";
import { REPLICAS_ROOT } from "../../model/replicas/postgresql.ts";
import { firstFree } from "../../model/roles/derived-names.ts";
import { containerSuffix, imagePart } from "../../model/roles/new-containers.ts";
import { newReplicatedRole } from "../../model/roles/new-replicated-role.ts";
import { newRole } from "../../model/roles/new-role.ts";
import type { NewRole, RolePart } from "../../model/roles/new-role.ts";
import { applyTemplate } from "../../model/roles/templates.ts";
import { newDiskOf, readRoleDisk, workloadOf } from "../../model/roles/workloads.ts";
import { AVAILABLE_STORAGE, mountPointOf, PHYSICAL_DISK } from "../../model/storage/disks.ts";
import { groupOf } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { allDisks, diskNamed } from "./disks.ts";
import { resourcesOf, rolesMadeBy } from "./implied.ts";
import type { Implied } from "./implied.ts";
import { entryNamed } from "./planner.ts";

/**
 * What the options of `role create` make, without asking a node. Values that only the procedure knows are taken from
 * the role if it exists, and are stand-ins otherwise. All of these throw MusterError.
 */

const STAND_IN_DIGEST = `sha256:${"0".repeat(64)}`;

/** The kind of workload that a role runs, without the details that can be changed. */
export function kindOf({ template, replicas, image, compose, ...rest }: RoleEntry): string | undefined {
  if (template !== undefined) return `${replicas === undefined ? "" : "replicated "}${template.replace(/-\d+$/, "")}`;
  if ((image ?? compose) !== undefined) return compose === undefined ? "an image" : "a compose file";
  return workloadTypeOf(rest) ?? undefined;
}

/** An address without the length of its network, as it is stored. */
export function plainAddress(text: string): string {
  return normalizeAddress(text.replace(/\/\d+$/, ""), "address");
}

/** The major version of PostgreSQL that a resource runs; undefined = it is none, or its programs do not show that. */
export function postgresqlVersionOf({ type, properties = {} }: ResourceDocument): string | undefined {
  if (type === POSTGRESQL_SERVER) return String(properties["Version"] ?? POSTGRESQL_VERSION_MIN);
  if (properties["DatabaseServer"] !== "postgresql") return undefined;
  return /^\S*postgresql[/-](\d+)\/bin\//.exec(String(properties["CommandLine"]))?.[1];
}

/** The disk that `size` stands for. It keeps its mount point when the role is renamed, and may be renamed itself. */
export function sizedDiskOf(state: ClusterState, name: string, entry: RoleEntry, present: RoleDocument | undefined) {
  const usual = newDiskOf(name);
  const listed = (entry.disks ?? []).map((word) => readRoleDisk(word).name);
  const own = resourcesOf(present, (type) => type === PHYSICAL_DISK).filter(
    ([disk]) => !listed.some((one) => same(one, disk)),
  );
  const found =
    own.find(([disk]) => same(disk, usual.name)) ?? own.find(([disk]) => !entryNamed(entry.resources, disk));
  const isUsed = (path: string): boolean =>
    allDisks(state).some((one) => mountPointOf(one) === path && groupOf(state, one).name !== AVAILABLE_STORAGE);
  return {
    name: found?.[0] ?? usual.name,
    mountPoint: String(found?.[1].properties?.["MountPoint"] ?? firstFree(usual.mountPoint, isUsed)),
  };
}

/** For a template, these two options are properties. */
export function withOptionsAsProperties(entry: RoleEntry): RoleEntry {
  const { template, port: Port, user: User } = entry;
  if (template === undefined) return entry;
  return { ...entry, properties: { ...(Port && { Port }), ...(User && { User }), ...entry.properties } };
}

interface Chosen {
  /** Of a new replicated role. */
  readonly members?: readonly string[];
  /** Of the compose file of a new role. */
  readonly services?: readonly string[];
}

/** The commands of `role create`, without its NAME=VALUE words. */
export function creationOf(
  state: ClusterState,
  name: string,
  entry: RoleEntry,
  present: RoleDocument | undefined,
  { members = [], services = [] }: Chosen = {},
): readonly Command[] {
  const workload = workloadOf(entry);
  const { template, volumes = [], instances, port = null } = entry;
  const address = entry.address === undefined ? null : plainAddress(entry.address);
  if ((entry.replicas ?? entry.readAddress) !== undefined) return replicatedCreationOf(name, entry, address, members);
  if (entry.pool !== undefined && entry.sizeBytes === undefined) throw invalid("pool", "it needs the key 'size'");
  const listed = (entry.disks ?? []).map(readRoleDisk);
  const sized = entry.sizeBytes === undefined ? undefined : sizedDiskOf(state, name, entry, present);
  // The export of a renamed role lists its own disk with the former mount point. `size` then means that disk.
  const isListed = present !== undefined && listed.some((disk) => same(disk.name, sized?.name ?? ""));
  const disks = [...(sized === undefined || isListed ? [] : [sized]), ...listed].map((disk) => ({
    ...disk,
    name: diskNamed(state, disk.name)?.name ?? disk.name,
  }));
  const place = { name, address, disks, volumes };
  const role: NewRole = { ...place, instances, part: workload, port };
  if (template !== undefined) {
    const [version] = resourcesOf(present, () => true).flatMap(([, one]) => postgresqlVersionOf(one) ?? []);
    return newRole({ ...role, port: null, ...applyTemplate(template, place, version ?? `${POSTGRESQL_VERSION_MIN}`) });
  }
  const containers = resourcesOf(present, (type) => type === CONTAINER).map(([, { properties = {} }]) => properties);
  if (entry.image !== undefined) {
    const { image, program: args = [], keep = [], publish = [] } = entry;
    const pinned = String(containers[0]?.[IMAGE] ?? (isPinned(image) ? image : `${image}@${STAND_IN_DIGEST}`));
    const declared = { pinned, volumes: [], ports: [], program: "", stopSignal: "", healthCheck: [] };
    return newRole({ ...role, part: imagePart(declared, place, { args, keep, publish }) });
  }
  if (entry.compose === undefined) return newRole(role);
  // `role update` changes the containers, so they are implied as they are.
  const added = services
    .filter((service) => !containers.some((one) => containerText(one, "ContainerName") === service))
    .map((ContainerName) => ({ ContainerName, [IMAGE]: STAND_IN_DIGEST }));
  const parts = [...containers, ...added].map((privateProperties): RolePart => ({
    word: "container",
    suffix: containerSuffix(containerText(privateProperties, "ContainerName")),
    type: CONTAINER,
    privateProperties,
  }));
  return newRole({ ...role, part: null, containers: parts });
}

function replicatedCreationOf(name: string, entry: RoleEntry, address: string | null, members: readonly string[]) {
  const [isPostgresql, version = POSTGRESQL_VERSION_MIN] = /^postgresql(?:-(\d+))?$/.exec(entry.template ?? "") ?? [];
  if (isPostgresql === undefined || entry.replicas === undefined)
    throw invalid(entry.replicas ? "replicas" : "readAddress", "it needs 'template: postgresql' and 'replicas'");
  if ((entry.sizeBytes ?? entry.pool ?? entry.disks ?? entry.volumes) !== undefined)
    throw invalid("replicas", "each replica has its data on its own node: leave out size, pool, disk and volume");
  if (address === null) throw invalid("replicas", "clients need an address that follows the primary. Add 'address'");
  const values = {
    Version: Number(version),
    Directory: `${REPLICAS_ROOT}/${name.replaceAll(/[^\w-]/g, "_")}`,
    AccessRules: NEW_ACCESS_RULES,
  };
  const readAddress = entry.readAddress === undefined ? null : plainAddress(entry.readAddress);
  return newReplicatedRole({ name, members, address, readAddress, values, adopt: null });
}

/** @param role default: that of the entry, and not the one of its read address */
export function impliedByOptions(
  state: ClusterState,
  name: string,
  entry: RoleEntry,
  present: RoleDocument | undefined,
  role = name,
): Implied {
  const made = rolesMadeBy(creationOf(state, name, entry, present)).get(role)!;
  const type = workloadTypeOf(entry);
  const workload = resourcesOf(made, (one) => type !== null && (one === type || one.startsWith("ocf:")))[0]?.[0];
  const own = resourcesOf(present, (one) => one === CONTAINER).map(([, container]) => container);
  const resources = Object.entries(made.resources!).map(([key, one]) => {
    if (key === workload) return [key, { ...one, type: type! }];
    const now = own.find(({ properties }) => properties?.["ContainerName"] === one.properties?.["ContainerName"]);
    return [key, one.type === CONTAINER ? { ...one, needs: now?.needs } : one];
  });
  return { role: { ...made, resources: Object.fromEntries(resources) }, workload };
}
