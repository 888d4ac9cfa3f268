import { addressOfRole, adviceOn, createRole, disksOfRole, portOfRole } from "../../client/new-role.ts";
import { applyTemplate } from "../../client/role-templates.ts";
import { parseCommandLine } from "../../model/command-line.ts";
import { commands } from "../../model/commands/index.ts";
import type { Command } from "../../model/commands/index.ts";
import { findProperty, readProperties, splitPair } from "../../model/commands/property-words.ts";
import { readField } from "../../model/commands/words.ts";
import { FILE_SERVER, isFileServer, SCALE_OUT_FILE_SERVER } from "../../model/file-servers.ts";
import type { UnitFix } from "../../model/findings.ts";
import { ISCSI_TARGET_SERVER } from "../../model/iscsi.ts";
import { newRole, programPart } from "../../model/new-role.ts";
import type { NewRole, RolePart } from "../../model/new-role.ts";
import { groupProperties } from "../../model/properties.ts";
import type { PropertyTable } from "../../model/property-definition.ts";
import { serviceTemplateOf, serviceTemplates } from "../../model/service-templates.ts";
import type { Action, Api, Filled, Input, Outcome, Request } from "./action.ts";
import { namesOf } from "./filling.ts";
import { availableDisks, fieldInput, flag, input, MORE, nameInput, namesIn, optionsOf } from "./inputs.ts";
import { propertyInputs, select } from "./inputs.ts";
import { pathOf } from "./kinds.ts";
import { encoded, planOf, SLOW } from "./steps.ts";

/** `role create`: a role with its address, its disks and what it runs. */

interface Runs {
  readonly label: string;
  /** The resource type; absent = there is none, or the user chooses it. */
  readonly type?: string;
  /** Its properties that other inputs set. */
  readonly sets?: readonly string[];
}

const APPLICATION = "Generic Application";
const KINDS: Readonly<Record<string, Runs>> = {
  service: { label: "systemd service", type: "Generic Service", sets: ["ServiceName", "Port"] },
  program: { label: "Your own program", type: APPLICATION, sets: ["CommandLine", "Port"] },
  agent: { label: "OCF agent" },
  script: { label: "Script", type: "Generic Script", sets: ["ScriptFilepath"] },
  empty: { label: "Empty role" },
};
const TEMPLATES: Readonly<Record<string, Runs>> = {
  postgresql: { label: "PostgreSQL", type: APPLICATION },
  mariadb: { label: "MariaDB", type: APPLICATION },
  "file-server": { label: "File server", type: FILE_SERVER },
  "scale-out-file-server": { label: "Scale-out file server", type: SCALE_OUT_FILE_SERVER },
  "iscsi-target": { label: "iSCSI target", type: ISCSI_TARGET_SERVER },
};

const kindOf = ({ values }: Request): string => values["template"] ?? "service";

function runsOf(kind: string): Runs {
  const [, name = kind, version] = /^(.*)-(\d+)$/.exec(kind) ?? [];
  const { label, ...rest } = KINDS[kind] ?? TEMPLATES[name] ?? { label: name };
  return { ...rest, label: version === undefined ? label : `${label} ${version}` };
}

async function tableOf(request: Request): Promise<PropertyTable> {
  const { type = kindOf(request) === "agent" ? request.values["agent"] : undefined, sets } = runsOf(kindOf(request));
  if (type === undefined || type === "") return [];
  const { privateProperties } = await request.api.ask("type show", type);
  // The command line takes such a name for a property of the role.
  return privateProperties.filter(({ name }) => !sets?.includes(name) && !findProperty(name, groupProperties));
}

async function partInputs(api: Api, kind: string): Promise<Input[]> {
  const required = { isRequired: true };
  const port = input("port", "Optional. Used for health checks; without it, only the process is monitored.");
  const units = optionsOf(serviceTemplates.map((one) => one.units[0]!));
  switch (kind) {
    case "service":
      return [
        input("unit", "It must be installed on every node.", {
          ...required,
          label: "Service",
          field: "ServiceName",
          options: units,
        }),
        flag("fix", "Stop and disable the service on all nodes first, so that only the cluster starts it.", {
          label: "Take over from systemd",
        }),
        port,
      ];
    case "program":
      return [
        input("program", "Use the full path. The program must stay in the foreground.", {
          ...required,
          label: "Command line",
          field: "CommandLine",
          written: "program",
        }),
        port,
      ];
    case "agent":
      return [select("agent", "", optionsOf(await api.ask("agent list")), { preset: undefined, field: "type" })];
    case "script":
      return [input("script", "Its full path, on every node.", { ...required, field: "ScriptFilepath" })];
    default:
      return [];
  }
}

