import assert from "node:assert/strict";
import { test } from "node:test";
import { describeOperations, otherOwnerOf } from "../../../src/core/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { VmOrder } from "../../../src/model/vms/requests.ts";
import { isLongJob } from "../../../src/service/peers/jobs.ts";
import { addServers } from "../api/servers.ts";
import { addReplicatedRole } from "./replicated-role.ts";
import { GIB, openSite } from "./site.ts";

/** No command replaces or removes what another role has. */

const OLD = "rbd:p/old-disk0";

/** The guests `old` and `new`. */
async function withGuests(storage: { rbdPool?: string; path?: string } = { rbdPool: "p" }) {
  const site = openSite();
  const { facade } = site;
  const { "vm.remove": remove } = facade.jobs;
  const removed: string[] = [];
  facade.jobs["vm.remove"] = (node, order, control) => {
    removed.push(...order.disks.map(({ source }) => source), ...(order.directory ? [order.directory] : []));
    return remove!(node, order, control);
  };
  const run = (line: string) => site.muster(line.split(" "));
  for (const name of ["old", "new"]) await site.client.procedure("vm create", { name, ...storage, sizeBytes: GIB });
  // Past the admission: values that an earlier release has stored may be invalid now.
  const set = async (guest: string, privateProperties: PropertyBag) =>
    facade.commit({
      verb: "resource.set",
      resource: `${guest} machine`,
      privateProperties,
      force: true,
      dataMoved: true,
    });
  return {
    ...site,
    removed,
    run,
    set,
    /** As a configuration file can, without the checks of `vm set`. */
    attach: (source: string) => set("new", { "Disks+": [`extra source=${source} slot=20`] }),
    ownerOf: (role: string, place: string) =>
      otherOwnerOf(facade.state(), facade.state().groupIdNamed(role), place)?.what ?? null,
    async refuses(line: string): Promise<void> {
      const before = site.calls.length;
      for (const more of [" --dry-run", ""])
        await assert.rejects(run(line + more), { code: "MUSTER_DATA_IN_USE", message: /of 'new'/ }, line + more);
      assert.deepEqual(site.calls.slice(before), []);
    },
  };
}

test("the innermost claim decides, and a tree has all that is in it", async () => {
  const { attach, set, ownerOf } = await withGuests({ path: "/vms" });
  await attach("/vms//old/./disk1.qcow2");
  assert.equal(ownerOf("new", "/vms/old/disk1.qcow2"), null);
  for (const place of ["/vms/old/disk1.qcow2", "/vms/x/../old/"])
    assert.equal(ownerOf("old", place), "the disk extra of 'new'");
  assert.equal(ownerOf("new", "/vms/old/disk2.qcow2"), "the directory of 'old'");
  assert.equal(ownerOf("new", "/vms/older"), null);
  assert.notEqual(ownerOf("none", "/"), null);
  await set("new", { Networks: ["invalid"] });
  assert.equal(ownerOf("old", "/vms/old/disk1.qcow2"), "the disk extra of 'new'");
});

test("a running guest has its former disks, and the target of a move", async () => {
  const { run, set, ownerOf } = await withGuests();
  await run("vm start new");
  await set("new", { DiskMove: ["disk0 source=rbd:q/moved slot=8 id=00000001"] });
  assert.equal(ownerOf("old", "rbd:q/moved"), "the disk disk0 of 'new'");
  await run("vm start old");
  await set("old", { Disks: ["disk0 source=rbd:p/other slot=8"] });
  assert.equal(ownerOf("new", OLD), "the disk disk0 of 'old'");
});

test("cluster disks, data directories and targets have owners, and a volume has none", async () => {
  const { run, attach, ownerOf } = await withGuests();
  await run("disk add data rbd:p/data");
  await run("role create app --disk data:/srv/data -- sleep 9");
  await run("disk add vms rbd:p/vms");
  await run("volume add vms");
  await run("backup target add nas /nas/repo");
  await attach("/ClusterStorage/vms/a.img");
  for (const place of ["rbd:p/data", "/srv/data/a", "/srv"]) {
    assert.equal(ownerOf("old", place), "the cluster disk 'data' of 'app'");
    assert.equal(ownerOf("app", place), null);
  }
  assert.equal(ownerOf("old", "/nas/repo/data"), "the backup target 'nas'");
  assert.equal(ownerOf("old", "/ClusterStorage/vms/b.img"), null);
  assert.equal(ownerOf("old", "/ClusterStorage/.coordinator/vms/a.img"), "the disk extra of 'new'");
});

test("vm delete keeps a disk that another guest has under another spelling", async () => {
  const { run, attach, removed } = await withGuests({ path: "/vms" });
  await attach("/vms//old/disk0.qcow2");
  assert.match(await run("vm delete old --delete-files"), /the disk extra of 'new'/);
  assert.deepEqual(removed, ["/vms/old"]);
});

test("vm set does not attach the disk of a guest under another spelling", async () => {
  const { run, attach } = await withGuests({ path: "/vms" });
  await attach("/vms//a.img");
  await assert.rejects(run("vm set old --attach-disk /vms/a.img,format=raw"), /belongs to .*'new'/);
});

