import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { afterEach, before, test } from "node:test";
import { qemuArguments } from "../../../src/drivers/qemu/arguments.ts";
import type { Launch } from "../../../src/drivers/qemu/arguments.ts";
import { loginCommands, wwidOf } from "../../../src/model/storage/iscsi.ts";
import { initiatorOf, vmSpecOf } from "../../../src/model/vms/spec.ts";
import { loggedInInitiators, ROOT, STORES, whyNoTarget } from "../../../src/resources/iscsi-target/configfs.ts";
import { checkSafety } from "../../support/safety.ts";
import { connect, deviceOf, diskOf, findDevice, iqnOf, logIn, logOut, MIB, persist } from "./iscsi-target-rig.ts";
import { reservationsOf, Role, startInitiators, targetOf } from "./iscsi-target-rig.ts";
import { readWord, shHere, until, writeWord } from "./support.ts";

const san = new Role("san", "/dev/ubdb", "127.0.0.21");
const other = new Role("other", "/dev/ubdc", "::1");
const onXfs = new Role("xfs", "/dev/ubdd", "127.0.0.23");
const [db, data] = [targetOf("db"), diskOf("data", "db")];
const ONE = { targets: [db], disks: [data] };
const HELD_BY_A = "0xa 0xb, held by 0xa: Write Exclusive";

const wwidOn = (device: string): string => readFileSync(`/sys/block/${device.slice(5)}/device/wwid`, "utf8").trim();
const sizeOf = async (device: string): Promise<number> => Number(await shHere(`blockdev --getsize64 ${device}`));

/** a and b register, and a reserves. */
async function reserve(aptpl: "--param-aptpl" | "", type = 1): Promise<readonly [string, string]> {
  const [a, b] = [await connect("a", san, "db"), await connect("b", san, "db")];
  await persist(a, `--out --register --param-sark=a ${aptpl}`);
  await persist(b, `--out --register --param-sark=b ${aptpl}`);
  await persist(a, `--out --reserve --param-rk=a --prout-type=${type}`);
  return [a, b];
}

async function checkRefused(device: string): Promise<void> {
  await persist(device, "--read-keys");
  const isWritten = await writeWord(device, "intruder");
  checkSafety("two owners", () => assert.equal(isWritten, false));
}

before(startInitiators);

afterEach(async () => {
  await logOut();
  await Promise.all([san.stop(), other.stop(), onXfs.stop()]);
  const targets = existsSync(STORES) ? [...readdirSync(`${ROOT}/iscsi`), ...readdirSync(STORES)] : [];
  const links = existsSync("/var/target/pr") ? readdirSync("/var/target/pr") : [];
  assert.deepEqual([...targets.filter((name) => /^(iqn|muster)/.test(name)), ...links], []);
});

test("a kernel without the modules is named as the reason", async () => {
  await shHere("mkdir -p /usr/local/sbin; ln -s /bin/false /usr/local/sbin/modprobe");
  const reason = await whyNoTarget().finally(() => shHere("rm /usr/local/sbin/modprobe"));
  assert.match(reason ?? "", /kernel has no module target_core_mod/);
  assert.equal(await whyNoTarget(), null);
});

test("identity, data and the last preemption survive a crash", async () => {
  await san.create(ONE);
  const [a, b] = await reserve("--param-aptpl");
  assert.equal(wwidOn(a), `naa.${wwidOf(data.serial).slice(1)}`);
  await san.stopChecks();
  assert.ok(await writeWord(a, "kept"));
  // Nothing but the kernel's own write makes this one durable.
  await persist(b, "--out --preempt-abort --param-rk=b --param-sark=a --prout-type=5");
  await san.crash();
  await san.start();
  assert.equal(await reservationsOf(b), "0xb, held by 0xb: Write Exclusive, registrants only");
  await checkRefused(a);
  const word = await readWord(b);
  checkSafety("lost write", () => assert.equal(word, "kept"));
  assert.match(await shHere(`sg_vpd --page=di ${b}`), new RegExp(wwidOf(data.serial).slice(1)));
  assert.ok(await writeWord(b, "second"));
});

test("on XFS too, writes and registrations are durable when they are acknowledged", async () => {
  await onXfs.create(ONE, "modprobe xfs; mkfs.xfs -qf");
  const a = await connect("a", onXfs, "db");
  assert.equal(await shHere(`cat /sys/block/${a.slice(5)}/queue/write_cache`), "write through");
  await onXfs.stopChecks();
  assert.ok(await writeWord(a, "kept"));
  await persist(a, "--out --register --param-sark=a --param-aptpl");
  await onXfs.crash();
  await onXfs.start();
  assert.equal(await reservationsOf(a), "0xa");
  const word = await readWord(a);
  checkSafety("lost write", () => assert.equal(word, "kept"));
});

