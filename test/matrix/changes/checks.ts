import type { ClusterView, GroupView, ResourceView } from "../../../src/model/views.ts";
import { until } from "../../storage/rounds/commands.ts";
import type { Problem } from "../judge.ts";
import { faultsAmong, roleOf } from "../site.ts";
import { Broken } from "./administrator.ts";
import type { Role, Scene } from "./scene.ts";

/** What must be true after every change. */

/** An emulated guest boots within this time. */
const SERVED_LIMIT_MS = 60_000;
const HEALTHY_LIMIT_MS = 90_000;
/** The shared disks of hosts without a kernel of their own have no fence. */
const RISK_OF_THE_LAB = /fence|declare-off/;

/** Waits until the probe has no complaint. @throws Broken with its last one */
export async function untilNone(
  rule: Problem["rule"],
  limitMs: number,
  complaint: () => string | null | Promise<string | null>,
): Promise<void> {
  let last: string | null = null;
  const isFine = async (): Promise<boolean> => (last = await complaint()) === null;
  await until("", isFine, { limitMs, everyMs: 300, ignoresErrors: true }).catch((error: Error) => {
    throw new Broken(rule, last ?? error.message);
  });
}

/** Waits for two new acknowledgements for each role. The first may come from a client that was just redirected. */
export function untilServed(roles: readonly Role[], limitMs = SERVED_LIMIT_MS): Promise<void> {
  const sinceMs = Date.now();
  return untilNone("outage", limitMs, () => {
    const waiting = roles.find(({ client }) => (client.writes.at(-2)?.atMs ?? 0) < sinceMs);
    return waiting === undefined ? null : `'${waiting.name}' is not served: ${waiting.client.lastError}`;
  });
}

/** While a node is down, it is enough that nothing is under way. */
export async function untilHealthy(scene: Scene): Promise<void> {
  await untilNone("recovery", HEALTHY_LIMIT_MS, async () => {
    const pending = (await scene.ask<GroupView[]>("/groups")).find((role) =>
      [role, ...role.instances].some(({ state }) => state === "Pending"),
    );
    if (pending !== undefined) return `'${pending.name}' is pending: ${pending.reason.text}`;
    if (scene.down !== null) return null;
    const { broken, risks, isChecked } = (await scene.ask<ClusterView>("/cluster")).health;
    const lines = [...faultsAmong(broken), ...risks.filter(({ text }) => !RISK_OF_THE_LAB.test(text))];
    if (lines.length > 0) return lines.map(({ text, command }) => `${text} (${command})`).join(" ");
    return isChecked ? null : "the risks are not checked";
  });
}

/** @throws Broken if a client misses a number that was acknowledged */
export async function checkData(roles: readonly Role[]): Promise<void> {
  for (const { name, client } of roles) {
    const lost = await client.lostWrites();
    if (lost.length > 0)
      throw new Broken("lost write", `'${name}' has lost ${lost.length} numbers, from ${lost[0]} to ${lost.at(-1)}`);
  }
}

/** Identifies the processes of each role: by the answers to its client, and by the process ids of its resources. */
export async function processesOf(scene: Scene): Promise<Map<Role, string>> {
  const resources = await scene.ask<ResourceView[]>("/resources");
  const identify = ({ name, client }: Role): string => {
    const own = resources.filter(({ group, processId }) => roleOf(group) === name && processId !== null);
    const ids = own.map(({ ownerNode, processId }) => `${ownerNode}:${processId}`).sort();
    return [client.writes.at(-1)?.server, ...ids].join(" ");
  };
  return new Map(clusterRoles(scene).map((role) => [role, identify(role)]));
}

/** Without the balanced address. */
export function clusterRoles(scene: Scene): Role[] {
  return scene.roles.filter(({ kind }) => kind.ownChanges === undefined);
}

/** @throws Broken if one of these roles has other processes than before */
export async function checkProcesses(
  scene: Scene,
  before: ReadonlyMap<Role, string>,
  roles: readonly Role[],
): Promise<void> {
  const now = await processesOf(scene);
  for (const role of roles)
    if (before.has(role) && before.get(role) !== now.get(role))
      throw new Broken("untouched role restarted", `'${role.name}' had ${before.get(role)}, and has ${now.get(role)}`);
}
