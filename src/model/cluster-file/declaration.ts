import { FORMAT_CHOICES } from "../alerts/formats.ts";
import { DOCUMENT_VERSION } from "../cluster-document.ts";
import { as, choice, field, flag, name, names, optional, orNone, secret } from "../commands/field.ts";
import { roleCommands } from "../commands/roles.ts";
import { secondFactorCommands } from "../commands/second-factors.ts";
import { CONTAINER } from "../containers/types.ts";
import { EVENT_LEVELS } from "../event-levels.ts";
import { FILE_SERVER, SCALE_OUT_FILE_SERVER } from "../file-servers/types.ts";
import { REALM_SETTINGS, REALM_TYPES } from "../logins/realms.ts";
import { repeated } from "../procedures/field.ts";
import { procedures } from "../procedures/index.ts";
import { commonProperties } from "../properties.ts";
import type { PropertyTable } from "../properties/definition.ts";
import { witnessProperties } from "../properties/witness.ts";
import { POSTGRESQL_SERVER } from "../replicas/postgresql.ts";
import { builtInResourceTypes } from "../resource-types.ts";
import { wholeTypeName } from "../roles/agents.ts";
import { withPossibleSecrets } from "../secrets.ts";
import { Access, AffinityRuleType, FaultDomainType, WitnessKinds } from "../states.ts";
import type { WitnessKind } from "../states.ts";
import { PHYSICAL_DISK } from "../storage/disks.ts";
import { ISCSI_TARGET_SERVER } from "../storage/iscsi.ts";
import { VOLUME_SERVER } from "../storage/volumes.ts";
import { VIRTUAL_MACHINE } from "../vms/spec.ts";
import { FILE_VERSION, NOT_IN_ROLE } from "./entries.ts";
import type { RoleOptions } from "./entries.ts";
import { ENTRIES_MAX, fieldsOf, named, propertiesIn, record } from "./shapes.ts";
import type { PropertiesShape, RecordShape } from "./shapes.ts";

/** The keys of the cluster file. Those of an object are the fields of the procedure that creates it. */

const anyText = (description: string) => field<string>({ type: "string" }, description, "text");
const namesOf = (description: string) => optional(names(description, ENTRIES_MAX));
const versionOf = (version: number, description: string) =>
  optional(field<number>({ type: "integer", enum: [version] }, description, "number"));

const { preferredOwners, instances } = roleCommands["group.set"].fields;
const startsAfter = namesOf("roles and orders that must be ready first");
const renamedFrom = optional(name("its present name. It is renamed, and keeps its data"));
const online = optional(flag("false = it is stopped"));

const SERVER_TYPES: Readonly<Record<string, string>> = {
  "file-server": FILE_SERVER,
  "scale-out-file-server": SCALE_OUT_FILE_SERVER,
  "iscsi-target": ISCSI_TARGET_SERVER,
};
const PROGRAM = "Generic Application";

/** The type of the one resource that these options make a role run; null = they name none, or a compose file. */
export function workloadTypeOf(options: RoleOptions): string | null {
  const { replicas, template, image, compose, unit, agent, script, program } = options;
  if (replicas !== undefined) return POSTGRESQL_SERVER;
  if (template !== undefined) return Object.hasOwn(SERVER_TYPES, template) ? SERVER_TYPES[template]! : PROGRAM;
  if (compose !== undefined) return null;
  if (image !== undefined) return CONTAINER;
  if (unit !== undefined) return "Generic Service";
  if (agent !== undefined) return wholeTypeName(agent.startsWith("ocf:") ? agent : `ocf:${agent}`);
  if (script !== undefined) return "Generic Script";
  return program === undefined ? null : PROGRAM;
}

/** All properties of a resource type, including the common ones. null = the type is not built in. */
function tableOfType(type: unknown): PropertyTable | null {
  const found = builtInResourceTypes.find((one) => one.name.toLowerCase() === String(type).toLowerCase());
  return found === undefined
    ? null
    : [...commonProperties.resource, ...withPossibleSecrets(found.privateProperties, true)];
}

const OF_ALL_TYPES = [...commonProperties.resource, ...builtInResourceTypes.flatMap((one) => one.privateProperties)];

const resourceKeys = {
  type: field<string>({ type: "string", maxLength: 64 }, "such as Generic Application", "text"),
  online: optional(flag("default: as its role")),
  primary: optional(flag("in a role on several nodes, only the primary has it")),
  incomplete: optional(flag("it may lack required properties, and then stays offline")),
  needs: optional(field<string>({ type: "string", maxLength: 4_096 }, "such as [a] and ([b] or [c])", "dependency")),
  possibleOwners: namesOf("the nodes that may run it; default: all"),
  checkpoints: optional(repeated(anyText("a file or directory that follows it"))),
  properties: {
    kind: "properties",
    description: "its common properties, and those of its type",
    tableOf: ({ type }) => tableOfType(type),
    known: OF_ALL_TYPES,
  } satisfies PropertiesShape,
};

