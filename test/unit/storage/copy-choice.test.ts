import assert from "node:assert/strict";
import { test } from "node:test";
import { copiesToCreate, copyToReplace } from "../../../src/model/storage/copy-choice.ts";
import type { DiskView, SeenDisk } from "../../../src/model/storage/disks.ts";

const seen = (id: string, gib: number, rest: Partial<SeenDisk> = {}): SeenDisk => ({
  id,
  device: `/dev/${id}`,
  sizeBytes: gib * 1024 ** 3,
  drivers: ["plain"],
  content: { kind: "empty" },
  problem: null,
  ...rest,
});
const copies = ["n1", "n2"].map((node) => ({
  node,
  device: `old-${node}`,
  isComplete: true,
  state: "Complete" as const,
  text: "",
}));
const data = { name: "data", id: "drbd:00000001", copies } as Partial<DiskView> as DiskView;
const inUse = { problem: "it is in use" };
const nodes = [
  { node: "n1", disks: [seen("a", 2), seen("san", 1), seen("old-n1", 2, inUse)] },
  { node: "n2", disks: [seen("b", 1), seen("san", 1), seen("old-n2", 2, inUse)] },
  { node: "n3", disks: [seen("full", 2, { content: { kind: "unknown" } })] },
];
const scan = { nodes, disks: [data] };

test("disk create takes two empty devices of two nodes, the smaller first", () => {
  assert.deepEqual(copiesToCreate(scan, ["N1:/dev/a", "n2:b"], false), ["n2:b", "n1:a"]);
  assert.throws(() => copiesToCreate(scan, ["n1:a", "n3:full"], false), /add --force/);
  assert.throws(() => copiesToCreate(scan, ["n1:san", "n2:san"], true), /share the disk/);
  assert.throws(() => copiesToCreate(scan, ["n1:a", "n2:old-n2"], true), /in use/);
  assert.throws(() => copiesToCreate(scan, ["n1:a", "/dev/b"], true), /NODE:DEVICE/);
});

test("disk replace rebuilds a copy or moves it, and needs the node of the other", () => {
  assert.deepEqual(copyToReplace(scan, data, "n2:old-n2", undefined, false), { node: "n2", copy: "n2:old-n2" });
  assert.deepEqual(copyToReplace(scan, data, "n3:full", "n2", true), { node: "n2", copy: "n3:full" });
  assert.throws(() => copyToReplace(scan, data, "n3:full", undefined, true), /n1 or n2/);
  assert.throws(() => copyToReplace(scan, data, "n2:b", undefined, true), /smaller than the other copy/);
  const withoutN1 = { ...scan, nodes: [{ node: "n1", disks: null }, ...nodes.slice(1)] };
  assert.throws(() => copyToReplace(withoutN1, data, "n2:old-n2", undefined, false), /n1 does not answer/);
});
