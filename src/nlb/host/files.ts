import { createHmac, randomBytes, randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { MusterError } from "../../model/errors.ts";
import type { KeyPair } from "../../platform/security/certificates.ts";
import { certify, createAuthority, createRequest } from "../../platform/security/certificates.ts";
import { readChecked } from "../../platform/security/checked-file.ts";
import { CLUSTER_KEY, readKeyPair } from "../../platform/security/key-checks.ts";
import { writeWhole } from "../../platform/whole-file.ts";
import type { Mode } from "../core/inputs.ts";
import type { ClusterParameters, HostParameters } from "../core/parameters.ts";
import { validateCluster, validateHost } from "../core/validation.ts";
import type { FilterEngine } from "../filter/choice.ts";

/** The files of a host: one directory for each cluster, and each cluster on an adapter of its own. */

export const NLB_DIRECTORY_DEFAULT = "/var/lib/muster/nlb";
/** Beside those of the failover cluster (3343, 3344). */
export const NLB_API_PORT = 3_345;
/** Where Windows' remote control of NLB listens. */
export const NLB_HEARTBEAT_PORT = 2_504;

export interface BalancedHost {
  readonly format: 1;
  readonly clusterId: string;
  readonly adapter: string;
  readonly apiPort: number;
  readonly heartbeatPort: number;
  readonly engine: FilterEngine;
  readonly cluster: ClusterParameters;
  readonly host: HostParameters;
}

/** The host's last mode and its number; written by the agent alone. */
export interface HostLifecycleRecord {
  readonly incarnation: number;
  readonly mode: Mode | null;
}

/** The membership data, sent over an encrypted connection to a machine with a join token. */
export interface ClusterSecrets {
  /** 64 hexadecimal digits. */
  readonly key: string;
  /** PEM. */
  readonly authority: string;
  readonly authorityKey: string;
}

export const hostPaths = {
  configuration: (directory: string) => join(directory, "host.json"),
  lifecycle: (directory: string) => join(directory, "life.json"),
  others: (directory: string) => join(directory, "others.json"),
  key: (directory: string) => join(directory, "key"),
  authority: (directory: string) => join(directory, "authority.pem"),
  authorityKey: (directory: string) => join(directory, "authority.key"),
  certificate: (directory: string) => join(directory, "certificate.pem"),
  certificateKey: (directory: string) => join(directory, "certificate.key"),
  tokens: (directory: string) => join(directory, "tokens.json"),
  socket: (directory: string) => join(directory, "api.sock"),
  process: (directory: string) => join(directory, "process"),
  lastRun: (directory: string) => join(directory, "last-run"),
  log: (directory: string) => join(directory, "agent.log"),
} as const;

/** @returns null = the directory holds no host @throws MusterError when the file cannot be understood */
export function readBalancedHost(directory: string): BalancedHost | null {
  const path = hostPaths.configuration(directory);
  if (!existsSync(path)) return null;
  let file: BalancedHost;
  try {
    file = JSON.parse(readFileSync(path, "utf8")) as BalancedHost;
  } catch (error) {
    throw new MusterError(
      "MUSTER_INVALID_ARGUMENT",
      { field: "directory", problem: `${path} cannot be read: ${(error as Error).message}` },
      { cause: error },
    );
  }
  if (file.format !== 1)
    throw new MusterError("MUSTER_VERSION_MISMATCH", { node: path, theirs: String(file.format), ours: 1 });
  const cluster = validateCluster(file.cluster);
  return { ...file, cluster, host: validateHost(file.host, cluster) };
}

/** @throws MusterError MUSTER_NLB_NO_HOST */
export function balancedHost(directory: string): BalancedHost {
  const found = readBalancedHost(directory);
  if (found === null) throw new MusterError("MUSTER_NLB_NO_HOST", { path: directory });
  return found;
}

export function writeBalancedHost(directory: string, file: BalancedHost): void {
  writeWhole(hostPaths.configuration(directory), `${JSON.stringify(file, null, 2)}\n`);
}

export function readLifecycle(directory: string): HostLifecycleRecord {
  try {
    return JSON.parse(readFileSync(hostPaths.lifecycle(directory), "utf8")) as HostLifecycleRecord;
  } catch {
    return { incarnation: 0, mode: null };
  }
}

/** @throws the error of the system: a life that is not on the disk must not begin */
export function writeLifecycle(directory: string, lifecycle: HostLifecycleRecord): void {
  writeWhole(hostPaths.lifecycle(directory), JSON.stringify(lifecycle));
}

/** The same of a host that serves: a full disk is not a reason to stop serving. */
export function noteIncarnation(directory: string, lifecycle: HostLifecycleRecord, log: (line: string) => void): void {
  try {
    writeLifecycle(directory, lifecycle);
  } catch (error) {
    log(`the state '${lifecycle.mode}' cannot be saved for the next start: ${(error as Error).message}`);
  }
}

export async function newSecrets(clusterId: string): Promise<ClusterSecrets> {
  const { certificate, key } = await createAuthority(clusterId);
  return { key: randomBytes(32).toString("hex"), authority: certificate, authorityKey: key };
}

export function newClusterId(): string {
  return randomUUID();
}

/** @throws MusterError MUSTER_FILE_DAMAGED */
export function readSecrets(directory: string): ClusterSecrets {
  const remedy = "Copy it from another host of this cluster, or restore it from a file system backup.";
  const authority = readKeyPair(hostPaths.authority(directory), hostPaths.authorityKey(directory), remedy);
  return {
    key: readChecked(hostPaths.key(directory), CLUSTER_KEY, remedy),
    authority: authority.certificate,
    authorityKey: authority.key,
  };
}

/** The host's own certificate and key. @throws MusterError MUSTER_FILE_DAMAGED */
export function readIdentity(directory: string): KeyPair {
  const remedy = "Restore it from a file system backup. Or remove this host from its cluster, and let it join again.";
  return readKeyPair(hostPaths.certificate(directory), hostPaths.certificateKey(directory), remedy);
}

/**
 * Makes the directory of a host; the file that marks it as one comes last. @throws MusterError; nothing is left then
 */
export async function makeBalancedHost(
  directory: string,
  file: BalancedHost,
  secrets: ClusterSecrets,
  addresses: readonly string[],
): Promise<void> {
  if (readBalancedHost(directory) !== null) throw new MusterError("MUSTER_NLB_HOST_EXISTS", { path: directory });
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  try {
    const { key, request } = await createRequest(file.host.name);
    const certificate = await certify(
      { certificate: secrets.authority, key: secrets.authorityKey },
      file.clusterId,
      request,
      file.host.name,
      addresses,
    );
    for (const [path, content] of [
      [hostPaths.key(directory), secrets.key],
      [hostPaths.authority(directory), secrets.authority],
      [hostPaths.authorityKey(directory), secrets.authorityKey],
      [hostPaths.certificate(directory), certificate],
      [hostPaths.certificateKey(directory), key],
    ] as const)
      writeWhole(path, content);
    writeBalancedHost(directory, file);
  } catch (error) {
    forgetBalancedHost(directory);
    throw error;
  }
}

/** Deletes the membership files, and keeps the logs. */
export function forgetBalancedHost(directory: string): void {
  const { log: _log, ...paths } = hostPaths;
  for (const path of Object.values(paths)) rmSync(path(directory), { force: true });
}

/** The token that hosts show each other over their encrypted connections, beside the certificate. */
export function peerToken(key: string): string {
  return createHmac("sha256", Buffer.from(key, "hex")).update("muster nlb api").digest("base64url");
}
