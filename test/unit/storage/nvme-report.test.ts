import assert from "node:assert/strict";
import { test } from "node:test";
import { parseReport } from "../../../src/drivers/storage/disks/nvme/report.ts";

/** Written by hand from the specification: generation, type, count; then controller, status, host and key. */
const hex = (size: number, ...parts: string[]): Buffer =>
  Buffer.concat(parts.map((part) => Buffer.concat([Buffer.from(part.replaceAll(" ", ""), "hex")], size)));
const HOST = "aaaaaaaaaaaaaaaa";
const KEYS = [1n, 0xfe00000000000002n];

test("both forms of an NVMe reservation report are read", () => {
  const expected = { keys: KEYS, holder: { key: KEYS[1], isRegistrantsOnly: true } };
  const entries = [
    ["ffff 00 0000000000", "0100000000000000"],
    ["0200 01 0000000000", "02000000000000fe"],
  ];
  const short = hex(24, "07000000 03 0200", ...entries.map(([start, key]) => start + HOST + key));
  const extended = hex(64, "07000000 03 0200", ...entries.map(([start, key]) => start! + key + HOST + HOST));
  assert.deepEqual(parseReport(short, "short"), expected);
  assert.deepEqual(parseReport(extended, "extended"), expected);
  assert.deepEqual(parseReport(short.fill(5, 4, 5), "short").holder, { key: 0n, isRegistrantsOnly: false });
  assert.deepEqual(parseReport(short.fill(0, 4, 5), "short"), { keys: KEYS, holder: null });
});

test("an incomplete report is not taken for a disk without keys", () => {
  assert.throws(() => parseReport(Buffer.alloc(0), "short"), /incomplete/);
  assert.throws(() => parseReport(hex(24, "07000000 03 0100"), "short"), /incomplete/);
  assert.throws(() => parseReport(hex(24, "07000000 03 0000"), "short"), /without a holder/);
});
