import assert from "node:assert/strict";
import { existsSync, readFileSync, statfsSync } from "node:fs";
import { basename } from "node:path";
import { afterEach, describe, test } from "node:test";
import type { Claimant } from "../../../src/drivers/storage/contract.ts";
import { attributeOf, findDevice } from "../../../src/drivers/storage/devices.ts";
import { discoverDisks } from "../../../src/drivers/storage/discovery.ts";
import { scsiDriver } from "../../../src/drivers/storage/disks/scsi/driver.ts";
import { keyOf, printKey } from "../../../src/drivers/storage/disks/scsi/keys.ts";
import { readRegistrations } from "../../../src/drivers/storage/disks/scsi/persist.ts";
import { releaseVolume, takeVolume, unblockVolume } from "../../../src/drivers/storage/file-system.ts";
import { growFileSystem, rescanDisk } from "../../../src/drivers/storage/grow.ts";
import { initiatorScript, wwidOf } from "../../../src/lab/kernel/iscsi.ts";
import { EMPTY_LEDGER } from "../../../src/model/storage/disk-ledger.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { checkSafety } from "../../support/safety.ts";
import { take, testDriver } from "./every-driver.ts";
import { trial } from "./fence-test.ts";
import { BACKING, failPath, intercept, logIn, persistScript, PORTALS, resetNodes, restorePath } from "./iscsi-rig.ts";
import { startTarget, takeScript } from "./iscsi-rig.ts";
import { log, nextClaimant, readWord, shHere, succeeds, until, volumeOf, work, workOf } from "./support.ts";
import { writeScript, writeWord } from "./support.ts";
import type { TestNode } from "./support.ts";

await startTarget();
const a = await logIn("a");
const b = await logIn("b");
const reset = () => resetNodes([a, b]);
const protect = async ({ disk }: TestNode) => void (await shHere(`blockdev --setro ${disk.id}`));
const key = (claimant: Claimant): string => printKey(keyOf(claimant));
const registrations = () => readRegistrations(b.paths[0]);
const unregister = (path: string) =>
  shHere(persistScript(path, "--out --register-ignore --param-aptpl --param-sark=0"));
const asPlain = (node: TestNode): TestNode => ({ ...node, disk: { ...node.disk, driver: "plain" } });

testDriver({ driver: "scsi", a, b, reset, protect });
testDriver({ driver: "plain", a: asPlain(a), b: asPlain(b), reset, protect });

describe("scsi: initiator names", () => {
  afterEach(reset);

  test("a node with the initiator name of an earlier owner is refused, until an administrator allows it", async () => {
    const twin = { ...a, name: "twin" };
    const start = (node: TestNode, claimant: Claimant) =>
      takeVolume({ ...volumeOf(node, "ext4"), mountPoint: "" }, claimant, workOf(node));
    await start(a, nextClaimant(a, { format: "force" }));
    const outcome = await start(twin, nextClaimant(twin)).then(
      () => "it was taken",
      (error: Error) => error.message,
    );
    checkSafety("two owners", () =>
      assert.match(outcome, /same iSCSI initiator name as a\b.*muster disk take-over data$/),
    );
    await start(b, nextClaimant(b));
    await start(twin, nextClaimant(twin, { takeOver: true }));
    await start(twin, nextClaimant(twin));
    log.ledger = EMPTY_LEDGER;
  });
});

