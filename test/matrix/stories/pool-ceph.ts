import assert from "node:assert/strict";
import { install } from "../../../scripts/testing/packages.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import { CEPH_POOL } from "../../../src/lab/kernel/ceph.ts";
import type { DiskSnapshotView, PoolView } from "../../../src/model/pools/records.ts";
import { LabCluster } from "../../lab/support/cluster.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { sh, until } from "../../storage/rounds/commands.ts";
import { halfRemove } from "../../support/half-removed-image.ts";
import { report } from "./pool-site.ts";

/** A pool of Ceph gives disks by their size, takes snapshots, refuses to promise too much, and erases images. */

install(["ceph-mon", "ceph-osd", "ceph-mgr", "restic"]);
await withLab({ hosts: ["n1"], kernel: { storage: "ceph", needsGate: true } }, async (lab) => {
  const [cluster, host] = [new LabCluster(lab), lab.host("n1")];
  const muster = (line: string): Promise<string> => cluster.muster("n1", ...line.split(" "));
  await formCluster(lab, "slow");
  await assert.rejects(muster("pool create fast --rbd missing"), /missing/);
  await assert.rejects(muster(`pool create fast --rbd ${CEPH_POOL}`), /Check its managers/);
  // Only a manager knows the space, and the lab has none.
  await sh(
    lab.host("storage"),
    `ceph auth get-or-create mgr.a mon 'allow profile mgr' osd 'allow *' >> /run/ceph/keyring
    setsid --fork ceph-mgr --id a --mgr-data /run/ceph --foreground < /dev/null > /dev/null 2>&1
    until ceph df --format=json | grep -q '"max_avail":[1-9]'; do sleep 2; done`,
  );
  await muster(`pool create fast --rbd ${CEPH_POOL}`);
  await assert.rejects(muster("disk create huge --size 100T"), /can promise only/);
  await muster("role create app --size 64M --dry-run -- sleep infinity");
  await muster("role create app --size 64M --timeout 3m -- sleep infinity");
  await muster("disk grow app-data --size 128M");
  report("the role has its image");

  await sh(host, "echo before > /srv/app/marker");
  await muster("disk snapshot create app-data nightly");
  const [snapshot] = await cluster.json<DiskSnapshotView[]>("n1", "disk", "snapshot", "list", "app-data");
  const seen = await sh(
    host,
    `echo after > /srv/app/marker; sync -f /srv/app; rbd --id muster export --no-progress ${snapshot!.device} /tmp/image
    e2fsck -fn /tmp/image > /dev/null 2>&1; debugfs -R 'cat marker' /tmp/image 2> /dev/null`,
  );
  assert.equal(seen, "before\n");
  await muster("disk snapshot delete app-data nightly");

  await sh(host, "echo secret > /run/password");
  await muster("backup target add nas /tmp/nas --password-file /run/password");
  await muster("backup job add nightly --roles app");
  await muster("backup run");
  assert.match(await muster("backup list"), /app .* crash /);
  const mappingsAndSnapshots = `ls /sys/bus/rbd/devices | wc -l; rbd --id muster snap list ${CEPH_POOL}/app-data`;
  assert.equal(await sh(host, mappingsAndSnapshots), "1\n");
  await sh(host, "echo latest > /srv/app/marker");
  await muster("backup restore app --in-place");
  assert.equal(await sh(host, "cat /srv/app/marker"), "after\n");
  await muster("backup job remove nightly");
  report("a backup has read a snapshot of the image");
  await muster("disk snapshot create app-data second");
  const pool = await cluster.json<PoolView>("n1", "pool", "show", "fast");
  assert.deepEqual(pool.disks, [{ name: "app-data", sizeBytes: 128 * 1024 ** 2, copies: [] }]);

  await assert.rejects(muster("disk remove app-data --erase"));
  await muster("role stop app");
  await muster("role delete app --force");
  await muster("disk remove app-data --erase");
  assert.equal(await sh(host, `rbd --id muster list ${CEPH_POOL}`), "");
  report("the image is erased");

  await muster("disk create half --size 64M");
  await muster("resource stop half");
  await sh(lab.host("storage"), halfRemove(`${CEPH_POOL}/half`));
  await muster("disk create other --size 64M --dry-run");
  // Ceph keeps an image for 30 s after its last client was lost.
  await until("the removal is finished", async () => (await muster("disk remove half --erase"), true), {
    everyMs: 5_000,
    ignoresErrors: true,
  });
  assert.equal(await sh(host, `rbd --id muster list ${CEPH_POOL}`), "");
  await muster("pool delete fast");
  report("an interrupted removal is finished");
});
