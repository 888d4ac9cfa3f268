import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { output } from "./support/lab-packages.ts";
import { inHost } from "./support/units.ts";
import { checkEvidence, describeEvidence, gapsOf } from "./support/update-evidence.ts";
import { BUSY_HOST, FEW_ROLES, FULL_UPDATE, TEN_ROLES, UpdateSite } from "./support/update-site.ts";

/** Update runs with real packages and reboots, on hosts with their own root file systems. */

const NODES = ["n1", "n2", "n3"];

async function assertUpdated(site: UpdateSite, bootIds: readonly (string | null)[]): Promise<void> {
  for (const [position, node] of NODES.entries()) {
    for (const name of FULL_UPDATE) assert.equal(await site.installedVersion(node, name), 2, `${name} on ${node}`);
    assert.notEqual(site.bootId(node), bootIds[position], `${node} has not rebooted`);
    await sh(site.cluster.host(node), "test ! -e /run/reboot-required && systemctl is-active muster");
    assert.equal(await sh(site.cluster.host(node), "pgrep --count --exact corosync"), "1");
  }
  for (const { name, kind, home } of site.roles) {
    const { node, values } = site.watch.answers.get(name)!.at(-1)!;
    assert.equal(node, home, `${name} has not come back`);
    if (kind !== "postgresql") assert.deepEqual(values, [2, kind === "service" ? 2 : 1], `${name} runs old code`);
  }
}

async function assertHostUnchanged(): Promise<void> {
  assert.doesNotMatch(readFileSync("/var/lib/dpkg/status", "utf8"), /^Package: (liblab1|lab-service)$/m);
  assert.doesNotMatch(await output("dpkg-query", "--show", "corosync"), /\+lab/);
  for (const path of ["/usr/lib/liblab.so.1", "/usr/bin/lab-app", "/usr/share/doc/muster/lab-version"])
    assert.ok(!existsSync(path), `a host has installed ${path} on the machine`);
}

for (const roles of IS_SAMPLE ? [FEW_ROLES] : [FEW_ROLES, TEN_ROLES])
  test(`${roles.length} roles: clients notice only the planned moves of a full update with reboots`, (context) => {
    const beganMs = Date.now();
    return UpdateSite.with(roles, async (site) => {
      context.diagnostic(`ready after ${Date.now() - beganMs} ms`);
      const bootIds = NODES.map((node) => site.bootId(node));
      await site.repository.publish(2, FULL_UPDATE);

      const preview = await site.cluster.muster("n2", "update", "scan");
      assert.match(
        preview,
        /liblab1 1 -> 2[^]*Would restart: the Cluster Service[^]*the roles .*app1[^]*app1 on n[23]/,
      );
      assert.equal(await site.installedVersion("n1", "liblab1"), 1);

      const run = await site.update();

      assert.equal(run.status, "succeeded", JSON.stringify(run));
      for (const line of (await site.cluster.muster("n3", "update", "report")).split("\n")) context.diagnostic(line);
      const evidence = await site.evidence();
      for (const line of describeEvidence(evidence).split("\n")) context.diagnostic(line);
      checkEvidence(evidence, BUSY_HOST);
      assert.deepEqual(evidence.downTogether.toSorted(), NODES);
      await assertUpdated(site, bootIds);
      await assertHostUnchanged();
    });
  });

test("a lost repository is an error; a node that loses its power in dpkg is repaired", { skip: IS_SAMPLE }, () =>
  UpdateSite.with(FEW_ROLES.slice(0, 2), async (site) => {
    const { cluster, repository } = site;
    await repository.publish(2, ["liblab1", "corosync"]);
    await repository.stop();
    const unreachable = await cluster.try("n1", "update", "run");
    assert.equal(unreachable.code, 1);
    assert.match(unreachable.stdout, /n1 +Failed +The package lists could not be refreshed/);
    await repository.start();

    // dpkg calls this between unpacking and configuring. It waits once, for the power loss.
    const hook = "[ -e /var/tmp/held ] || [ $DPKG_HOOK_ACTION != configure ] || { touch /var/tmp/held; sleep 600; }";
    await sh(cluster.host("n2"), `echo 'pre-invoke=${hook}' > /etc/dpkg/dpkg.cfg.d/hold`);
    const bootIds = NODES.map((node) => site.bootId(node));
    const running = site.update("NodeOrder=n2");
    await cluster.until("dpkg has unpacked", async () => existsSync(inHost(cluster.host("n2"), "/var/tmp/held")));
    assert.match(await sh(cluster.host("n2"), "dpkg --audit"), /liblab1|corosync/);
    await cluster.lab.powerOff("n2");
    await cluster.untilUp("n1", 2);
    await cluster.lab.powerOn("n2");
    const run = await running;

    assert.equal(run.status, "succeeded", JSON.stringify(run));
    assert.deepEqual(
      run.nodes.map(({ retries, restarted }) => `${retries} ${restarted}`),
      ["0 service", "1 service", "0 service"],
    );
    assert.deepEqual([site.bootId("n1"), site.bootId("n3")], [bootIds[0], bootIds[2]]);
    for (const node of NODES) {
      assert.equal(await site.installedVersion(node, "liblab1"), 2);
      assert.equal(await sh(cluster.host(node), "dpkg --audit"), "");
    }
    checkEvidence(await site.evidence(), BUSY_HOST);
    assert.match(await cluster.muster("n1", "update", "run"), /Up to date: n1, n2, n3/);
    await assertHostUnchanged();
  }),
);

test("the checker refuses a long gap, a restart, a third move and two nodes that are down", () => {
  const check = (answers: string, downTogether = ["n1"]): void => {
    const gaps = gapsOf(
      answers.split(", ").map((answer) => {
        const [atMs, node, process] = answer.split(" ") as [string, string, string];
        return { atMs: Number(atMs), node, process: Number(process), values: [] };
      }),
    );
    const roles = [{ role: FEW_ROLES[0]!, own: { stopMs: 40, startMs: 60 }, gaps }];
    checkEvidence({ roles, acknowledgedRows: 0, lostRows: [], downTogether });
  };
  check("0 n1 1, 600 n2 1, 1200 n1 2");
  assert.throws(() => check("0 n1 1, 601 n2 1"), /n1>n2 601 ms/);
  assert.throws(() => check("0 n1 1, 601 n1 1"), /stall on n1/);
  assert.throws(() => check("0 n1 1, 10 n1 2"), /restart on n1/);
  assert.throws(() => check("0 n1 1, 10 n2 1, 20 n3 1, 30 n1 2"), /moved 3 times/);
  assert.throws(() => check("0 n1 1", ["n1,n2"]), /n1,n2 were down/);
});
