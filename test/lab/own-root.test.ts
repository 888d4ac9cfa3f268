import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { IS_SAMPLE } from "../support/sample.ts";
import { output } from "./support/lab-packages.ts";
import { sh } from "./support/units.ts";
import { checkEvidence, describeEvidence, gapsOf } from "./support/update-evidence.ts";
import { FEW_ROLES, FULL_UPDATE, TEN_ROLES, UpdateSite } from "./support/update-site.ts";

/** A rolling update with real packages and reboots, on hosts with their own root file systems. */

const NODES = ["n1", "n2", "n3"];
/** The small variant shares the processors with other tests. The real limit needs an idle machine. */
const BUSY_MACHINE = { beyondOwnMs: 10_000 };
const UPGRADE_LIMIT_MS = 300_000;

/** The steps of an update run, as an administrator does them. */
async function update(site: UpdateSite): Promise<void> {
  const { cluster } = site;
  for (const node of NODES) {
    const [host, other] = [cluster.host(node), NODES.find((name) => name !== node)!];
    const bootId = site.bootId(node);
    await cluster.muster(other, "node", "drain", node);
    await sh(host, "apt-get update --error-on=any");
    const upgrade = await host.run(["apt-get", "upgrade", "--yes"], {
      timeoutMs: UPGRADE_LIMIT_MS,
      environment: { DEBIAN_FRONTEND: "noninteractive" },
    });
    assert.equal(upgrade.code, 0, upgrade.stdout + upgrade.stderr);
    await sh(host, "test -e /run/reboot-required");
    // The shutdown may kill the command before it exits.
    await host.run(["systemctl", "reboot"]);
    await cluster.until(`${node} has rebooted`, async () => ![null, bootId].includes(site.bootId(node)));
    await cluster.until(`${node} has joined`, async () => (await cluster.view(node))?.state === "Active");
    await cluster.muster(other, "node", "resume", node, "--failback", "now");
  }
}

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

async function assertMachineUnchanged(): Promise<void> {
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

      await update(site);

      const evidence = await site.evidence();
      for (const line of describeEvidence(evidence).split("\n")) context.diagnostic(line);
      checkEvidence(evidence, roles === TEN_ROLES ? {} : BUSY_MACHINE);
      assert.deepEqual(evidence.downTogether.toSorted(), NODES);
      await assertUpdated(site, bootIds);
      await assertMachineUnchanged();
    });
  });

test("a host keeps its packages through a power-off, shares them with no other, and can lose its repository", () =>
  UpdateSite.with([], async (site) => {
    const { cluster, repository } = site;
    const n1 = cluster.host("n1");
    await repository.publish(2, ["liblab1"]);
    await sh(n1, "apt-get update --error-on=any && apt-get install --yes liblab1");
    await cluster.lab.powerOff("n1");
    await cluster.lab.powerOn("n1");
    assert.deepEqual(await Promise.all(NODES.map((node) => site.installedVersion(node, "liblab1"))), [2, 1, 1]);
    await assertMachineUnchanged();
    await cluster.untilUp("n1", 3);

    await repository.stop();
    assert.notEqual((await n1.run(["apt-get", "update", "--error-on=any", "-o", "Acquire::Retries=0"])).code, 0);
    await repository.start();
    await sh(n1, "apt-get update --error-on=any");
  }));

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