test("reservations without APTPL survive a stop, and a kill once they have been copied", async () => {
  await san.create(ONE);
  await san.stopChecks();
  const [a, b] = await reserve("");
  await san.stop();
  await san.start();
  assert.equal(await reservationsOf(a), HELD_BY_A);
  await checkRefused(b);
  await persist(a, "--out --register --param-rk=a --param-sark=c");
  const copy = `${san.path}/iscsi/reservations/${data.serial}.json`;
  await until("the new key is copied", () => readFileSync(copy, "utf8").includes('"key":"12"'));
  await san.kill();
  await san.start();
  assert.equal(await reservationsOf(a), "0xb 0xc, held by 0xc: Write Exclusive");
  assert.ok(await writeWord(a, "holder"));
  await persist(a, "--out --clear --param-rk=c");
  await san.stop();
  await san.start();
  assert.equal(await reservationsOf(a), "");
});

test("a reservation of type 8 is restored from the kernel's file, and from the copy if that is empty", async () => {
  await san.create(ONE);
  await san.stopChecks();
  const [a] = await reserve("--param-aptpl", 8);
  const held = await reservationsOf(a);
  assert.match(held, /^0xa 0xb, .*Exclusive Access, all registrants/);
  await san.kill();
  await san.start();
  assert.equal(await reservationsOf(a), held);
  await san.stop();
  await shHere(`mount /dev/ubdb ${san.path}; : > ${san.path}/iscsi/reservations/${data.serial}.aptpl`);
  await san.start();
  assert.equal(await reservationsOf(a), held);
});

test("only listed initiators log in, and a removed one loses its session and reservation for good", async () => {
  await san.create(ONE);
  const discover = (name: string) =>
    shHere(`iscsiadm -m discovery -t st -p ${san.address} -I ${name} -o nonpersistent || :`);
  assert.equal(await logIn("c", san, "db"), false);
  assert.equal(await discover("c"), "");
  assert.equal(await discover("a"), `${san.address}:3260,1 ${db.iqn}`);
  const [, b] = await reserve("--param-aptpl");
  await san.change({ targets: [{ ...db, initiators: ["b", "c"].map(iqnOf) }] });
  assert.ok(await writeWord(await connect("c", san, "db"), "new"));
  assert.doesNotMatch(await shHere(`cat ${ROOT}/iscsi/${db.iqn}/tpgt_1/acls/*/info`), /muster:a\b/);
  await san.change({ targets: [db] });
  await san.stop();
  await san.start();
  assert.equal(await reservationsOf(b), "0xb");
});

test("a restore learns which initiators are logged in", async () => {
  assert.deepEqual(await loggedInInitiators(db.iqn), []);
  await san.create(ONE);
  assert.deepEqual(await loggedInInitiators(db.iqn), []);
  await connect("b", san, "db");
  assert.deepEqual(await loggedInInitiators(db.iqn), [iqnOf("b")]);
  await logOut();
  await until("the session is closed", async () => (await loggedInInitiators(db.iqn)).length === 0);
});

test("CHAP refuses a missing or wrong secret in both directions, and changes while the server runs", async () => {
  const target = { ...db, chapUser: "host", mutualUser: "san" };
  const secrets = new Map(Object.entries({ db: "initiators-secret", "db.mutual": "targets-secret" }));
  await san.create({ ...ONE, targets: [target], secrets });
  const good = { authmethod: "CHAP", username: "host", password: "initiators-secret" };
  const mutual = { ...good, username_in: "san", password_in: "targets-secret" };
  assert.equal(await logIn("a", san, "db"), false);
  assert.equal(await logIn("a", san, "db", { ...mutual, password: "some-other-secret" }), false);
  assert.equal(await logIn("a", san, "db", { ...mutual, password_in: "some-other-secret" }), false);
  assert.equal(await logIn("a", san, "db", mutual), true);
  await san.change({ targets: [{ ...db, chapUser: "host" }], secrets: new Map([["db", "the-next-secret"]]) });
  assert.ok(await writeWord(await deviceOf("a", "db"), "still"));
  assert.equal(await logIn("b", san, "db", good), false);
  assert.equal(await logIn("b", san, "db", { ...good, password: "the-next-secret" }), true);
  await logOut();
  await san.change({ targets: [db], secrets: new Map() });
  assert.equal(await logIn("b", san, "db"), true);
});

