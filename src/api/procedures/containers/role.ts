import { availableDisk, describeRole } from "../../../core/index.ts";
import type { Command } from "../../../model/commands/index.ts";
import { isFormerContainer } from "../../../model/containers/former.ts";
import { containerText } from "../../../model/containers/settings.ts";
import { CONTAINER } from "../../../model/containers/types.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ResourceRecord } from "../../../model/objects.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { DATA_DIRECTORY } from "../../../model/properties/references.ts";
import { containerDirectoryOn } from "../../../model/roles/new-containers.ts";
import { commandsToAddDisk } from "../../../model/roles/new-role.ts";
import { readRoleDisk } from "../../../model/roles/workloads.ts";
import { mountPointOf } from "../../../model/storage/disks.ts";
import { muster, quoteWord } from "../../../model/text/quote.ts";
import type { GroupView } from "../../../model/views.ts";
import { openResource } from "../../../service/admission/secret-values.ts";
import type { Work } from "../work.ts";

/** A role with containers, as the procedures that change it see it. */

export interface ContainerRole {
  readonly view: GroupView;
  /** With their secrets decrypted. */
  readonly resources: readonly ResourceRecord[];
  /** Also those of release 0.5.0. */
  readonly containers: readonly ResourceRecord[];
}

export function nameOfContainer({ privateProperties }: ResourceRecord): string {
  return containerText(privateProperties, "ContainerName");
}

export function withValues(container: ResourceRecord, values: PropertyBag): ResourceRecord {
  return { ...container, privateProperties: { ...container.privateProperties, ...values } };
}

/** @throws MusterError if the role has no container */
export function containerRole({ state, facade }: Pick<Work, "state" | "facade">, group: string): ContainerRole {
  const view = describeRole(state, group);
  const resources = state
    .resourceIdsOf(view.id)
    .map((id) => openResource(state, facade.secrets, state.tables.resources.get(id)!));
  const containers = resources.filter((one) => one.type === CONTAINER || isFormerContainer(one));
  if (containers.length === 0) throw invalid("group", `role '${view.name}' has no container`);
  return { view, resources, containers };
}

/** @param name its ContainerName or that of its resource; undefined = the only one @throws MusterError */
export function chooseContainer({ view, containers }: ContainerRole, name: string | undefined): ResourceRecord {
  const shownAs = (one: ResourceRecord): string => (one.type === CONTAINER ? nameOfContainer(one) : one.name);
  const found = containers.filter((one) => name === undefined || [shownAs(one), one.name].includes(name));
  if (found.length === 1) return found[0]!;
  throw invalid(
    "--container",
    `choose one of role '${view.name}': ${containers.map(shownAs).map(quoteWord).join(", ")}`,
  );
}

/** @throws MusterError if the role has a container of release 0.5.0 */
export function requireConverted({ view, containers }: ContainerRole): void {
  if (containers.some(isFormerContainer))
    throw notNow(`Role '${view.name}' has a container of release 0.5.0.`, `Next: ${muster`role convert ${view.name}`}`);
}

/** The names of providers. Of each clause, one must be online. */
export type Clauses = readonly (readonly string[])[];

export function clausesOf({ resources }: ContainerRole, { dependencies }: ResourceRecord): Clauses {
  return dependencies.map((ids) => ids.map((id) => resources.find((one) => one.id === id)!.name));
}

/** The clauses, and one for each of these providers that none of them names. */
export function withProviders(clauses: Clauses, providers: readonly string[]): Clauses {
  const added = [...new Set(providers)].filter((name) => !clauses.flat().includes(name));
  return [...clauses, ...added.map((name) => [name])];
}

/** An expression for `resource.depend`. */
export function expressionOf(clauses: Clauses): string {
  return clauses
    .map((names) => (names.length === 1 ? `[${names[0]}]` : `(${names.map((name) => `[${name}]`).join(" or ")})`))
    .join(" and ");
}

/** The command that makes a container depend on this disk too, unless it does. */
export function dependingOn(role: ContainerRole, container: ResourceRecord, disk: string): Command[] {
  const clauses = clausesOf(role, container);
  const dependency = expressionOf(withProviders(clauses, [disk]));
  return clauses.flat().includes(disk) ? [] : [{ verb: "resource.depend", resource: container.name, dependency }];
}

/** Where the role's containers keep their volumes. */
export interface RoleStorage {
  /** "" = the role has no disk. */
  readonly dataDirectory: string;
  /** The resource; null = there is none. */
  readonly disk: string | null;
  /** The commands that give the role its first disk. */
  readonly commands: readonly Command[];
}

/** @param wanted NAME or NAME:/path of a disk in Available Storage, for a role that has none @throws MusterError */
export async function storageOf(work: Work, role: ContainerRole, wanted: string | undefined): Promise<RoleStorage> {
  const disks = role.resources.filter((one) => mountPointOf(one) !== "");
  const used = role.containers
    .map(({ privateProperties }) => String(privateProperties[DATA_DIRECTORY] ?? ""))
    .find(Boolean);
  const disk = disks.find((one) => used?.startsWith(`${mountPointOf(one)}/`)) ?? disks[0];
  if (disk !== undefined) {
    if (wanted !== undefined) throw invalid("--disk", `role '${role.view.name}' has the disk '${disk.name}' already`);
    return { dataDirectory: used ?? containerDirectoryOn(mountPointOf(disk)), disk: disk.name, commands: [] };
  }
  if (wanted === undefined) return { dataDirectory: "", disk: null, commands: [] };
  const { name: given, mountPoint } = readRoleDisk(wanted);
  const { name } = availableDisk(work.state, given);
  const commands = commandsToAddDisk(name, mountPoint, role.view.name, role.view.wantedState === "Online");
  return { dataDirectory: containerDirectoryOn(mountPoint), disk: name, commands };
}

/** The advice for a role that needs a disk. */
export function diskAdvice(role: string): string {
  const disk = `${role}-data`;
  return `Create one, for example with '${muster`disk create ${disk} --size 10G`}', and add --disk ${quoteWord(disk)}`;
}
