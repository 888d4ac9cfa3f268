import type { Command, CommandOf } from "../commands/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { GroupType } from "../states.ts";
import { VOLUME_ACCESS, volumesNamedIn } from "../storage/volumes.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import { ADDRESS_REFERENCE, PORT, PORT_REFERENCE } from "./references.ts";

/** The future resource that a role runs in addition to its address. */
export interface RolePart {
  /** Its name is the role's with this word behind it. */
  readonly word:
    | "program"
    | "container"
    | "service"
    | "agent"
    | "script"
    | "database"
    | "server"
    | "machine"
    | "resource";
  readonly type: string;
  readonly properties?: PropertyBag;
  readonly privateProperties: PropertyBag;
  /** More of them, from what is known of a service or from a template. Those above win. */
  readonly settings?: PropertyBag | undefined;
}

/** A role made of an address and one thing that it runs, as most are. */
export interface NewRole {
  readonly name: string;
  readonly properties?: PropertyBag;
  readonly preferredOwners?: readonly string[];
  /** On how many nodes it runs; absent = on one. */
  readonly instances?: number | "all";
  /** The role's address, without a prefix length; null = none. */
  readonly address: string | null;
  /** Cluster disks that it takes from Available Storage. */
  readonly disks?: readonly { readonly name: string; readonly mountPoint: string }[];
  /** Shared volumes that it uses, beside those whose paths occur in what it runs. */
  readonly volumes?: readonly string[];
  readonly part: RolePart | null;
  /** The port for the health check. A program gets it as PORT. */
  readonly port: number | null;
  /** Also when no node can run it. */
  readonly force?: boolean;
}

/** @param program the program and its arguments */
export function programPart(program: readonly string[], currentDirectory: string): RolePart {
  return {
    word: "program",
    type: "Generic Application",
    privateProperties: { CommandLine: quoteCommandLine(program), CurrentDirectory: currentDirectory },
  };
}

const GROUP_TYPES: Partial<Record<RolePart["word"], number>> = {
  container: GroupType.GenericApplication,
  program: GroupType.GenericApplication,
  service: GroupType.GenericService,
  script: GroupType.GenericScript,
};

/** The commands that make the role and its resources; it stays offline. */
export function newRole(role: NewRole): readonly Command[] {
  const { name, address, disks = [], part, preferredOwners, instances } = role;
  const type = part === null ? undefined : GROUP_TYPES[part.word];
  const properties = type === undefined ? role.properties : { GroupType: type, ...role.properties };
  const force = role.force === true ? { force: true } : {};
  const addressName = `${name} address`;
  // Only one of several nodes has the address: what runs serves on each, whether it is there or not.
  const isShared = instances !== undefined && instances !== 1;
  const commands: Command[] = [{ verb: "group.create", name, properties, preferredOwners, instances }];
  if (address !== null)
    commands.push({ ...addressResource(name, address), ...(isShared && { primary: true }), ...force });
  for (const disk of disks)
    commands.push({ verb: "resource.move", resource: disk.name, group: name, ...(isShared ? { primary: true } : {}) });
  for (const disk of disks) {
    const around = disks.filter(({ mountPoint }) => disk.mountPoint.startsWith(`${mountPoint}/`));
    const dependency = around.map((one) => `[${one.name}]`).join(" and ");
    if (dependency !== "") commands.push({ verb: "resource.depend", resource: disk.name, dependency });
    commands.push({ verb: "resource.set", resource: disk.name, privateProperties: { MountPoint: disk.mountPoint } });
  }
  const volumes = volumesOfRole(role).map((volume) => [`${name} volume ${volume}`, volume] as const);
  for (const [own, Volume] of volumes)
    commands.push({
      verb: "resource.create",
      name: own,
      group: name,
      type: VOLUME_ACCESS,
      privateProperties: { Volume },
    });
  const single = isShared ? [] : [...(address === null ? [] : [addressName]), ...disks.map((disk) => disk.name)];
  const needed = [...single, ...volumes.map(([own]) => own)];
  if (part !== null)
    commands.push({
      verb: "resource.create",
      name: `${name} ${part.word}`,
      group: name,
      type: part.type,
      properties: part.properties,
      dependency: needed.map((one) => `[${one}]`).join(" and "),
      privateProperties: valuesOf(role, part),
      ...force,
    });
  return commands;
}

/** The command that gives a role its address. */
export function addressResource(role: string, address: string): CommandOf<"resource.create"> {
  return {
    verb: "resource.create",
    name: `${role} address`,
    group: role,
    type: address.includes(":") ? "IPv6 Address" : "IP Address",
    privateProperties: { Address: address },
  };
}

export function volumesOfRole({ volumes = [], part }: Pick<NewRole, "volumes" | "part">): string[] {
  return [...new Set([...volumes, ...volumesNamedIn({ ...part?.settings, ...part?.privateProperties })])];
}

/** With a health check where it serves. */
function valuesOf({ port }: NewRole, part: RolePart): PropertyBag {
  const health: PropertyBag =
    port === null ? {} : { [PORT]: port, HealthCheckUrl: `tcp://${ADDRESS_REFERENCE}:${PORT_REFERENCE}` };
  return { ...health, ...part.settings, ...part.privateProperties };
}
