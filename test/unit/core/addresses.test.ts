import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { ErrorBody, ErrorCode } from "../../../src/model/errors.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { reportedAddressOf } from "../../../src/service/admission/node-addresses.ts";
import { Driver } from "./driver.ts";

/** Addresses of nodes, of their adapters and of roles are one name space. */

const NODES = ["10.0.0.1", "10.0.0.2"];

function discover(node: number, ...addresses: readonly string[]): Command {
  return {
    verb: "network.discover",
    node: `node${node}`,
    interfaces: [{ adapter: "eth0", hardwareAddress: "", addresses, defaultGateway: true }],
  };
}

function create(name: string, address: string, more: Readonly<Record<string, string | number>> = {}): Command {
  return {
    verb: "resource.create",
    name,
    group: "web",
    type: address.includes(":") ? "IPv6 Address" : "IP Address",
    privateProperties: { Address: address, ...more },
  };
}

describe("addresses in a cluster of machines", () => {
  let driver: Driver;
  beforeEach(() => {
    driver = new Driver(2);
    const nodes = NODES.map((address, position) => ({
      id: position + 1,
      name: `node${position + 1}`,
      addresses: [address],
    }));
    driver.state = core.createState({ clusterId: "test", clusterName: "test", nodes });
    driver.view();
    driver.do(discover(1, "10.0.0.1/24", "fd00::1/64"));
    driver.do(discover(2, "10.0.0.2/24", "fd00::2/64", "10.0.0.20/24"));
    driver.do({ verb: "group.create", name: "web" });
  });

  const refusal = (command: Command, code: ErrorCode): ErrorBody => {
    const { outcome } = driver.refused(command, code);
    return outcome!.error!;
  };

  test("a role does not get the address of a node, and a node that has reported it is to be asked", () => {
    const node = refusal(create("typo", "10.0.0.2"), "MUSTER_ADDRESS_IN_USE");
    assert.equal(node.field, "Address");
    assert.match(node.message, /10\.0\.0\.2 .*node2/);
    // test/lab/take-over.test.ts has the refusal that follows from its answer.
    const asked = (address: string) => reportedAddressOf(driver.state, create("typo", address))?.nodes;
    assert.deepEqual(["10.0.0.20", "FD00:0::0002", "10.0.0.50"].map(asked), [["node2"], ["node2"], undefined]);
    driver.do(create("right", "10.0.0.50"));
    refusal(
      { verb: "resource.set", resource: "right", privateProperties: { Address: "10.0.0.1" } },
      "MUSTER_ADDRESS_IN_USE",
    );
  });

  test("a role does not get the broadcast or network address of its subnet, not even by force", () => {
    const messageOf = (command: Command): string => refusal(command, "MUSTER_INVALID_ARGUMENT").message;
    assert.match(
      messageOf({ ...create("x", "10.0.0.255"), force: true } as Command),
      /broadcast address of 10\.0\.0\.0\/24/,
    );
    assert.match(messageOf(create("x", "10.0.0.0")), /network address/);
    assert.match(messageOf(create("x", "fd00::")), /network address of fd00::\/64/);
    driver.do(create("larger", "10.0.0.255", { SubnetMask: "255.255.0.0" }));
  });

  test("two resources do not get the same address, however it is written", () => {
    driver.do(create("first", "10.0.0.50"));
    driver.do(create("sixth", "fd00::50"));
    assert.match(refusal(create("second", "10.0.0.50"), "MUSTER_ADDRESS_IN_USE").message, /'first'.*'web'/);
    refusal(create("second", "FD00:0::0050"), "MUSTER_ADDRESS_IN_USE");
    driver.do({ verb: "resource.set", resource: "first", privateProperties: { Address: "10.0.0.50" } });
    driver.do({ verb: "resource.delete", resource: "first", force: true });
    driver.do(create("second", "10.0.0.50"));
  });

  test("a machine does not join with the address of a role", () => {
    driver.do(create("right", "10.0.0.3"));
    const { field, message } = refusal(
      { verb: "node.add", name: "node3", addresses: ["10.0.0.3"] },
      "MUSTER_ADDRESS_IN_USE",
    );
    assert.equal(field, "addresses");
    assert.match(message, /'right'.*'web'/);
    driver.do({ verb: "node.add", name: "node3", addresses: ["10.0.0.4"] });
  });

  test("an adapter that gets the address of a role later is reported once; the resource can be changed", () => {
    driver.do(create("right", "10.0.0.50"));
    const { events } = driver.do(discover(1, "10.0.0.1/24", "10.0.0.50/24"));
    const [clash] = events.filter(({ code }) => code === 1049);
    assert.deepEqual([clash?.node, clash?.group, clash?.resource], ["node1", "web", "right"]);
    assert.match(clash?.text ?? "", /10\.0\.0\.50.*eth0/);
    const again = driver.do(discover(1, "10.0.0.1/24", "10.0.0.50/24", "10.0.0.51/24"));
    assert.ok(!again.events.some(({ code }) => code === 1049));
    driver.do({ verb: "resource.set", resource: "right", properties: { RestartDelay: 1_000 } });
    driver.do({ verb: "resource.set", resource: "right", privateProperties: { SubnetMask: "255.255.255.0" } });
  });

  test("what nodes send to each other never has the address of a role as its source", () => {
    const sending = (...SourceFor: string[]): Command => ({
      verb: "resource.set",
      resource: "right",
      privateProperties: { SourceFor },
    });
    driver.do(create("right", "10.0.0.50"));
    driver.do(sending("203.0.113.0/24", "10.0.0.64/26"));
    const { field, message } = refusal(sending("203.0.113.0/24", "10.0.0.0/8"), "MUSTER_INVALID_ARGUMENT");
    assert.equal(field, "SourceFor");
    assert.match(message, /node1.*10\.0\.0\.0\/8/);
  });

  test("an address that no node has a network for is refused once all nodes have reported theirs", () => {
    const { field, message } = refusal(create("typo", "10.9.0.50"), "MUSTER_INVALID_ARGUMENT");
    assert.equal(field, "Address");
    assert.match(message, /10\.0\.0\.0\/24/);
    driver.do(create("insists", "10.9.0.50", { SubnetMask: "255.255.255.0", OverrideAddressMatch: 1 }));
    refusal(create("typo", "fd00:0:0:1::50"), "MUSTER_INVALID_ARGUMENT");
    driver.do(create("wide", "fd00:0:0:1::50", { PrefixLength: 48 }));
    driver.do({ verb: "node.add", name: "node3", addresses: ["10.0.0.4"] });
    driver.do(create("early", "10.9.0.51"));
  });
});

test("where the nodes share one machine nothing of this is decided by the log: older ones hold it", () => {
  const driver = Driver.started(2);
  driver.do(discover(1, "10.0.0.1/24"));
  driver.do(discover(2, "10.0.0.1/24"));
  driver.do({ verb: "group.create", name: "web" });
  for (const [name, address] of Object.entries({ a: "127.0.0.7", b: "127.0.0.7", c: "10.0.0.1", d: "10.9.0.1" }))
    driver.do(create(name, address));
});
