import assert from "node:assert/strict";
import { test } from "node:test";
import { HEADER_BYTES, readImageHeader } from "../../../src/drivers/qemu/image-header.ts";

/** Version 3, with 1 GiB. */
function qcow2(change: (header: Buffer) => unknown = () => undefined): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write("514649fb00000003", "hex");
  header.writeBigUInt64BE(2n ** 30n, 24);
  change(header);
  return header;
}

test("an image is accepted only if it stands alone", () => {
  const read = (header: Buffer) => readImageHeader("/a", header);
  assert.deepEqual(read(qcow2()), { format: "qcow2", sizeBytes: 2 ** 30 });
  assert.deepEqual(read(Buffer.alloc(HEADER_BYTES)), { format: "raw", sizeBytes: null });
  assert.throws(() => read(qcow2((header) => header.writeBigUInt64BE(512n, 8))), /backing file/);
  assert.throws(() => read(qcow2((header) => header.writeBigUInt64BE(4n, 72))), /external data file/);
  assert.throws(() => read(qcow2((header) => header.writeUInt32BE(2, 32))), /encrypted/);
  assert.throws(() => read(qcow2((header) => header.writeUInt32BE(1, 4))), /version 2 or 3/);
  assert.throws(() => read(qcow2().subarray(0, 20)), /version 2 or 3/);
  assert.throws(() => read(Buffer.from("KDMV")), /VMDK/);
});

test("an archive or a description is not taken for a raw disk", () => {
  for (const start of ["PK\x03\x04", "BZh9", '<?xml version="1.0"?>'])
    assert.throws(() => readImageHeader("/srv/a", Buffer.from(start, "latin1")), /Unpack it|is XML/);
});