describe("scsi: reservations", () => {
  afterEach(reset);

  test("a stranger's disk is refused and left as it is, until an administrator allows taking it", async () => {
    for (const type of [1, 5, 7]) {
      await shHere(takeScript(b.paths[0], "0xabc").replace("type=5", `type=${type}`));
      const before = await registrations();
      await assert.rejects(take(a), /outside this cluster.*muster disk take-over data$/);
      assert.deepEqual(await registrations(), before);
      const owner = await take(a, nextClaimant(a, { takeOver: true }));
      const own = keyOf(owner.claimant);
      assert.deepEqual(await registrations(), { holder: { key: own, isRegistrantsOnly: true }, keys: [own, own] });
      await reset();
    }
  });

  test("the owner removes a stranger that registers, and notices a cleared reservation", async () => {
    const owner = await take(a);
    await shHere(persistScript(b.paths[0], "--out --register --param-aptpl --param-sark=abc"));
    assert.match((await owner.check())?.text ?? "", /key 0xabc.*removed/);
    assert.equal(await writeWord(b.disk.id, "stranger"), false);
    assert.match(await shHere(persistScript(b.paths[0], "--report-capabilities")), /PTPL_A\): 1/);
    await reset();
    assert.equal((await owner.check())?.isLost, true);
    assert.deepEqual(await registrations(), { holder: null, keys: [] });
  });

  test("a newer owner that comes between reading the keys and preempting keeps the disk", async () => {
    const former = await take(b);
    const [stale, newer] = [nextClaimant(a), nextClaimant(b)];
    intercept("--preempt-abort", `${takeScript(b.paths[1], key(newer), key(former.claimant))}; real`);
    await assert.rejects(take(a, stale), /later owner/);
    await scsiDriver.release(a.disk, stale);
    const { holder, keys } = await registrations();
    assert.deepEqual([holder?.key, keys], [keyOf(newer), [keyOf(newer)]]);
  });

  test("the fence returns only when a write that the storage has accepted is over", async () => {
    const loser = await take(a);
    await shHere(`dmsetup --noudevsync suspend --nolockfs ${BACKING}`);
    const write = writeWord(loser.device, "late");
    await until("the write is sent", () => !attributeOf(a.paths[0], "inflight").endsWith(" 0"));
    intercept("--preempt", "touch /run/preempting; real; code=$?; touch /run/preempted; exit $code");
    const taking = take(b);
    await until("the preemption is sent", () => existsSync("/run/preempting"));
    await sleepMs(1_000);
    const isEarly = existsSync("/run/preempted");
    await shHere(`dmsetup --noudevsync resume ${BACKING}`);
    assert.ok(await writeWord((await taking).device, "winner"));
    await write;
    const word = await readWord(b.disk.id);
    checkSafety("two owners", () => assert.deepEqual([isEarly, word], [false, "winner"]));
  });

  test("storage without PREEMPT AND ABORT is taken from an owner only with consent", async () => {
    const owner = await take(a);
    intercept("--preempt-abort", "rmdir $0.used; exit 5");
    const refused = nextClaimant(b);
    await assert.rejects(take(b, refused), /refuses PREEMPT AND ABORT.*muster disk take-over data$/);
    await scsiDriver.release(b.disk, refused);
    assert.equal(await owner.check(), null);
    await take(b, nextClaimant(b, { takeOver: true }));
    assert.equal((await owner.check())?.isLost, true);
  });
});

describe("scsi: transport errors", () => {
  afterEach(reset);
  /** As in findings/sg-persist-transport-error.sh. */
  const disrupted = (output = ""): string =>
    `echo 'Persistent reservation in: transport: Host_status=0x0e [DID_TRANSPORT_DISRUPTED]' >&2; echo '${output}'`;

  test("a path that breaks during a check does not cost the reservation", async () => {
    const owner = await take(a);
    intercept("--read-reservation", disrupted("PR generation=0x0, there is NO reservation held"));
    assert.equal(await owner.check(), null);
  });

  test("a path that breaks while the keys are read leaves no other key behind", async () => {
    await shHere(persistScript(b.paths[0], "--out --register --param-sark=abc"));
    // The path that is asked first stays broken.
    const isBroken = `rmdir $0.used; [ -e /run/broken ] || echo "$*" > /run/broken; [ "$(cat /run/broken)" = "$*" ]`;
    intercept("--read-keys", `if ${isBroken}; then ${disrupted("NO registered reservation keys")}; else real; fi`);
    await take(a, nextClaimant(a, { takeOver: true }));
    const isAcknowledged = await writeWord(b.disk.id, "other");
    checkSafety("two owners", () => assert.equal(isAcknowledged, false));
  });

  test("a preemption whose answer is lost does not count as a fence", async () => {
    await take(a);
    intercept("--preempt-abort", `real; ${disrupted()}`);
    await assert.rejects(take(b), /DID_TRANSPORT_DISRUPTED/);
  });
});

describe("scsi: the write cache", () => {
  afterEach(reset);

  test("a write cache that the kernel did not know of is flushed after the disk is taken", async () => {
    const mode = () => attributeOf(basename(a.disk.id), "queue/write_cache");
    // "temporary" changes only what the kernel believes. Any other word, even a refused one, lets a rescan correct it.
    await shHere(`for path in ${a.paths.join(" ")}; do
        type=$(echo /sys/block/$path/device/scsi_disk/*/cache_type)
        echo temporary write through > $type; echo unknown > $type || :
      done
      dmsetup reload a --table "$(dmsetup table a)"; dmsetup --noudevsync resume a`);
    assert.equal(mode(), "write through");
    await take(a);
    assert.equal(mode(), "write back");
  });
});

