import type { Lab } from "../../src/lab/lab.ts";
import type { Hypothesis } from "../../src/model/explanations.ts";
import type { GroupView } from "../../src/model/views.ts";
import { SERVICE_PATTERN } from "../lab/support/exits.ts";
import { MONITOR } from "../lab/support/faults.ts";

/** The parts of a deployment that can fail. faults.ts has what can happen to each kind. */

/** Which host has it is read before each fault. Only the orderer can have a second position. */
export type Position = "owner" | "standby" | "coordinator" | "orderer" | "witness" | "storage";

/** What the faults need to know about each kind of part, besides its host. */
export interface Parts {
  readonly host: object;
  readonly cable: { readonly network: string };
  /** The switch's end of a cable, for faults that let some packets pass. */
  readonly port: { readonly network: string };
  /** The way through the switch to one other host. Without `network`, on all networks. */
  readonly link: { readonly to: Position; readonly network?: string };
  readonly bridge: { readonly bridge: string; readonly uplink: string };
  /** `restart` does what the unit of a daemon would do that is not Muster's. */
  readonly daemon: { readonly pattern: string | RegExp; readonly restart?: string };
  /** The first disk of the lab's iSCSI storage. */
  readonly lun: object;
  /** A local disk below the device mapper. */
  readonly device: { readonly mapping: string; readonly table: string };
  readonly fileSystem: { readonly path: string };
  readonly mount: { readonly path: string };
  /** The mounted ext4 of a cluster disk. */
  readonly ext4: { readonly path: string };
  /** A mount that its role must remove before it can start again. */
  readonly heldMount: { readonly path: string; readonly role: string };
  /** The host's copy of a disk of a pool. */
  readonly replica: { readonly disk: string; readonly tcpPort: number };
  /** The host's thin pool, and a disk that has a copy in it. */
  readonly pool: { readonly disk: string };
  /** The numbers of the host's devices. At its boot, the devices named in the file come first. */
  readonly deviceNames: { readonly file: string };
  /** The connections between the members of a replicated role, whose clients use the same port. */
  readonly replication: { readonly tcpPort: number };
  /** The file system of a member (member-disk.ts). */
  readonly memberDisk: { readonly path: string };
  readonly dataDirectory: { readonly path: string };
  /** `psql` is a command that logs in to the primary as a superuser. */
  readonly databaseRole: { readonly name: string; readonly psql: string };
  /** The IPv4 address of a role, with its prefix length. */
  readonly address: { readonly address: string };
  readonly firewall: { readonly tcpPort: number };
  /** All WireGuard devices of the host, and the rules that lead into them. */
  readonly tunnels: object;
  /** All tables of nftables. */
  readonly ruleSet: object;
  /** All iSCSI sessions of the host. */
  readonly sessions: object;
  /** The CephFS client that the host has. */
  readonly cephClient: object;
  /** The space of Ceph. */
  readonly pools: object;
  readonly directory: { readonly path: string };
  /** The test guest. `execute` sends a QMP command to its QEMU. */
  readonly guest: {
    readonly address: string;
    readonly execute: (lab: Lab, host: string, command: string, args: object) => Promise<unknown>;
  };
}

export type Part = { [Kind in keyof Parts]: { readonly kind: Kind } & Parts[Kind] }[keyof Parts];

export interface Victim {
  /** In the names of cells. */
  readonly name: string;
  /** The subject of a sentence. */
  readonly title: string;
  readonly at: Position;
  readonly part: Part;
  /** The closest failure that `what-if` knows; absent = it has no such part, so clients must notice nothing. */
  readonly hypothesis?: (host: string, roles: readonly GroupView[]) => Hypothesis;
  /** The roles that may lose their process. "local" = those on its host. */
  readonly touches: "local" | readonly string[];
  /** It is the storage of all nodes, which the deployment has once. */
  readonly isSingle?: true;
  /** The roles that wait for the repair by design. */
  readonly waiting?: readonly string[];
  /** What `status` must mention; default: the host. */
  readonly cause?: RegExp;
  /** By the name of a fault: the lasting state that `status` must show, also if no client notices anything. */
  readonly states?: Readonly<Record<string, RegExp>>;
  /** These states are risks, because every role has all that it needs at this site. */
  readonly areStatesRisks?: true;
  /** How long it may take to show such a state, if that is more than a minute by design. */
  readonly stateLimitMs?: number;
  /** How long Muster may take to notice, if that is not a matter of heartbeats. */
  readonly detectionMs?: number;
  /** Faults of its kind that the lab cannot apply to it. */
  readonly except?: readonly string[];
}

