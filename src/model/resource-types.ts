import { formerContainerProperties } from "./containers/former.ts";
import { containerNetworkProperties, containerProperties } from "./containers/properties.ts";
import { CONTAINER, CONTAINER_NETWORK } from "./containers/types.ts";
import { CTDB_LIMIT_MS, PROBE_LIMIT_MS, QEMU_SILENCE_MS, WRITE_LIMIT_MS } from "./fault-times.ts";
import { fileServerProperties, shareProperties } from "./file-servers/properties.ts";
import { FILE_SERVER, SCALE_OUT_FILE_SERVER } from "./file-servers/types.ts";
import type { ResourceRecord, ResourceTypeRecord } from "./objects.ts";
import { ipAddressProperties, ipv6AddressProperties } from "./properties/addresses.ts";
import { DATABASE_UPGRADE, databaseProperties } from "./properties/database.ts";
import type { BuiltInProperty, PropertyBag, PropertyTable } from "./properties/definition.ts";
import { genericServiceProperties } from "./properties/generic-service.ts";
import { configurationTestProperties, healthCheckProperties } from "./properties/health-checks.ts";
import { networkNameProperties } from "./properties/network-name.ts";
import { portProperties } from "./properties/port.ts";
import { withProgramLimits } from "./properties/program-limits.ts";
import { programPlaceProperties, STOP_SIGNALS } from "./properties/program-place.ts";
import { scheduledTaskProperties } from "./properties/scheduled-task.ts";
import { virtualMachineProperties } from "./properties/virtual-machine.ts";
import type { ReplicationPart } from "./replicas/members.ts";
import {
  POSTGRESQL_PRIMARY,
  POSTGRESQL_SERVER,
  POSTGRESQL_SWITCHOVER,
  postgresqlProperties,
} from "./replicas/postgresql.ts";
import type { ResourceTraits } from "./resource-traits.ts";
import { SEALED_PREFIX } from "./secrets.ts";
import type { ProtectionClass } from "./states.ts";
import { physicalDiskProperties } from "./storage/disk-properties.ts";
import { PHYSICAL_DISK } from "./storage/disks.ts";
import { ISCSI_TARGET_SERVER, iscsiTargetProperties } from "./storage/iscsi.ts";
import { STORAGE_CHECK_MS } from "./storage/outage.ts";
import { volumeAccessProperties, volumeServerProperties } from "./storage/volume-properties.ts";
import { VOLUME_ACCESS, VOLUME_SERVER, volumeNameOf } from "./storage/volumes.ts";
import { unitMsOf } from "./text/durations.ts";
import { VIRTUAL_MACHINE, VM_FEATURES } from "./vms/spec.ts";

/** A type that comes with Muster. */
export interface BuiltInResourceType extends ResourceTypeRecord, ResourceTraits {
  readonly privateProperties: readonly BuiltInProperty[];
  readonly protection: ProtectionClass;
}

const KEPT_OF_FILE_SERVERS = {
  elsewhere: ["Shares", "Users", "Groups", "Passwords"],
  open: ["ServerName", "StateDirectory", "ProtectSmb"],
};
const KEPT_OF_VMS = {
  elsewhere: [
    ..."Uuid Memory Processors MachineType CpuModel Firmware StateDirectory Disks Networks".split(" "),
    ...Object.values(VM_FEATURES).filter((name) => name !== "HotPlug"),
  ],
  open: ["HotPlug", "SleepStates"],
};