test("vm move-disk keeps a source that another guest has", async () => {
  const { run, attach, removed } = await withGuests();
  await attach(OLD);
  for (const more of [" --dry-run", ""]) assert.match(await run(`vm move-disk old --rbd q${more}`), /of 'new'.* kept/);
  assert.deepEqual(removed, []);
});

test("vm move-disk neither deletes nor replaces a leftover that has found another use", async () => {
  const { run, set, refuses, removed } = await withGuests();
  await set("old", { "CreatedFiles+": ["rbd:q/old-disk0"] });
  await set("new", { Disks: ["disk0 source=rbd:q/old-disk0 slot=8"] });
  await run("vm start new");
  await set("new", { Disks: ["disk0 source=rbd:p/other slot=8"] });
  await refuses("vm move-disk old --rbd q");
  await run("vm move-disk old --rbd p");
  assert.deepEqual(removed, []);
});

test("vm move-disk does not take another disk of the same guest for a leftover", async () => {
  const { run, set, removed } = await withGuests();
  await set("old", { "CreatedFiles+": ["rbd:q/old-disk0"], "Disks+": ["extra source=rbd:q/old-disk0 slot=20"] });
  await assert.rejects(run("vm move-disk old --disk disk0 --rbd q"), /is its disk extra/);
  assert.deepEqual(removed, []);
});

for (const line of ["vm snapshot revert old s", "vm snapshot delete old s", "vm resize old --size 2G"])
  test(`${line} refuses a disk that another guest has`, async () => {
    const { run, attach, refuses } = await withGuests();
    await run("vm snapshot create old s");
    await attach(OLD);
    await refuses(line);
  });

test("image remove refuses the kernel of a guest", async () => {
  const { run, set, refuses, client } = await withGuests();
  await run("disk add data rbd:p/data");
  await run("volume add data");
  await run(`image add http://127.0.0.1/linux --checksum ${"0".repeat(64)}`);
  await set("new", { Kernel: (await client.ask("image list"))[0]!.path });
  await refuses("image remove linux");
});

const ERASURES = [
  ["rbd:p/data", "", "disk add data rbd:p/data --force"],
  ["/dev/sdc", "", "disk add data wwn:shared --force"],
  ["/dev/sdb", "", "disk create data --copy n1:/dev/sdb --copy n2:/dev/sdb --force"],
  ["/dev/sdc", "disk create data --copy n1:/dev/sdb --copy n2:/dev/sdb", "disk replace data --copy n2:/dev/sdc"],
  ["/dev/sdd", "", "pool create fast --device n1:/dev/sdd --device n2:/dev/sdd --force"],
  ["rbd:p/data", "disk add data rbd:p/data", "disk format data --force"],
  ["rbd:p/data", "disk add data rbd:p/data;disk cancel data", "disk repair data"],
  ["rbd:p/data", "disk add data rbd:p/data;pool create ceph --rbd p", "disk remove data --erase"],
] as const;

for (const [source, before, line] of ERASURES)
  test(`${line} refuses the disk of a guest`, async () => {
    const { run, attach, refuses, facade } = await withGuests();
    const usage = { sizeBytes: GIB, usedBytes: 0, freeBytes: GIB, images: {} };
    facade.jobs["pool.cephUsage"] = () => usage;
    facade.jobs["pool.cephSnapshots"] = () => [];
    for (const one of before.split(";").filter(Boolean)) await run(one);
    await attach(source);
    await refuses(line);
  });

test("the recovery of an interrupted command no longer removes a disk that a guest has attached since", async () => {
  const { run, attach, facade } = await withGuests({ path: "/vms" });
  const { job } = facade.answers;
  facade.answers.job = (node, request) => {
    const { name, input } = request.start!;
    return isLongJob(name) && !(input as VmOrder<"create">).dryRun ? { kind: "unknown" } : job!(node, request);
  };
  await assert.rejects(run("vm set old --add-disk 1G"));
  const recovery = () => describeOperations(facade.state()).at(-1)!.recovery!;
  assert.match(recovery(), /rm -f \/vms\/old\/disk1.qcow2/);
  await attach("/vms/old/disk1.qcow2");
  assert.match(recovery(), /^muster operation dismiss/);
});

test("replica rebuild refuses a directory that holds the disk of a guest", async () => {
  const { attach, refuses, facade } = await withGuests();
  await addReplicatedRole(facade, ["n1", "n2"]);
  await attach("/srv/orders/data/a.img");
  await refuses("replica rebuild orders n2");
});

test("a tree must not contain the share or the virtual disk of another role", async (context) => {
  const { facade, run, client, ownerOf } = await withGuests();
  context.after(await addServers(facade));
  await run("iscsi target add guests");
  await run("iscsi disk add quorum --target guests --size 1G");
  assert.equal(
    ownerOf("old", (await client.ask("iscsi list"))[0]!.disks[0]!.file!),
    "the virtual disk 'quorum' of 'san'",
  );
  const Shares = ["docs id=1 protocol=smb path=/shared/docs write=everyone"];
  await facade.command({ verb: "resource.set", resource: "files server", privateProperties: { Shares }, force: true });
  assert.equal(ownerOf("old", "/shared"), "the share 'docs' of 'files'");
  assert.equal(ownerOf("old", "/shared/docs/a.img"), null);
});
