import { describeNode, describeRole, describeRoles } from "../core/index.ts";
import { monotonicMs, sleepMs } from "../platform/clock.ts";
import type { ServiceFacade } from "./facade.ts";
import type { Fact, Failover } from "./validation/rules/facts.ts";

const LIMIT_MS = 300_000;
const POLL_MS = 50;

/** Kills the Cluster Service of another node, and measures how long the cluster and its roles need to recover. */
export async function takeDown(
  service: Pick<ServiceFacade, "state" | "status" | "rpc">,
  node: string,
  limitMs = LIMIT_MS,
): Promise<Fact<Failover>> {
  const { incarnation } = describeNode(service.state(), node);
  // Of a role with several instances, the others keep running and none has to move.
  const names = describeRoles(service.state())
    .filter(({ ownerNode, state, instances }) => ownerNode === node && state === "Online" && instances.length <= 1)
    .map(({ name }) => name);
  if (names.length === 0) return { problem: `${node} has no online role that would move. Move one there first` };
  if ((await service.rpc.ask(node, "crash")) === null) return { problem: `${node} did not confirm the order` };
  const begunMs = monotonicMs();
  let removedMs: number | null = null;
  const online = new Map<string, { readonly on: string | null; readonly onlineMs: number }>();
  while (monotonicMs() - begunMs < limitMs && (removedMs === null || online.size < names.length)) {
    await sleepMs(POLL_MS);
    if (service.status.phase !== "active") continue;
    const state = service.state();
    const sinceMs = monotonicMs() - begunMs;
    const now = describeNode(state, node);
    if (now.state === "Down" || now.incarnation !== incarnation) removedMs ??= sinceMs;
    if (removedMs === null) continue;
    for (const name of names.filter((one) => !online.has(one))) {
      const role = describeRole(state, state.groupIdNamed(name) ?? name);
      if (role.state === "Online") online.set(name, { on: role.ownerNode, onlineMs: sinceMs });
    }
  }
  const roles = names.map((name) => ({ name, ...(online.get(name) ?? { on: null, onlineMs: null }) }));
  return { value: { node, limitMs, removedMs, roles } };
}