const declaredTypes: readonly BuiltInResourceType[] = [
  {
    name: CONTAINER,
    description: "A container that Podman runs, confined and in the private network of its role.",
    // LooksAlive publishes its ports again after a restart of the firewall.
    properties: { LooksAlivePollInterval: 1_000, IsAlivePollInterval: 10_000 },
    privateProperties: containerProperties,
    protection: "process",
    keepsProgramRunning: true,
    providesOnlyKnownPaths: true,
    keptByApply: { open: ["Image", "Volumes", "DataDirectory", "Options", "NodeUsers"] },
  },
  {
    name: CONTAINER_NETWORK,
    forwardsPackets: true,
    description: "The private network and the user ids of the containers that depend on it.",
    properties: { LooksAlivePollInterval: 1_000 },
    privateProperties: containerNetworkProperties,
    // The network exists on each node separately, and reaches clients only through the addresses of its role.
    protection: "gatedNetwork",
    isInfrastructure: true,
    providesOnlyKnownPaths: true,
    precedesWorkload: true,
  },
  {
    name: FILE_SERVER,
    hasShareUsers: true,
    description: "SMB and NFS shares at the role's address, by Samba and nfs-ganesha.",
    // Changes of shares are applied at the next LooksAlive. A share with a problem restarts nothing.
    properties: { LooksAlivePollInterval: 1_000, IsAlivePollInterval: 10_000, EmbeddedFailureAction: 1 },
    privateProperties: fileServerProperties,
    protection: "process",
    unique: [["ServerName"]],
    reportsProblems: true,
    checkLimitMs: PROBE_LIMIT_MS,
    template: "file-server",
    keptByApply: KEPT_OF_FILE_SERVERS,
  },
  {
    name: "Generic Application",
    description: "A program that is started, monitored and stopped; it fails when its process exits.",
    // Clients of a program that hangs should not wait for the usual minute.
    properties: { IsAlivePollInterval: 10_000 },
    privateProperties: [
      {
        name: "CommandLine",
        type: "string",
        default: "",
        required: true,
        onChange: "restart",
        hasDataArguments: true,
        upgrade: DATABASE_UPGRADE,
        description: "Program and arguments; quotes and backslashes as in a shell, nothing is expanded.",
      },
      ...programPlaceProperties,
      ...portProperties,
      ...databaseProperties,
      ...formerContainerProperties,
      ...healthCheckProperties,
      {
        name: "StopTimeout",
        type: "number",
        default: 5_000,
        minimum: 0,
        maximum: 3_600_000,
        unit: "ms",
        onChange: "live",
        description: "Time it has to exit when it is taken offline; then it is killed, with a warning.",
      },
      {
        name: "StopSignal",
        type: "string",
        default: "SIGTERM",
        oneOf: STOP_SIGNALS,
        onChange: "live",
        description: "The signal that stops it when it is taken offline; PostgreSQL needs SIGINT, nginx SIGQUIT.",
      },
      {
        name: "StopCommand",
        type: "string",
        default: "",
        onChange: "live",
        description: "A program that stops it, run instead of sending StopSignal. If it fails, the signal is sent.",
      },
      {
        name: "ReloadSignal",
        type: "string",
        default: "none",
        oneOf: ["none", "SIGHUP", "SIGUSR1", "SIGUSR2"],
        onChange: "live",
        description: "Muster's own: the signal that 'muster role reload' sends. PostgreSQL gets SIGHUP without it.",
      },
      ...configurationTestProperties,
    ],
    protection: "process",
    mayBeIncomplete: true,
    keepsProgramRunning: true,
    providesOnlyKnownPaths: true,
  },
  {
    name: "Generic Script",
    description: "A script of yours that starts, checks and stops something.",
    properties: {},
    privateProperties: [
      {
        name: "ScriptFilepath",
        type: "string",
        default: "",
        required: true,
        onChange: "restart",
        description:
          "A module (.js, .mjs, .cjs, .ts) with functions such as Online and IsAlive, or a program that is called " +
          "with online, offline, looksalive or isalive. On every node that may run it.",
      },
      ...programPlaceProperties,
    ],
    protection: "process",
    mayBeIncomplete: true,
  },
  {
    name: "Generic Service",
    description: "A systemd service that runs on the owner only; it fails when the service stops.",
    properties: { IsAlivePollInterval: 10_000 },
    privateProperties: [...genericServiceProperties, ...portProperties],
    protection: "process",
    mayBeIncomplete: true,
    keepsProgramRunning: true,
    mayRunUnmanaged: true,
    providesOnlyKnownPaths: true,
    keptByApply: { open: ["DataDirectory", "ServiceDirectories"] },
  },
  {
    name: "IP Address",
    description: "An IPv4 address clients use; it is on the owner only.",
    properties: {},
    privateProperties: ipAddressProperties,
    protection: "gatedNetwork",
    clientAddress: "Address",
    isInfrastructure: true,
    mayBeIncomplete: true,
    providesOnlyKnownPaths: true,
    precedesWorkload: true,
  },
  {
    name: "IPv6 Address",
    description: "An IPv6 address clients use; it is on the owner only. Not with the embedded engine.",
    properties: {},
    privateProperties: ipv6AddressProperties,
    protection: "gatedNetwork",
    clientAddress: "Address",
    isInfrastructure: true,
    mayBeIncomplete: true,
    providesOnlyKnownPaths: true,
    precedesWorkload: true,
  },
  {
    name: ISCSI_TARGET_SERVER,
    description: "Serves files on its role's disk as iSCSI disks, at its role's address.",
    // A restart would not fix one virtual disk, and would interrupt the others.
    properties: { LooksAlivePollInterval: 1_000, EmbeddedFailureAction: 1 },
    privateProperties: iscsiTargetProperties,
    protection: "process",
    reportsProblems: true,
    isInfrastructure: true,
    cannotBeIsolated: true,
    template: "iscsi-target",
    keptByApply: { elsewhere: ["Targets", "VirtualDisks", "ChapSecrets"] },
  },
  {
    name: "Network Name",
    description: "A name in DNS for the addresses it depends on; registered where the role is.",
    properties: {},
    privateProperties: networkNameProperties,
    // Late updates of a former owner are refused by the generation in the marker; what waits are its addresses.
    protection: "gatedNetwork",
    // In DNS all names of a cluster have one owner, the cluster: two roles would take the name from each other.
    unique: [["DnsName", "Name"], ["DnsZone"]],
    isInfrastructure: true,
    mayBeIncomplete: true,
    registersName: true,
    providesOnlyKnownPaths: true,
  },
  {
    name: PHYSICAL_DISK,
    description: "A disk with a file system that is mounted on the owner only.",
    // A full disk or a lost path is shown, and restarts nothing.
    properties: { IsAlivePollInterval: STORAGE_CHECK_MS, EmbeddedFailureAction: 1 },
    privateProperties: physicalDiskProperties,
    protection: "diskReservation",
    unique: [["DiskId"]],
    reportsProblems: true,
    isInfrastructure: true,
    isStorage: true,
    outlivesRole: true,
    providesOnlyKnownPaths: true,
    checkLimitMs: WRITE_LIMIT_MS,
    startWorkMs: 2_000,
    precedesWorkload: true,
    ownersFollowData: true,
    keptByApply: { elsewhere: ["DiskId", "DiskDriver", "DiskSettings", "FileSystem", "FileSystemUuid"] },
  },
  {
    name: POSTGRESQL_PRIMARY,
    description: "Promotes the PostgreSQL Server of its node. It is online when commits are safe.",
    properties: {},
    privateProperties: [],
    // The promotion of a complete copy keeps the old primary from acknowledging a commit.
    protection: "gatedNetwork",
    replication: "primary",
    isInfrastructure: true,
    startWorkMs: 500,
  },
  {
    name: POSTGRESQL_SERVER,
    description: "One copy of a replicated PostgreSQL database. Its possible owners are the members.",
    properties: {},
    privateProperties: postgresqlProperties,
    // The server has its own data on each node.
    protection: "gatedNetwork",
    replication: "member",
    dataDirectory: "Directory",
    ownersFollowData: true,
    keptByApply: { elsewhere: ["DataId", "Version"], open: ["Directory", "Port", "Programs"] },
  },
  {
    name: POSTGRESQL_SWITCHOVER,
    description: "Shortens a switchover: it writes a checkpoint and closes the sessions before the address leaves.",
    properties: {},
    privateProperties: [],
    protection: "gatedNetwork",
    replication: "switchover",
    isInfrastructure: true,
  },
  {
    name: SCALE_OUT_FILE_SERVER,
    hasShareUsers: true,
    description: "SMB shares on a shared volume that all nodes serve at once, by Samba and CTDB.",
    properties: { LooksAlivePollInterval: 1_000, IsAlivePollInterval: 10_000, EmbeddedFailureAction: 1 },
    privateProperties: shareProperties,
    protection: "process",
    reportsProblems: true,
    servesAtNodeAddresses: true,
    needsTunnels: true,
    // Each check first asks CTDB for its peers, and then for its own state.
    checkLimitMs: 2 * CTDB_LIMIT_MS,
    template: "scale-out-file-server",
    keptByApply: KEPT_OF_FILE_SERVERS,
  },
  {
    name: "Scheduled Task",
    description: "A program that runs at certain times, where its role is.",
    // A failed run is reported, and the next one still starts.
    properties: { EmbeddedFailureAction: 1 },
    privateProperties: scheduledTaskProperties,
    protection: "process",
    mayBeIncomplete: true,
    providesOnlyKnownPaths: true,
    runsOnSchedule: true,
  },
  {
    name: VIRTUAL_MACHINE,
    description: "A virtual machine on QEMU. It moves between nodes while it runs.",
    properties: { IsAlivePollInterval: STORAGE_CHECK_MS },
    privateProperties: virtualMachineProperties,
    protection: "process",
    unique: [["Uuid"]],
    listsShownByName: ["Disks", "Networks"],
    savesMemory: true,
    hasImages: true,
    silenceLimitMs: QEMU_SILENCE_MS,
    startWorkMs: 1_200,
    mayOutliveService: true,
    ownersFollowData: true,
    keptByApply: KEPT_OF_VMS,
  },
  {
    name: VOLUME_ACCESS,
    description: "Declares that its role uses a shared volume: the role starts only where that is mounted and healthy.",
    properties: { LooksAlivePollInterval: 1_000 },
    privateProperties: volumeAccessProperties,
    protection: "process",
    isInfrastructure: true,
    mayOverlap: true,
    isStorage: true,
    volume: "uses",
    providesOnlyKnownPaths: true,
    stopsAfterDependents: true,
    precedesWorkload: true,
  },
  {
    name: VOLUME_SERVER,
    description: "Serves a shared volume to all nodes. Its owner is the coordinator of the volume.",
    properties: {},
    privateProperties: volumeServerProperties,
    protection: "process",
    unique: [["Volume"]],
    isInfrastructure: true,
    isStorage: true,
    volume: "serves",
    keptByApply: { elsewhere: ["VolumeEngine"] },
  },
];

