import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { addressesMentionedIn } from "../../../src/platform/network/keepalived.ts";
import { decodeAdvertisement, freeAtMs } from "../../../src/platform/network/vrrp.ts";

const IP_HEADER = `45${"00".repeat(19)}`;
const decode = (hex: string) => decodeAdvertisement(Buffer.from(IP_HEADER + hex.replaceAll(" ", ""), "hex"));

test("advertisements of both versions are read, and other packets are not", () => {
  const addresses = ["10.0.0.60"];
  const second = { router: 51, priority: 150, intervalMs: 3_000, skewMs: 1_000, addresses };
  assert.deepEqual(decode("21 33 96 01 00 03 0000 0a00003c 0000000000000000"), second);
  assert.deepEqual(decode("31 33 00 01 000a 0000 0a00003c"), { ...second, priority: 0, intervalMs: 100, skewMs: 100 });
  for (const other of ["", "21 33 96 02 00 01 0000 0a00003c", "22 33 96 00 00 01 0000"])
    assert.equal(decode(other), null);
});

test("an address is free when every backup that could follow the last advertisement would have it", () => {
  const own = { router: 51, priority: 100, intervalMs: 1_000, skewMs: 1_000, addresses: ["10.0.0.60"], atMs: 9_500 };
  const after = (heard: readonly (typeof own)[], wasHeld = true): number =>
    freeAtMs({ addresses: ["10.0.0.60"], sinceMs: 10_000, wasHeld, heard }) - 10_000;
  assert.equal(after([]), 1_100);
  assert.equal(after([], false), 4_100, "its master may have crashed just before the watch");
  assert.equal(after([{ ...own, priority: 0, atMs: 10_000 }]), 1_100, "the master has resigned");
  assert.equal(after([own]), 3_600, "the master has crashed");
  assert.equal(after([{ ...own, intervalMs: 5_000, skewMs: 5_000, priority: 0, atMs: 10_000 }]), 5_100);
  assert.equal(after([{ ...own, addresses: ["10.0.0.1"] }]), 3_600, "it may have the address without advertising it");
  assert.equal(after([{ ...own, addresses: ["10.0.0.1"], atMs: 10_500 }]), 1_100, "it has outlived the address");
  assert.equal(after([{ ...own, atMs: 10_500 }]), 4_600, "a new master is about to add the address");
});

test("the addresses of a keepalived are found in included files too, and not in comments", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-keepalived-"));
  context.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "main.conf"), "include more/*.inc\n# 192.0.2.1\n");
  mkdirSync(join(directory, "more"));
  writeFileSync(join(directory, "more", "web.inc"), "virtual_ipaddress { 192.0.2.2/24 }\ninclude ../main.conf\n");
  const found = await addressesMentionedIn([join(directory, "main.conf")]);
  assert.deepEqual([found.has("192.0.2.1"), found.has("192.0.2.2")], [false, true]);
});
