import type { Method, ObjectDeclaration, ObjectName } from "./declaration-types.ts";
import type { CommandName } from "./requests.ts";

/**
 * The object model for scripts, declared once (Windows: Cluster Automation Server): the classes in JavaScript and in
 * Python follow from it, and so do their descriptions. Names are those of Windows.
 */

export type * from "./declaration-types.ts";

/** Fields common to both ways of creating a resource. */
const PROPERTIES_OF_NEW = ["privateProperties", "dependency"];
const CHAP = ["chapUser", "chapSecret", "mutualUser", "mutualSecret"];
const SHARE_SETTINGS = ["write", "read", "comment", "rootAccess"];
const NEW_VM = ["name", "volume", "image", "sizeBytes", "memoryMib", "processors", "bridges", "sshKeys"];
const SESSION_FILTER = ["file", "user", "client", "share"];

const Cluster: ObjectDeclaration = {
  description: "A cluster",
  asks: "cluster show",
  field: null,
  values: {
    Name: { description: "Its name", reads: "name", changes: { command: "cluster set", field: "name" } },
    State: { description: "Active, or Waiting when the responding node is in no active view", reads: "state" },
    Problems: { description: "Descriptions of current problems", reads: "problems" },
    Version: { description: "The version of Muster on the responding node", reads: "answeredBy.version" },
    QuorumType: { description: "NodeMajority or NodeAndWitnessMajority", reads: "type", asks: "quorum show" },
    QuorumWitness: { description: "The witness", reads: "witness", asks: "quorum show", isOptional: true },
    Domain: {
      description: "Its domain and its account there",
      reads: "joined",
      asks: "cluster domain",
      isOptional: true,
    },
    UpdateOptions: { description: "The stored options of update runs", reads: "properties", asks: "update status" },
    UpdateRun: {
      description: "The update run or scan in progress, or else the last run",
      reads: "run",
      asks: "update status",
      isOptional: true,
    },
    BackupStatus: {
      description: "The targets and jobs of backups, and each role's last backup",
      reads: "",
      asks: "backup status",
    },
    BackupList: {
      description: "The complete backups in all targets, and the targets that could not be read. It runs restic",
      reads: "",
      asks: "backup list",
    },
  },
  bags: {
    CommonProperties: {
      description: "Properties of the cluster",
      reads: "properties",
      changes: { command: "cluster set", field: "properties" },
    },
  },
  collections: {
    Nodes: { description: "All nodes", object: "Node", lists: "node list", deletes: "Evict" },
    ResourceGroups: {
      description: "All roles",
      object: "ResourceGroup",
      lists: "role list",
      creates: { command: "role create", fields: ["name", "properties", "preferredOwners"] },
      deletes: "Delete",
    },
    Resources: {
      description: "All resources",
      object: "Resource",
      lists: "resource list",
      creates: { command: "resource create", fields: ["name", "type", "group", ...PROPERTIES_OF_NEW] },
      deletes: "Delete",
    },
    ResourceTypes: { description: "The types that resources can have", object: "ResourceType", lists: "type list" },
    Disks: {
      description: "All cluster disks",
      object: "Disk",
      lists: "disk list",
      creates: { command: "disk add", fields: ["name", "disk", "fileSystem", "force", "driver"] },
      deletes: "Delete",
    },
    FileServers: { description: "All file servers", object: "FileServer", lists: "share list" },
    SharedVolumes: {
      description: "All shared volumes",
      object: "SharedVolume",
      lists: "volume list",
      creates: { command: "volume add", fields: ["name", "disk", "cephfs", "cephUser", "cephConf", "network"] },
      deletes: "Delete",
    },
    VirtualMachines: {
      description: "All virtual machines",
      object: "VirtualMachine",
      lists: "vm list",
      creates: { command: "vm create", fields: NEW_VM },
      deletes: "Delete",
    },
    Networks: { description: "The subnets that nodes share", object: "Network", lists: "network list" },
    NetInterfaces: { description: "The adapters of all nodes", object: "NetInterface", lists: "interface list" },
  },
  methods: {
    JoinDomain: {
      command: "cluster join-domain",
      fields: ["domain", "user", "password", "name", "ou"],
      answers: "DomainOutcome",
    },
    LeaveDomain: { command: "cluster leave-domain", fields: ["force"], answers: "DomainOutcome" },
    ChangeDomainPassword: { command: "cluster change-domain-password", fields: [], answers: "DomainOutcome" },
    Validate: { command: "cluster validate", fields: ["fix"], answers: "ValidationReport" },
    ImportVirtualMachine: {
      command: "vm import",
      fields: ["xml", "name", "path", "acceptedLosses"],
      answers: "ProcedureOutcome",
    },
    SetUpdateOptions: { command: "update set", fields: ["properties"] },
    StartUpdateScan: { command: "update scan", fields: ["properties"] },
    StartUpdateRun: { command: "update run", fields: ["properties"] },
    StopUpdateRun: { command: "update stop", fields: [] },
    UpgradeFunctionalLevel: { command: "cluster upgrade", fields: [] },
  },
};