/** The type with the properties for limits. Every type has them without declaring them, unless it is infrastructure. */
export function withLimits<
  Type extends Pick<ResourceTypeRecord, "privateProperties"> & Pick<BuiltInResourceType, "isInfrastructure">,
>(type: Type): Type {
  return type.isInfrastructure ? type : { ...type, privateProperties: withProgramLimits(type.privateProperties) };
}

/**
 * The types every cluster has (Windows: resource types, private properties). The code that runs them is in
 * `resources/`.
 */
export const builtInResourceTypes: readonly BuiltInResourceType[] = declaredTypes.map(withLimits);

const byName: ReadonlyMap<string, ResourceTraits> = new Map(builtInResourceTypes.map((type) => [type.name, type]));
const NO_TRAITS: ResourceTraits = {};

/** The types of users and OCF agents have none. */
export function traitsOf(type: string): ResourceTraits {
  return byName.get(type) ?? NO_TRAITS;
}

/** Whether a resource of the type can be created without its required properties. */
export function mayBeIncomplete(type: string): boolean {
  return traitsOf(type).mayBeIncomplete === true || !byName.has(type);
}

type Described = Pick<ResourceRecord, "type" | "privateProperties">;

/** The address that clients use; null = the resource is of a type without one, or has none yet. */
export function clientAddressOf({ type, privateProperties }: Described): string | null {
  const property = traitsOf(type).clientAddress;
  return property === undefined ? null : String(privateProperties[property] ?? "") || null;
}