async function inputs(request: Request): Promise<Input[]> {
  const { api } = request;
  const kind = kindOf(request);
  const isTemplate = !(kind in KINDS);
  const isScaleOut = kind === "scale-out-file-server";
  const all = [...Object.keys(KINDS), ...(await api.call<string[]>("GET", "/templates"))];
  const [disks, volumes] = [await availableDisks(api), namesIn(await api.ask("volume list"))];
  const { preferredOwners, instances } = commands["group.create"].fields;
  const isInDomain = isFileServer(runsOf(kind).type ?? "") && (await api.ask("cluster domain")).joined !== null;
  const diskHint = disks.length === 0 ? "No disk is available. Add one under Storage." : "Mounted at /srv/NAME.";
  const place = [
    input("address", "Clients connect to it, and it moves with the role.", {
      label: "IP address",
      isRequired: kind === "file-server" || kind === "iscsi-target",
    }),
    input("disk", `${diskHint} For another place, write NAME:/path.`, {
      label: "Cluster disk",
      control: "names",
      written: "repeated",
      options: disks,
      isRequired: isTemplate,
      group: isTemplate || disks.length > 0 ? undefined : MORE,
    }),
  ];
  const domain = [
    flag("no-domain", "Use local users only.", { label: "Do not join the domain", group: MORE }),
    input("ou", "Where its computer object goes.", { label: "Organizational unit", group: MORE }),
  ];
  const types = all.map((value) => ({ value, label: runsOf(value).label }));
  const values = await settingsOf(request).catch(() => undefined);
  const table = (await tableOf(request)).map((one) => (isTemplate ? { ...one, required: false } : one));
  return [
    nameInput(),
    select("template", "", types, { label: "Type", written: isTemplate ? "option" : "none" }),
    ...(await partInputs(api, kind)),
    ...(isScaleOut ? [] : place),
    input("volume", "Shared volumes that it uses.", {
      label: "Shared volume",
      control: "names",
      written: "repeated",
      options: volumes,
      isRequired: isScaleOut,
      group: isScaleOut ? undefined : MORE,
    }),
    { ...(await fieldInput(api, "preferredOwners", preferredOwners)), group: MORE },
    ...(isTemplate ? [] : [{ ...(await fieldInput(api, "instances", instances)), group: MORE }]),
    ...(isInDomain ? domain : []),
    flag("force", "Even if no node can run it.", { group: MORE }),
    ...propertyInputs(table, { values, group: "Properties of the resource" }),
    ...propertyInputs(groupProperties, { group: "Properties of the role" }),
  ];
}

/** The settings from the template or service, as far as they are known. */
async function settingsOf(request: Request): Promise<RolePart["privateProperties"]> {
  const { part } = await baseOf(request, request.values);
  return { ...part?.settings, ...part?.privateProperties };
}

function partOf(kind: string, given: Filled["given"]): RolePart | null {
  const { unit = "", program = "", agent = "", script = "", port } = given;
  const type = runsOf(kind).type ?? agent;
  if (kind === "program") return programPart(parseCommandLine(program, "program"), "/");
  if (kind === "agent") return { word: kind, type, privateProperties: {} };
  if (kind === "script") return { word: kind, type, privateProperties: { ScriptFilepath: script } };
  if (kind !== "service") return null;
  // An administrator who names a port knows better where to check it.
  const settings = port ? undefined : serviceTemplateOf(unit)?.settings;
  return { word: kind, type, privateProperties: { ServiceName: unit }, settings };
}

async function baseOf(request: Request, given: Filled["given"]): Promise<NewRole> {
  const { api } = request;
  const kind = kindOf(request);
  const named = {
    name: given["name"] ?? "",
    address: await addressOfRole(api, given["address"] || undefined),
    disks: await disksOfRole(api, namesOf(given["disk"])),
    volumes: namesOf(given["volume"]),
  };
  const runs = kind in KINDS ? { part: partOf(kind, given) } : applyTemplate(kind, named);
  return { ...named, ...runs, port: given["port"] ? portOfRole(given["port"]) : null };
}

async function roleOf(request: Filled): Promise<NewRole> {
  const { given, pairs } = request;
  const { part, ...role } = await baseOf(request, given);
  const isOwn = (pair: string): boolean => findProperty(splitPair(pair).name, groupProperties) !== undefined;
  const ofPart = pairs.filter((pair) => !isOwn(pair));
  const values = readProperties(ofPart, await tableOf(request), "the resource type");
  const { instances } = given;
  return {
    ...role,
    part: part && { ...part, privateProperties: { ...part.privateProperties, ...values } },
    properties: { ...role.properties, ...readProperties(pairs.filter(isOwn), groupProperties, "a role") },
    preferredOwners: namesOf(given["preferred-owners"]),
    ...(instances && {
      instances: readField(instances, commands["group.create"].fields.instances, "instances") as number | "all",
    }),
    force: given["force"] !== undefined,
  };
}

async function perform(request: Filled): Promise<Outcome> {
  const { api, given, isDryRun, report } = request;
  const role = await roleOf(request);
  const start: Command[] = newRole(role).length > 1 ? [{ verb: "group.online", group: role.name }] : [];
  const isFixing = given["fix"] !== undefined;
  // A service that still runs on the nodes is refused until it has been stopped there.
  const plan = await planOf(api, [...newRole({ ...role, force: role.force === true || isFixing }), ...start]);
  const body = { units: [given["unit"]], dryRun: isDryRun };
  const fixes = isFixing ? await api.call<readonly UnitFix[]>("POST", "/units/fix", { ...SLOW, body }) : [];
  if (isDryRun)
    return {
      plan,
      lines: [...fixes.flatMap(({ node, commands: all }) => all.map((one) => `${node}: ${one}`)), ...adviceOn(role)],
    };
  const notes = await createRole(api, role);
  if (isFileServer(role.part?.type ?? "") && given["no-domain"] === undefined) await joinDomain(request, role.name);
  report("Starting the role");
  for (const command of start) await api.command(command);
  return { text: [`Created role '${role.name}'.`, ...notes].join(" "), href: pathOf("role", role.name) };
}

/** If the cluster is in one. A role that cannot join is deleted again. */
async function joinDomain({ api, given, report }: Filled, name: string): Promise<void> {
  if ((await api.ask("cluster domain")).joined === null) return;
  report("Joining the domain");
  try {
    await api.call("POST", `/groups/${encoded(name)}/join-domain`, { ...SLOW, body: { ou: given["ou"] } });
  } catch (error) {
    await api.command({ verb: "group.delete", group: name, force: true }).catch(() => undefined);
    throw error;
  }
}

export const createRoleAction: Action = {
  name: "role create",
  label: "Create role",
  about: "Have the cluster keep a service, a program, a database or a file server running",
  kind: "role",
  subjects: "none",
  isFrequent: true,
  inputs,
  perform,
};
