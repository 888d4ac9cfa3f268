import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { EventCatalogue } from "../../src/model/events.ts";
import type { ClusterEvent } from "../../src/model/events.ts";
import { CLIENT_CHECK_MS } from "../../src/model/status/client-checks.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { LabCluster } from "./support/cluster.ts";
import { sleep } from "./support/scene.ts";
import { withLab } from "./support/with-lab.ts";

/** How long roles are moved, drained and restarted. Each kind of change happens at least once. */
const CALM_MS = 60_000 * Number(process.env["MUSTER_MOVES_MINUTES"] ?? 0);
const PORT = 8_080;
const ROLES = { web: "10.77.0.100", walled: "10.77.0.101" } as const;
/** A dropped probe takes some rounds to be reported, and the second node needs more. */
const VERDICT_LIMIT_MS = 120_000;

class Site {
  readonly cluster: LabCluster;
  readonly names: readonly string[];

  constructor(cluster: LabCluster) {
    this.cluster = cluster;
    this.names = cluster.lab.hosts.map(({ name }) => name);
  }

  muster(line: string): Promise<string> {
    return this.cluster.muster("n1", ...line.split(" "));
  }

  async create(role: keyof typeof ROLES): Promise<void> {
    const program = `python3 -m http.server --bind ${ROLES[role]} ${PORT}`;
    await this.muster(`role create ${role} --address ${ROLES[role]} --port ${PORT} -- ${program}`);
  }

  /** The node's own checks do not come through its adapter. */
  async block(host: string, role: keyof typeof ROLES): Promise<void> {
    const rule = `iifname "eth0" ip daddr ${ROLES[role]} tcp dport ${PORT} drop`;
    await sh(
      this.cluster.host(host),
      `nft 'table ip ${role} { chain input { type filter hook input priority 0; ${rule}; }; }'`,
    );
  }

  async untilChecked(role: string, pattern: RegExp): Promise<string> {
    let shown = "";
    let owner = "";
    const isShown = async (): Promise<boolean> => {
      const { clientCheck, ownerNode } = await this.cluster.group("n1", role);
      owner = ownerNode ?? "";
      return pattern.test((shown = `${clientCheck?.state} on ${owner}: ${clientCheck?.text}`));
    };
    await until(() => `${role} is ${pattern}, not ${shown}`, isShown, { limitMs: VERDICT_LIMIT_MS, everyMs: 500 });
    return owner;
  }

  async alarms(): Promise<string[]> {
    const { RoleUnreachable, RoleUnreachableOver } = EventCatalogue;
    const events = await this.cluster.api("n1").get<ClusterEvent[]>("/v1/events?limit=1000");
    return events.flatMap(({ code, group }) =>
      code === RoleUnreachable.code ? [`${group} raised`] : code === RoleUnreachableOver.code ? [`${group} over`] : [],
    );
  }
}

/** `walled` is behind a firewall on every node from the start. */
function withSite(hosts: number, body: (site: Site) => Promise<void>): Promise<void> {
  return withLab({ hosts }, async (lab) => {
    const site = new Site(await LabCluster.create(lab));
    for (const name of site.names) await site.block(name, "walled");
    await site.create("web");
    await site.create("walled");
    await body(site);
  });
}

describe("another node checks each role as a client would", () => {
  test("a new firewall raises an alarm, an old one does not, and a role moves unless it is set to report", (context) =>
    withSite(2, async (site) => {
      await site.muster("role set web ClientCheck=report");
      const owner = await site.untilChecked("web", /^reachable/);
      await site.block(owner, "web");
      await site.untilChecked("web", new RegExp(`^unreachable on ${owner}`));
      const status = await site.cluster.try("n1", "status", "--check");
      context.diagnostic(status.stdout + (await site.muster("role show web")));
      assert.notEqual(status.code, 0);
      assert.match(status.stdout, new RegExp(`on ${owner}, but n\\d can no longer connect to ${ROLES.web}:${PORT}`));
      await site.untilChecked("walled", /^notChecked.*has never reached/);

      await sh(site.cluster.host(owner), "nft delete table ip web");
      assert.equal(await site.untilChecked("web", /^reachable/), owner);
      assert.deepEqual(await site.alarms(), ["web raised", "web over"]);

      await site.muster("role set web ClientCheck=failover");
      await site.block(owner, "web");
      await site.untilChecked("web", new RegExp(`^reachable on (?!${owner})`));
    }));

  test("with no option set, a role that is moved behind a closed firewall returns", () =>
    withSite(2, async (site) => {
      const owner = await site.untilChecked("web", /^reachable/);
      await site.block(
        site.names.find((name) => name !== owner)!,
        "web",
      );
      await site.muster("role move web");
      await site.untilChecked("web", new RegExp(`^reachable on ${owner}`));
      assert.deepEqual(await site.alarms(), ["web raised", "web over"]);
    }));

  test("moves, drains and restarts raise no alarm", { timeout: CALM_MS + 600_000 }, (context) =>
    withSite(3, async (site) => {
      const changes: readonly ((owner: string) => Promise<unknown>)[] = [
        () => site.muster("role move web"),
        () => site.muster("role move walled"),
        () => site.muster("role restart web"),
        async (owner) => {
          await site.muster(`node drain ${owner}`);
          await site.muster(`node resume ${owner}`);
        },
      ];
      const endMs = Date.now() + CALM_MS;
      let count = 0;
      for (; count < changes.length || Date.now() < endMs; count++) {
        // Changes come in bursts, and at every phase of the probes. After a burst, the check must work again.
        await changes[count % changes.length]!((await site.cluster.untilOnline("n1", "web")).ownerNode!);
        // Each change meets the probes at another moment of their round.
        await sleep(((count * 0.382) % 1) * CLIENT_CHECK_MS);
        if (count % 3 === 0) await site.untilChecked("web", /^reachable/);
        assert.deepEqual(await site.alarms(), []);
      }
      await site.untilChecked("web", /^reachable/);
      await site.untilChecked("walled", /^notChecked.*has never reached/);
      assert.deepEqual(await site.alarms(), []);
      context.diagnostic(`${count} changes`);
    }),
  );
});
