import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ClusterState } from "../../core/index.ts";
import { MusterError } from "../../model/errors.ts";
import { NODES_MAX } from "../../model/identifiers.ts";
import { PROTOCOL_VERSION } from "../../model/version.ts";
import type { Weights } from "../../model/votes.ts";
import { jsonCheck, readChecked } from "../../platform/security/checked-file.ts";
import { writeWhole } from "../../platform/whole-file.ts";

/**
 * The directory of a cluster: its members, the keys, and where everything is stored. With the embedded engine one
 * directory holds all nodes; where nodes are machines, each has its own.
 */

export interface ClusterConfiguration {
  readonly format: 1;
  readonly clusterId: string;
  /** The name at its creation. The current name is in its database. */
  readonly clusterName: string;
  /**
   * The founding nodes; never changed, because the log begins with them. `store` names the first copy of the database
   * of each: only that one has a vote from the start.
   */
  readonly nodes: readonly FoundingNode[];
  /** The functional level that it was created with; never changed either. Absent = `FIRST_LEVEL`. */
  readonly level?: number;
  /** This machine's settings as a node; absent = the embedded engine, all nodes on this machine. */
  readonly host?: HostSettings;
}

export interface FoundingNode {
  readonly id: number;
  readonly name: string;
  readonly store: string;
  readonly addresses?: readonly string[];
  /** Fingerprint of its key; earlier releases did not write it. */
  readonly machine?: string;
}

export interface HostSettings {
  /** Which node this machine is. */
  readonly node: string;
  readonly id: number;
  /**
   * corosync's token by the profile that the cluster was created with; the cluster's properties may ask for another
   * one.
   */
  readonly tokenMs: number;
  /** Where the API answers, with TLS. */
  readonly apiPort: number;
  /** Where bulk transfer between nodes goes. */
  readonly transferPort: number;
}

/**
 * The nodes there are now and how to reach them, as far as this machine has heard: what it needs to find the others.
 */
export interface KnownMembers {
  /** corosync's token in force. */
  readonly tokenMs: number;
  readonly nodes: readonly KnownMember[];
}

export interface KnownMember {
  readonly id: number;
  readonly name: string;
  readonly addresses: readonly string[];
  /** The engine's number of each link; absent = from 0 on. */
  readonly links?: readonly number[];
  /** Fingerprint of its key; absent = any machine with this number. */
  readonly machine?: string;
}

/** A Unix socket's path has 108 bytes with its end. */
const SOCKET_PATH_BYTES_MAX = 107;

/** The default directory for a machine's membership. */
export const DIRECTORY_DEFAULT = "/var/lib/muster";

/** The API of a machine that is a node, for all its users. */
export const PUBLIC_SOCKET = "/run/muster/api.sock";

export const clusterPaths = {
  configuration: (directory: string) => join(directory, "cluster.json"),
  key: (directory: string) => join(directory, "key"),
  token: (directory: string) => join(directory, "token"),
  /** The generation of the keys, their checksums, and earlier cluster keys. */
  keyRecord: (directory: string) => join(directory, "keys.json"),
  /** Keys of a rotation that are not in use yet. */
  nextKeys: (directory: string) => join(directory, "keys-next.json"),
  /** Keys that are in use, while their files are being replaced. */
  keyJournal: (directory: string) => join(directory, "keys-journal.json"),
  members: (directory: string) => join(directory, "members.json"),
  /** The start mode for the next start of the service only. */
  startOnce: (directory: string) => join(directory, "start-once.json"),
  authority: (directory: string) => join(directory, "authority.pem"),
  authorityKey: (directory: string) => join(directory, "authority.key"),
  certificate: (directory: string) => join(directory, "certificate.pem"),
  certificateKey: (directory: string) => join(directory, "certificate.key"),
  corosync: (directory: string) => join(directory, "corosync"),
  engineKey: (directory: string) => join(directory, "engine.key"),
  node: (directory: string, node: string) => join(directory, "nodes", node),
  database: (directory: string, node: string) => join(directory, "nodes", node, "database.sqlite"),
  /** Files that follow resources, encrypted. */
  checkpoints: (directory: string, node: string) => join(directory, "nodes", node, "checkpoints"),
  resticCache: (directory: string, node: string) => join(directory, "nodes", node, "restic-cache"),
  history: (directory: string, node: string) => join(directory, "nodes", node, "history.sqlite"),
  events: (directory: string, node: string) => join(directory, "nodes", node, "events.sqlite"),
  initialStore: (directory: string, node: string) => join(directory, "nodes", node, "initial-store"),
  corosyncLog: (directory: string) => join(directory, "corosync", "corosync.log"),
  serviceLog: (directory: string, node: string) => join(directory, "nodes", node, "service.log"),
  lastRun: (directory: string, node: string) => join(directory, "nodes", node, "last-run"),
  diskCheck: (directory: string, node: string) => join(directory, "nodes", node, "disk-check"),
  /** Names the watchdog of this machine for what systemd does after the service has exited. */
  watchdog: (directory: string) => join(directory, "watchdog"),
  watchdogTest: (directory: string, node: string) => join(directory, "nodes", node, "watchdog-test"),
  socket: (directory: string, node: string) => join(directory, "nodes", node, "api.sock"),
  endpoint: (directory: string, node: string) => join(directory, "nodes", node, "endpoint.json"),
  /** Reports: of a cluster below the directory of a node, of machines below the state directory. */
  validation: (directory: string) => join(directory, "validation"),
  resourceTypes: (directory: string) => join(directory, "resource-types"),
} as const;

