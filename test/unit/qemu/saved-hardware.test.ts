import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { vmSpecOf } from "../../../src/model/vms/spec.ts";
import type { VmSpec } from "../../../src/model/vms/spec.ts";
import { generationOf, memoOf, savedHardware } from "../../../src/resources/vms/saved-hardware.ts";
import { vmUser } from "../../../src/resources/vms/vm-user.ts";

const VALUES = {
  Uuid: "11111111-2222-4333-8444-555555555555",
  MachineType: "pc-q35-7.2",
  StateDirectory: "/srv/web",
  Disks: ["disk0 source=/srv/web/disk0.qcow2 format=qcow2 slot=8"],
  Networks: ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=9"],
};
const specWith = (values: PropertyBag = {}): VmSpec => vmSpecOf({ ...VALUES, ...values });
const CHANGES: readonly PropertyBag[] = [
  { Disks: ["disk0 source=/srv/other format=qcow2 slot=8"] },
  { Disks: ["disk0 source=/srv/web/disk0.qcow2 format=raw slot=8"] },
  { Networks: ["net0 bridge=br1 mac=52:54:00:00:00:01 slot=9"] },
  { Kernel: "/srv/other" },
  { Memory: 2_048 },
  { Processors: 2 },
];

test("saved hardware that the machine has never run with is refused", () => {
  for (const change of CHANGES)
    for (const memo of [memoOf(7, specWith()), "7", null])
      assert.throws(() => savedHardware(specWith(change), specWith(), memo), new RegExp(Object.keys(change)[0]!));
});

test("the hardware that it ran with is restored, although the configuration has changed since", () => {
  for (const saved of CHANGES.map(specWith))
    assert.deepEqual(savedHardware(JSON.parse(JSON.stringify(saved)), specWith(), memoOf(7, saved)), saved);
});

test("a state that release 0.4.0 saved is restored, also after hardware was added", () => {
  const grown = specWith({ Memory: 2_048, Disks: [...VALUES.Disks, "disk1 source=/srv/web/more slot=10"] });
  assert.deepEqual(savedHardware(specWith(), grown, "7"), specWith());
});

test("every field of the saved hardware is validated", () => {
  const edits = [{ cpuModel: "qemu64,vendor=x" }, { machineType: "pc,usb=on" }, { disks: 5 }];
  for (const claimed of [null, "text", {}, ...edits.map((edit) => ({ ...specWith(), ...edit }))])
    assert.throws(() => savedHardware(claimed, specWith(), null), /is damaged/);
  const elsewhere = { ...specWith(), stateDirectory: "/etc" };
  assert.equal(savedHardware(elsewhere, specWith(), null).stateDirectory, VALUES.StateDirectory);
  assert.throws(() => savedHardware(specWith({ Uuid: VALUES.Uuid.replace(/5$/, "6") }), specWith(), null), /another/);
});

test("this release and release 0.4.0 read the same generation in each other's memos", () => {
  for (const generation of [1, 4_294_967_297, Number.MAX_SAFE_INTEGER]) {
    const memo = memoOf(generation, specWith());
    assert.deepEqual([Number(memo), generationOf(memo), generationOf(`${generation}`)], Array(3).fill(generation));
  }
});

test("a machine keeps its user id, and never gets that of another", async (t) => {
  const [claims, taken] = [0, 1].map(() => mkdtempSync(join(tmpdir(), "muster-users-"))) as [string, string];
  t.after(() => [claims, taken].forEach((directory) => rmSync(directory, { recursive: true })));
  const user = await vmUser(VALUES.Uuid, claims);
  assert.deepEqual([await vmUser(VALUES.Uuid, claims), readdirSync(claims)], [user, [String(user.userId)]]);
  symlinkSync("another machine", join(taken, String(user.userId)));
  assert.notEqual((await vmUser(VALUES.Uuid, taken)).userId, user.userId);
});