const Node: ObjectDeclaration = {
  description: "A node",
  asks: "node show",
  field: "node",
  values: {
    Name: { description: "Its name", reads: "name" },
    NodeID: { description: "Its number", reads: "id" },
    State: { description: "Up, Down, Paused, Joining or StateUnknown", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason.text" },
  },
  bags: {
    CommonProperties: {
      description: "Properties of the node",
      reads: "properties",
      changes: { command: "node set", field: "properties" },
    },
  },
  collections: {
    ResourceGroups: {
      description: "The roles that it owns",
      object: "ResourceGroup",
      lists: "role list",
      reads: "groups",
    },
    NetInterfaces: { description: "Its adapters", object: "NetInterface", lists: "interface list", where: "node" },
  },
  methods: {
    Pause: { command: "node pause", fields: [] },
    Drain: { command: "node drain", fields: ["target"] },
    Resume: { command: "node resume", fields: ["failback"] },
    Evict: { command: "node remove", fields: ["force"] },
  },
};

const ResourceGroup: ObjectDeclaration = {
  description: "A role: resources that run together on one node",
  asks: "role show",
  field: "group",
  values: {
    Name: { description: "Its name", reads: "name", changes: { command: "role set", field: "name" } },
    State: { description: "Online, Offline, Failed, PartialOnline, Pending or StateUnknown", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason.text" },
    OwnerNode: { description: "The node that has it", reads: "ownerNode", object: "Node", isOptional: true },
  },
  bags: {
    CommonProperties: {
      description: "Properties of the role",
      reads: "properties",
      changes: { command: "role set", field: "properties" },
    },
  },
  collections: {
    Resources: {
      description: "Its resources",
      object: "Resource",
      lists: "resource list",
      reads: "resources",
      creates: { command: "resource create", fields: ["name", "type", ...PROPERTIES_OF_NEW] },
      deletes: "Delete",
    },
    Disks: { description: "Its disks", object: "Disk", lists: "disk list", where: "role" },
    IscsiTargets: {
      description: "The targets of its iSCSI Target Server",
      object: "IscsiTarget",
      lists: "iscsi list",
      where: "role",
      isPerRole: true,
      creates: { command: "iscsi target add", fields: ["target", "initiators", "iqn", ...CHAP, "chap"] },
      deletes: "Delete",
    },
    PreferredOwnerNodes: {
      description: "The nodes it prefers, best first",
      object: "Node",
      lists: "node list",
      reads: "preferredOwners",
      changes: { command: "role set", field: "preferredOwners" },
    },
  },
  methods: {
    Online: { command: "role start", fields: ["node"] },
    Offline: { command: "role stop", fields: [] },
    Move: { command: "role move", fields: ["node"] },
    Delete: { command: "role delete", fields: ["force"] },
    JoinDomain: { command: "role join-domain", fields: ["ou"], answers: "DomainOutcome" },
    LeaveDomain: { command: "role leave-domain", fields: ["force"], answers: "DomainOutcome" },
  },
};

const Resource: ObjectDeclaration = {
  description: "A resource: a part of a role",
  asks: "resource show",
  field: "resource",
  values: {
    Name: { description: "Its name", reads: "name", changes: { command: "resource set", field: "name" } },
    State: { description: "Online, Offline, Failed, OnlinePending, OfflinePending and others", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason.text" },
    TypeName: { description: "The name of its type", reads: "type" },
    Type: { description: "Its type", reads: "type", object: "ResourceType" },
    Group: { description: "Its role", reads: "group", object: "ResourceGroup" },
    OwnerNode: { description: "The node that has it", reads: "ownerNode", object: "Node", isOptional: true },
    DependencyExpression: {
      description: "What it needs: [a] and ([b] or [c]); empty = nothing",
      reads: "dependency",
      changes: { command: "resource depend", field: "dependency" },
    },
  },
  bags: {
    CommonProperties: {
      description: "Properties that every resource has",
      reads: "properties",
      changes: { command: "resource set", field: "properties" },
    },
    PrivateProperties: {
      description: "Properties that its type has",
      reads: "privateProperties",
      changes: { command: "resource set", field: "privateProperties" },
    },
  },
  collections: {
    Dependents: {
      description: "The resources that need it",
      object: "Resource",
      lists: "resource list",
      reads: "dependents",
    },
    PossibleOwnerNodes: {
      description: "The nodes that may run it",
      object: "Node",
      lists: "node list",
      reads: "possibleOwners",
      changes: { command: "resource set", field: "possibleOwners" },
    },
  },
  methods: {
    Online: { command: "resource start", fields: [] },
    Offline: { command: "resource stop", fields: [] },
    Fail: { command: "resource fail", fields: [] },
    ChangeResourceGroup: { command: "resource move", fields: ["group"] },
    Delete: { command: "resource delete", fields: ["force"] },
  },
};

const ResourceType: ObjectDeclaration = {
  description: "A type of resources",
  asks: "type show",
  field: "type",
  values: {
    Name: { description: "Its name", reads: "name" },
    Description: { description: "What it is for", reads: "description" },
  },
  bags: { CommonProperties: { description: "Properties of the type", reads: "properties", changes: null } },
  collections: {
    Resources: { description: "The resources of this type", object: "Resource", lists: "resource list", where: "type" },
  },
  methods: {},
};

const Disk: ObjectDeclaration = {
  description: "A cluster disk",
  asks: "disk list",
  field: "resource",
  values: {
    Name: { description: "Its name", reads: "name" },
    DiskId: { description: "What identifies it on every node", reads: "id" },
    Driver: { description: "How a former owner is kept from writing", reads: "driver" },
    State: { description: "The state of its resource", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason" },
    FileSystem: { description: "ext4 or xfs", reads: "fileSystem" },
    MountPoint: { description: "Where its owner mounts it; empty = nowhere", reads: "mountPoint" },
    Resource: { description: "Its resource, which starts, stops and moves it", reads: "name", object: "Resource" },
    Group: { description: "Its role", reads: "role", object: "ResourceGroup" },
    OwnerNode: { description: "The node that has it", reads: "ownerNode", object: "Node", isOptional: true },
  },
  bags: {},
  collections: {
    ReachedBy: { description: "The nodes that reach it", object: "Node", lists: "node list", reads: "reachedBy" },
  },
  methods: {
    Grow: { command: "disk grow", fields: ["sizeBytes"], answers: "ProcedureOutcome" },
    ReplaceCopy: { command: "disk replace", fields: ["copy", "force"], answers: "ProcedureOutcome" },
    Format: { command: "disk format", fields: ["force"] },
    TakeOver: { command: "disk take-over", fields: [] },
    Suspend: { command: "disk maintenance", fields: [] },
    Resume: { command: "disk resume", fields: [] },
    Delete: { description: "Take it out of the cluster; its data stays", command: "resource delete", fields: [] },
  },
};

const SharedVolume: ObjectDeclaration = {
  description: "A shared volume",
  asks: "volume list",
  field: "volume",
  values: {
    Name: { description: "Its name", reads: "name" },
    Path: { description: "Its directory on every node", reads: "path" },
    State: { description: "Active, Paused or Unavailable: the best state that it has on a node", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason" },
    NodeStates: { description: "Its state on each node, with the reason", reads: "nodes" },
    MaintenanceMode: { description: "Whether it is in maintenance", reads: "isInMaintenance" },
    Size: { description: "Of its file system, in bytes", reads: "sizeBytes", isOptional: true },
    PercentFree: { description: "How much of that is free", reads: "freePercent", isOptional: true },
    OwnerNode: { description: "Its coordinator", reads: "coordinator", object: "Node", isOptional: true },
    Group: { description: "Its role, which moves the coordinator", reads: "role", object: "ResourceGroup" },
    Resource: {
      description: "Its server; while that is set to offline, it is in maintenance",
      reads: "server",
      object: "Resource",
    },
    Disk: { description: "Its cluster disk", reads: "disk", object: "Disk", isOptional: true },
  },
  bags: {},
  collections: {
    UsedBy: { description: "The roles that use it", object: "ResourceGroup", lists: "role list", reads: "usedBy" },
  },
  methods: { Delete: { command: "volume remove", fields: [] } },
};

const FileServer: ObjectDeclaration = {
  description: "A file server",
  asks: "share list",
  field: null,
  roleField: "role",
  values: {
    Name: { description: "Its NetBIOS name", reads: "name" },
    ScaleOut: { description: "Whether all nodes serve it at once", reads: "isScaleOut" },
    Shares: { description: "Its shares, each with its state", reads: "shares" },
    Users: { description: "Its local users", reads: "users" },
    Group: { description: "Its role", reads: "role", object: "ResourceGroup" },
    Resource: { description: "Its resource", reads: "resource", object: "Resource" },
  },
  bags: {},
  collections: {},
  methods: {
    AddShare: {
      command: "share add",
      fields: ["share", ...SHARE_SETTINGS, "protocol", "path"],
      confirms: true,
    },
    SetShare: { command: "share set", fields: ["share", ...SHARE_SETTINGS], confirms: true },
    RemoveShare: { command: "share remove", fields: ["share"], confirms: true },
    AddUser: { command: "share user add", fields: ["user", "password", "groups"], confirms: true },
    SetUser: { command: "share user set", fields: ["user", "password", "groups"], confirms: true },
    RemoveUser: { command: "share user remove", fields: ["user"], confirms: true },
    GetSessions: { command: "share clients", fields: SESSION_FILTER, answers: "readonly ShareSession[]" },
    CloseSessions: { command: "share close", fields: SESSION_FILTER, answers: "readonly ShareSession[]" },
  },
};

const IscsiTarget: ObjectDeclaration = {
  description: "A target of an iSCSI Target Server",
  asks: "iscsi list",
  field: "target",
  roleField: "group",
  values: {
    Name: { description: "Its name in its role", reads: "name" },
    TargetIqn: { description: "Its iSCSI name", reads: "iqn" },
    State: { description: "Online, Pending, Failed or Offline", reads: "state" },
    Problem: { description: "Why it is Failed", reads: "problem", isOptional: true },
    Portals: { description: "Where it listens, as ADDRESS:PORT", reads: "portals" },
    Initiators: { description: "The iSCSI names that may log in", reads: "initiators" },
    ChapUser: { description: "The name that initiators log in with", reads: "chapUser", isOptional: true },
    MutualUser: { description: "The name that it answers with", reads: "mutualUser", isOptional: true },
    VirtualDisks: { description: "Its virtual disks, each with its LUN, WWID and state", reads: "disks" },
    Group: { description: "Its role", reads: "role", object: "ResourceGroup" },
    Resource: { description: "Its server", reads: "resource", object: "Resource" },
  },
  bags: {},
  collections: {},
  methods: {
    ChangeInitiators: { command: "iscsi target set", fields: ["addInitiators", "removeInitiators"], confirms: true },
    SetChap: { description: "Require CHAP, or turn it off", command: "iscsi target set", fields: CHAP, confirms: true },
    AddDisk: { command: "iscsi disk add", fields: ["disk", "size", "thin", "lun"], confirms: true },
    GrowDisk: { command: "iscsi disk grow", fields: ["disk", "size"], confirms: true },
    RemoveDisk: { command: "iscsi disk remove", fields: ["disk"], confirms: true },
    Delete: { command: "iscsi target remove", fields: [] },
  },
};

const changesVm = (command: CommandName, fields: readonly string[], description?: string): Method => ({
  command,
  fields,
  answers: "ProcedureOutcome",
  ...(description !== undefined && {
    description: `${description}, at once if the guest allows it, or else at the next start`,
  }),
});

const VirtualMachine: ObjectDeclaration = {
  description: "A virtual machine",
  asks: "vm show",
  field: "group",
  values: {
    Name: { description: "Its name, which is that of its role", reads: "name" },
    State: { description: "The state of its resource", reads: "state" },
    Reason: { description: "Why it is in this state, as a sentence", reads: "reason.text" },
    Hardware: { description: "Its memory, processors, disks and networks", reads: "hardware" },
    RestartPending: { description: "Changes that are not in force yet", reads: "restartPending" },
    OwnerNode: { description: "The node that has it", reads: "ownerNode", object: "Node", isOptional: true },
    Group: { description: "Its role", reads: "name", object: "ResourceGroup" },
    Resource: { description: "Its resource, which has all its settings", reads: "resource", object: "Resource" },
  },
  bags: {},
  collections: {},
  methods: {
    Start: { command: "role start", fields: ["node"] },
    Stop: { command: "role stop", fields: ["mode"] },
    Move: { command: "role move", fields: ["node", "migration"] },
    SetHardware: changesVm("vm set", ["memoryMib", "processors", "cpuModel"]),
    AddDisk: changesVm("vm set", ["addDiskBytes", "attachDisk", "addSharedDisk"], "Add a disk"),
    RemoveDisk: changesVm("vm set", ["removeDisk"], "Remove a disk"),
    AddNetwork: changesVm("vm set", ["addNetwork"], "Add a network adapter"),
    RemoveNetwork: changesVm("vm set", ["removeNetwork"], "Remove a network adapter"),
    SetIso: changesVm("vm set", ["iso"], "Change its medium"),
    ResizeDisk: changesVm("vm resize", ["sizeBytes", "disk"]),
    GetSnapshots: { command: "vm snapshot list", fields: [], answers: "readonly VmSnapshot[]" },
    CreateSnapshot: changesVm("vm snapshot create", ["snapshot"]),
    RevertToSnapshot: changesVm("vm snapshot revert", ["snapshot"]),
    DeleteSnapshot: changesVm("vm snapshot delete", ["snapshot"]),
    Export: { command: "vm export", fields: [], answers: "{ readonly xml: string }" },
    Delete: changesVm("vm delete", ["deleteFiles"]),
  },
};

const Network: ObjectDeclaration = {
  description: "A network: a subnet that nodes share",
  asks: "network show",
  field: "network",
  values: {
    Name: { description: "Its name", reads: "name", changes: { command: "network set", field: "name" } },
    NetworkID: { description: "Its id", reads: "id" },
    State: { description: "Up, Partitioned, Down, Unavailable or StateUnknown", reads: "state" },
  },
  bags: {
    CommonProperties: {
      description: "Properties of the network",
      reads: "properties",
      changes: { command: "network set", field: "properties" },
    },
  },
  collections: {
    NetInterfaces: {
      description: "Its adapters",
      object: "NetInterface",
      lists: "interface list",
      reads: "interfaces",
    },
  },
  methods: {},
};

const NetInterface: ObjectDeclaration = {
  description: "An adapter of a node",
  // There is no question about one: it is found in the list.
  asks: "interface list",
  field: null,
  values: {
    Name: { description: "Its name: node - adapter", reads: "name" },
    State: { description: "Up, Unreachable, Failed, Unavailable or StateUnknown", reads: "state" },
    Addresses: { description: "Its addresses", reads: "addresses" },
    Node: { description: "Its node", reads: "node", object: "Node" },
    Network: { description: "Its network", reads: "network", object: "Network" },
  },
  bags: { CommonProperties: { description: "Properties of the adapter", reads: "properties", changes: null } },
  collections: {},
  methods: {},
};

export const objects: Readonly<Record<ObjectName, ObjectDeclaration>> = {
  Cluster,
  Node,
  ResourceGroup,
  Resource,
  ResourceType,
  Disk,
  SharedVolume,
  FileServer,
  IscsiTarget,
  VirtualMachine,
  Network,
  NetInterface,
};