const resources = named(
  record("What the options cannot express: changes of the resources that they create, and further resources", {
    ...resourceKeys,
    type: optional({ ...resourceKeys.type, description: "of a further resource, such as Generic Application" }),
    renamedFrom,
  }),
);

function propertiesOfRole(type: string, description: string): PropertiesShape {
  return propertiesIn([...commonProperties.group, ...tableOfType(type)!], description);
}

const roleCreation = procedures["role create"];
const { template, image, compose } = roleCreation.fields;

const role = record("Roles, with the options of `role create`", {
  // The keys that define the role's workload are written first.
  template,
  image,
  compose,
  ...fieldsOf(roleCreation, ...NOT_IN_ROLE),
  program: optional(
    field<readonly string[]>(
      roleCreation.fields.program.schema,
      "run this command line, or this list of words; with image, the arguments of its entry point",
      "commandLine",
    ),
  ),
  domain: optional(flag("false = a new file server does not join the domain of the cluster")),
  online,
  prepared: optional(flag("it replaces another service, so the file creates it stopped, and never starts it")),
  startsAfter,
  renamedFrom,
  ...fieldsOf(procedures["postgresql set-certificate"], "group", "remove"),
  properties: {
    kind: "properties",
    description: "those of the role, and of what it runs",
    tableOf(options) {
      const type = workloadTypeOf(options);
      const own = type === null ? [] : tableOfType(type);
      return own && [...commonProperties.group, ...own];
    },
    known: [...commonProperties.group, ...OF_ALL_TYPES],
  },
  users: named(
    record("The local users of a file server, with the options of `share user add`", {
      passwordHash: as("password", {
        ...procedures["share user add"].fields.passwordHash,
        description: "the password. Only its hash is sent to the cluster",
      }),
      ...fieldsOf(procedures["share user add"], "role", "user", "passwordHash"),
    }),
  ),
  shares: named(
    record("The shares of a file server, with the options of `share add`", {
      ...fieldsOf(procedures["share add"], "role", "share"),
      renamedFrom,
    }),
  ),
  iscsiTargets: named(
    record(
      "The targets of an iSCSI target server, with the options of `iscsi target add`",
      fieldsOf(procedures["iscsi target add"], "group", "target"),
    ),
  ),
  iscsiDisks: named(
    record(
      "Its virtual disks, with the options of `iscsi disk add`",
      fieldsOf(procedures["iscsi disk add"], "group", "disk"),
    ),
  ),
  resources,
});

const { addDiskBytes, addSharedDisk, diskBus, adapterModel, vlan, trunk } = procedures["vm set"].fields;

const vm = record("Virtual machines, with the options of `vm create`", {
  ...fieldsOf(procedures["vm create"], "name", "force", "start"),
  addedDisks: optional(repeated({ ...addDiskBytes, isOptional: false, description: "the size of a further disk" })),
  sharedDisks: optional(
    as("add-shared-disk", repeated({ ...addSharedDisk, isOptional: false, description: "an iscsi:// URL" })),
  ),
  devices: named(
    record(
      "Single devices with settings of their own: net0, net1, disk0, disk1 in the order of the keys, iso or seed",
      {
        diskBus: { ...diskBus, description: "of this disk or drive" },
        adapterModel: { ...adapterModel, description: "of this adapter" },
        vlan,
        trunk,
      },
    ),
  ),
  online,
  startsAfter,
  renamedFrom,
  properties: propertiesOfRole(VIRTUAL_MACHINE, "those of its role, and of the machine"),
  resources,
});

const volume: RecordShape = {
  ...record("Shared volumes, with the options of `volume add`", {
    ...fieldsOf(procedures["volume add"], "name"),
    online,
    preferredOwners,
    startsAfter,
    properties: propertiesOfRole(VOLUME_SERVER, "those of its role, and of its server"),
    resources,
  }),
  needsOneOf: ["sizeBytes", "disk", "cephfs"],
};

const disk: RecordShape = {
  ...record("Cluster disks besides those that `size` creates, with the options of `disk create`, `add` or `adopt`", {
    ...fieldsOf(procedures["disk create"], "name", "force"),
    disk: optional(procedures["disk add"].fields.disk),
    driver: procedures["disk add"].fields.driver,
    drbd: optional(procedures["disk adopt"].fields.drbd),
    renamedFrom,
    properties: propertiesIn(tableOfType(PHYSICAL_DISK)!, "its properties, while no role has it"),
  }),
  needsOneOf: ["sizeBytes", "disk", "copies", "drbd"],
};

const pool: RecordShape = {
  ...record("Pools, with the options of `pool create`", fieldsOf(procedures["pool create"], "name", "force")),
  needsOneOf: ["devices", "rbd"],
};

const backups = record("Backups of the data of roles", {
  targets: named(
    record("Targets, with the options of `backup target add`", fieldsOf(procedures["backup target add"], "name")),
  ),
  jobs: named({
    ...record("Jobs, with the options of `backup job add`", fieldsOf(procedures["backup job add"], "name")),
    needsOneOf: ["all", "roles"],
  }),
});