/** The name is also a file name, and later a host name. @throws MusterError */
export function checkClusterName(name: string): void {
  if (!/^[A-Za-z0-9][A-Za-z0-9-]{0,14}$/.test(name))
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "name",
      problem: "1 to 15 letters, digits and -, not starting with -",
    });
}

/**
 * Makes the files of a new cluster.
 *
 * @throws MusterError naming what is wrong; nothing is left then that was not there
 */
export function createCluster(
  directory: string,
  clusterName: string,
  nodeNames: readonly string[],
): ClusterConfiguration {
  checkClusterName(clusterName);
  if (nodeNames.length < 1 || nodeNames.length > NODES_MAX)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", { field: "nodes", problem: `from 1 to ${NODES_MAX}` });
  if (Buffer.byteLength(clusterPaths.socket(directory, nodeNames.at(-1)!)) > SOCKET_PATH_BYTES_MAX) {
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "directory",
      problem: `${directory} is too long for the path of a socket`,
    });
  }
  const configuration: ClusterConfiguration = {
    format: 1,
    level: PROTOCOL_VERSION,
    clusterId: crypto.randomUUID(),
    clusterName,
    nodes: nodeNames.map((name, position) => ({ id: position + 1, name, store: crypto.randomUUID() })),
  };
  try {
    for (const node of configuration.nodes) {
      mkdirSync(clusterPaths.node(directory, node.name), { recursive: true, mode: 0o700 });
      writeWhole(clusterPaths.initialStore(directory, node.name), node.store);
    }
    mkdirSync(clusterPaths.resourceTypes(directory), { recursive: true, mode: 0o700 });
    writeWhole(clusterPaths.key(directory), secret(32).toString("hex"));
    writeWhole(clusterPaths.token(directory), secret(24).toString("base64url"));
    // Last: a directory with this file is a whole cluster.
    writeWhole(clusterPaths.configuration(directory), `${JSON.stringify(configuration, null, 2)}\n`);
  } catch (error) {
    throw new MusterError(
      "MUSTER_DATABASE_UNWRITABLE",
      { path: directory, problem: (error as Error).message },
      { cause: error },
    );
  }
  return configuration;
}

/** Node's own module for this is not loaded by those that only look for a cluster. */
function secret(bytes: number): Buffer {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(bytes)));
}

const isText = (value: unknown): boolean => typeof value === "string" && value !== "";
const isNode = ({ id, name }: { readonly id: number; readonly name: string }): boolean =>
  Number.isInteger(id) && isText(name);

const CONFIGURATION = jsonCheck<ClusterConfiguration>(
  "the configuration of a cluster",
  ({ format, clusterId, clusterName, nodes, host }) =>
    // A later release may have other fields.
    (format as number) > 1 ||
    (format === 1 &&
      [clusterId, clusterName].every(isText) &&
      nodes.length > 0 &&
      nodes.every((node) => isNode(node) && isText(node.store)) &&
      (host === undefined ||
        (isText(host.node) && [host.id, host.tokenMs, host.apiPort, host.transferPort].every(Number.isInteger)))),
);

