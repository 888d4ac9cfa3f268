import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import type { Build } from "../../../bench/support/builds.ts";
import type { UpdateStatus } from "../../../src/model/updates/records.ts";
import { PROTOCOL_VERSION, version } from "../../../src/model/version.ts";
import type { ClusterView, NodeInformation } from "../../../src/model/views.ts";
import { pollUntil } from "../../../src/platform/clock.ts";
import { ASK_MS, sh, until } from "../../storage/rounds/commands.ts";
import { checkSafety } from "../../support/safety.ts";
import { gapsOf, seconds } from "../judge.ts";
import type { Site } from "../site.ts";
import { report } from "./pool-site.ts";

/** What the stories of upgrades share. They follow docs/how-to/upgrading.md with the unchanged Debian packages. */

/** Whichever package a host has at the moment. */
export const INSTALLED: Build = { name: "installed", root: "/usr/lib/muster" };
const RUN_LIMIT_MS = 1_200_000;

/** Starts an update run and follows it. */
export async function runUpdate(site: Site, plugin: string): Promise<void> {
  await site.cluster.muster("n1", "update", "run", "--no-wait", `CauPluginName=${plugin}`);
  let run: UpdateStatus["run"] | undefined;
  const hasFinished = async (): Promise<boolean> => {
    run = (await site.ask<UpdateStatus>("/updates"))?.run;
    return run != null && run.finishedAtWallMs !== null;
  };
  await pollUntil(hasFinished, { everyMs: ASK_MS, limitMs: RUN_LIMIT_MS });
  report(await site.cluster.muster("n1", "update", "report"));
  assert.equal(run?.status, "succeeded");
}

/** Takes the nodes from the previous release to the package of this tree, and raises the functional level. */
export async function upgrade(site: Site, packageFile: string): Promise<void> {
  const versions = async (): Promise<string[]> =>
    (await site.ask<{ information: NodeInformation }[]>("/nodes"))!.map(({ information }) => information.version);
  assert.ok(!(await versions()).includes(version));
  copyFileSync(packageFile, join(site.shared, "muster.deb"));
  for (const node of site.nodes)
    await sh(
      site.lab.host(node),
      `rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/*; install -D -t /srv/packages ${site.shared}/muster.deb`,
    );
  const fromMs = Date.now();
  await runUpdate(site, "folder:/srv/packages");
  assert.deepEqual(new Set(await versions()), new Set([version]));
  await site.muster("cluster upgrade");
  assert.equal((await site.ask<ClusterView>("/cluster"))!.properties["ClusterFunctionalLevel"], PROTOCOL_VERSION);
  await checkData(site, fromMs);
}

/** Waits until the cluster is healthy, reads every acknowledged write back, and prints the outages since `fromMs`. */
export async function checkData(site: Site, fromMs: number): Promise<void> {
  let why: string | null = null;
  await until(
    () => `the cluster is healthy: ${why}`,
    async () => (why = await site.whyUnhealthy()) === null,
    {
      everyMs: ASK_MS,
    },
  );
  for (const [role, client] of site.clients) {
    const gaps = gapsOf(client.writes, { fromMs, toMs: Date.now() }).map(
      (gap) => `${seconds(gap.toMs - gap.fromMs)} from ${new Date(gap.fromMs).toISOString().slice(11, 19)}`,
    );
    const lost = await client.lostWrites();
    checkSafety("lost write", () => assert.deepEqual(lost, [], `${role} has lost acknowledged writes`));
    report(`${role} has all ${client.writes.length} writes. Outages: ${gaps.join(", ") || "none"}`);
  }
}

/** How many processes, or boots of a guest, have served the client of a role. */
export function serversOf(site: Site, role: string): number {
  return new Set(site.clients.get(role)!.writes.map(({ server }) => server)).size;
}