describe("fence-test", () => {
  afterEach(reset);

  test("it passes with reservations, fails without a fence, and changes no data", async () => {
    await shHere(`dd if=/dev/urandom of=${a.disk.id} bs=4096 count=2 oflag=direct status=none`);
    const content = () => shHere(`dd if=${b.disk.id} bs=4096 count=2 iflag=direct status=none | cksum`);
    const before = await content();
    assert.equal(await trial(asPlain(a), asPlain(b)), "accepted a wrote while b had the disk");
    assert.equal(await trial(a, b), "refused");
    assert.equal(await content(), before);
  });

  test("it proves nothing if no node can write, and leaves a mounted disk alone", async () => {
    await shHere(takeScript(b.paths[0], "0xabc"));
    assert.match(await trial(asPlain(a), asPlain(b)), /^unknown a could not write/);
    await reset();
    const claimant = nextClaimant(a, { format: "force" });
    await takeVolume(volumeOf(a, "ext4"), claimant, workOf(a));
    assert.match(await trial(a, b), /^unknown a could not take.*in use/);
    assert.equal(await scsiDriver.check(a.disk, claimant), null);
  });
});

describe("scsi: paths", () => {
  afterEach(reset);

  test("a lost path is a warning, writes continue, and the release keeps the reservation", async () => {
    const owner = await take(a);
    for (const path of a.paths) {
      await failPath(a, path);
      const problem = await owner.check();
      assert.match(problem?.text ?? "", new RegExp(`1 of 2 paths failed: ${path}`));
      assert.equal(problem?.isLost, false);
      assert.equal(await scsiDriver.whyUnreachable(a.disk), null);
      assert.ok(await writeWord(owner.device, path));
      await restorePath(a, path);
    }
    assert.equal(await owner.check(), null);
    await failPath(a, a.paths[0]);
    await owner.release();
    assert.equal((await registrations()).holder?.key, keyOf(owner.claimant));
  });

  test("a path that was down at the start is registered when it returns, before it carries I/O", async () => {
    await failPath(a, a.paths[0]);
    const owner = await take(a);
    await shHere(`echo running > /sys/block/${a.paths[0]}/device/state`);
    assert.match((await owner.check())?.text ?? "", /1 of 2 paths/);
    await restorePath(a, a.paths[0]);
    await failPath(a, a.paths[1]);
    assert.ok(await writeWord(owner.device, "returned"));
  });

  test("a node that is fenced while it registers a returned path cannot write through it", async () => {
    await failPath(a, a.paths[1]);
    const loser = await take(a);
    assert.ok(await writeWord(loser.device, "before"));
    await restorePath(a, a.paths[1]);
    await shHere("dmsetup message a 0 switch_group 2");
    const fence = takeScript(b.paths[0], key(nextClaimant(b)), key(loser.claimant));
    const write = `(${writeScript(loser.device, "loser")}; echo $? > /run/written) > /dev/null 2>&1 &`;
    intercept("--register --param-rk=0x0", `${fence}; real; ${write} sleep 1`);
    const problem = await loser.check();
    await until("the write is over", () => succeeds("test -s /run/written"));
    const word = await readWord(b.disk.id);
    checkSafety("two owners", () => assert.equal(word, "before"));
    assert.notEqual(readFileSync("/run/written", "utf8"), "0\n");
    assert.equal(problem?.isLost, true);
  });

  test("after a crash in the middle of that, the device is resumed without the registration", async () => {
    const loser = await take(a);
    await shHere("dmsetup --noudevsync suspend --noflush --nolockfs a");
    await take(b);
    await shHere(persistScript(a.paths[0], `--out --register --param-sark=${key(loser.claimant)}`));
    await unblockVolume(a.disk, loser.claimant, assert.fail);
    const isAcknowledged = await writeWord(loser.device, "loser");
    checkSafety("two owners", () => assert.equal(isAcknowledged, false));
  });

  test("a write that was queued without a path is refused after a takeover", async () => {
    const loser = await take(a);
    for (const path of a.paths) await failPath(a, path);
    const write = writeWord(loser.device, "queued");
    assert.match((await loser.check())?.text ?? "", /no path/);
    assert.match((await scsiDriver.whyUnreachable(a.disk)) ?? "", /no path/);
    await assert.rejects(take(a), /no path/);
    const winner = await take(b);
    assert.ok(await writeWord(winner.device, "winner"));
    for (const path of a.paths) await restorePath(a, path);
    const seen = [(await loser.check())?.isLost, await write, await readWord(winner.device)];
    checkSafety("two owners", () => assert.deepEqual(seen, [true, false, "winner"]));
  });
});

