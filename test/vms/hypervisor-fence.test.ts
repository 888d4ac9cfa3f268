import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LabCluster } from "../lab/support/cluster.ts";
import { letIn } from "../lab/support/ssh.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { checkSafety } from "../support/safety.ts";
import { shWith } from "../support/sh.ts";
import { START_LIBVIRT } from "./support/libvirt.ts";

/**
 * The real fence_virsh logs in to a real libvirtd on the client. The domain `n2` there is an empty QEMU, and the test
 * does to the host n2 what happens to that domain.
 */

const sh = shWith({ stopsAtError: true, limitMs: 180_000 });

const DOMAIN = `<domain type="qemu"><name>n2</name><memory unit="MiB">16</memory><os><type>hvm</type></os></domain>`;

function logOf(cluster: LabCluster): string {
  return readFileSync(join(cluster.host("n1").stateDirectory, "nodes/n1/service.log"), "utf8");
}

async function setUp(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  await sh(lab.client, START_LIBVIRT);
  await sh(lab.client, "cat > /run/xml; virsh define /run/xml; virsh start n2", { input: DOMAIN });
  const { address } = await letIn(lab, "n1", lab.client.name);
  // The agent accepts the key of the server, and /root is the machine's.
  await sh(lab.host("n1"), "echo UserKnownHostsFile /run/known_hosts > /etc/ssh/ssh_config");
  const parameters = `FenceParameters=ip=${address},username=root,identity_file=/run/ssh/client,plug=n2`;
  await cluster.muster("n1", "node", "set", "n2", "NodeWeight=0");
  await cluster.muster("n1", "node", "set", "n2", "FenceAgent=fence_virsh", parameters, "FenceDelay=10s");
  await cluster.muster("n1", "role", "create", "db", "--", "sleep", "infinity");
  await cluster.muster("n1", "role", "set", "db", "RequireFencing=yes");
  await cluster.until("the agent is trusted", async () => logOf(cluster).includes("reports that it is on"));
}

async function moveToSecond(cluster: LabCluster): Promise<void> {
  await cluster.api("n1").send("POST", "/v1/groups/db/move", { body: { node: "n2" } });
  await cluster.until("the role runs on n2", () => runsOn(cluster, "n2"));
}

async function runsOn(cluster: LabCluster, node: string): Promise<boolean> {
  const { state, ownerNode } = await cluster.group("n1", "db");
  return state === "Online" && ownerNode === node;
}

async function paused(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  const state = () => sh(lab.client, "virsh domstate --reason n2");
  await moveToSecond(cluster);
  await sh(lab.client, "virsh suspend n2");
  await lab.pause("n2");
  await cluster.until("the role runs on n1", () => runsOn(cluster, "n1"));
  const atStart = await state();
  checkSafety("two owners", () => assert.notEqual(atStart, "paused (user)"));
  await lab.powerOff("n2");
  await cluster.until("the domain runs again", async () => (await state()) === "running (booted)");
  await lab.powerOn("n2");
  await cluster.muster("n2", "node", "start");
  await cluster.untilUp("n1", 2);
}

/** A domain that has migrated away stays defined on its former hypervisor, as "shut off". */
async function migratedAway(cluster: LabCluster): Promise<void> {
  const { lab } = cluster;
  await moveToSecond(cluster);
  await sh(lab.client, "virsh destroy n2");
  const deaf = "add table inet deaf { chain in { type filter hook input priority -500; iif != lo drop; }; }";
  await sh(lab.host("n2"), `nft '${deaf}'`);
  await cluster.until("the agent has answered", async () => /n2 is off|but the node runs/.test(logOf(cluster)));
  assert.doesNotMatch(logOf(cluster), /n2 is off/);
}

test("a virtual node is fenced through its hypervisor", (t) =>
  withLab({ hosts: 2, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const cluster = await LabCluster.create(lab, { profile: "slow" });
    await setUp(cluster);
    await t.test("a paused domain is destroyed before its role starts elsewhere", () => paused(cluster));
    await t.test("a node that sends heartbeats is not off, whatever the agent reports", () => migratedAway(cluster));
  }));
