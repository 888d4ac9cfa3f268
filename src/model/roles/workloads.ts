import { invalid } from "../errors.ts";
import { parseCommandLine } from "../parsing/command-line.ts";
import { listOf } from "../parsing/option-values.ts";
import type { InputOf } from "../procedures/index.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { programPart } from "./new-role.ts";
import type { RolePart } from "./new-role.ts";
import { serviceTemplateOf } from "./service-templates.ts";

/** Derives the workload of a new role from the fields of `role create`. Templates are in templates.ts. */

type Fields = Omit<InputOf<"role create">, "name">;

/** The kinds of workloads, each with the field that names it. */
export const WORKLOAD_FIELDS = { program: "program", service: "unit", agent: "agent", script: "script" } as const;

export type WorkloadKind = keyof typeof WORKLOAD_FIELDS;

/**
 * @param chosen by --type
 * @returns null if there is none
 * @throws MusterError if the fields name several
 */
export function workloadKindOf(fields: Fields, chosen?: WorkloadKind): WorkloadKind | null {
  const kinds = Object.keys(WORKLOAD_FIELDS) as WorkloadKind[];
  const given = new Set([chosen ?? [], kinds.filter((kind) => fields[WORKLOAD_FIELDS[kind]] !== undefined)].flat());
  if (given.size <= 1) return [...given][0] ?? null;
  const advice = "add what else the role runs with: muster resource create --help";
  throw invalid("--type", `${[...given].join(" or ")}: ${advice}`);
}

export function hasContainers({ image, compose, composeContent }: Fields): boolean {
  return (image ?? compose ?? composeContent) !== undefined;
}

export function isReplicated({ replicas, readAddress, adopt, follow, password }: Fields): boolean {
  return (replicas ?? readAddress ?? adopt ?? follow ?? password) !== undefined;
}

/** Whether the fields ask for any resource. An empty role needs no procedure. */
export function hasResources(fields: Fields): boolean {
  const { template, commandLine, address, disks, sizeBytes, pool, volumes } = fields;
  const ofWorkloads = Object.values(WORKLOAD_FIELDS).map((field) => fields[field]);
  const others = [template, commandLine, address, disks, sizeBytes, pool, volumes, ...ofWorkloads];
  return hasContainers(fields) || isReplicated(fields) || others.some((one) => one !== undefined);
}

/** The type of the agent, if the fields have settings that only its description explains. */
export function agentTypeFor(fields: Fields): string | undefined {
  return fields.agent === undefined || !fields.settings?.length ? undefined : workloadOf(fields)?.type;
}

/** @throws MusterError if options of an image, of a compose file and of other workloads are mixed */
function checkContainerFields(fields: Fields): void {
  const { image, keep, publish, variables, composeProfiles, allowNodeAccess, port, program = [] } = fields;
  const hasFile = (fields.compose ?? fields.composeContent) !== undefined;
  if (image === undefined && (keep ?? publish) !== undefined)
    throw invalid(keep === undefined ? "--publish" : "--keep", "it requires --image");
  if (!hasFile && (variables ?? composeProfiles ?? allowNodeAccess) !== undefined)
    throw invalid("--compose", "--variable, --compose-profile and --allow-node-access require it");
  if (hasFile && ((image ?? port) !== undefined || program.length > 0))
    throw invalid("--compose", "the file defines what runs: leave out --image, --port and any program");
  if (
    hasContainers(fields) &&
    (fields.template ?? fields.user ?? fields.unit ?? fields.agent ?? fields.script ?? fields.commandLine) !== undefined
  )
    throw invalid(
      hasFile ? "--compose" : "--image",
      "it defines what runs: leave out --template, --user and any other workload",
    );
  if (image !== undefined && fields.settings?.some((pair) => /^CommandLine=/i.test(pair)))
    throw invalid(
      "CommandLine",
      "a container has none. Give its arguments after '--', and Podman's options in Options. " +
        "See: muster resource-type show Container",
    );
}

/**
 * The workload without the NAME=VALUE settings; null = none, a template or containers.
 *
 * @throws MusterError naming the option
 */
export function workloadOf(all: Fields): RolePart | null {
  checkContainerFields(all);
  const { commandLine, ...fields } = all;
  if (commandLine !== undefined) {
    if (fields.program !== undefined) throw invalid("commandLine", "give either it or program");
    return workloadOf({ ...fields, program: parseCommandLine(commandLine, "commandLine") });
  }
  const { template, port, unit = "", agent = "", script = "", program = [] } = fields;
  const kind = workloadKindOf(fields);
  if (fields.fix === true && kind !== "service") throw invalid("--fix", "it requires --unit");
  if (hasContainers(fields)) return null;
  if (template !== undefined) {
    if (kind === null && fields.instances === undefined) return null;
    throw invalid("--template", "it defines what runs, on one node: leave out --instances and any other workload");
  }
  if (fields.user !== undefined && kind !== "program" && kind !== "script")
    throw invalid("--user", "it is the user of a program, which follows after --, or of a script");
  if (port !== undefined && kind !== "program" && kind !== "service")
    throw invalid("--port", "it is the port of a program, which follows after --, or of a service");
  const user: PropertyBag = fields.user === undefined ? {} : { User: fields.user };
  switch (kind) {
    case "program": {
      const part = programPart(program, "/");
      return { ...part, privateProperties: { ...part.privateProperties, ...user } };
    }
    case "service": {
      // An administrator who names a port knows better where to check it.
      const settings = port === undefined ? serviceTemplateOf(unit)?.settings : undefined;
      return { word: kind, type: "Generic Service", privateProperties: { ServiceName: unit }, settings };
    }
    case "agent":
      return { word: kind, type: agent.startsWith("ocf:") ? agent : `ocf:${agent}`, privateProperties: {} };
    case "script":
      return { word: kind, type: "Generic Script", privateProperties: { ScriptFilepath: script, ...user } };
    default:
      return null;
  }
}

/** The items of `address`, as they are written. */
export function givenAddresses({ address = "" }: Pick<Fields, "address">): string[] {
  return listOf([address]);
}

/** Reads NAME or NAME:/path. @throws MusterError */
export function readRoleDisk(word: string): { readonly name: string; readonly mountPoint: string } {
  const [, name, mountPoint = `/srv/${name}`] = /^([^:]+)(?::(\/.*))?$/.exec(word) ?? [];
  if (name === undefined) throw invalid("--disk", "write NAME or NAME:/path");
  return { name, mountPoint: mountPoint.replace(/(?<=.)\/+$/, "") };
}

/** The disk that `--size` creates for a role. */
export function newDiskOf(role: string): ReturnType<typeof readRoleDisk> {
  return { name: `${role}-data`, mountPoint: `/srv/${role.replace(/[^\w.-]|^\./g, "_")}` };
}
