import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { afterEach, before, test } from "node:test";
import type { MemberPlan } from "../../../src/core/index.ts";
import { findDevice } from "../../../src/drivers/storage/devices.ts";
import { discoverDisks } from "../../../src/drivers/storage/discovery.ts";
import { attach, findBacking, initialize, takeDown } from "../../../src/drivers/storage/disks/drbd/device.ts";
import { namesOf } from "../../../src/drivers/storage/disks/drbd/status.ts";
import { plainDriver } from "../../../src/drivers/storage/disks/plain.ts";
import { unblockVolume } from "../../../src/drivers/storage/file-system.ts";
import { frozenTogether, whileFrozen } from "../../../src/drivers/storage/freeze.ts";
import { numberOf } from "../../../src/drivers/storage/mounts.ts";
import { inspectDevice, labelDevice } from "../../../src/drivers/storage/pools/labels.ts";
import { lvmArguments } from "../../../src/drivers/storage/pools/lvm.ts";
import { labelOf } from "../../../src/model/pools/orders.ts";
import { volumeDeviceId } from "../../../src/model/pools/records.ts";
import type { MemberState } from "../../../src/model/pools/records.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import { POOL_TOOLS } from "../../../src/service/pools/controllers.ts";
import { PoolKeeper } from "../../../src/service/pools/keeper.ts";
import { WITHOUT_UDEV } from "../../support/lvm.ts";
import { nextClaimant, readWord, shHere, succeeds, until, work, writeWord } from "./support.ts";

/** The keeper of a pool's member on real LVM, without a cluster. */

const MIB = 1024 ** 2;
const MAP_SECTORS = (500 * MIB) / 512;
const VOLUME = "00c0ffee_0001";
const DISKS = ["/dev/ubdb", "/dev/ubdc", "/dev/ubdd"] as const;

/** Simulates the log for one member. */
class Member {
  plan: MemberPlan;
  /** null = it is gone. */
  report: MemberState | null | undefined;
  #keeper!: PoolKeeper;

  constructor(identity: Pick<MemberPlan["member"], "devices" | "volumeGroup">) {
    const member = { id: randomBytes(4).toString("hex"), node: "n1", isNew: true, ...identity } as const;
    this.plan = { member, volumes: [], erasures: [], dissolves: false };
    this.restartService();
  }

  static async on(...devices: readonly string[]): Promise<Member> {
    return new Member({ devices: await Promise.all(devices.map(labeled)) });
  }

  /** The device of its volume. */
  get path(): string {
    return findDevice(volumeDeviceId(this.plan.member.id, VOLUME)).path;
  }

  restartService(): void {
    const send = async (report: MemberState | undefined): Promise<void> => void (this.report = report ?? null);
    this.#keeper = new PoolKeeper({
      poolName: "main",
      tools: POOL_TOOLS,
      nowMs: monotonicMs,
      start: (_key, work) => Boolean(work(new AbortController().signal)),
      send,
      log: console.log,
    });
  }

  /** Runs the keeper until a new report is as wanted. */
  async until(what: string, isTrue: (report: MemberState) => boolean, change: Partial<MemberPlan> = {}): Promise<void> {
    this.plan = { ...this.plan, ...change };
    this.report = undefined;
    this.#keeper.refresh();
    await until(what, () => {
      if (this.report === null || (this.report !== undefined && isTrue(this.report))) return true;
      this.#keeper.follow(this.plan, undefined, monotonicMs());
      return false;
    }).catch(() => assert.fail(`not true: ${what}: ${JSON.stringify(this.report)}`));
    const { isNew: _, ...member } = this.plan.member;
    this.plan = { ...this.plan, member, volumes: this.plan.volumes.map((one) => ({ ...one, mayCreate: false })) };
  }

  create(sizeMib: number): Promise<void> {
    const volumes = [{ name: VOLUME, sizeBytes: sizeMib * MIB, mayCreate: true }];
    return this.until("the volume exists", (report) => report.volumes.length === 1, { volumes, erasures: [] });
  }

  works(): Promise<void> {
    return this.until("it works", ({ fault, problem }) => fault === null && problem === null);
  }

  dissolve(): Promise<void> {
    return this.until("it is gone", () => false, { volumes: [], dissolves: true });
  }
}

async function labeled(device: string): Promise<string> {
  const uuid = labelOf(randomBytes(13).toString("hex"));
  await labelDevice({ device: (await inspectDevice(device)).path, uuid, force: true });
  return uuid;
}

/** A device without an id, on top of a disk. It has an offset, so that LVM does not find its label on the disk too. */
function map(name: string, disk: string): Promise<string> {
  return shHere(
    `${WITHOUT_UDEV}; dmsetup create ${name} --table "0 ${MAP_SECTORS} linear ${disk} 2048"
    dmsetup info -c --noheadings -o blkdevname ${name}`,
  ).then((text) => `/dev/${text.trim()}`);
}

