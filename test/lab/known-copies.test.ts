import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { UnitCopies, installUnit, writeUnit } from "./support/units.ts";
import { withLab } from "./support/with-lab.ts";

const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/output/*.log"];

const mainProcess = (host: LabHost, unit: string): Promise<string> =>
  sh(host, `systemctl show --property=MainPID --value ${unit}`);

/** Fails if the unit ever has processes on two hosts during the steps. */
async function onOneHost(cluster: LabCluster, unit: string, steps: (copies: UnitCopies) => Promise<void>) {
  const copies = new UnitCopies(cluster.lab, unit);
  try {
    await steps(copies);
  } finally {
    copies.stop();
    checkSafety("two owners", () => assert.ok(copies.most <= 1, `${unit} ran on ${copies.most} hosts`));
  }
}

async function ownerOf(cluster: LabCluster, role: string): Promise<{ owner: LabHost; other: LabHost }> {
  const { ownerNode } = await cluster.untilOnline("n1", role);
  return { owner: cluster.host(ownerNode!), other: cluster.lab.hosts.find(({ name }) => name !== ownerNode)! };
}

async function startedOnHold(cluster: LabCluster): Promise<void> {
  await cluster.muster("n1", "role", "create", "shop", "--unit", "shop");
  const { owner } = await ownerOf(cluster, "shop");
  await onOneHost(cluster, "shop", async (copies) => {
    await cluster.muster("n1", "role", "hold", "shop");
    await sh(owner, "systemctl stop shop");
    await cluster.until("the stop is noticed", async () => (await cluster.group("n1", "shop")).state === "Failed");
    await sh(owner, "systemctl daemon-reload; systemctl start shop");
    await cluster.muster("n1", "role", "release", "shop");
    await cluster.untilOnline("n1", "shop");
    assert.deepEqual(copies.now(), [owner.name]);
    assert.match(await sh(owner, `cat /proc/${await mainProcess(owner, "shop")}/environ`), /MUSTER_ROLE_TOKEN=/);
  });
}

async function startedElsewhere(cluster: LabCluster): Promise<void> {
  await cluster.muster("n1", "role", "create", "mail", "--unit", "mail");
  const { owner, other } = await ownerOf(cluster, "mail");
  await cluster.muster("n1", "role", "stop", "mail");
  await onOneHost(cluster, "mail", async (copies) => {
    await sh(other, "systemctl start mail");
    await cluster.try("n1", "role", "start", "mail", "--no-wait");
    await cluster.until("the role waits or starts", async () => {
      const { state, reason } = await cluster.group("n1", "mail");
      return state === "Online" || reason.command === "muster status --fix";
    });
    assert.deepEqual(copies.now(), [other.name]);
    assert.match(await cluster.muster("n1", "why", "mail"), new RegExp(`mail\\.service\\) runs on ${other.name}`));
    await cluster.muster("n1", "status", "--fix");
    await cluster.untilOnline("n1", "mail");
    assert.deepEqual(copies.now(), [owner.name]);
  });
}

async function postgresql(cluster: LabCluster, instance: string): Promise<void> {
  await cluster.muster("n1", "role", "create", "pg", "--unit", "postgresql", "--fix", "LocalData=yes");
  const { owner, other } = await ownerOf(cluster, "pg");
  // A subtest that fails prints no logs.
  const describe = (): Promise<string> =>
    sh(other, `muster events; muster role log pg; systemctl status ${instance} || :`);
  await onOneHost(cluster, instance, async (copies) => {
    await cluster.muster("n1", "role", "move", "pg", "--to", other.name);
    assert.deepEqual(copies.now(), [other.name], `it has left ${owner.name}`);

    const killed = await mainProcess(other, instance);
    await sh(other, `kill -9 ${killed}`);
    const isBack = async (): Promise<boolean> => !["0", killed].includes(await mainProcess(other, instance));
    await cluster.until("the postmaster is started again", isBack).catch(async (error: Error) => {
      error.message += await describe();
      throw error;
    });
    await cluster.untilOnline("n1", "pg", { on: other.name });
    assert.equal(await sh(other, "cd /; runuser -u postgres -- psql -Atc 'select 42'"), "42");

    for (const hasClockStepped of [false, true]) {
      await cluster.muster("n1", "role", "hold", "pg");
      await sh(other, `systemctl stop ${instance}`);
      await cluster.until("the stop is noticed", async () => (await cluster.group("n1", "pg")).state === "Failed");
      await sh(other, `cd /; runuser -u postgres -- pg_ctlcluster ${instance.split("@")[1]} start >/dev/null 2>&1`);
      if (hasClockStepped) await sh(other, "touch -d '1 hour ago' /run/postgresql/*.pid");
      await cluster.muster("n1", "role", "release", "pg");
      await cluster.untilOnline("n1", "pg");
      assert.deepEqual(copies.now(), [other.name], `it is not restarted in place: ${await describe()}`);
    }
  });
}

test("a role does not start while its service runs on another node", async (t) => {
  const instance = `postgresql@${readdirSync("/etc/postgresql")[0]}-main`;
  await withLab({ hosts: 3, hasSystemd: true, logs: LOGS }, async (lab) => {
    for (const host of lab.hosts) {
      installUnit(host);
      for (const unit of ["shop", "mail"]) writeUnit(host, `${unit}.service`, "ExecStart=/bin/sleep infinity");
      // A slow shutdown, as with a large checkpoint.
      const stop = "/usr/bin/pg_ctlcluster --skip-systemctl-redirect -m fast %i stop";
      writeUnit(host, "postgresql@.service.d/slow.conf", "ExecStop=", "ExecStop=/bin/sleep 4", `ExecStop=${stop}`);
    }
    await Promise.all(lab.hosts.map((host) => sh(host, "systemctl daemon-reload")));
    const cluster = await LabCluster.create(lab);
    await t.test("started by hand during a hold, it is restarted where it is", () => startedOnHold(cluster));
    await t.test("started by hand on another node, the role waits until it is gone", () => startedElsewhere(cluster));
    await t.test("postgresql: a move waits for the server, and its crash is noticed", () =>
      postgresql(cluster, instance),
    );
  });
});
