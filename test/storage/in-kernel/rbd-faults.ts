import assert from "node:assert/strict";
import { statfsSync, writeFileSync } from "node:fs";
import { afterEach, describe, test } from "node:test";
import { administerImage } from "../../../src/drivers/storage/disks/rbd/administration.ts";
import { rbdDriver } from "../../../src/drivers/storage/disks/rbd/driver.ts";
import { releaseVolume, takeVolume, unblockVolume } from "../../../src/drivers/storage/file-system.ts";
import { growFileSystem, rescanDisk } from "../../../src/drivers/storage/grow.ts";
import type { DiskSpec } from "../../../src/model/storage/disks.ts";
import { checkSafety } from "../../support/safety.ts";
import { take } from "./every-driver.ts";
import { createImage, devices, mapByHand, MONITOR, nodesOf, reset } from "./rbd-rig.ts";
import { nextClaimant, shHere, succeeds, volumeOf, work, writeWord } from "./support.ts";

const MIB = 1_048_576;

await createImage("data");
const { a, b } = nodesOf("data");
const why = async (changed: Partial<DiskSpec>): Promise<string> =>
  (await rbdDriver.whyUnreachable({ ...a.disk, ...changed })) ?? "";
const inspect = (disk: DiskSpec) => administerImage({ ...disk, action: "inspect" });

describe("rbd: faults and administration", () => {
  afterEach(reset);

  test("what a node lacks is reported with the next step", async () => {
    assert.match(await why({ id: "rbd:none/data" }), /no pool 'none'.*ceph osd pool create none/);
    assert.match(await why({ id: "rbd:rbd/none" }), /no image rbd\/none. See: rbd --id muster list rbd$/);
    assert.match(await why({ id: "rbd:rbd/data@snapshot" }), /rbd:POOL\/IMAGE/);
    assert.match(await why({ settings: { usr: "x" } }), /usr=x is none of user=NAME/);
    assert.match(await why({ settings: { conf: "/none" } }), /^\/none is missing.*generate-minimal-conf$/);
    assert.match(await why({ settings: { user: "x" } }), /no key of client.x.*ceph auth get-or-create client.x mon/);
    await shHere("ceph-authtool --create-keyring --gen-key --name client.x /etc/ceph/ceph.client.x.keyring");
    assert.match(await why({ settings: { user: "x" } }), /refuses the key of client.x/);
    await shHere("rbd create --size 4M --image-feature exclusive-lock,journaling journal");
    assert.match(await why({ id: "rbd:rbd/journal" }), /feature disable rbd\/journal journaling$/);
    await shHere("mv /usr/bin/rados /usr/bin/rados.away");
    const missing = await why({});
    await shHere("mv /usr/bin/rados.away /usr/bin/rados");
    assert.match(missing, /no program 'rados'.*apt install ceph-common$/);
  });

  test("a key with too few rights is found before the first start writes", async () => {
    const create = (user: string, pool: string) =>
      shHere(`ceph auth get-or-create client.${user} mon 'profile rbd' osd 'profile rbd pool=${pool}' \
        > /etc/ceph/ceph.client.${user}.keyring`);
    await create("elsewhere", "other");
    assert.match(await why({ settings: { user: "elsewhere" } }), /lacks rights.*ceph auth caps client.elsewhere/);
    await create("weak", "rbd");
    await assert.rejects(
      take({ ...a, disk: { ...a.disk, settings: { user: "weak" } } }),
      /lacks rights.*osd blocklist/,
    );
  });

  test("an image that a stranger or another cluster uses is refused, until an administrator allows it", async () => {
    // Without the feature exclusive-lock, only the watch shows a client.
    await createImage("foreign", "--image-feature layering");
    const nodes = nodesOf("foreign");
    const stranger = await mapByHand("foreign");
    assert.match((await inspect(nodes.a.disk)).disk?.problem ?? "", /open in the client .* status rbd\/foreign$/);
    await assert.rejects(take(nodes.a), /outside this cluster.*muster disk take-over data$/);
    assert.ok(await writeWord(stranger, "stranger"));
    const other = await take(nodes.b, nextClaimant(nodes.b, { takeOver: true }, "other"));
    await assert.rejects(take(nodes.a), /another Muster cluster.*muster disk take-over data$/);
    await take(nodes.a, nextClaimant(nodes.a, { takeOver: true }));
    const acknowledged = [await writeWord(stranger, "stranger"), await writeWord(other.device, "other")];
    checkSafety("two owners", () => assert.deepEqual(acknowledged, [false, false]));
    await take(nodes.b);
  });

  test("rbd_blocklist_expire_seconds is reported, and does not keep a disk from moving", async () => {
    assert.deepEqual((await inspect(a.disk)).warnings, []);
    await shHere("rbd config image set data rbd_blocklist_expire_seconds 60");
    const [warning = ""] = (await inspect(a.disk)).warnings;
    assert.ok(await writeWord((await take(a)).device, "loser"));
    assert.ok(await writeWord((await take(b)).device, "winner"));
    await shHere(warning.replace(/^rbd_blocklist_expire_seconds is set.*To remove it: /, ""));
    assert.deepEqual((await inspect(a.disk)).warnings, []);
  });
});

