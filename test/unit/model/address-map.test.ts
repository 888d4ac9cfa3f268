import assert from "node:assert/strict";
import { test } from "node:test";
import { readAddressMap, withMappedAddresses } from "../../../src/model/networks/address-map.ts";

const MAP = readAddressMap(["10.0.0.0/23=10.8.2.0/23", "10.0.0.5=192.0.2.5", "fd00:1::/64=fd00:2::/64"]);

test("addresses are mapped wherever a text has them, by the smallest subnet", () => {
  for (const [text, mapped] of [
    ["10.0.1.7", "10.8.3.7"],
    ["-h 10.0.0.5,10.0.0.50:5432.", "-h 192.0.2.5,10.8.2.50:5432."],
    ["hostssl all all 10.0.0.0/24 md5", "hostssl all all 10.8.2.0/24 md5"],
    ["http://10.0.0.9/1/x", "http://10.8.2.9/1/x"],
    ["10.0.0.9/8", "10.8.2.9/8"],
    ["[FD00:1::7]:80 fd00:1::/64", "[fd00:2::7]:80 fd00:2::/64"],
  ])
    assert.equal(withMappedAddresses(text!, MAP), mapped);
});

test("a larger subnet, another address, a version and a time stay", () => {
  for (const text of [
    "10.0.0.0/8",
    "110.0.0.1",
    "10.0.2.1",
    "v10.0.0.1",
    "10.0.0.1.2",
    "02:00:00",
    "02:4d:4c:00:00:01",
  ])
    assert.equal(withMappedAddresses(text, MAP), text);
});

test("a map that is not clear is refused", () => {
  for (const pairs of [
    ["10.0.0.0/24"],
    ["a=b"],
    ["10.0.0.0/24=10.9.0.0/16"],
    ["10.0.0.1=fd00::1"],
    ["1.1.1.1=2.2.2.2", "1.1.1.1=3.3.3.3"],
  ])
    assert.throws(() => readAddressMap(pairs), /--map/);
});
