import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { describeIscsiTargets, describeResource, describeRole, describeRoles } from "../../../src/core/index.ts";
import { initiatorOf } from "../../../src/model/vms/spec.ts";
import { openOffice, TOKEN } from "../../automation/cluster.ts";
import { addServers } from "./servers.ts";
import { simulateQemu } from "./simulated-qemu.ts";

/** The API's part of `muster vm`, on the real core. The nodes' part is simulated. */

const INPUT = { name: "vm1", rbdPool: "p", sizeBytes: 2 ** 30 };

async function open(context: TestContext) {
  const { api, url, facade } = await openOffice();
  context.after(() => api.close());
  simulateQemu(facade);
  // No image exists that these tests have not created.
  facade.jobs["vm.sizes"] = () => 0;
  return { facade, jobs: facade.jobs, client: new ClusterClient({ url, token: TOKEN }) };
}

test("a create whose last step is refused removes its files and its role", async (context) => {
  const { facade, jobs, client } = await open(context);
  let removals = 0;
  const rival = { verb: "resource.set", resource: "site", name: "vm1 machine" } as const;
  jobs["vm.create"] = async (_node, { dryRun }) => (dryRun ? null : facade.command(rival).then(() => null));
  jobs["vm.remove"] = () => (removals++, null);
  await assert.rejects(client.procedure("vm create", INPUT), /vm1 machine/);
  assert.equal(removals, 1);
  assert.ok(!describeRoles(facade.state()).some(({ name }) => name === "vm1"));
});

test("a node whose check did not finish is named, and does not count as usable", async (context) => {
  const { facade, client } = await open(context);
  let problem: string | null = "there is no bridge";
  facade.answers.examine = (node) =>
    node === "n1" ? { before: null, after: null, isUnfinished: true } : { before: null, after: problem };
  await assert.rejects(client.procedure("vm create", { ...INPUT, force: true }), /no bridge/);
  problem = null;
  assert.match((await client.procedure("vm create", INPUT)).warnings.join(), /The check on n1 did not finish/);
});

test("a machine is locked for as long as its disks are changed", async (context) => {
  const { facade, jobs, client } = await open(context);
  await client.procedure("vm create", INPUT);
  const resize = () => client.procedure("vm resize", { group: "vm1", sizeBytes: 2 ** 31 });
  const [briefly, isBusy] = [{ timeoutMs: 1 }, { code: "MUSTER_ROLE_BUSY" }];
  jobs["vm.resize"] = async () => {
    assert.notDeepEqual(describeResource(facade.state(), "vm1 machine").privateProperties["DiskLocks"], []);
    await assert.rejects(client.procedure("vm delete", { group: "vm1", deleteFiles: true }, briefly), isBusy);
    return null;
  };
  await resize();
  assert.deepEqual(describeResource(facade.state(), "vm1 machine").privateProperties["DiskLocks"], []);
  await client.run("role start", { group: "vm1" });
  jobs["vm.resize"] = async () => {
    await assert.rejects(client.run("role move", { group: "vm1" }, briefly), isBusy);
    throw new Error("the disk is full");
  };
  await assert.rejects(resize(), /the disk is full/);
  assert.equal(describeRole(facade.state(), "vm1").lock, undefined);
});

test("a shared disk brings access to its target and forbids a live move; no other disk is shared", async (context) => {
  const { facade, client } = await open(context);
  context.after(await addServers(facade));
  await facade.command({ verb: "iscsi.target-add", group: "san", target: "guests", chapUser: "" });
  await facade.command({ verb: "iscsi.disk-add", group: "san", target: "guests", disk: "quorum", size: "1G" });
  const target = () => describeIscsiTargets(facade.state())[0]!;
  await client.procedure("vm create", INPUT);
  const twin = { name: "vm2", disks: ["rbd:p/vm1-disk0"] };
  await assert.rejects(client.procedure("vm create", twin), /belongs to the machine 'vm1'/);
  const add = { group: "vm1", addSharedDisk: "quorum" };
  await client.procedure("vm set", add, { dryRun: true });
  assert.deepEqual(target().initiators, []);
  await client.procedure("vm set", add);
  const { uuid, disks } = (await client.ask("vm show", "vm1")).hardware!;
  assert.equal(disks[1]!.source, `iscsi://${target().portals[0]}/${target().iqn}/0`);
  assert.deepEqual(target().initiators, [initiatorOf(uuid)]);
  await client.run("role start", { group: "vm1", node: "n1" });
  await assert.rejects(client.run("role move", { group: "vm1", node: "n2", migration: "live" }), /reservations/);
  await client.run("role stop", { group: "vm1" });
  await client.procedure("vm set", { group: "vm1", removeDisk: "shared0" });
  assert.deepEqual(target().initiators, []);
});

test("a deletion checks the disks first, and removes only those that Muster has recorded", async (context) => {
  const { jobs, client } = await open(context);
  await client.procedure("vm create", { ...INPUT, disks: ["rbd:p/vm1-disk1"] });
  await client.procedure("vm set", { group: "vm1", addDiskBytes: 2 ** 30 });
  await client.procedure("vm set", { group: "vm1", removeDisk: "disk2" });
  await client.procedure("vm set", { group: "vm1", attachDisk: "rbd:p/vm1-disk2" });
  const removed: string[] = [];
  jobs["vm.remove"] = (_node, { disks }) => (removed.push(...disks.map(({ source }) => source)), null);
  const { "vm.examineDisks": examineDisks } = jobs;
  jobs["vm.examineDisks"] = () => Promise.reject(new Error("it is in use"));
  const remove = () => client.procedure("vm delete", { group: "vm1", deleteFiles: true });
  await assert.rejects(remove(), /it is in use/);
  assert.equal(removed.length, 0);
  jobs["vm.examineDisks"] = examineDisks;
  assert.match((await remove()).warnings.join(), /are kept.*vm1-disk1, rbd:p\/vm1-disk2/);
  assert.deepEqual(removed, ["rbd:p/vm1-disk0"]);
});

test("the clone of a guest with cloud-init warns of its machine id", async (context) => {
  const { client } = await open(context);
  await client.procedure("vm create", { ...INPUT, userData: "#cloud-config\n" });
  const { warnings } = await client.procedure("vm clone", { group: "vm1", name: "vm2" }, { dryRun: true });
  assert.match(warnings.join(), /machine-id.*DHCP/);
});
