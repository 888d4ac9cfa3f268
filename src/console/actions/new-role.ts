import type { RoleInput } from "../../core/new-roles/role.ts";
import { commands } from "../../model/commands/index.ts";
import { findProperty } from "../../model/commands/property-syntax.ts";
import { CONTAINER } from "../../model/containers/types.ts";
import { FILE_SERVER, isFileServer, SCALE_OUT_FILE_SERVER } from "../../model/file-servers/types.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { groupProperties } from "../../model/properties.ts";
import type { PropertyBag, PropertyTable } from "../../model/properties/definition.ts";
import { POSTGRESQL_SERVER } from "../../model/replicas/postgresql.ts";
import { splitTemplate } from "../../model/roles/templates.ts";
import { ISCSI_TARGET_SERVER } from "../../model/storage/iscsi.ts";
import type { Input, Request } from "./action.ts";
import { composeFields, composeInputs, containerForms, keepInput, publishInput } from "./containers.ts";
import { namesOf } from "./filling.ts";
import { availableDisks, fieldInput, flag, input, MORE, nameInput, namesIn, optionsOf } from "./inputs.ts";
import { propertyInputs, select } from "./inputs.ts";
import type { ProcedureForms } from "./procedures.ts";

/** `role create`: a role with its address, its disks and what it runs. */

interface Runs {
  readonly label: string;
  /** The resource type; absent = there is none, or the user chooses it. */
  readonly type?: string;
  /** The properties of the resource type that other inputs set. */
  readonly sets?: readonly string[];
}

