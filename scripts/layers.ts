/**
 * The layers: each folder of `src/`, what it may import, and what it contains. `npm run lint`
 * checks it, and the table in docs/reference/layers.md is made from it. Each layer imports only layers that are
 * listed before it.
 */
export interface Layer {
  /** The layers that files of this one may import, beside their own. */
  readonly uses: readonly string[];
  /** For the table of the layers. */
  readonly about: string;
  /** Decisions: they depend on neither clock, chance, locale, environment nor any module of Node. */
  readonly isPure?: true;
}

/** The top folders of `src/`, as in docs/architecture.md. Each imports only from those before it. */
const FOLDERS = [
  ..."model core platform monitor drivers consensus resources service".split(" "),
  ..."client cim nlb api host automation lab console cli".split(" "),
];

const CORE_STATE = ["model", "core/quorum", "core/state"];
const CORE_ROLES = [...CORE_STATE, "core/context", "core/networks", "core/placement", "core/storage"];

/** A file belongs to the longest name that its path begins with. */
export const layers: Readonly<Record<string, Layer>> = {
  model: {
    uses: [],
    about: "the declarations: objects, states, properties, commands, errors, events",
    isPure: true,
  },
  platform: {
    uses: ["model"],
    about: "operating system helpers: clocks, atomic files, processes, datagrams, running programs",
  },
  "core/quorum": {
    uses: ["model"],
    about: "counts votes and the failures that a quorum survives, and decides between claims on a witness",
    isPure: true,
  },
  "core/state": {
    uses: ["model", "core/quorum"],
    about: "tables, records, indices, deadlines, and queries on them",
    isPure: true,
  },
  "core/context": {
    uses: CORE_STATE,
    about: "the context of one step: its orders and events, and the wording of reasons",
    isPure: true,
  },
  "core/networks": {
    uses: [...CORE_STATE, "core/context"],
    about: "network discovery and network states",
    isPure: true,
  },
  "core/placement": {
    uses: [...CORE_STATE, "core/context", "core/networks"],
    about: "placement of roles: criteria, capacity, affinity, sites",
    isPure: true,
  },
  "core/operations": {
    uses: CORE_STATE,
    about: "long-running work: the next step of each kind of operation",
    isPure: true,
  },
  "core/storage": {
    uses: [...CORE_STATE, "core/context"],
    about: "which node may write to a disk, and what each must do for a shared volume",
    isPure: true,
  },
  "core/pools": {
    uses: [...CORE_STATE, "core/context", "core/placement", "core/operations"],
    about: "storage pools: where copies go, when they are rebuilt, and the next step of a node",
    isPure: true,
  },
  "core/backups": {
    uses: [...CORE_STATE, "core/operations"],
    about: "backups of roles: what is read, when and where, what expires, and what a restore replaces",
    isPure: true,
  },
  "core/roles": {
    uses: CORE_ROLES,
    about: "a role's lifecycle: start, move, fail, fail back, wait, be held",
    isPure: true,
  },
  "core/nodes": { uses: [...CORE_ROLES, "core/roles"], about: "a node's lifecycle: drain, quarantine", isPure: true },
  "core/votes": {
    uses: [...CORE_STATE, "core/placement", "core/networks"],
    about: "vote weights and failure detection times",
    isPure: true,
  },
  "core/standby": {
    uses: [...CORE_ROLES, "core/roles", "core/backups"],
    about: "a pairing of two sites: which one serves, what runs at the other, and which backups that keeps",
    isPure: true,
  },
  "core/inputs": {
    uses: [...CORE_ROLES, "core/roles", "core/nodes"],
    about: "input handlers: views, reports, inventories, time",
    isPure: true,
  },
  "core/commands": {
    uses: [
      ...CORE_ROLES,
      "core/roles",
      "core/nodes",
      "core/inputs",
      "core/operations",
      "core/pools",
      "core/backups",
      "core/standby",
    ],
    about: "command handlers, one file per noun",
    isPure: true,
  },
  "core/answers": {
    uses: [
      ...CORE_ROLES,
      "core/roles",
      "core/votes",
      "core/operations",
      "core/pools",
      "core/backups",
      "core/standby",
      "core",
    ],
    about: "queries: describe, why, what-if",
    isPure: true,
  },
  "core/documents": {
    uses: [...CORE_STATE, "core/networks", "core/backups", "core/answers"],
    about: "the configuration as a document or a backup, and the commands that lead back to one",
    isPure: true,
  },
  "core/new-roles": {
    uses: [...CORE_STATE, "core/networks", "core/backups", "core/answers"],
    about: "the planner of a new role, for `role create`, the cluster file, a restore, `what-if` and the console",
    isPure: true,
  },
  "core/sites": {
    uses: [
      ...CORE_STATE,
      "core/networks",
      "core/backups",
      "core/answers",
      "core/documents",
      "core/new-roles",
      "core/standby",
    ],
    about: "a cluster's configuration at another site: its addresses, and what a rehearsal must not do",
    isPure: true,
  },
  "core/cluster-file": {
    uses: [
      ...CORE_ROLES,
      "core/operations",
      "core/pools",
      "core/commands",
      "core/answers",
      "core/documents",
      "core/new-roles",
    ],
    about: "the cluster file: its export, and the steps that make the cluster match one",
    isPure: true,
  },
  "core/import": {
    uses: ["model", "core/state"],
    about: "translates the configurations of Pacemaker and keepalived, and command lines of `pcs` and `crm`",
    isPure: true,
  },
  "core/updates": {
    uses: [...CORE_ROLES, "core/roles", "core/votes", "core/answers", "core/documents"],
    about: "Cluster-Aware Updating: whether a node may go down, and the next step of a run",
    isPure: true,
  },
  core: {
    uses: [
      "model",
      "core/state",
      "core/context",
      "core/networks",
      "core/placement",
      "core/operations",
      "core/storage",
      "core/pools",
      "core/backups",
      "core/roles",
      "core/nodes",
      "core/votes",
      "core/inputs",
      "core/commands",
      "core/answers",
      "core/documents",
      "core/updates",
      "core/sites",
      "core/standby",
      "core/new-roles",
      "core/cluster-file",
    ],
    about:
      "every decision of the cluster. `step.ts`: one entry in, orders and events out; `index.ts`: the entry " +
      "point for other layers",
    isPure: true,
  },
  "consensus/log": { uses: ["model", "core/quorum"], about: "the replicated log", isPure: true },
  "consensus/lease/rules": {
    uses: ["model", "core/quorum"],
    about: "which nodes may still be serving: the lease, echoes, takeover waits, a model of the kernel's gate",
    isPure: true,
  },
  "service/history": {
    uses: ["model", "platform", "core"],
    about: "the inputs and decisions of a node, stored in a separate file by a thread",
  },
  "consensus/engine": {
    uses: ["model", "platform"],
    about: "membership and messaging: the contract, the embedded engine, corosync",
  },
  "consensus/database": {
    uses: ["model", "platform", "consensus/log"],
    about: "one durable SQLite file per node, behind a thread",
  },
  "platform/network": {
    uses: ["model", "platform"],
    about: "the gate and the port filter in nftables, addresses and links, duplicate detection, announcements",
  },
  "monitor/processes": {
    uses: ["model", "platform"],
    about: "finds and kills a role's processes; role locks; the guard, which kills them if their monitor dies",
  },
  monitor: {
    uses: ["model", "platform", "monitor/processes"],
    about: "the contracts of the resource monitor: with the service, and with resource types",
  },
  "monitor/runtime": {
    uses: ["model", "platform", "monitor", "monitor/processes"],
    about: "runs in a resource monitor: starts, checks and stops resources",
  },
  "monitor/supervisor": {
    uses: ["model", "platform", "monitor/processes", "monitor", "monitor/runtime"],
    about: "runs in the service: starts and supervises resource monitors",
  },
  "consensus/lease/thread": {
    uses: ["model", "platform", "core/quorum", "consensus/lease/rules", "platform/network", "monitor/processes"],
    about: "the thread that renews the lease: it applies the lease rules, messages other nodes, and opens the gate",
  },
  "drivers/storage": {
    uses: ["model", "platform", "platform/network", "platform/xml"],
    about: "cluster disks and shared volumes on this machine: fence, check and mount, written once for all engines",
  },
  "platform/xml": { uses: ["model"], about: "reading XML from any client, writing it for every tool", isPure: true },
  "drivers/qemu": {
    uses: ["model", "platform", "drivers/storage", "platform/xml"],
    about: "QEMU: its protocols, what it can run on this node, disk images, and libvirt's domain XML",
  },
  "drivers/domain": {
    uses: ["model", "platform", "platform/network"],
    about: "Active Directory: tickets, computer accounts and secure DNS updates, by the programs of Samba and Kerberos",
  },
  "drivers/logins": {
    uses: ["model", "platform"],
    about: "asks LDAP directories and OpenID providers about a user, and limits the attempts to log in",
  },
  "drivers/file-servers": {
    uses: ["model", "platform", "platform/security", "monitor", "drivers/storage", "drivers/domain"],
    about: "Samba, CTDB and nfs-ganesha for a role: their configuration, their processes and their clients",
  },
  "drivers/postgresql/rules": {
    uses: ["model"],
    about: "the replication protocol of PostgreSQL: the next step of a primary and of a standby",
    isPure: true,
  },
  "drivers/postgresql": {
    uses: ["model", "platform", "monitor", "platform/security", "drivers/postgresql/rules"],
    about: "one member of a replicated PostgreSQL role: its directory, configuration and server",
  },
  "drivers/containers": {
    uses: ["model", "platform", "platform/network", "drivers/storage"],
    about: "Podman's images and containers, the private network of a role, volumes, and the reader of compose files",
  },
  "drivers/backups": {
    uses: ["model", "platform", "drivers/storage", "drivers/qemu", "drivers/postgresql", "drivers/containers"],
    about: "restic, and how the files, guests and databases of a role get into a repository and back",
  },
  "drivers/postgresql/commands": {
    uses: ["model", "platform", "drivers/postgresql/rules", "drivers/postgresql", "drivers/backups"],
    about:
      "what the commands of PostgreSQL do on a node: new databases, the checks of an upgrade or a source, detaching",
  },
  resources: {
    uses: [
      "model",
      "platform",
      "platform/security",
      "platform/network",
      "monitor/processes",
      "monitor",
      "monitor/runtime",
      "monitor/supervisor",
      "consensus/lease/thread",
      "drivers/storage",
      "drivers/qemu",
      "drivers/file-servers",
      "drivers/postgresql",
      "drivers/containers",
    ],
    about: "the built-in resource types, the resource monitor's program, and the program that lists custom types",
  },
  "drivers/checkpoints": {
    uses: ["model", "platform"],
    about: "files that follow a resource: read as a whole, encrypted, kept, and put back without losing local ones",
  },
  "platform/security": {
    uses: ["model", "platform"],
    about: "the cluster's certificate authority, join tokens, connections pinned to a fingerprint",
  },
  "consensus/witness": {
    uses: ["model", "platform", "platform/xml", "core/quorum", "platform/security", "drivers/storage"],
    about: "witnesses on a disk, a file share, an object store, and the witness daemon",
  },
  "consensus/node": {
    uses: [
      "model",
      "core/quorum",
      "core",
      "consensus/log",
      "consensus/lease/rules",
      "consensus/database",
      "monitor",
      "platform/network",
    ],
    about: "one incarnation of a node without I/O, as the simulator runs it",
    isPure: true,
  },
  "service/validation/rules": {
    uses: ["model"],
    about: "the table of validation checks: facts in, findings out; reports as text and HTML",
    isPure: true,
  },
  "service/validation": {
    uses: ["model", "platform", "platform/network", "service/validation/rules"],
    about: "gathers the facts of machines, sends test packets between them, and keeps reports",
  },
  "drivers/updates": {
    uses: ["model", "platform", "monitor/processes"],
    about: "updates this machine: package manager plug-ins, finding outdated processes, restarts and reboots",
  },
  "service/controllers": {
    uses: ["model", "platform", "core", "consensus/node"],
    about: "the contract of background tasks, and the runner that contains their failures",
  },
  "service/directory": {
    uses: [
      "model",
      "platform",
      "core",
      "consensus/log",
      "consensus/database",
      "platform/network",
      "drivers/storage",
      "resources",
      "platform/security",
      "consensus/node",
    ],
    about: "the node's state directory: configuration, keys, the database file",
  },
  "service/peers": {
    uses: [
      "model",
      "platform",
      "core",
      "service/history",
      "consensus/engine",
      "drivers/storage",
      "drivers/file-servers",
      "platform/security",
      "service/validation/rules",
      "service/validation",
      "service/directory",
    ],
    about: "calls between nodes, joining a cluster, and the rotation of keys",
  },
  "service/engines": {
    uses: [
      "model",
      "platform",
      "core/quorum",
      "core",
      "consensus/log",
      "consensus/lease/rules",
      "consensus/engine",
      "platform/network",
      "monitor",
      "consensus/lease/thread",
      "platform/security",
      "consensus/witness",
      "service/directory",
      "service/peers",
    ],
    about: "the engine, lease channels and witnesses of a node",
  },
  "service/fencing": {
    uses: [
      "model",
      "platform",
      "platform/xml",
      "core",
      "consensus/log",
      "monitor",
      "consensus/lease/thread",
      "consensus/node",
    ],
    about: "fence agents and the watchdog",
  },
  "service/admission": {
    uses: [
      "model",
      "platform",
      "core",
      "consensus/log",
      "monitor",
      "drivers/storage",
      "resources",
      "platform/security",
      "consensus/witness",
      "consensus/node",
      "drivers/updates",
      "service/directory",
      "service/peers",
      "service/engines",
      "service/fencing",
    ],
    about: "checks of a command before it enters the log",
  },
  "service/events": {
    uses: [
      "model",
      "platform",
      "core",
      "service/controllers",
      "consensus/log",
      "service/history",
      "monitor/runtime",
      "consensus/node",
      "service/directory",
      "service/peers",
    ],
    about: "events, history, changes and the output of roles",
  },
  "service/alerts": {
    uses: ["model", "platform", "core", "service/history", "service/controllers", "service/peers"],
    about: "sends events to alert targets",
  },
  "service/checkpoints": {
    uses: [
      "model",
      "platform",
      "core",
      "consensus/engine",
      "monitor",
      "drivers/checkpoints",
      "consensus/node",
      "service/directory",
      "service/peers",
    ],
    about: "moves checkpointed files between nodes",
  },
  "service/checks": {
    uses: [
      "model",
      "platform",
      "core/quorum",
      "core",
      "consensus/engine",
      "monitor/processes",
      "monitor",
      "consensus/lease/thread",
      "drivers/storage",
      "resources",
      "platform/security",
      "consensus/node",
      "service/controllers",
      "service/peers",
      "service/engines",
      "service/admission",
    ],
    about: "what a node checks about itself and its peers",
  },
  "service/usage": {
    uses: ["model", "platform", "core", "monitor/processes", "service/controllers", "service/peers"],
    about: "samples what this node and its roles use of processors, memory and disks, and keeps the last hour",
  },
  "service/pools": {
    uses: ["model", "platform", "core", "drivers/storage", "service/controllers", "service/peers"],
    about: "this node's members of pools, and the repair of pools",
  },
  "service/storage": {
    uses: [
      "model",
      "platform",
      "core",
      "platform/network",
      "drivers/storage",
      "drivers/qemu",
      "platform/security",
      "consensus/node",
      "service/controllers",
      "service/pools",
    ],
    about: "keeps this node's copies of replicated disks, and its port filter",
  },
  "service/volumes": {
    uses: ["model", "platform", "core", "drivers/storage", "service/storage"],
    about: "this node's mounts of shared volumes, and its work as their coordinator",
  },
  "service/operations": {
    uses: ["model", "platform", "core", "drivers/storage", "service/controllers", "service/storage"],
    about: "this node's part of operations: their progress, and the jobs that procedures give it",
  },
  "service/backups": {
    uses: [
      "model",
      "platform",
      "core",
      "drivers/qemu",
      "drivers/backups",
      "resources",
      "platform/security",
      "service/controllers",
      "service/directory",
      "service/peers",
      "service/pools",
    ],
    about: "this node's part of backups: it claims the tasks that are due, carries them out, and reports",
  },
  "service/standby": {
    uses: [
      "model",
      "platform",
      "core",
      "drivers/backups",
      "drivers/containers",
      "service/directory",
      "service/backups",
    ],
    about: "this node's part of a standby site: the rehearsal of a takeover",
  },
  "service/domain": {
    uses: ["model", "platform", "core", "drivers/domain", "platform/security", "service/controllers"],
    about: "the accounts of the cluster and its roles in Active Directory, and their names in DNS",
  },
  "service/logins": {
    uses: ["model", "platform", "core", "drivers/domain", "drivers/logins", "platform/security"],
    about: "the realms of the cluster with their secrets, and the sessions that depend on them",
  },
  service: {
    uses: [
      "model",
      "platform",
      "core",
      "consensus/log",
      "consensus/lease/rules",
      "consensus/engine",
      "consensus/database",
      "platform/network",
      "monitor/processes",
      "monitor",
      "monitor/runtime",
      "monitor/supervisor",
      "consensus/lease/thread",
      "drivers/storage",
      "drivers/qemu",
      "drivers/file-servers",
      "drivers/backups",
      "drivers/containers",
      "drivers/postgresql",
      "drivers/postgresql/commands",
      "resources",
      "platform/security",
      "consensus/witness",
      "consensus/node",
      "service/validation/rules",
      "service/validation",
      "drivers/updates",
      "service/controllers",
      "service/directory",
      "service/peers",
      "service/engines",
      "service/fencing",
      "service/admission",
      "service/events",
      "service/alerts",
      "service/checkpoints",
      "service/checks",
      "service/usage",
      "service/pools",
      "service/storage",
      "service/volumes",
      "service/operations",
      "service/backups",
      "service/standby",
      "service/domain",
      "service/logins",
    ],
    about: "the Cluster Service: its incarnations, and the lists of essential parts and of controllers",
  },
  client: {
    uses: ["model", "platform", "platform/security"],
    about: "the typed client of the cluster's API, made from the declarations in `model`",
  },
  "api/support": {
    uses: ["model", "platform", "core", "consensus/database", "platform/security", "service/directory", "client"],
    about: "support bundles: what is collected on a node, how secrets are removed, and the archive",
  },
  "platform/http": { uses: ["model", "platform"], about: "shared code of the HTTP servers" },
  "platform/browser": {
    uses: ["model", "platform", "platform/security", "platform/http"],
    about: "serves the console and the documentation, and keeps browser sessions",
  },
  "cim/schema": {
    uses: ["model", "client"],
    about: "CIM classes as data: properties, methods, associations, and their mapping to the cluster's API",
    isPure: true,
  },
  "cim/core": {
    uses: ["model", "cim/schema"],
    about: "protocol-independent CIM operations: objects, methods, associations, queries",
    isPure: true,
  },
  "cim/cim-xml": {
    uses: ["model", "cim/schema", "cim/core", "platform/xml"],
    about: "CIM-XML: requests in, answers out",
    isPure: true,
  },
  "cim/ws-management": {
    uses: ["model", "cim/schema", "cim/core", "platform/xml"],
    about: "WS-Management: messages in, messages and faults out",
    isPure: true,
  },
  cim: {
    uses: ["model", "platform/http", "cim/schema", "cim/core", "cim/cim-xml", "cim/ws-management"],
    about: "the endpoints for management tools, added to an existing HTTP server",
  },
  api: {
    uses: [
      "model",
      "platform",
      "core",
      "service/history",
      "drivers/qemu",
      "drivers/logins",
      "drivers/backups",
      "drivers/containers",
      "drivers/postgresql",
      "platform/security",
      "drivers/updates",
      "service/controllers",
      "service/directory",
      "service/peers",
      "service/admission",
      "service/events",
      "service/pools",
      "service/storage",
      "service/backups",
      "service/domain",
      "service/logins",
      "service",
      "client",
      "api/support",
      "platform/http",
      "platform/browser",
      "cim/schema",
      "cim",
    ],
    about: "the cluster's API, and the process of a node",
  },
  console: {
    uses: ["model", "core/quorum", "core/new-roles", "core", "client", "nlb/core"],
    about: "the web console, which runs in the browser as a client of the API",
  },
  "host/launcher": {
    uses: ["model", "platform", "service/directory", "client", "api"],
    about: "clusters on one machine: starts processes of nodes, finds them again",
  },
  "nlb/core": {
    uses: ["model"],
    about: "every decision of load balancing: rules, the kernel's hash, the map, convergence, explanations",
    isPure: true,
  },
  "nlb/filter": {
    uses: ["model", "platform", "nlb/core", "platform/network"],
    about: "the filter in the kernel, and what an adapter needs",
  },
  "nlb/host": {
    uses: ["model", "platform", "nlb/core", "nlb/filter", "platform/network", "platform/security"],
    about: "a balanced host: the thread that carries out what the convergence decides; parameters, probes, joining",
  },
  "nlb/api": {
    uses: [
      "model",
      "platform",
      "nlb/core",
      "nlb/filter",
      "nlb/host",
      "platform/http",
      "platform/browser",
      "platform/security",
      "cim",
      "cim/schema",
    ],
    about: "the API of a balanced host, and its process",
  },
  host: {
    uses: [
      "model",
      "platform",
      "platform/network",
      "monitor/processes",
      "platform/security",
      "consensus/witness",
      "service/validation/rules",
      "service/validation",
      "service/directory",
      "service/peers",
      "service",
      "client",
      "api",
      "host/launcher",
      "nlb/core",
      "nlb/host",
      "nlb/api",
    ],
    about:
      "this machine as a node and as a balanced host: creates a cluster, joins one, starts and stops what runs for it",
  },
  automation: {
    uses: ["model", "platform", "platform/security", "client", "host/launcher", "host"],
    about: "objects for scripts, under Windows' names, on top of the typed client; in JavaScript and in Python",
  },
  lab: { uses: ["model", "platform"], about: "hosts made of namespaces" },
  cli: {
    uses: [
      "model",
      "core/import",
      "core",
      "platform",
      "platform/xml",
      "monitor",
      "monitor/supervisor",
      "platform/security",
      "consensus/witness",
      "service/validation/rules",
      "service/validation",
      "service/backups",
      "client",
      "api/support",
      "host/launcher",
      "nlb/core",
      "nlb/host",
      "host",
      "lab",
    ],
    about: "the `muster` command",
  },
};