/** A disk is checked every 10 s, and a check may take 25 s (docs/reference/storage.md). */
export const STORAGE_DETECTION_MS = 40_000;
/** The default IsAlivePollInterval, and the time of that check. */
const PROGRAM_DETECTION_MS = 75_000;

const nodeDown = (node: string): Hypothesis => ({ what: "nodeDown", node });
const ORDINALS = ["first", "second", "third"];

export function node(at: Position): Victim {
  return { name: at, title: `The ${at}`, at, part: { kind: "host" }, hypothesis: nodeDown, touches: "local" };
}

/** Clients use the first network, so the loss of that cable moves the roles. */
export function cable(at: Position, number: number): Victim {
  return {
    name: `${at}-cable${number}`,
    title: `The ${at}'s ${ORDINALS[number]} cable`,
    at,
    part: { kind: "cable", network: `net${number}` },
    hypothesis: (node) => ({ what: "cableCut", node, network: `eth${number}` }),
    touches: number === 0 ? "local" : [],
  };
}

/** At worst, that is like the loss of its cable. */
export function switchPort(at: Position): Victim {
  return {
    ...cable(at, 0),
    name: `${at}-port0`,
    title: `The switch's port of the ${at}'s first cable`,
    part: { kind: "port", network: "net0" },
    detectionMs: STORAGE_DETECTION_MS,
  };
}

/** The owner's mount of a disk or volume. */
export function mount(storage: string, path: string): Victim {
  const part = { kind: "mount", path } as const;
  return { ...localStorage(storage), name: "mount", title: `The owner's mount of ${path}`, at: "owner", part };
}

/** For the owner, that is like the loss of the other node's cable. */
export function linkToOwner(at: Position, number: number): Victim {
  return {
    ...cable(at, number),
    name: `${at}-link${number}`,
    title: `The ${ORDINALS[number]} network between the owner and the ${at}`,
    part: { kind: "link", to: "owner", network: `net${number}` },
    touches: [],
  };
}

/** A daemon whose failure at worst takes its node out of the cluster. */
export function daemon(at: Position, name: string, pattern: string | RegExp, restart?: string): Victim {
  return {
    ...node(at),
    name: `${at}-${name}`,
    title: `The ${at}'s ${name}`,
    part: { kind: "daemon", pattern, restart },
    hypothesis: (node) => ({ what: "serviceFails", node }),
  };
}

/** The daemons that every node has. */
export function clusterDaemons(at: Position): Victim[] {
  return [daemon(at, "service", SERVICE_PATTERN), daemon(at, "corosync", "corosync -f")];
}

export function monitor(at: Position): Victim {
  return { ...daemon(at, "monitor", MONITOR), title: `The ${at}'s resource monitor`, cause: /monitor/ };
}

/** The program of a resource, whose name begins with that of its role. */
export function program(name: string, pattern: string | RegExp, resource: string, at: Position = "owner"): Victim {
  const [role = ""] = resource.split(" ");
  return {
    ...daemon(at, name, pattern),
    hypothesis: () => ({ what: "resourceFails", resource }),
    touches: [role],
    cause: new RegExp(resource),
    detectionMs: PROGRAM_DETECTION_MS,
  };
}

/** What victims have in common that take a disk or volume from their own node. */
export function localStorage(storage: string): Pick<Victim, "hypothesis" | "touches" | "cause" | "detectionMs"> {
  return {
    hypothesis: (node) => ({ what: "storageLost", storage, node }),
    touches: "local",
    cause: new RegExp(`\\b${storage}\\b`),
    detectionMs: STORAGE_DETECTION_MS,
  };
}

/** The host `storage`, which has a disk or volume that these roles use. */
export function sharedStorage(storage: string, roles: readonly string[]): Victim {
  return {
    ...node("storage"),
    ...localStorage(storage),
    hypothesis: () => ({ what: "storageLost", storage }),
    touches: roles,
    isSingle: true,
  };
}
