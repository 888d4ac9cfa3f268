import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { mapTextsOf } from "../../../src/model/commands/secrets.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { ISCSI_TARGET_SERVER, readIscsiSettings, writeOutcome } from "../../../src/model/storage/iscsi.ts";
import { privateValuesOf } from "../../../src/monitor/resource-type.ts";
import { iscsiTargetServer } from "../../../src/resources/iscsi-target/index.ts";
import { readAptplFile, readListings } from "../../../src/resources/iscsi-target/reservation-formats.ts";
import { checkCommand } from "../../../src/service/admission/command-check.ts";
import { Driver } from "./driver.ts";

const [A, B] = ["iqn.2026-01.com.example:a", "iqn.2026-01.com.example:b"];
const group = "san";
const db = { group, target: "db" };

function cluster(): Driver {
  const driver = Driver.started(3, true);
  for (const name of [group, "other"]) {
    driver.do({ verb: "group.create", name });
    driver.do({ verb: "resource.create", name: `${name} server`, group: name, type: ISCSI_TARGET_SERVER });
  }
  driver.do({ verb: "iscsi.target-add", ...db, initiators: [A.toUpperCase(), A], chapUser: "" });
  driver.do({ verb: "iscsi.disk-add", ...db, disk: "data", size: "1G" });
  return driver;
}

const serverOf = ({ state }: Driver) => state.tables.resources.get(state.resourceIdNamed("san server")!)!;
const valuesOf = (driver: Driver): PropertyBag => serverOf(driver).privateProperties;
const targetOf = (driver: Driver) => core.describeIscsiTargets(driver.state)[0]!;

test("disks get the lowest free LUN and a WWID of their own, which they keep when they grow", () => {
  const driver = cluster();
  const { iqn, initiators, disks } = targetOf(driver);
  assert.match(iqn, /^iqn\.2003-01\.org\.linux-iscsi\.[\w-]+:san\.db$/);
  assert.deepEqual(initiators, [A]);
  driver.do({ verb: "iscsi.disk-add", ...db, disk: "far", size: "1M", lun: 2, thin: true });
  driver.do({ verb: "iscsi.disk-add", ...db, disk: "near", size: "1M" });
  driver.do({ verb: "iscsi.disk-grow", group, disk: "data", size: "2G" });
  const now = targetOf(driver).disks;
  const lines = now.map(({ name, lun, isThin }) => `${name} ${lun} ${isThin}`);
  assert.deepEqual(lines, ["data 0 false", "far 2 true", "near 1 false"]);
  assert.deepEqual(now[0], { ...disks[0], sizeBytes: 2 * 1024 ** 3 });
  assert.equal(new Set(now.map(({ wwid }) => wwid)).size, 3);
  for (const { name: disk } of now) driver.do({ verb: "iscsi.disk-remove", group, disk });
  driver.do({ verb: "iscsi.target-remove", ...db });
  assert.deepEqual(valuesOf(driver), {});
});

test("CHAP stays when initiators change, and its secrets go with it", () => {
  const driver = cluster();
  const chap = { chapUser: "host", chapSecret: "sealed:one", mutualUser: "san", mutualSecret: "sealed:two" };
  driver.do({ verb: "iscsi.target-set", ...db, ...chap });
  driver.do({ verb: "iscsi.target-set", ...db, addInitiators: [B], removeInitiators: [A] });
  assert.deepEqual(targetOf(driver).initiators, [B]);
  assert.deepEqual(valuesOf(driver)["ChapSecrets"], ["db=sealed:one", "db.mutual=sealed:two"]);
  assert.doesNotMatch(JSON.stringify([targetOf(driver), core.describeResources(driver.state)]), /sealed/);
  driver.do({ verb: "iscsi.target-set", ...db, chapUser: "" });
  assert.equal(valuesOf(driver)["ChapSecrets"], undefined);
  assert.equal(targetOf(driver).mutualUser, null);
});

