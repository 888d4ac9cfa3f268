import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeId } from "../../model/identifiers.ts";
import { sleepMs } from "../../platform/clock.ts";
import { readKeptMonitor } from "./kept-monitor.ts";
import { endLeftovers, leftText } from "./leftovers.ts";
import { monitorPrefix } from "./token.ts";

/**
 * The monitor processes that a node has in addition to its common one. Each is registered from before it starts
 * anything until all its resources have stopped. When their service dies, the common monitor notifies the other nodes
 * that nothing is left, so it must know them all.
 */

interface Node {
  /** The cluster directory. */
  readonly directory: string;
  readonly clusterId: string;
  readonly nodeId: NodeId;
}

/** Time for the others to exit by themselves, as they do without their service. */
const END_LIMIT_MS = 1_000;
const POLL_MS = 5;

/** @param token of the monitor process */
export function noteMonitor(directory: string, token: string): void {
  mkdirSync(join(directory, "monitors"), { recursive: true, mode: 0o700 });
  writeFileSync(pathOf(directory, token), "");
}

/** Nothing is left of what it started. */
export function forgetMonitor(directory: string, token: string): void {
  rmSync(pathOf(directory, token), { force: true });
}

/** Nothing is left of the node's earlier incarnations. */
export function forgetMonitors(node: Node): void {
  for (const token of notedMonitors(node)) forgetMonitor(node.directory, token);
}

/**
 * Resolves when nothing is left of what the others had started, except for the machines of a kept monitor.
 *
 * @throws Error when something does not exit
 */
export async function othersEnded(node: Node): Promise<void> {
  for (let waitedMs = 0; notedMonitors(node).length > 0; waitedMs += POLL_MS) {
    if (waitedMs < END_LIMIT_MS) {
      await sleepMs(POLL_MS);
      continue;
    }
    const left = leftText(await endLeftovers({ ...node, node: node.nodeId, spared: readKeptMonitor(node) }));
    if (left !== null) throw new Error(left);
    forgetMonitors(node);
  }
}

function notedMonitors({ directory, clusterId, nodeId }: Node): string[] {
  try {
    return readdirSync(join(directory, "monitors"))
      .map(decodeURIComponent)
      .filter((token) => token.startsWith(monitorPrefix(clusterId, nodeId)));
  } catch {
    return [];
  }
}

function pathOf(directory: string, token: string): string {
  return join(directory, "monitors", encodeURIComponent(token));
}
