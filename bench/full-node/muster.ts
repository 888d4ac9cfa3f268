import assert from "node:assert/strict";
import type { Plan } from "../../src/model/explanations.ts";
import type { ClusterView, GroupView } from "../../src/model/views.ts";
import { Site } from "../../test/matrix/site.ts";
import { ASK_MS, until } from "../../test/storage/rounds/commands.ts";
import type { Build } from "../support/builds.ts";
import { printNote } from "../support/options.ts";
import { outagesMs } from "./clients.ts";
import { repeat } from "./trials.ts";
import type { Trial, Trials } from "./trials.ts";
import { OWNER, rolesOf } from "./workloads.ts";
import type { Role, Workload } from "./workloads.ts";

/** The trials of a workload with one build of Muster, in one cluster. */
export async function measureMuster(
  workload: Workload,
  build: Build,
  count: number,
  kinds: readonly string[],
): Promise<Trials> {
  const { name, lab, profile, needs } = workload;
  const setUp = async (site: Site): Promise<void> => {
    await site.muster("cluster set AutoBalancerMode=0");
    await workload.prepare?.(site);
  };
  const deployment = { name, title: "", description: "", lab, profile, needs, workloads: [], victims: [], setUp };
  const trials: Trials = {};
  await Site.with(deployment, build, async (site) => {
    const all = rolesOf(workload.count);
    const measure = async (kind: keyof Trials, roles: readonly Role[]): Promise<void> => {
      if (kinds.includes(kind))
        trials[kind] = await repeat(`${name}, ${build.name}, ${kind}`, count, () => trial(site, workload, roles));
    };
    await workload.create(site, all[0]!);
    await measure("single", all.slice(0, 1));
    await gather(site, workload, all.slice(0, 1));
    for (let at = 1; at < all.length; at += workload.createdTogether)
      await Promise.all(all.slice(at, at + workload.createdTogether).map((role) => workload.create(site, role)));
    await measure("many", all);
    if (!workload.hasGoals) return;
    await site.muster(`role set ${all[0]!.name} Priority=high`);
    await measure("priority", all);
  });
  return trials;
}

async function trial(site: Site, workload: Workload, roles: readonly Role[]): Promise<Trial> {
  await gather(site, workload, roles);
  const plan = await site.ask<Plan>("/what-if", { steps: [{ what: "nodeDown", node: OWNER }] });
  const statedMs = roles.map(({ name }) => plan?.outages.find(({ group }) => group === name)?.waitMs ?? Number.NaN);
  assert.ok(statedMs.every(Number.isFinite), `what-if states no time for some roles: ${JSON.stringify(plan?.outages)}`);
  using clients = await workload.clients(site, roles);
  const measured = { outagesMs: await outagesMs(site.lab, OWNER, clients), statedMs };
  // A program serves before it counts as online, and until then its account is that of the trial before.
  const watched = await site.ask<GroupView>(`/groups/${roles[0]!.name}`);
  if (watched?.state === "Online" && watched.lastOutage !== undefined) printNote(watched.lastOutage.text);
  return measured;
}

/** Brings the owner back, and the roles to it. */
async function gather(site: Site, workload: Workload, roles: readonly Role[]): Promise<void> {
  const groups = async (): Promise<GroupView[]> => (await site.ask<GroupView[]>("/groups")) ?? [];
  const isWhole = async (): Promise<boolean> => {
    const view = await site.ask<ClusterView>("/cluster");
    const isOnline = (await groups()).filter(isMeasured).every(({ state }) => state === "Online");
    return view?.nodesUp === site.nodes.length && isOnline && (await workload.isRedundant?.(site)) !== false;
  };
  const isMeasured = (group: GroupView): boolean => roles.some(({ name }) => name === group.name);
  const untilWhole = (): Promise<unknown> => until("the cluster is whole", isWhole, { everyMs: ASK_MS / 3 });
  await site.boot(OWNER);
  await untilWhole();
  const away = (await groups()).filter((group) => isMeasured(group) && group.ownerNode !== OWNER);
  if (away.length > 0) await site.muster(`role move ${away.map(({ name }) => name).join(" ")} --to ${OWNER}`);
  await untilWhole();
}