describe("scsi: as administrators set it up", () => {
  const id = `naa.${wwidOf(0).slice(1)}`;
  const node: TestNode = { name: "c", disk: { driver: "scsi", id, settings: {} } };
  const leave = "dmsetup --noudevsync remove a b || :; iscsiadm -m node --logoutall=all";

  test("without multipath, one path works and two are refused", async () => {
    await shHere(`${leave}; ${initiatorScript({ name: "single", portals: PORTALS.slice(0, 1) })}`);
    const owner = await take(node);
    assert.equal(await owner.check(), null);
    await unregister(basename(owner.device));
    assert.equal((await owner.check())?.isLost, true);
    await shHere(initiatorScript({ name: "double", portals: PORTALS.slice(0, 1) }));
    await assert.rejects(take(node), /same id.*dm-multipath/);
  });

  test("with multipathd the disk is found by its id, and unmounted after all paths have failed", async () => {
    await shHere(`${leave}; ${initiatorScript({ name: "c", portals: PORTALS, hasMultipath: true })}`);
    const seen = (await discoverDisks()).map((disk) => `${disk.id} ${disk.drivers.join()} ${disk.initiators}`);
    assert.deepEqual(
      seen.filter((line) => /naa|scsi/.test(line)),
      [`${id} scsi,plain iqn.2026-01.lab.muster:c`],
    );
    const claimant = nextClaimant(node, { format: "force" });
    const { number, path } = await takeVolume(volumeOf(node, "ext4"), claimant, workOf(node));
    const { paths } = findDevice(id);
    const isQueueing = () => succeeds(`dmsetup table ${wwidOf(0)} | grep queue_if_no_path`);
    assert.ok(await isQueueing());

    const seenPaths = async () => (await discoverDisks()).flatMap((disk) => disk.paths ?? []);
    const active = paths.map((one) => ({ device: `/dev/${one}`, isUsable: true, state: "active" }));
    assert.equal(active.length, 2);
    assert.deepEqual(await seenPaths(), active);
    await shHere(`echo offline > /sys/block/${paths[0]}/device/state`);
    assert.deepEqual(await seenPaths(), [{ ...active[0], isUsable: false, state: "offline" }, active[1]]);

    for (const one of paths.slice(1)) await shHere(`echo offline > /sys/block/${one}/device/state`);
    const write = succeeds(`dd if=/dev/zero of=${path}/file count=1 conv=fsync`);
    await until("no path", async () => /no path/.test((await scsiDriver.check(node.disk, claimant))?.text ?? ""));
    assert.equal(await releaseVolume(node.disk, claimant, number, work.log), null);
    assert.equal(await write, false);

    for (const one of paths) await shHere(`echo running > /sys/block/${one}/device/state`);
    await until("a path", async () => (await scsiDriver.whyUnreachable(node.disk)) === null);
    await takeVolume(volumeOf(node, "ext4"), nextClaimant(node), workOf(node));
    assert.ok(await isQueueing());
  });

  test("with multipathd the mounted file system grows with its disk, and an unmounted one is left alone", async () => {
    const { mountPoint } = volumeOf(node, "ext4");
    const order = { disk: node.disk, mountPoint, fileSystem: "ext4" } as const;
    const [first, second] = [await shHere("blockdev --getsz /dev/ubdb"), await shHere("blockdev --getsz /dev/ubdc")];
    await shHere(`
      printf '0 ${first} linear /dev/ubdb 0\\n${first} ${second} linear /dev/ubdc 0\\n' | dmsetup reload ${BACKING}
      dmsetup --noudevsync resume ${BACKING}`);
    const before = statfsSync(mountPoint).blocks;
    assert.equal(await rescanDisk(id), (Number(first) + Number(second)) * 512);
    assert.match((await growFileSystem({ ...order, mountPoint: "/srv" })).problem ?? "", /not mounted/);
    assert.deepEqual(await growFileSystem(order), { problem: null, isUnchanged: false });
    assert.ok(statfsSync(mountPoint).blocks > before * 1.1);
  });
});
