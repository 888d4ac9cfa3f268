import assert from "node:assert/strict";
import { test } from "node:test";
import { refuseOwnAddresses } from "../../../src/host/balanced-host.ts";
import { checkClusterAddress, linkAddresses } from "../../../src/host/settings.ts";
import type { Adapter } from "../../../src/platform/network/adapters.ts";
import type { AdapterDescription } from "../../../src/platform/network/outward-adapters.ts";

const adapter = (name: string, ...addresses: string[]): Adapter => ({
  adapter: name,
  hardwareAddress: "",
  addresses,
  defaultGateway: false,
  loopback: name === "lo",
});
const described = (name: string, hasDevice: boolean, kind = ""): AdapterDescription => ({
  name,
  hasDevice,
  kind,
  hardwareType: 1,
  isTap: false,
  below: [],
});

const ADAPTERS = [
  adapter("docker0", "172.17.0.1/16"),
  adapter("eth0", "fd00::1/64", "10.77.0.1/24", "10.77.0.9/24"),
  adapter("eth1", "fd01::1/64"),
  adapter("lo", "127.0.0.1/8"),
];

test("the links of a new node: the first address of each adapter that leads to other machines", () => {
  const kernel = [described("docker0", false, "bridge"), described("eth0", true), described("eth1", true)];
  assert.deepEqual(linkAddresses(ADAPTERS, kernel), {
    addresses: ["10.77.0.1", "fd01::1"],
    leftOut: [{ adapter: "docker0", address: "172.17.0.1" }],
  });
  // A kernel that shows nothing is no reason to leave anything out.
  assert.deepEqual(linkAddresses(ADAPTERS, []).addresses, ["172.17.0.1", "10.77.0.1", "fd01::1"]);
});

test("the cluster's own address is none that the machine has, and is in a subnet of it", () => {
  checkClusterAddress("10.77.0.50", ADAPTERS);
  checkClusterAddress("fd01::50", ADAPTERS);
  for (const own of ["10.77.0.1", "10.77.0.9", "fd01::1", "172.17.0.1"])
    assert.throws(() => checkClusterAddress(own, ADAPTERS), { code: "MUSTER_ADDRESS_IN_USE" }, own);
  assert.throws(() => checkClusterAddress("10.70.0.50", ADAPTERS), {
    code: "MUSTER_ADDRESS_NO_ADAPTER",
    message: /10\.77\.0\.1\/24/,
  });
});

test("a machine's own address is not balanced", () => {
  refuseOwnAddresses(["10.77.0.200"], [...ADAPTERS, adapter("eth2", "10.77.0.200/32")]);
  for (const own of ["10.77.0.9", "fd01::1"])
    assert.throws(() => refuseOwnAddresses(["10.77.0.200", own], ADAPTERS), { code: "MUSTER_ADDRESS_IN_USE" }, own);
});
