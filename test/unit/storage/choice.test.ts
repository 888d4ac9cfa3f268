import assert from "node:assert/strict";
import { test } from "node:test";
import { commandToAdd } from "../../../src/core/index.ts";
import type { Volume } from "../../../src/drivers/storage/contract.ts";
import { planFor } from "../../../src/drivers/storage/file-system.ts";
import type { DiskConsent, DiskContent, DisksOfNode, SeenDisk } from "../../../src/model/storage/disks.ts";

const OURS: DiskContent = { kind: "signature", type: "ext4", uuid: "aa" };
const CONTENTS = {
  ours: OURS,
  other: { ...OURS, uuid: "bb" },
  lvm: { kind: "signature", type: "LVM2_member", uuid: "aa" },
  unknown: { kind: "unknown" },
  empty: { kind: "empty" },
} as const satisfies Record<string, DiskContent>;

test("a start formats only what it may, and never the disk's own file system", () => {
  const volume = { name: "data", fileSystem: "ext4", uuid: "AA" } as Volume;
  const outcomes = (consent: DiskConsent): string[] =>
    Object.values(CONTENTS).map((content) => {
      try {
        return planFor(volume, content, consent);
      } catch {
        return "refuse";
      }
    });
  assert.deepEqual(outcomes({}), ["use", "refuse", "refuse", "refuse", "refuse"]);
  assert.deepEqual(outcomes({ format: "ifEmpty" }), ["use", "refuse", "refuse", "refuse", "format"]);
  assert.deepEqual(outcomes({ format: "force" }), ["use", "format", "format", "format", "format"]);
});

function seenBy(...changes: readonly Partial<SeenDisk>[]): DisksOfNode[] {
  const disk = { id: "naa.1", device: "/dev/sdb", sizeBytes: 1e9, drivers: ["plain"], problem: null } as const;
  return changes.map((change, at) => ({
    node: `n${at + 1}`,
    disks: [{ ...disk, content: CONTENTS.empty, ...change }],
  }));
}

test("disk add keeps a file system, and erases other data only with --force", () => {
  const request = { name: "data", disk: "/dev/sdb" };
  assert.equal(commandToAdd(seenBy({ content: OURS }), request).uuid, "aa");
  assert.throws(() => commandToAdd(seenBy({ content: OURS }), { ...request, fileSystem: "xfs" }), /--force/);
  for (const content of [CONTENTS.lvm, CONTENTS.unknown]) {
    assert.throws(() => commandToAdd(seenBy({ content }), request), /--force/);
    assert.equal(commandToAdd(seenBy({ content }), { ...request, force: true }).force, true);
  }
});

test("disk add refuses a disk that the nodes do not agree on, even with --force", () => {
  const request = { name: "data", disk: "/dev/sdb", force: true };
  assert.throws(() => commandToAdd(seenBy({}, { id: "naa.2" }), request), /different disk on each node/);
  assert.throws(() => commandToAdd(seenBy({}, { sizeBytes: 2e9 }), request), /different sizes or contents/);
  assert.throws(() => commandToAdd(seenBy({}, { problem: "/dev/sdb is in use" }), request), /on n2, .* in use/);
  const [one, two] = [{ initiators: ["iqn.one"] }, { initiators: ["iqn.two"] }];
  assert.throws(() => commandToAdd(seenBy(one, two, one), request), /n1 and n3 have the same iSCSI initiator name/);
  const clone = { initiators: ["6f1c2a44-0c1e-4d55-9f0a-3b1d5c7e9a10"] };
  assert.throws(() => commandToAdd(seenBy(clone, clone), request), /same NVMe host id.*\/etc\/nvme\/hostid/);
  assert.equal(commandToAdd(seenBy(one, two), request).id, "naa.1");
});

test("a disk is also found by its name in /dev/mapper or /dev/disk", () => {
  const request = { name: "data", disk: "/dev/sdb" };
  const nodes = seenBy({ links: ["/dev/mapper/mpatha"] });
  assert.equal(commandToAdd(nodes, { ...request, disk: "/dev/mapper/mpatha" }).id, commandToAdd(nodes, request).id);
  assert.throws(() => commandToAdd(nodes, { ...request, disk: "/dev/mapper/mpathb" }), /no node has a disk/);
});

test("a name that the kernel has chosen is not accepted while a node does not answer", () => {
  const nodes = [...seenBy({ links: ["/dev/disk/by-id/wwn-1"] }), { node: "n2", disks: null }];
  const add = (disk: string): string => commandToAdd(nodes, { name: "data", disk, force: true }).id;
  assert.throws(
    () => add("/dev/sdb"),
    /n2 does not answer, and \/dev\/sdb may be another disk there\. On n1 it is naa\.1/,
  );
  assert.deepEqual(["naa.1", "/dev/disk/by-id/wwn-1"].map(add), ["naa.1", "naa.1"]);
});
