import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { QuorumView } from "../../src/model/views.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { sampleOf } from "../support/sample.ts";
import type { Sampled } from "../support/sample.ts";
import { Site } from "./support/site.ts";

/** All machines are powered off at once, as a UPS does it. The first one has no role to wait for. */

interface Scenario extends Sampled {
  readonly name: string;
  readonly hosts: number;
  /** Between two machines; the first one is the last to get the signal. */
  readonly gapMs: number;
  readonly prepare?: (site: Site) => Promise<unknown>;
  readonly afterwards?: (site: Site) => Promise<unknown>;
}

/** Longer than a permit lasts after the majority is lost. */
const STOP_MS = 8_000;

async function useWitness({ cluster, shared }: Site): Promise<void> {
  const SharePath = join(shared, "witness");
  mkdirSync(SharePath);
  const api = cluster.api("n1");
  await api.send("PUT", "/v1/quorum", { body: { witness: { kind: "fileShare", properties: { SharePath } } } });
  await cluster.until("the witness", async () => (await api.get<QuorumView>("/v1/quorum")).witness?.state === "Online");
}

const SCENARIOS: readonly Scenario[] = [
  { name: "three nodes, half a second apart", hosts: 3, gapMs: 500, isSampled: true },
  { name: "two nodes with a witness, at the same moment", hosts: 2, gapMs: 0, prepare: useWitness },
  {
    name: "three nodes on hold, at the same moment",
    hosts: 3,
    gapMs: 0,
    prepare: ({ cluster }) => cluster.muster("n1", "cluster", "hold"),
    afterwards: ({ cluster }) => cluster.muster("n1", "cluster", "release"),
  },
  {
    name: "two nodes after muster cluster stop",
    hosts: 2,
    gapMs: 500,
    prepare: ({ cluster }) => cluster.muster("n1", "cluster", "stop"),
  },
];

for (const { name, hosts, gapMs, prepare, afterwards } of sampleOf(SCENARIOS))
  test(`${name}: no program is killed, every machine goes off, and the roles come back`, () =>
    Site.with(hosts, async (site) => {
      const { cluster } = site;
      const nodes = cluster.lab.hosts.map((host) => host.name);
      const roles = nodes.slice(1).map((node) => ({ node, role: `on-${node}` }));
      for (const [position, { node, role }] of roles.entries()) {
        const privateProperties = {
          CommandLine: site.workload(role, 7_000 + position),
          HealthCheckUrl: `tcp://127.0.0.1:${7_000 + position}`,
          StopTimeout: 60_000,
        };
        await site.post("n1", "/groups", { name: role, preferredOwners: [node] });
        const resource = { name: `${role} program`, group: role, type: "Generic Application", privateProperties };
        await site.post("n1", "/resources", resource);
        await site.post("n1", `/groups/${role}/online`);
        await cluster.untilOnline("n1", role, { on: node });
      }
      site.setDelays(0, STOP_MS);
      await prepare?.(site);

      await Promise.all(
        nodes.toReversed().map(async (node, position) => {
          await sleepMs(position * gapMs);
          await site.shutDown(node, "poweroff");
        }),
      );
      for (const { node, role } of roles) assert.deepEqual(site.journal(role), [`started ${node}`, `stopped ${node}`]);

      await cluster.lab.powerOnAll();
      await cluster.untilUp("n1", hosts);
      await afterwards?.(site);
      for (const { role } of roles) await cluster.untilOnline("n1", role);
    }));