const removeMaps = () => shHere(`${WITHOUT_UDEV}; umount /mnt/test 2> /dev/null || :; dmsetup remove_all`);

before(() => shHere("modprobe -a dm-mod drbd; mkdir -p /mnt/test"));
afterEach(async () => {
  await removeMaps();
  await shHere(
    `rm -rf /dev/muster_* /dev/host /dev/guest
    for disk in ${DISKS.join(" ")}; do wipefs -qaf $disk
    dd if=/dev/zero of=$disk bs=1M count=4 status=none; done`,
  );
});

test("a member finds its devices by their labels after a reboot, and a new volume shows no old data", async () => {
  const member = await Member.on(await map("first", DISKS[0]));
  await member.create(100);
  await shHere(`yes secret | head -c 1M | dd of=${member.path} conv=fsync status=none`);
  const listed = await discoverDisks();
  assert.deepEqual(
    listed.filter(({ id }) => /^(pool:|LVM-)/.test(id)),
    [],
  );
  await removeMaps();
  await map("other", DISKS[1]);
  await map("renamed", DISKS[0]);
  member.restartService();
  await member.works();
  assert.equal(await readWord(member.path), "secret");
  const erasures = [{ prefix: "00c0ffee_" }];
  await member.until("it is erased", ({ volumes }) => volumes.length === 0, { volumes: [], erasures });
  await member.create(100);
  // This allocates a chunk that the first volume has had.
  await writeWord(member.path, "new");
  assert.equal(await shHere(`grep -c secret ${member.path} || :`), "0");
  await member.dissolve();
  assert.equal(await succeeds(`blkid -p ${DISKS[0]}`), false);
});

test("a device with data, in use, or of LVM is refused with what it holds", async () => {
  await shHere(
    `${WITHOUT_UDEV}; mkfs.ext4 -q ${DISKS[0]}; lvm vgcreate -q host ${DISKS[1]}; lvm lvcreate -qy -L 8M -n root host`,
  );
  assert.match((await inspectDevice(DISKS[0])).holds!, /^ext4 /);
  await assert.rejects(labelDevice({ device: DISKS[0], uuid: labelOf("0".repeat(26)), force: false }), /holds ext4/);
  await shHere(`mount ${DISKS[0]} /mnt/test`);
  await assert.rejects(labeled(DISKS[0]), /is in use, and holds ext4/);
  await assert.rejects(labeled(DISKS[1]), /a part of the volume group host. To use the free space .* host/);
  await assert.rejects(inspectDevice("/dev/host/root"), /is a logical volume/);
  await labeled(DISKS[2]);
  assert.equal((await inspectDevice(DISKS[2])).holds, null, "the label of an interrupted attempt is no data");
});

test("partitions, software RAID and encrypted devices work", async () => {
  await shHere(`${WITHOUT_UDEV}; echo ',200M' | sfdisk -q ${DISKS[0]}; echo ',200M\n,200M' | sfdisk -q ${DISKS[1]}
    modprobe -a raid1 dm-crypt
    mdadm --create /dev/md0 --run --quiet --level=1 --raid-devices=2 --assume-clean ${DISKS[1]}1 ${DISKS[1]}2
    head -c 64 /dev/urandom > /tmp/key
    cryptsetup open --type plain -c aes-xts-plain64 -s 512 -d /tmp/key ${DISKS[2]} vault`);
  assert.match((await inspectDevice(DISKS[0])).holds!, /partition table/);
  const member = await Member.on(`${DISKS[0]}1`, "/dev/md0", "/dev/mapper/vault");
  await member.create(700);
  assert.deepEqual(
    member.report!.devices.map(({ usedBytes }) => usedBytes > 0),
    [true, true, true],
  );
  await member.dissolve();
  await shHere(`mdadm --stop /dev/md0; wipefs -qa ${DISKS[1]}1 ${DISKS[1]}2; wipefs -qa ${DISKS[0]} ${DISKS[1]}`);
});

test("in an existing volume group it takes only what is promised, and leaves the other volumes alone", async () => {
  await shHere(`${WITHOUT_UDEV}; lvm vgcreate -q host ${DISKS[0]}; lvm lvcreate -qy -L 100M -n root host`);
  const member = new Member({ devices: [], volumeGroup: (await inspectDevice("host")).volumeGroup! });
  await member.create(100);
  assert.ok((await inspectDevice("host")).sizeBytes > 200 * MIB);
  await member.dissolve();
  assert.equal((await shHere("lvs --noheadings -o lv_name host")).trim(), "root");
});

