import { spawn } from "node:child_process";
import { readFile } from "node:fs/promises";
import { ApiClient } from "../../client/api-client.ts";
import { MusterError } from "../../model/errors.ts";
import { becomeOrdinary } from "../../platform/priority.ts";
import { programPath } from "../../platform/programs.ts";
import { killGroup } from "../../platform/run.ts";
import { fingerprint } from "../../platform/security/certificates.ts";
import { clusterPaths, readMembers } from "../../service/directory/cluster-files.ts";
import type { ClusterConfiguration } from "../../service/directory/cluster-files.ts";
import type { BundleRequest } from "./parts.ts";

/**
 * How the parts of a node are fetched: as lines of JSON, of which an empty one is the last. Other nodes are asked
 * through their API, because calls through the engine need an active view.
 */

export interface Membership {
  readonly directory: string;
  readonly configuration: ClusterConfiguration;
}

const CONNECT_LIMIT_MS = 5_000;

/** The names of the nodes that this machine knows. */
export function nodeNames(membership: Membership): string[] {
  return membersOf(membership).map(({ name }) => name);
}

/** Whether the files of the node are on this machine. */
export function isHere({ configuration: { host, nodes } }: Membership, node: string): boolean {
  return host === undefined ? nodes.some(({ name }) => name === node) : host.node === node;
}

/** From this machine's files, or from the node's service at the first of its addresses that answers. */
export async function* linesOfNode(
  membership: Membership,
  node: string,
  request: BundleRequest,
  signal: AbortSignal,
): AsyncGenerator<string> {
  if (isHere(membership, node)) return yield* runCollector(membership, node, request, signal);
  const { directory, configuration } = membership;
  const member = membersOf(membership).find(({ name }) => name === node);
  if (member === undefined) throw new MusterError("MUSTER_NODE_NOT_FOUND", { name: node });
  const token = (await readFile(clusterPaths.token(directory), "utf8")).trim();
  const trust = { fingerprint: fingerprint(await readFile(clusterPaths.authority(directory))) };
  let failure: unknown = new MusterError("MUSTER_NOT_REACHABLE", { address: node, problem: "it has no address" });
  for (const address of member.addresses ?? []) {
    signal.throwIfAborted();
    const url = `https://${address.includes(":") ? `[${address}]` : address}:${configuration.host!.apiPort}`;
    const lines = linesThrough(new ApiClient({ url, token, trust }), node, request, signal, true);
    const first = await lines.next().catch((error: unknown) => void (failure = error));
    if (first === undefined || first.done === true) continue;
    yield first.value;
    return yield* lines;
  }
  throw failure;
}

/** From a node's API. @param isDirect that node must not pass the request on */
export function linesThrough(
  client: ApiClient,
  node: string,
  request: BundleRequest,
  signal: AbortSignal,
  isDirect = false,
): AsyncGenerator<string> {
  const values = Object.entries({ ...request, direct: isDirect }).map(([name, value]) => [name, String(value)]);
  const options = { query: Object.fromEntries(values) as Record<string, string>, timeoutMs: CONNECT_LIMIT_MS };
  return client.text(`/v1/nodes/${encodeURIComponent(node)}/support-parts`, options, signal);
}

function membersOf({
  directory,
  configuration,
}: Membership): readonly { name: string; addresses?: readonly string[] }[] {
  try {
    return readMembers(directory, configuration).nodes;
  } catch {
    // A damaged list must not prevent a bundle.
    const { host, nodes } = configuration;
    return host === undefined || nodes.some(({ name }) => name === host.node) ? nodes : [...nodes, { name: host.node }];
  }
}

async function* runCollector(
  { directory, configuration: { clusterId } }: Membership,
  node: string,
  request: BundleRequest,
  signal: AbortSignal,
): AsyncGenerator<string> {
  signal.throwIfAborted();
  const order = JSON.stringify({ ...request, directory, node, clusterId });
  const args = ["--disable-warning=ExperimentalWarning", programPath("supportCollector"), order];
  const child = spawn(process.execPath, args, { cwd: "/", detached: true, stdio: ["ignore", "pipe", "ignore"] });
  const stop = (error?: Error): void => void child.stdout.destroy(error);
  const abort = (): void => stop(signal.reason as Error);
  child.on("error", stop).unref();
  signal.addEventListener("abort", abort);
  if (child.pid !== undefined) becomeOrdinary(child.pid);
  try {
    let end = "";
    for await (const chunk of child.stdout.setEncoding("utf8") as AsyncIterable<string>) {
      yield chunk;
      end = (end + chunk.slice(-2)).slice(-2);
      if (end === "\n\n") return;
    }
  } finally {
    signal.removeEventListener("abort", abort);
    // After its exit, the number may belong to another process.
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) killGroup(child.pid);
  }
}