test("secrets are checked before they are encrypted, and are encrypted as a whole", () => {
  const { state } = cluster();
  const check = (more: object) => () =>
    checkCommand(state, { verb: "iscsi.target-set", ...db, ...more }, { isGated: true });
  for (const chapSecret of ["short", "NULL-means-none", "with a space in it"])
    assert.throws(
      check({ chapSecret }),
      ({ message }: Error) => message.startsWith("chapSecret") && !message.includes(chapSecret),
    );
  assert.throws(check({ chapSecret: "the-same-secret", mutualSecret: "the-same-secret" }), /must differ/);
  const command: Command = { verb: "iscsi.target-set", ...db, chapSecret: "https://a/b", mutualSecret: "c" };
  assert.deepEqual(
    mapTextsOf(command, [], () => "x"),
    { ...command, chapSecret: "x", mutualSecret: "x" },
  );
});

test("a wrong command names its field and changes nothing", () => {
  const driver = cluster();
  driver.do({ verb: "group.create", name: "web" });
  const before = driver.configuration();
  const disk = { verb: "iscsi.disk-add", ...db, disk: "new", size: "1G" } as const;
  const many = Array.from({ length: 32 }, (_, at) => `${B}${at}`);
  const cases: readonly (readonly [Command, RegExp])[] = [
    [{ verb: "iscsi.target-add", group: "web", target: "x", chapUser: "" }, /--template iscsi-target/],
    [{ verb: "iscsi.target-add", ...db, chapUser: "" }, /target: the name 'db' is already in use/],
    [
      { verb: "iscsi.target-add", group: "other", target: "x", iqn: targetOf(driver).iqn, chapUser: "" },
      /iqn: .* already in use/,
    ],
    [
      { verb: "iscsi.target-add", group, target: "x", initiators: ["../a"], chapUser: "" },
      /initiators: '..\/a' is not valid/,
    ],
    [{ verb: "iscsi.target-set", ...db, addInitiators: many }, /initiators: at most 32/],
    [{ verb: "iscsi.target-set", ...db, removeInitiators: [B] }, /not an initiator/],
    [{ verb: "iscsi.target-set", ...db, addInitiators: [A], removeInitiators: [A] }, /added and removed at once/],
    [{ verb: "iscsi.target-set", ...db, chapUser: "host" }, /chapSecret: a CHAP user needs a secret/],
    [{ verb: "iscsi.target-set", ...db, chapSecret: "sealed:x" }, /chapUser: a secret needs a user/],
    [{ verb: "iscsi.target-set", ...db, mutualUser: "san", mutualSecret: "sealed:x" }, /needs a CHAP user/],
    [{ verb: "iscsi.target-remove", ...db }, /muster iscsi disk remove data/],
    [{ ...disk, disk: "../data" }, /disk: '..\/data' is not valid/],
    [{ ...disk, size: "1000" }, /size: .* whole megabytes/],
    [{ ...disk, lun: 0 }, /lun: target 'db' has a LUN 0/],
    [{ verb: "iscsi.disk-grow", group, disk: "data", size: "1M" }, /cannot shrink/],
  ];
  for (const [command, message] of cases) assert.match(driver.command(command).outcome?.error?.message ?? "", message);
  driver.refused({ ...disk, target: "none" }, "MUSTER_ISCSI_NOT_FOUND");
  assert.equal(driver.configuration(), before);
});

test("entries that are written by hand are checked too", () => {
  const values = valuesOf(cluster());
  const [target = "", disk = ""] = [values["Targets"], values["VirtualDisks"]].map(String);
  const refused = (more: PropertyBag, message: RegExp): void =>
    assert.throws(() => privateValuesOf(iscsiTargetServer, { ...values, ...more }, { isGated: true }), message);
  refused({ Targets: [] }, /'data' is in the target 'db', which does not exist/);
  refused({ Targets: [`${target} chap=host`] }, /needs a secret/);
  refused({ Targets: [`${target} chap=host`], ChapSecrets: ["db=short"] }, /12 to 255/);
  refused({ ChapSecrets: ["bd=a-secret-for-a-typo"] }, /ChapSecrets: each begins with the name of a target/);
  refused({ VirtualDisks: [disk, disk.replace("data", "twin").replace("lun=0", "lun=1")] }, /WWID .* twice/);
});