test("the printed commands and QEMU log in with CHAP on the first try", async () => {
  const [Uuid, secret] = ["11111111-2222-4333-8444-555555555555", "a-Generated_0123"];
  const target = { ...db, initiators: [iqnOf("default"), initiatorOf(Uuid)], chapUser: "db" };
  await san.create({ ...ONE, targets: [target], secrets: new Map([["db", secret]]) });
  // The records of earlier tests, for other initiators.
  await shHere("iscsiadm -m node -o delete || :");
  for (const command of loginCommands(db.iqn, `${san.address}:3260`, "db", secret)) await shHere(command);
  assert.ok(await writeWord(await deviceOf("default", "db"), "printed"));

  const Disks = [`shared source=iscsi://${san.address}:3260/${db.iqn}/0 slot=29`];
  const spec = vmSpecOf({ Uuid, MachineType: "pc-q35-7.2", Disks });
  const openDisk = (chap: Launch["chap"]): Promise<string> => {
    const launch = { name: "a", version: "7.2.0", user: {}, incoming: null, bootOrder: ["shared"], chap };
    const all = qemuArguments(spec, launch as unknown as Launch);
    const own = all.flatMap((value, at) => (/"secret"|"iscsi"/.test(value) ? `${all[at - 1]} '${value}'` : []));
    return shHere(`echo quit | qemu-system-x86_64 -machine none -display none -monitor stdio ${own.join(" ")}`);
  };
  writeFileSync("/tmp/chap", secret);
  await assert.rejects(openDisk(undefined), /Failed to log in/);
  await openDisk(new Map([["shared", { user: "db", file: "/tmp/chap" }]]));
});

test("disks are added, grown and removed in a session, and one that does not fit affects no other", async () => {
  await san.create(ONE);
  const a = await connect("a", san, "db");
  assert.ok(await writeWord(a, "kept"));
  const [grown, thin] = [
    { ...data, sizeBytes: 8 * MIB },
    diskOf("thin", "db", { lun: 3, sizeBytes: 512 * MIB, isThin: true }),
  ];
  const huge = diskOf("huge", "db", { lun: 1, sizeBytes: 512 * MIB });
  assert.deepEqual(await san.change({ disks: [grown, huge, thin] }), ["Online", "Online", "Failed", "Online"]);
  assert.match(san.trouble ?? "", /^virtual disk 'huge': the role's disk has only \d+M free/);
  assert.equal(existsSync(`${san.path}/iscsi/huge.img`), false);
  assert.ok(statSync(`${san.path}/iscsi/data.img`).blocks * 512 >= 8 * MIB);
  await shHere("iscsiadm -m session --rescan");
  assert.equal(await sizeOf(await deviceOf("a", "db", 3)), 512 * MIB);
  assert.equal(findDevice("a", "db", 1), null);
  assert.equal(await sizeOf(a), 8 * MIB);
  await shHere(`dd if=/dev/zero of=${a} bs=1M seek=7 count=1 oflag=direct status=none`);
  const removed = await deviceOf("a", "db", 3);
  assert.deepEqual(await san.change({ disks: [grown] }), ["Online", "Online"]);
  assert.equal(san.trouble, null);
  assert.equal(await writeWord(removed, "gone"), false);
  assert.ok(existsSync(`${san.path}/iscsi/thin.img`));
  assert.deepEqual(await san.change({ disks: [data] }), ["Online", "Failed"]);
  assert.match(san.trouble ?? "", /cannot shrink/);
  // A disk that cannot grow is still served after a move.
  san.set({ disks: [{ ...data, sizeBytes: 512 * MIB }] });
  await san.stop();
  await san.start();
  assert.equal(await readWord(a), "kept");
});

test("a missing file is reported, and not replaced by an empty disk", async () => {
  await san.create(ONE);
  await san.stop();
  await shHere(`mount /dev/ubdb ${san.path}; rm ${san.path}/iscsi/data.img`);
  await san.start();
  assert.match(san.trouble ?? "", /data.img is missing/);
  assert.equal(existsSync(`${san.path}/iscsi/data.img`), false);
});

test("two roles share a node, and one cannot take or remove the target of the other", async () => {
  await san.create(ONE);
  const logs = { targets: [targetOf("logs")], disks: [diskOf("data", "logs")] };
  await other.create(logs);
  const [[a, b], own] = [await reserve("--param-aptpl"), await connect("a", other, "logs")];
  await persist(own, "--out --register --param-sark=f --param-aptpl");
  assert.notEqual(wwidOn(own), wwidOn(a));
  assert.deepEqual(await other.change({ targets: [...logs.targets, db] }), ["Online", "Failed", "Online"]);
  assert.match(other.trouble ?? "", /has a target .* already/);
  other.set(logs);
  await other.kill();
  assert.ok(await writeWord(a, "undisturbed"));
  await other.start();
  assert.equal(await reservationsOf(own), "0xf");
  assert.equal(await reservationsOf(b), HELD_BY_A);
});

test("it fails when its port is taken, or when another program disables its target", async () => {
  const listener = createServer().listen(3260, "0.0.0.0");
  await assert.rejects(san.create(ONE), /cannot listen on 127.0.0.21:3260/).finally(() => listener.close());
  await san.stop();
  await san.start();
  await shHere(`echo 0 > ${ROOT}/iscsi/${db.iqn}/tpgt_1/enable`);
  await until("it has failed", () => san.failure !== null);
  assert.match(san.failure!, /another program has changed the target/);
});
