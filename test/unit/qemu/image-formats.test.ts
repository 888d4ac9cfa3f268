import assert from "node:assert/strict";
import { test } from "node:test";
import { diskIn, formatOf } from "../../../src/drivers/qemu/image-formats.ts";
import type { ImageFile } from "../../../src/drivers/qemu/image-formats.ts";

function fileOf(bytes: Buffer, path = "/a"): ImageFile {
  return { path, sizeBytes: bytes.length, read: async (offset, count) => bytes.subarray(offset, offset + count) };
}

function sector(text: string, change: (bytes: Buffer) => unknown = () => undefined): Buffer {
  const bytes = Buffer.concat([Buffer.from(text, "latin1")], 512);
  change(bytes);
  return bytes;
}

function tar(members: Record<string, Buffer>): Buffer {
  const blocks = Object.entries(members).flatMap(([name, content]) => [
    sector(name, (header) => (header.write(content.length.toString(8), 124), header.write("ustar", 257))),
    Buffer.concat([content], Math.ceil(content.length / 512) * 512),
  ]);
  return Buffer.concat(blocks);
}

const VMDK = sector("KDMV", (header) => header.writeBigUInt64LE(2_048n, 12));
const footer = (type: number) =>
  sector("conectix", (bytes) => (bytes.writeBigUInt64BE(512n, 48), bytes.writeUInt32BE(type, 60)));

test("a fixed VHD is recognized by its footer, and refused without it", async () => {
  const disk = sector("data");
  assert.deepEqual(await formatOf(fileOf(Buffer.concat([disk, footer(2)]))), { driver: "vpc", sizeBytes: 512 });
  await assert.rejects(formatOf(fileOf(disk, "/a.vhd")), /truncated/);
});

test("images that need other files are refused", async () => {
  await assert.rejects(formatOf(fileOf(sector("# Disk DescriptorFile"))), /names other files/);
  await assert.rejects(formatOf(fileOf(sector("KDMV"))), /names other files/);
  await assert.rejects(formatOf(fileOf(footer(4))), /backing file/);
});

test("a raw image must hold its partitions", async () => {
  const table = sector("", (bytes) => {
    bytes.writeUInt16BE(0x55_aa, 510);
    bytes[450] = 0x83;
    bytes.writeUInt32LE(1, 454);
    bytes.writeUInt32LE(3, 458);
  });
  const gpt = Buffer.concat([sector(""), sector("EFI PART", (bytes) => bytes.writeBigUInt64LE(3n, 32))]);
  for (const head of [table, gpt]) {
    assert.deepEqual(await formatOf(fileOf(Buffer.concat([head], 2_048))), { driver: "raw", sizeBytes: 2_048 });
    await assert.rejects(formatOf(fileOf(Buffer.concat([head], 1_536))), /truncated/);
  }
});

test("an OVA has one disk, which its manifest names", async () => {
  const members = { "a.ovf": Buffer.from("<Envelope/>"), "a.vmdk": VMDK };
  const disk = await diskIn(fileOf(tar({ ...members, "a.mf": Buffer.from("SHA256(a.vmdk)= AB12\r\n") })));
  assert.deepEqual([disk.offset, disk.checksum], [1_536, { algorithm: "sha256", digest: "ab12" }]);
  assert.equal((await formatOf(disk)).sizeBytes, 1024 ** 2);
  await assert.rejects(diskIn(fileOf(tar({ ...members, "a.mf": Buffer.from("\n") }))), /no checksum of a.vmdk/);
  await assert.rejects(diskIn(fileOf(tar({ ...members, "b.vmdk": VMDK }))), /2 disks \(a.vmdk, b.vmdk\)/);
  await assert.rejects(diskIn(fileOf(tar(members).subarray(0, -1))), /cut off within a.vmdk/);
});

test("a file that lacks the format of its name, or is a web page, is not taken for a raw disk", async () => {
  for (const name of ["qcow2", "QCOW", "vmdk", "vhdx", "vdi", "ova"])
    await assert.rejects(formatOf(fileOf(sector("Not found"), `/a.${name}`)), /lacks the header/);
  await assert.rejects(formatOf(fileOf(sector("\n<!DOCTYPE HTML>"), "/a.img")), /web page/);
  for (const path of ["/a-flat.vmdk", "/a.ova:a.img", "/a.qcow2.raw"])
    assert.equal((await formatOf(fileOf(sector("data"), path))).driver, "raw");
});
