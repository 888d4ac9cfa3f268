import assert from "node:assert/strict";
import { THIS_BUILD } from "../../../bench/support/builds.ts";
import type { Build } from "../../../bench/support/builds.ts";
import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { KernelOptions } from "../../../src/lab/kernel/options.ts";
import type { Profile } from "../../../src/model/heartbeat.ts";
import type { PoolView } from "../../../src/model/pools/records.ts";
import type { DiskView } from "../../../src/model/storage/disks.ts";
import { ASK_MS, until } from "../../storage/rounds/commands.ts";
import { startWitness, useWitness } from "../deployments/witness.ts";
import { PROFILE, Site } from "../site.ts";

/** What the stories and the benchmark of pools share: a cluster whose hosts have empty disks, and a witness. */

export const GIB = 1024 ** 3;
export const POOL = "main";

export function report(text: string): void {
  console.error(`${Math.round(performance.now() / 1_000)} s: ${text}`);
}

export function withPoolSite(
  nodes: readonly string[],
  kernel: KernelOptions,
  body: (site: Site) => Promise<void>,
  { build = THIS_BUILD, profile = PROFILE }: { readonly build?: Build; readonly profile?: Profile } = {},
): Promise<void> {
  const deployment = {
    name: "pool",
    title: "",
    description: "",
    lab: { hosts: [...nodes, "witness"], kernel: { storage: "drbd", needsGate: true, ...kernel } },
    needs: HOST_PROGRAMS,
    profile,
    workloads: [],
    victims: [],
    setUp: useWitness,
  } as const;
  return Site.with(
    { ...deployment, prepare: async (host, site) => host.name === "witness" && startWitness(host, site) },
    build,
    body,
  );
}

/** Gives the first disk of each node to the pool. */
export function createPool(site: Site, options = ""): Promise<string> {
  return site.muster(
    `pool create ${POOL} ${site.nodes.map((node) => `--device ${node}:/dev/ubdb`).join(" ")} ${options}`,
  );
}

export async function diskNamed(site: Site, name: string): Promise<DiskView> {
  const disk = (await site.ask<DiskView[]>("/disks"))?.find((one) => one.name === name);
  assert.ok(disk !== undefined, `there is no disk ${name}`);
  return disk;
}

/** @throws with the pool's last state if it does not come true */
export async function untilPool(site: Site, what: string, isTrue: (pool: PoolView) => boolean): Promise<PoolView> {
  let pool: PoolView | null = null;
  const check = async (): Promise<boolean> =>
    (pool = await site.ask<PoolView>(`/pools/${POOL}`)) !== null && isTrue(pool);
  await until(what, check, { everyMs: ASK_MS }).catch(() => assert.fail(`not true: ${what}\n${JSON.stringify(pool)}`));
  return pool!;
}

/** Whether each disk has two working copies. */
export function isRedundant({ disks }: PoolView): boolean {
  return disks.every(({ copies }) => copies.every(({ state }) => state === "Complete"));
}