test("the secret of the target differs from that of the initiators, also if it is set later", () => {
  const driver = cluster();
  driver.do({ verb: "iscsi.target-set", ...db, chapUser: "host", chapSecret: "sealed:one" });
  const { outcome } = driver.command({
    verb: "iscsi.target-set",
    ...db,
    mutualUser: "san",
    mutualSecret: "sealed:one",
  });
  assert.match(outcome?.error?.message ?? "", /mutualSecret: it must differ/);
});

test("another role cannot have a copy of a target or a disk", () => {
  const driver = cluster();
  const values = valuesOf(driver);
  const set = (resource: string, privateProperties: PropertyBag) => () =>
    checkCommand(driver.state, { verb: "resource.set", resource, privateProperties }, { isGated: true });
  set("san server", values)();
  assert.throws(set("other server", values), /role 'san' has a target with the IQN/);
  assert.throws(set("other server", { ...values, Targets: [`db iqn=${B}`] }), /'data' has the serial number/);
});

test("the audit log names the role and the target, and no secret", () => {
  const command: Command = { verb: "iscsi.target-set", ...db, chapUser: "host", chapSecret: "a-long-secret" };
  assert.equal(core.auditedAs(cluster().state, command).what, "iscsi.target-set group=san target=db");
});

test("a change is Pending until the server confirms it, and a problem shows at its disk", () => {
  const driver = cluster();
  const states = (): string[] => [targetOf(driver), ...targetOf(driver).disks].map(({ state }) => state);
  const confirm = (problem?: string): void => {
    const settings = readIscsiSettings(valuesOf(driver));
    const problems = new Map(problem === undefined ? [] : [[settings.disks.at(-1)!, problem]]);
    driver.do({
      verb: "core.record",
      memos: [[serverOf(driver).id, writeOutcome(valuesOf(driver), settings, problems)]],
    });
  };
  assert.deepEqual(states(), ["Offline", "Offline"]);
  driver.do({ verb: "group.online", group });
  driver.do({ verb: "iscsi.target-set", ...db, chapUser: "host", chapSecret: "sealed:one" });
  confirm();
  assert.deepEqual(states(), ["Online", "Online"]);
  driver.do({ verb: "iscsi.target-set", ...db, chapSecret: "sealed:two" });
  assert.deepEqual(states(), ["Pending", "Pending"]);
  driver.do({ verb: "iscsi.disk-add", ...db, disk: "huge", size: "9T" });
  confirm("no space".repeat(50));
  assert.deepEqual(states(), ["Online", "Online", "Failed"]);
  assert.match(targetOf(driver).disks[1]!.problem!, /^no space/);
});

test("reservations that the kernel shows only in part are not taken for all of them", () => {
  const line = `iSCSI Node: ${A},i,0x00023d000001 Key: 0xffffffffffffffff PRgen: 0x00000000\n`;
  const [holder, type] = [
    `SPC-3 Reservation: iSCSI Initiator: ${A},i,0x00023d000001`,
    "SPC-3 Reservation Type: Exclusive Access",
  ];
  const held = { initiator: A, session: "00023d000001", key: "18446744073709551615", holds: 3 };
  assert.deepEqual(readListings(line, holder, type), [held]);
  assert.equal(readListings(line.repeat(42), holder, type), null);
  assert.equal(readListings(line, holder.replace(A, B), type), null);
  assert.equal(readAptplFile(`PR_REG_START: 0\ninitiator_node=${A}\n`), null);
});

test("a registration whose ISID is not a number is not restored, and the others are", () => {
  const record = (session: string): string =>
    `PR_REG_START: 0\ninitiator_node=${A}\ninitiator_sid=${session}\nsa_res_key=7\nres_holder=0\nPR_REG_END: 0\n`;
  assert.deepEqual(readAptplFile(record("1,other=2") + record("00023d000001")), [
    { initiator: A, session: "00023d000001", key: "7", holds: null },
  ]);
});
