import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { Driver } from "./driver.ts";

/** What speaks against node1, whose adapters are listed, for an address; null = nothing. */
const cases: readonly {
  readonly what: string;
  readonly adapters: readonly (readonly string[])[];
  readonly address: string;
  readonly values?: PropertyBag;
  readonly not: string | null;
}[] = [
  { what: "in the subnet", adapters: [["10.0.0.1/24"]], address: "10.0.0.50", not: null },
  { what: "on the second adapter", adapters: [["10.9.0.1/24"], ["10.0.0.1/24"]], address: "10.0.0.50", not: null },
  {
    what: "in no subnet that is known",
    adapters: [["10.0.0.1/24"]],
    address: "10.1.0.50",
    not: "has no adapter for 10.1.0.50",
  },
  {
    what: "in no subnet, with a mask",
    adapters: [["10.0.0.1/24"]],
    address: "10.1.0.50",
    values: { SubnetMask: "255.255.0.0" },
    not: "has no adapter in 10.1.0.0/16",
  },
  {
    what: "in the subnet of another node",
    adapters: [["10.0.0.1/24"]],
    address: "10.2.0.50",
    not: "has no adapter in 10.2.0.0/24",
  },
  {
    what: "in the subnet by its own, wider mask",
    adapters: [["10.1.7.1/24"]],
    address: "10.1.0.50",
    values: { SubnetMask: "255.255.0.0" },
    not: null,
  },
  { what: "beside an address that is alone", adapters: [["10.0.0.1/32"]], address: "10.0.0.1", not: "has no adapter" },
  {
    what: "anywhere, because an administrator says so",
    adapters: [["10.0.0.1/24"]],
    address: "10.1.0.50",
    values: { SubnetMask: "255.255.0.0", OverrideAddressMatch: 1 },
    not: null,
  },
  { what: "of the loopback", adapters: [["10.0.0.1/24"]], address: "127.0.0.100", not: null },
  {
    what: "of the link alone, which nodes do not report",
    adapters: [["10.0.0.1/24"]],
    address: "169.254.1.9",
    not: null,
  },
  { what: "of a node that has reported nothing", adapters: [], address: "10.0.0.50", not: null },
  { what: "IPv6 in the subnet", adapters: [["fd00::1/64"]], address: "fd00::50", not: null },
  {
    what: "IPv6 in another one",
    adapters: [["fd00::1/64"]],
    address: "fd01::50",
    values: { PrefixLength: 64 },
    not: "has no adapter in fd01::/64",
  },
  {
    what: "of a node with more addresses than are reported",
    adapters: [Array.from({ length: 32 }, (_, place) => `10.0.${place}.1/24`)],
    address: "10.1.0.50",
    not: null,
  },
];

for (const { what, adapters, address, values, not } of cases) {
  test(`an address ${what}: ${not ?? "nothing speaks against the node"}`, () => {
    const driver = Driver.started(2);
    const discover = (node: string, lists: readonly (readonly string[])[]): void =>
      void driver.do({
        verb: "network.discover",
        node,
        interfaces: lists.map((addresses, place) => ({
          adapter: `eth${place}`,
          hardwareAddress: "",
          addresses,
          defaultGateway: false,
        })),
      });
    discover("node1", adapters);
    discover("node2", [["10.2.0.2/24"]]);
    driver.do({ verb: "group.create", name: "web" });
    driver.do({
      verb: "resource.create",
      name: "address",
      group: "web",
      type: address.includes(":") ? "IPv6 Address" : "IP Address",
      privateProperties: { Address: address, ...values },
    });
    const node = core.explainGroup(driver.state, "web").nodes.find((one) => one.node === "node1");
    assert.equal(node?.canHost, not === null, node?.reason);
    if (not !== null) assert.ok(node?.reason.startsWith(not), node?.reason);
  });
}