const MEMBERS = jsonCheck<KnownMembers>(
  "a list of nodes",
  ({ tokenMs, nodes }) =>
    Number.isInteger(tokenMs) &&
    nodes.length > 0 &&
    nodes.every((node) => isNode(node) && node.addresses.every(isText)),
);

/** The cluster in a directory, or null when there is none. @throws MusterError when the file cannot be understood */
export function readCluster(directory: string): ClusterConfiguration | null {
  const path = clusterPaths.configuration(directory);
  if (!existsSync(path)) return null;
  const configuration = readChecked(
    path,
    CONFIGURATION,
    "Restore it from a file system backup. Or delete it, remove this node on another one " +
      "(muster node remove NAME --force), and let it join again: muster node join TOKEN",
  );
  if (configuration.format !== 1)
    throw new MusterError("MUSTER_VERSION_MISMATCH", { node: path, theirs: String(configuration.format), ours: 1 });
  return configuration;
}

/** As the cluster knows it, or as it was when this machine last knew. */
export function nameOfNode({ tables }: ClusterState, { nodes }: ClusterConfiguration, id: number): string {
  return tables.nodes.get(String(id))?.name ?? nodes.find((node) => node.id === id)?.name ?? String(id);
}

/** @throws MusterError MUSTER_NODE_NOT_FOUND */
export function selfIn(
  { host, nodes }: ClusterConfiguration,
  name: string,
): { readonly id: number; readonly name: string } {
  const id = host?.node === name ? host.id : nodes.find((node) => node.name === name)?.id;
  if (id === undefined) throw new MusterError("MUSTER_NODE_NOT_FOUND", { name });
  return { id, name };
}

/**
 * The nodes this machine knows; a cluster that was just created has its founders.
 *
 * @throws MusterError MUSTER_FILE_DAMAGED
 */
export function readMembers(directory: string, configuration: ClusterConfiguration): KnownMembers {
  const path = clusterPaths.members(directory);
  const { host, nodes } = configuration;
  const isFounder = host === undefined || nodes.some(({ name }) => name === host.node);
  if (existsSync(path) || !isFounder)
    return readChecked(path, MEMBERS, "Copy it from another node, or restore it from a file system backup.");
  return {
    tokenMs: configuration.host?.tokenMs ?? 0,
    nodes: configuration.nodes.map(({ id, name, addresses }) => ({ id, name, addresses: addresses ?? [] })),
  };
}

/** Replaced as a whole: a machine that loses its power here has the old list or the new one. */
export function writeMembers(directory: string, members: KnownMembers): void {
  writeWhole(clusterPaths.members(directory), `${JSON.stringify(members, null, 2)}\n`);
}

/** The name of the node's first copy, while it has not been made; null afterwards. Only the file's presence counts. */
export function readInitialStore(directory: string, node: string): string | null {
  if (!existsSync(clusterPaths.initialStore(directory, node))) return null;
  return readCluster(directory)?.nodes.find(({ name }) => name === node)?.store ?? null;
}

export function forgetInitialStore(directory: string, node: string): void {
  rmSync(clusterPaths.initialStore(directory, node), { force: true });
}

export function initialWeights(configuration: ClusterConfiguration): Weights {
  return {
    version: 1,
    votes: configuration.nodes.map((node) => ({ node: node.id, store: node.store, votes: 1 })),
    witness: null,
  };
}

/**
 * Everything that made this machine a node: its configuration first, its copy of the database too. Types of users stay.
 */
export function forgetMembership(directory: string, node: string): void {
  const paths = [
    clusterPaths.configuration,
    clusterPaths.members,
    clusterPaths.key,
    clusterPaths.token,
    clusterPaths.keyRecord,
    clusterPaths.nextKeys,
    clusterPaths.keyJournal,
    clusterPaths.engineKey,
    clusterPaths.authority,
    clusterPaths.authorityKey,
    clusterPaths.certificate,
    clusterPaths.certificateKey,
    clusterPaths.startOnce,
  ];
  for (const path of paths) rmSync(path(directory), { force: true });
  for (const path of [clusterPaths.node(directory, node), clusterPaths.corosync(directory)])
    rmSync(path, { recursive: true, force: true });
}