/** undefined = the type has no part in a replicated role. */
export function replicationPartOf(type: string): ReplicationPart | undefined {
  return traitsOf(type).replication;
}

/** Whether resources of the type have an address that clients use. */
export function hasClientAddress(type: string): boolean {
  return traitsOf(type).clientAddress !== undefined;
}

export function outlivesRole(type: string): boolean {
  return traitsOf(type).outlivesRole === true;
}

/** The shared volume that the resource gives its role access to; null = none. */
export function usedVolumeOf(resource: Described): string | null {
  return traitsOf(resource.type).volume === "uses" ? volumeNameOf(resource) : null;
}

/** The shared volume that the resource serves; null = none. */
export function servedVolumeOf(resource: Described): string | null {
  return traitsOf(resource.type).volume === "serves" ? volumeNameOf(resource) : null;
}

const USUAL_START_WORK_MS = 25;

/** By how much the start of one resource delays the others on its node. What its program computes is not known. */
export function startWorkMs(type: string): number {
  return traitsOf(type).startWorkMs ?? USUAL_START_WORK_MS;
}

/**
 * The value that must be unique among resources of the type, in lower case; null = the type has nothing of the kind.
 */
export function uniqueValueOf({ unique }: Pick<BuiltInResourceType, "unique">, values: PropertyBag): string | null {
  if (unique === undefined) return null;
  return unique
    .map((properties) =>
      String(properties.map((name) => values[name]).find((value) => value !== undefined && value !== "") ?? ""),
    )
    .join(".")
    .toLowerCase();
}

/**
 * The durations of the built-in types, for a resource whose type is not known where its values are read or written. The
 * durations of OCF agents have the same names and units.
 */
export const builtInDurations: PropertyTable = builtInResourceTypes
  .flatMap(({ privateProperties }) => privateProperties)
  .filter((definition) => unitMsOf(definition) !== null);

/**
 * Of the values with which a resource was started, those that its checks and its stop keep using. Otherwise a new port,
 * user or variable would fail a program that runs well. Other types take over a part of a pending value themselves.
 */
export function valuesForChecks(type: string, startedWith: PropertyBag): PropertyBag {
  const isKept = (name: string): boolean => type.startsWith("Generic ") || name === "Port";
  // A former secret cannot be opened after a rotation of the keys.
  return Object.fromEntries(
    Object.entries(startedWith).filter(([name, value]) => isKept(name) && !String(value).includes(SEALED_PREFIX)),
  );
}