/** The sections that are the same in the stored form. These two precede the roles, and those two follow them. */
const ofCluster = {
  properties: propertiesIn(commonProperties.cluster, "the properties of the cluster"),
  witness: record("The witness. Without this section it stays as it is", {
    kind: choice("where its vote is kept", WitnessKinds),
    properties: {
      kind: "properties",
      description: "those of its kind",
      tableOf: ({ kind }) => witnessProperties[kind as WitnessKind] ?? null,
      known: Object.values(witnessProperties).flat(),
    },
  }),
  updates: record("The options and the schedule of update runs", { properties: propertiesIn(commonProperties.update) }),
  sites: named(
    record("Sites, racks and chassis", {
      type: choice("its level", Object.keys(FaultDomainType)),
      in: optional(name("the site or rack that it is in")),
      location: optional(anyText("where it is")),
      description: optional(anyText("for people")),
    }),
  ),
  nodes: named(
    record("The settings of nodes. The file adds and removes none", {
      site: optional(name("the site, rack or chassis that it is in")),
      joinsLater: optional(flag("until it has joined, its settings and its place among owners are left out")),
      properties: propertiesIn(commonProperties.node),
    }),
  ),
  networks: named(record("The settings of networks", { properties: propertiesIn(commonProperties.network) })),
};

const aboutRoles = {
  orders: named(
    record("Sets of roles that start in an order", {
      roles: namesOf("its roles"),
      startsAfter,
      properties: propertiesIn(commonProperties.groupSet),
    }),
  ),
  rules: named(
    record("Rules that keep roles together or apart", {
      type: choice("what it demands", Object.keys(AffinityRuleType)),
      roles: namesOf("its roles"),
      soft: optional(flag("it may be broken if nothing else is possible")),
      enabled: optional(flag("false = it has no effect")),
    }),
  ),
  realms: named(
    record("Directories and providers that users log in with. See `realm add --help`", {
      type: choice("its protocol", REALM_TYPES),
      ...Object.fromEntries(
        REALM_SETTINGS.map((one) => {
          const setting = optional(anyText("as the option of `realm add`"));
          return [one, one === "password" ? secret(setting) : setting];
        }),
      ),
    }),
  ),
  users: named(
    record("Who may use the cluster. Tokens and passwords are not in the file", {
      access: choice("what the user may do", Object.keys(Access)),
      roles: optional(
        orNone(names("the roles that an operator may operate, or all; default for a new user: all", ENTRIES_MAX)),
      ),
      login: optional(anyText("an account on the nodes")),
      certificate: optional(anyText("the fingerprint of a client certificate")),
      realm: optional(name("the realm whose group has these rights")),
      membersOf: optional(anyText("that group")),
      passwordHash: optional(anyText("only in backups")),
    }),
  ),
  alerts: named(
    record("Where events are sent", {
      to: secret(anyText("a URL, mail addresses, or a program with its arguments")),
      format: optional(choice("of a webhook; default: auto, which goes by its URL", FORMAT_CHOICES)),
      level: optional(choice("default: warning", EVENT_LEVELS)),
      subscription: record("The subscription of a management tool. It stays as it is", {
        filter: optional(anyText("the name that the tool gave to its filter")),
        listener: optional(anyText("the name that it gave to its listener")),
        query: optional(anyText("which events it wants, in WQL")),
      }),
    }),
  ),
};

export const clusterFileShape = record("A cluster, in the words of its commands", {
  version: versionOf(FILE_VERSION, "of the format"),
  name: optional(name("of the cluster, which is renamed if it has another one")),
  address: optional({
    ...procedures["cluster set-address"].fields.address,
    description: "of the console and the API, as for `cluster set-address`",
  }),
  ...ofCluster,
  pools: named(pool),
  disks: named(disk),
  volumes: named(volume),
  roles: named(role),
  vms: named(vm),
  backups,
  standby: record(
    "Makes the cluster a standby, with the options of `standby pair`. The token is needed only once",
    fieldsOf(procedures["standby pair"]),
  ),
  ...aboutRoles,
});

/** The form of `cluster backup`, and of `cluster export --stored` (../cluster-document.ts). */
export const storedDocumentShape = record("The configuration as it is stored", {
  version: versionOf(DOCUMENT_VERSION, "of the format"),
  name: name("of the cluster"),
  ...ofCluster,
  roles: named(
    record("Roles", {
      online,
      instances,
      preferredOwners,
      startsAfter,
      properties: propertiesIn(commonProperties.group),
      resources: named(record("Its resources", resourceKeys)),
    }),
  ),
  ...aboutRoles,
  secondFactors: named(
    record("The second factors of users. Only backups have them", {
      secret: anyText("encrypted"),
      recoveryHashes: secondFactorCommands["second-factor.set"].fields.recoveryHashes,
      entryId: optional(anyText("the id of the user in a directory")),
    }),
  ),
});