/** The layer of a file, by its path below the repository; null = not in a layer. */
export function layerOf(path: string): string | null {
  if (!path.startsWith("src/")) return null;
  const parts = path.slice("src/".length).split("/").slice(0, -1);
  for (let length = parts.length; length > 0; length--) {
    const name = parts.slice(0, length).join("/");
    if (name in layers) return name;
  }
  return null;
}

/** Whether files of one layer may import files of the other. */
export function mayUse(layer: string, other: string): boolean {
  const rank = (name: string): number => FOLDERS.indexOf(name.split("/")[0]!);
  const isDownwards = rank(other) >= 0 && rank(other) <= rank(layer);
  return layer === other || (isDownwards && layers[layer]?.uses.includes(other) === true);
}

/**
 * The server takes no decision from its client. It uses only the transport, the list of queries, and the waiting for a
 * command's effect, which must be the same on both sides.
 */
const CLIENT_FOR_SERVER = new Set(
  "api-client cluster-client shell-frames websocket queries settle advance"
    .split(" ")
    .map((name) => `src/client/${name}.ts`),
);

/** Whether this import of a file breaks that rule. */
export function takesFromClient(file: string, target: string): boolean {
  return file.startsWith("src/api/") && layerOf(target) === "client" && !CLIENT_FOR_SERVER.has(target);
}
