import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync } from "node:fs";
import { MusterError } from "../model/errors.ts";
import type { Profile } from "../model/heartbeat.ts";
import { PROTOCOL_VERSION } from "../model/version.ts";
import { certify, createRequest, fingerprintOfKey } from "../platform/security/certificates.ts";
import { createKeySet } from "../platform/security/key-set.ts";
import type { KeySet } from "../platform/security/key-set.ts";
import { writeWhole } from "../platform/whole-file.ts";
import {
  checkClusterName,
  clusterPaths,
  forgetMembership,
  readCluster,
  writeMembers,
} from "../service/directory/cluster-files.ts";
import type { ClusterConfiguration, KnownMembers } from "../service/directory/cluster-files.ts";
import { writeKeySet } from "../service/directory/key-files.ts";
import { checkNodeName, defaultPorts, tokenOf } from "./settings.ts";

export interface NewCluster {
  readonly directory: string;
  readonly clusterName: string;
  readonly node: string;
  /** This machine's addresses, one in each network that joins the nodes. */
  readonly addresses: readonly string[];
  readonly profile: Profile;
}

/** @throws MusterError naming what would be refused @returns corosync's token in milliseconds */
export function checkNewCluster({ directory, clusterName, node, profile }: NewCluster): number {
  checkClusterName(clusterName);
  checkNodeName(node);
  refuseMember(directory);
  return tokenOf(profile);
}

/**
 * Makes a cluster of which this machine is the first and only node, with a certificate authority of its own.
 *
 * @throws MusterError naming what is wrong; nothing is left then that was not there
 */
export async function createHostCluster(options: NewCluster): Promise<ClusterConfiguration> {
  const { directory, clusterName, node, addresses } = options;
  const tokenMs = checkNewCluster(options);
  const clusterId = randomUUID();
  const keys = await createKeySet(clusterId);
  const authority = { certificate: keys.authority, key: keys.authorityKey };
  const { key, request } = await createRequest(node);
  const certificate = await certify(authority, clusterId, request, node, addresses);
  const fingerprint = fingerprintOfKey(certificate);
  const store = randomUUID();
  const configuration: ClusterConfiguration = {
    format: 1,
    level: PROTOCOL_VERSION,
    clusterId,
    clusterName,
    nodes: [{ id: 1, name: node, store, addresses, machine: fingerprint }],
    host: { node, id: 1, tokenMs, ...defaultPorts },
  };
  writeMembership(directory, configuration, {
    members: { tokenMs, nodes: [{ id: 1, name: node, addresses, machine: fingerprint }] },
    keys,
    certificate,
    certificateKey: key,
    initialStore: store,
  });
  return configuration;
}

/** @throws MusterError MUSTER_ALREADY_MEMBER */
export function refuseMember(directory: string): void {
  const found = readCluster(directory);
  if (found !== null)
    throw new MusterError("MUSTER_ALREADY_MEMBER", {
      node: found.host?.node ?? "?",
      cluster: found.clusterName,
      path: directory,
    });
}

export interface MembershipFiles {
  readonly members: KnownMembers;
  readonly keys: KeySet;
  readonly certificate: string;
  readonly certificateKey: string;
  /** Name of the first copy of the database; null = one that gets its vote later. */
  readonly initialStore: string | null;
}

/** All files of this machine's membership, or none of them. @throws MusterError MUSTER_DATABASE_UNWRITABLE */
export function writeMembership(directory: string, configuration: ClusterConfiguration, files: MembershipFiles): void {
  const node = configuration.host!.node;
  try {
    // Remove leftovers of an interrupted reset: an old database copy would affect the new cluster.
    forgetMembership(directory, node);
    mkdirSync(clusterPaths.node(directory, node), { recursive: true, mode: 0o700 });
    mkdirSync(clusterPaths.resourceTypes(directory), { recursive: true, mode: 0o700 });
    const contents: [string, string][] = [
      [clusterPaths.certificate(directory), files.certificate],
      [clusterPaths.certificateKey(directory), files.certificateKey],
    ];
    if (files.initialStore !== null) contents.push([clusterPaths.initialStore(directory, node), files.initialStore]);
    for (const [path, content] of contents) writeWhole(path, content);
    writeKeySet(directory, files.keys);
    writeMembers(directory, files.members);
    // Last: a directory with this file is a whole membership.
    writeWhole(clusterPaths.configuration(directory), `${JSON.stringify(configuration, null, 2)}\n`);
  } catch (error) {
    if (!existsSync(clusterPaths.configuration(directory))) forgetMembership(directory, node);
    throw new MusterError(
      "MUSTER_DATABASE_UNWRITABLE",
      { path: directory, problem: (error as Error).message },
      { cause: error },
    );
  }
}

/** This machine is no longer a node; the cluster may still count on it. @throws MusterError MUSTER_NOT_MEMBER */
export async function forgetOwnMembership(directory: string, onProblem: (text: string) => void): Promise<void> {
  const found = readCluster(directory);
  if (found?.host === undefined) throw new MusterError("MUSTER_NOT_MEMBER", { path: directory });
  // The kernel's bindings are loaded by those who need them alone.
  const { forgetNode } = await import("../service/directory/forget-node.ts");
  await forgetNode(directory, found, found.host.node, onProblem);
}