test("a full thin pool fails writes at once, and works again with a further device", async () => {
  const member = await Member.on(DISKS[0]);
  await member.create(700);
  assert.equal(await succeeds(`timeout 25 dd if=/dev/zero of=${member.path} bs=1M oflag=direct || [ $? = 1 ]`), true);
  await member.until("it is full", ({ fault }) => fault === "full");
  const devices = [...member.plan.member.devices, await labeled(DISKS[1])];
  await member.until("it works", ({ fault }) => fault === null, { member: { ...member.plan.member, devices } });
  await shHere(`dd if=/dev/zero of=${member.path} bs=1M seek=600 count=10 oflag=direct status=none`);
});

test("a snapshot that is being read is deleted before it fills the thin pool", async () => {
  const member = await Member.on(DISKS[0]);
  await member.create(300);
  const name = `muster_${member.plan.member.id}_00c0ffee`;
  await shHere(`${WITHOUT_UDEV}; dd if=/dev/zero of=${member.path} bs=1M count=300 oflag=direct status=none
    mkfs.ext4 -q -E nodiscard ${member.path}
    lvm lvcreate -q --snapshot --permission r --name ${name}_snap_old /dev/muster_*/${name}_0001`);
  await member.until("it is listed", ({ volumes }) => volumes.length === 2);
  await shHere(`mount -o ro ${member.report!.volumes.find(({ path }) => path)!.path} /mnt/test
    (cd /mnt/test; setsid --fork sleep 600 > /dev/null 2>&1)
    dd if=/dev/zero of=${member.path} bs=1M count=130 oflag=direct status=none`);
  await member.until("it is gone", ({ volumes, fault }) => volumes.length === 1 && fault === null);
});

test("full metadata are extended", async () => {
  const member = await Member.on(DISKS[0]);
  await member.create(100);
  const pool = (await shHere("dmsetup ls --target thin-pool")).split("\t")[0];
  // Each empty thin device takes one block of the metadata.
  await shHere(`python3 - <<'END'
import subprocess
for first in range(100, 9000):
    message = ["dmsetup", "message", "${pool}", "0", f"create_thin {first}"]
    if subprocess.run(message, stderr=subprocess.DEVNULL).returncode: break
END`);
  assert.match(await shHere(`dmsetup status ${pool}`), / ro /);
  await member.works();
  assert.equal(await writeWord(member.path, "again"), true);
});

test("a thin pool whose device had errors is checked and activated again", async () => {
  await map("flaky", DISKS[0]);
  const member = await Member.on("/dev/mapper/flaky");
  await member.create(100);
  await writeWord(member.path, "kept");
  await shHere(`sync ${member.path}`);
  const load = (target: string) =>
    shHere(`${WITHOUT_UDEV}; dmsetup load flaky --table "0 ${MAP_SECTORS} ${target}"; dmsetup resume flaky`);
  await load("error");
  assert.equal(await succeeds(`dd if=/dev/zero of=${member.path} bs=1M seek=50 count=1 conv=fsync`), false);
  assert.match(await shHere("dmsetup status --target thin-pool; dmsetup status --target thin-pool"), /Fail|Error/);
  await member.until("it is missing", ({ fault }) => fault === "missing");
  await load(`linear ${DISKS[0]} 2048`);
  await member.works();
  assert.equal(await readWord(member.path), "kept");
  await shHere(`dd if=/dev/zero of=${member.path} bs=1M seek=60 count=1 conv=fsync status=none`);
});

test("a move to another device continues after a reboot", async () => {
  const member = await Member.on(DISKS[0]);
  await member.create(200);
  await writeWord(member.path, "moved");
  const [old] = member.plan.member.devices;
  const devices = [old!, await labeled(DISKS[1])];
  await member.until(
    "it has both",
    (report) => report.devices.every(({ path }) => path !== null) && report.devices.length === 2,
    { member: { ...member.plan.member, devices } },
  );
  await shHere(
    `${WITHOUT_UDEV}
    timeout -s KILL 2 pvmove --interval 60 --config activation/verify_udev_operations=1 ${DISKS[0]} || :`,
  );
  await removeMaps();
  member.restartService();
  const leaving = { member: { ...member.plan.member, leavingDevices: [old!] } };
  await member.until("it has left", (report) => report.devices.length === 1, leaving);
  assert.equal(await readWord(member.path), "moved");
});

test("the host's LVM does not see a volume group inside a guest's image on a disk", async () => {
  const member = await Member.on(DISKS[0]);
  await member.create(100);
  await shHere(`${WITHOUT_UDEV}; mkfs.ext4 -q ${member.path}; mount ${member.path} /mnt/test
    lvm vgcreate -q guest ${DISKS[1]}; lvm lvcreate -qy -an -Zn -L 8M -n root guest
    dd if=${DISKS[1]} of=/mnt/test/image bs=1M count=16 conv=fsync status=none
    wipefs -qa ${DISKS[1]}; umount /mnt/test`);
  assert.doesNotMatch(await shHere(`${WITHOUT_UDEV}; lvm vgchange -ay; lvm vgs; dmsetup ls`), /guest/);
});