const APPLICATION = "Generic Application";
const KINDS: Readonly<Record<string, Runs>> = {
  service: { label: "systemd service", type: "Generic Service", sets: ["ServiceName", "Port"] },
  program: { label: "Your own program", type: APPLICATION, sets: ["CommandLine", "Port"] },
  container: {
    label: "Container",
    type: CONTAINER,
    sets: ["Command", "Image", "Port", "Ports", "Volumes", "DataDirectory"],
  },
  compose: { label: "Containers of a compose file" },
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

const isPostgresql = (kind: string): boolean => kind.startsWith("postgresql");
const isReplicated = (request: Request): boolean =>
  isPostgresql(kindOf(request)) && Boolean(request.values["replicas"]);
const REPLICATED: Runs = {
  label: "PostgreSQL",
  type: POSTGRESQL_SERVER,
  sets: ["Version", "DataId", "Credential", "KeyStep", "Source", "SourcePassword"],
};

function replicaInputs(): Input[] {
  return [
    input("replicas", "Optional. Copies on the own disks of further nodes, instead of a cluster disk."),
    input("read-address", "With replicas: it follows a current replica.", { group: MORE }),
    input("adopt", "With replicas: the data directory of a stopped server on this node.", { group: MORE }),
    input("follow", "With replicas: the URL of a running PostgreSQL to follow, until the takeover.", { group: MORE }),
    input("password", "With follow: the password of its user.", { group: MORE, control: "password", written: "none" }),
  ];
}

function runsOf(kind: string): Runs {
  const { server: name, version } = splitTemplate(kind);
  const { label, ...rest } = KINDS[kind] ?? TEMPLATES[name] ?? { label: name };
  return { ...rest, label: version === undefined ? label : `${label} ${version}` };
}

async function tableOf(request: Request): Promise<PropertyTable> {
  const runs = isReplicated(request) ? REPLICATED : runsOf(kindOf(request));
  const { type = kindOf(request) === "agent" ? request.values["agent"] : undefined, sets } = runs;
  if (type === undefined || type === "") return [];
  const { privateProperties } = await request.api.ask("type show", type);
  // The command line takes such a name for a property of the role.
  return privateProperties.filter(({ name }) => !sets?.includes(name) && !findProperty(name, groupProperties));
}

async function partInputs(request: Request, kind: string): Promise<Input[]> {
  const { api } = request;
  const required = { isRequired: true };
  const port = input("port", "Optional. Used for health checks; without it, only the process is monitored.");
  switch (kind) {
    case "service":
      return [
        input("unit", "It must be installed on every node.", {
          ...required,
          label: "Service",
          field: "ServiceName",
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
    case "container":
      return [
        input("image", "Such as docker.io/library/nginx:1.27. Every node needs Podman.", required),
        input("program", "Optional. For the image's entry point.", { label: "Arguments", written: "program" }),
        port,
        publishInput(),
        keepInput(),
      ];
    case "compose":
      return composeInputs(request);
    case "agent":
      return [select("agent", "", optionsOf(await api.ask("agent list")), { preset: undefined, field: "type" })];
    case "script":
      return [input("script", "Its full path, on every node.", { ...required, field: "ScriptFilepath" })];
    default:
      return isPostgresql(kind) ? replicaInputs() : [];
  }
}

async function inputs(request: Request): Promise<Input[]> {
  const { api } = request;
  const kind = kindOf(request);
  const isTemplate = !(kind in KINDS);
  const isScaleOut = kind === "scale-out-file-server";
  const all = [...Object.keys(KINDS), ...(await api.call<string[]>("GET", "/templates"))];
  const disks = await availableDisks(api);
  const volumes = namesIn(await api.ask("volume list"));
  const { preferredOwners, instances } = commands["group.create"].fields;
  const isInDomain = isFileServer(runsOf(kind).type ?? "") && (await api.ask("cluster domain")).joined !== null;
  const diskHint = disks.length === 0 ? "No disk is available. Add one under Storage." : "Mounted at /srv/NAME.";
  const pools = namesIn(await api.ask("pool list"));
  const place = [
    input("address", "Clients connect to it, and it moves with the role.", {
      label: "IP address",
      isRequired: kind === "file-server" || kind === "iscsi-target" || isReplicated(request),
    }),
    ...(pools.length > 0 ? [input("size", "Of a new disk in a pool, such as 50G.", { label: "Disk size" })] : []),
    ...(pools.length > 1 && request.values["size"] ? [select("pool", "", pools)] : []),
    input("disk", `${diskHint} For another place, write NAME:/path.`, {
      label: "Cluster disk",
      control: "names",
      written: "repeated",
      options: disks,
      isRequired: isTemplate && !isReplicated(request) && !request.values["size"],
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
    ...(await partInputs(request, kind)),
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
    ...propertyInputs(table, { values, group: "Settings of what it runs" }),
    ...propertyInputs(groupProperties, { group: "Settings of the role" }),
  ];
}

/** What the planner gives to the workload. @throws MusterError while a field that it needs is empty */
async function settingsOf(request: Request): Promise<PropertyBag> {
  const { name = "", address, size, disk, volume, unit = "", port } = request.values;
  const kind = kindOf(request);
  if (isReplicated(request)) return {};
  const workloads: Readonly<Record<string, Partial<RoleInput>>> = { program: { program: [] }, service: { unit } };
  const role: RoleInput = {
    name,
    address: address || undefined,
    // No setting depends on the size.
    sizeBytes: size ? 1 : undefined,
    disks: namesOf(disk),
    volumes: namesOf(volume),
    ...(kind in KINDS ? { ...workloads[kind], port: port ? Number(port) : undefined } : { template: kind }),
  };
  // Every page has the forms, and only this one needs the planner.
  const { roleAt, usualPlace } = await import("../../core/new-roles/role.ts");
  const { part } = roleAt(role, usualPlace(role), {}, () => []);
  return { ...part?.settings, ...part?.privateProperties };
}

export const roleForms: ProcedureForms = {
  ...containerForms,
  "role take-over": { label: "Take over", isDestructive: true },
  "role create": {
    isSlow: false,
    inputs: (_generated, request) => inputs(request),
    fields: ({ given, pairs }) => ({
      ...composeFields(given),
      template: (given["template"] ?? "service") in KINDS ? undefined : given["template"],
      program: given["program"] && parseCommandLine(given["program"], "program"),
      settings: pairs,
    }),
  },
};