describe("rbd: a mounted disk", () => {
  afterEach(reset);

  test("while Ceph does not answer, the owner warns, and can still fail its I/O and unmount", async () => {
    const node = nodesOf("data", { timeout: "12" }).a;
    const claimant = nextClaimant(node, { format: "force" });
    const { path, number } = await takeVolume(volumeOf(node, "ext4"), claimant, work);
    await unblockVolume(node.disk, claimant, work.log);
    writeFileSync(`${path}/file`, "healthy", { flush: true });
    await shHere(`ip route add blackhole ${MONITOR}`);
    const write = succeeds(`dd if=/dev/zero of=${path}/file bs=4096 count=1 conv=fsync`);
    const problem = await rbdDriver.check(node.disk, claimant);
    assert.deepEqual([problem?.isLost, problem?.text.startsWith("Ceph does not answer")], [false, true]);
    await unblockVolume(node.disk, claimant, work.log);
    assert.deepEqual(devices(), []);
    assert.equal(await write, false);
    assert.equal(await releaseVolume(node.disk, claimant, number, work.log), null);
    assert.match(await why({}), /does not answer.*ceph --id muster status$/);
  });

  test("an image is created, inspected, and enlarged under its file system", async () => {
    const node = nodesOf("new").a;
    const order = (action: "create" | "enlarge", mebibytes: number, dryRun = false) =>
      administerImage({ ...node.disk, action, sizeBytes: mebibytes * MIB, dryRun }).then(({ problem }) => problem);
    assert.deepEqual([await order("create", 32, true), await order("create", 64)], [null, null]);
    assert.match((await order("create", 64)) ?? "", /exists.*muster disk add NAME rbd:rbd\/new$/);
    const { disk } = await inspect(node.disk);
    assert.deepEqual([disk?.sizeBytes, disk?.content, devices()], [64 * MIB, { kind: "empty" }, []]);
    const claimant = nextClaimant(node, { format: "ifEmpty" });
    const { path, number } = await takeVolume(volumeOf(node, "ext4"), claimant, work);
    assert.match((await order("enlarge", 32)) ?? "", /cannot shrink/);
    assert.deepEqual([await order("enlarge", 256, true), await order("enlarge", 128)], [null, null]);
    assert.equal(await rescanDisk(node.disk.id), 128 * MIB);
    assert.deepEqual(await growFileSystem({ disk: node.disk, fileSystem: "ext4", mountPoint: path }), {
      problem: null,
      isUnchanged: false,
    });
    assert.ok(statfsSync(path).blocks * statfsSync(path).bsize > 100 * MIB);
    assert.equal(await releaseVolume(node.disk, claimant, number, work.log), null);
    assert.equal((await inspect(node.disk)).disk?.content.kind, "signature");
  });
});