test("a disk and a copy without a serial number are found by their content", async () => {
  const [first, second] = [await map("first", DISKS[0]), await map("second", DISKS[1])];
  const disk = { driver: "plain", id: first, settings: {}, uuid: "20000000-0000-4000-8000-000000000000" } as const;
  await shHere(`mkfs.ext4 -q -U ${disk.uuid} ${first}`);
  const names = namesOf({ driver: "drbd", id: "drbd:00c0ffee", settings: { port: "7800" } });
  const fresh = { copy: "", force: true, version: 0 };
  await initialize(names, await findBacking(names, second, "00c0ffee"), "00c0ffee", { fresh, mayErase: true });
  await removeMaps();
  assert.deepEqual([await map("second", DISKS[1]), await map("first", DISKS[0])], [first, second]);
  assert.equal((await plainDriver.acquire(disk, nextClaimant({ name: "n1", disk }), work)).device, second);
  assert.equal(await plainDriver.deviceOf(disk), second);
  const backing = await findBacking(names, second, "00c0ffee");
  assert.equal(backing.data, first);
  await attach(names, backing, "00c0ffee", null);
  await takeDown(names);
  const replacement = await map("third", DISKS[2]);
  assert.equal((await findBacking(names, replacement, "00c0ffee", true)).data, replacement);
});

const isFrozen = async (): Promise<boolean> =>
  !(await succeeds("fsfreeze --freeze /mnt/test && fsfreeze --unfreeze /mnt/test"));

test("a file system thaws if the service is killed during a snapshot that hangs, or the script stops", async () => {
  await shHere(`mkfs.ext4 -q ${DISKS[0]}; mount ${DISKS[0]} /mnt/test`);
  const mount = { mountPoint: "/mnt/test", number: numberOf(DISKS[0]) };
  const hanging = ["sh", "-c", "echo $PPID > /tmp/script; until [ -e /tmp/release ]; do sleep 0.1; done"];
  const started = async (): Promise<void> => {
    await until("the snapshot has begun", () => existsSync("/tmp/script"));
    assert.equal(await isFrozen(), true);
  };
  const service = spawn(
    process.execPath,
    [
      "--input-type=module",
      "-e",
      `import { whileFrozen } from ${JSON.stringify(process.env["FREEZE_MODULE"])};
    await whileFrozen("disk", ${JSON.stringify(mount)}, ${JSON.stringify(hanging)})`,
    ],
    { stdio: "ignore" },
  );
  await started();
  service.kill("SIGKILL");
  await shHere("touch /mnt/test/written; touch /tmp/release; sleep 1; rm /tmp/script /tmp/release");

  const late = whileFrozen("disk", mount, hanging);
  await started();
  await shHere("kill -STOP $(cat /tmp/script)");
  const disk = { driver: "plain", id: "disk", settings: {} } as const;
  await unblockVolume(disk, nextClaimant({ name: "n1", disk }), console.log);
  assert.equal(await isFrozen(), false);
  await shHere("touch /tmp/release; kill -CONT $(cat /tmp/script)");
  assert.equal((await late).isLate, true);
});

test("two volumes of one thin pool get their snapshots while they are frozen together", async () => {
  const names = ["a", "b"];
  const disk = DISKS[1];
  const lvm = (...args: string[]): string[] => ["lvm", ...lvmArguments(args, [disk])];
  await shHere(`${WITHOUT_UDEV}; lvm vgcreate host ${disk}; lvm lvcreate -L 200M -T host/thin
    for name in ${names.join(" ")}; do
      lvm lvcreate -V 32M -T host/thin -n $name
      # In the place of DRBD, which keeps LVM from freezing the file system itself.
      dmsetup create $name --table "0 65536 linear /dev/host/$name 0"; dmsetup mknodes $name
      mkfs.ext4 -q /dev/mapper/$name; mkdir -p /mnt/$name; mount /dev/mapper/$name /mnt/$name
    done`);
  const { results, isJoint } = await frozenTogether(
    names.map((name) => async (freeze) => {
      const mount = { mountPoint: `/mnt/${name}`, number: (await shHere(`mountpoint -d /mnt/${name}`)).trim() };
      return freeze(name, mount, lvm("lvcreate", "--snapshot", `--name=of-${name}`, `host/${name}`));
    }),
  ).finally(() => shHere("touch /mnt/a/thawed /mnt/b/thawed; umount /mnt/a /mnt/b"));
  for (const one of results) {
    if (one.status === "rejected") throw one.reason;
    assert.equal(one.value.code, 0, one.value.errors);
  }
  assert.equal(isJoint, true);
  assert.match(await shHere(`${WITHOUT_UDEV}; lvm lvs host`), /of-a[^]*of-b/);
});
