import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { GateState } from "../../../src/platform/network/gate-state.ts";
import { until } from "../../support/until.ts";
import type { Remote } from "../network/test-network.ts";
import { CANNOT, TestNetwork } from "../network/test-network.ts";

const PROGRAM = new URL("./address-node.ts", import.meta.url);
const ADDRESS = "10.77.0.50";
const ADDRESS6 = "fd77::50";

describe("addresses on an adapter", { skip: CANNOT }, () => {
  let lab: TestNetwork;
  let node: Remote;
  before(() => {
    lab = new TestNetwork(2);
  });
  beforeEach(async () => {
    node = lab.remote(1, PROGRAM);
    await node.ask("start", true);
    await node.ask("open");
  });
  afterEach(async () => {
    await node.ask("end");
    node.kill();
    await node.exited;
    assert.doesNotMatch(onAdapter(), /10\.77\.0\.50|fd77::50/, "an address was left behind");
  });
  after(() => lab.close());

  let count = 0;
  const record = (privateProperties: ResourceRecord["privateProperties"], type = "IP Address"): ResourceRecord => ({
    id: `a${++count}`,
    name: `Address ${count}`,
    group: "g1",
    type,
    dependencies: [],
    possibleOwners: null,
    properties: { LooksAlivePollInterval: 50 },
    privateProperties,
  });
  const onAdapter = (): string => lab.on(1, ["ip", "-o", "addr", "show", "dev", "eth0"]);

  async function online(resource: ResourceRecord): Promise<string> {
    const effect = await node.ask<string>("online", resource);
    await node.ask("reaches", resource.id, "online", effect);
    return resource.id;
  }

  async function failure(resource: ResourceRecord): Promise<string> {
    const effect = await node.ask<string>("online", resource);
    return (await node.ask<{ reason: string }>("reaches", resource.id, "failed", effect)).reason;
  }

  async function offline(id: string): Promise<void> {
    await node.ask("offline", id);
    await node.ask("reaches", id, "offline");
  }

  test("the rules of a gateway do not outlast the monitor of their address", async () => {
    const routing = (): string => lab.on(1, ["sh", "-c", "ip rule; ip route show table all"]);
    await online(record({ Address: ADDRESS, Gateway: "10.77.0.250" }));
    assert.match(routing(), /from 10\.77\.0\.50/);
    process.kill(await node.ask<number>("monitor"), "SIGKILL");
    await until("the death is reported", async () => (await node.ask<string[]>("deaths")).length > 0);
    assert.doesNotMatch(routing(), /from 10\.77\.0\.50|via 10\.77\.0\.250/);
    await offline(await online(record({ Address: ADDRESS })));
  });

  test("it answers ping and ARP with the adapter's hardware address, and is gone when it is offline", async () => {
    lab.forgetNeighbours(2);
    const id = await online(record({ Address: ADDRESS }));
    assert.match(onAdapter(), /inet 10\.77\.0\.50\/24 .*noprefixroute/);
    assert.equal(lab.pings(2, ADDRESS), true);
    assert.equal(lab.neighbour(2, ADDRESS), lab.host(1).hardwareAddress);
    assert.deepEqual((await node.ask<GateState>("gateState")).owned, [ADDRESS]);
    await offline(id);
    assert.doesNotMatch(onAdapter(), /10\.77\.0\.50/);
    assert.equal(lab.pings(2, ADDRESS), false);
    assert.deepEqual(await node.ask("owned"), [[ADDRESS], []]);
    assert.deepEqual((await node.ask<GateState>("gateState")).owned, []);
  });

  test("the same for IPv6", async () => {
    lab.forgetNeighbours(2);
    const id = await online(record({ Address: "FD77:0::0050" }, "IPv6 Address"));
    assert.match(onAdapter(), /inet6 fd77::50\/64 .*deprecated/);
    assert.equal(lab.pings(2, ADDRESS6), true);
    assert.equal(lab.neighbour(2, ADDRESS6), lab.host(1).hardwareAddress);
    assert.doesNotMatch(
      lab.on(1, ["ip", "-6", "route", "get", "fd77::2"]),
      /src fd77::50/,
      "it must not be the source of what the node begins",
    );
    await node.ask("close");
    assert.equal(lab.pings(2, ADDRESS6), false);
    await offline(id);
    assert.doesNotMatch(onAdapter(), /fd77::50/);
  });

  test("clients that knew another owner learn the new one from the announcements", async () => {
    for (const address of [ADDRESS, ADDRESS6])
      lab.on(2, ["ip", "neigh", "replace", address, "lladdr", "0a:00:00:00:00:99", "nud", "stale", "dev", "eth0"]);
    const ids = [
      await online(record({ Address: ADDRESS })),
      await online(record({ Address: ADDRESS6 }, "IPv6 Address")),
    ];
    for (const address of [ADDRESS, ADDRESS6])
      await until(`the client to learn ${address}`, () => lab.neighbour(2, address) === lab.host(1).hardwareAddress);
    for (const id of ids) await offline(id);
  });

  test("a duplicate is refused, with the hardware address of the holder, and nothing is changed", async () => {
    for (const address of [`${ADDRESS}/24`, `${ADDRESS6}/64`])
      lab.on(2, ["ip", "addr", "add", address, "dev", "eth0", ...(address.includes(":") ? ["nodad"] : [])]);
    const expected = new RegExp(
      `is already in use by the host with the hardware address ${lab.host(2).hardwareAddress} on the ` +
        "network of eth0",
    );
    assert.match(await failure(record({ Address: ADDRESS })), expected);
    assert.match(await failure(record({ Address: ADDRESS6 }, "IPv6 Address")), expected);
    assert.doesNotMatch(onAdapter(), /10\.77\.0\.50|fd77::50/);
    assert.equal((await node.ask<string[][]>("owned")).at(-1)?.length, 0);
    for (const address of [`${ADDRESS}/24`, `${ADDRESS6}/64`]) lab.on(2, ["ip", "addr", "del", address, "dev", "eth0"]);
    await offline(await online(record({ Address: ADDRESS })));
  });

  test("before its creation, the node reports that another host has the address, or that no adapter fits", async () => {
    const examine = (Address: string, type?: string): Promise<string | null> =>
      node.ask("examine", record({ Address }, type));
    assert.equal(await examine(ADDRESS), null);
    assert.equal(await examine(ADDRESS6, "IPv6 Address"), null);
    assert.match((await examine("10.78.0.50")) ?? "", /none has an address in the same subnet/);
    assert.match((await examine(lab.host(1).address)) ?? "", /in use by this node itself/);
    assert.match((await examine(lab.host(2).address)) ?? "", new RegExp(lab.host(2).hardwareAddress));
    // Online here, it is not in the way of itself.
    const id = await online(record({ Address: ADDRESS }));
    assert.equal(await examine(ADDRESS), null);
    await offline(id);
  });

  test("nodes that are asked at the same moment do not take each other for who has the address", async () => {
    const other = lab.remote(2, PROGRAM);
    await other.ask("start", true);
    const answers = [node, other].map((one) => one.ask<string | null>("examine", record({ Address: ADDRESS })));
    assert.deepEqual(await Promise.all(answers), [null, null]);
    await other.ask("end");
    other.kill();
    await other.exited;
  });

  test("an address of this node, and one that another resource has, is refused and left alone", async () => {
    assert.match(await failure(record({ Address: lab.host(1).address })), /in use/);
    assert.match(onAdapter(), /inet 10\.77\.0\.1\/24/);
    const id = await online(record({ Address: ADDRESS }));
    assert.match(await failure(record({ Address: ADDRESS })), /'Role'/);
    assert.equal(lab.pings(2, ADDRESS), true);
    await offline(id);
  });

  test("no adapter in its subnet: the reason lists what the host has", async () => {
    assert.match(await failure(record({ Address: "10.99.0.1" })), /10\.99\.0\.1\b.*eth0 \(.*10\.77\.0\.1\/24/);
    const id = await online(record({ Address: "10.99.0.1", SubnetMask: "255.255.0.0", OverrideAddressMatch: 1 }));
    assert.match(onAdapter(), /inet 10\.99\.0\.1\/16/);
    assert.doesNotMatch(onAdapter(), /10\.99\.0\.1.*noprefixroute/);
    await offline(id);
  });

  test("in a subnet that only roles are in, each keeps working when another one leaves or comes back", async () => {
    const [first, second] = ["10.99.0.10", "10.99.0.11"];
    const client = "10.99.0.250/24";
    const values = { SubnetMask: "255.255.255.0", OverrideAddressMatch: 1 };
    lab.on(2, ["ip", "addr", "add", client, "dev", "eth0"]);
    let id = await online(record({ ...values, Address: first }));
    const other = await online(record({ ...values, Address: second }));
    assert.ok(lab.pings(2, first) && lab.pings(2, second));
    await offline(id);
    assert.ok(lab.pings(2, second), "the first one took the route along");
    id = await online(record({ ...values, Address: first }));
    assert.ok(lab.pings(2, first) && lab.pings(2, second));
    assert.match(
      await failure(record({ Address: "10.99.0.12" })),
      /eth0 \(10\.77\.0\.1\/24/,
      "a role that came before is not a property of the adapter",
    );
    await offline(other);
    await offline(id);
    lab.on(2, ["ip", "addr", "del", client, "dev", "eth0"]);
  });

  test("it is the source of what the node sends to the destinations it names, and of nothing else", async () => {
    const partner = "203.0.113.7";
    const sourceTo = (address: string): string =>
      / src (\S+)/.exec(lab.on(1, ["ip", "route", "get", address], () => true))?.[1] ?? "none";
    lab.on(2, ["ip", "addr", "add", `${partner}/32`, "dev", "lo"]);
    const wanted = record({ Address: ADDRESS, SourceFor: ["203.0.113.0/24", `${lab.host(2).address}/32`] });
    assert.match(await failure(wanted), /203\.0\.113\.0\/24: this node has no route/);
    lab.on(1, ["ip", "route", "add", "default", "via", lab.host(2).address]);
    const id = await online({ ...wanted, id: "source" });
    assert.deepEqual([partner, lab.host(2).address, "198.51.100.1", "10.77.0.9"].map(sourceTo), [
      ADDRESS,
      ADDRESS,
      lab.host(1).address,
      lab.host(1).address,
    ]);
    assert.ok(lab.pings(1, partner));
    await offline(id);
    assert.deepEqual([partner, lab.host(2).address].map(sourceTo), Array(2).fill(lab.host(1).address));
    assert.doesNotMatch(lab.on(1, ["ip", "route", "show"]), /203\.0\.113/);
    for (const wrong of ["0.0.0.0/0", "203.0.113.7", "fd00::/64"])
      assert.match(await failure(record({ Address: ADDRESS, SourceFor: [wrong] })), /SourceFor/);
    lab.on(1, ["ip", "route", "del", "default"]);
  });

  test("values that make no sense are refused", async () => {
    for (const address of ["224.0.0.1", "0.0.0.0", "::1", "localhost", "10.1"])
      assert.match(await failure(record({ Address: address })), /IPv4/);
    for (const address of ["ff02::1", "fe80::1", "fe80::1%eth0", "::", "::1", "10.0.0.1"])
      assert.match(await failure(record({ Address: address }, "IPv6 Address")), /IPv6/);
    assert.match(await failure(record({ Address: ADDRESS, SubnetMask: "255.0.255.0" })), /mask/);
    assert.match(await failure(record({ Address: ADDRESS, EnableDhcp: 1 })), /EnableDhcp/);
  });

  test("the loss of the link is a failure, and a removed address is added again; both without a poll", async () => {
    const patient = {
      ...record({ Address: ADDRESS }),
      properties: { LooksAlivePollInterval: 60_000, IsAlivePollInterval: 60_000 },
    };
    await online(patient);
    lab.cable(1, false);
    const failed = await node.ask<{ reason: string }>("reaches", patient.id, "failed");
    assert.match(failed.reason, /10\.77\.0\.50: .*eth0 .*link/);
    assert.doesNotMatch(onAdapter(), /10\.77\.0\.50/);
    assert.match(await failure(record({ Address: ADDRESS })), /eth0 .*link/);
    lab.cable(1, true);
    await until("the link", () => lab.on(1, ["cat", "/sys/class/net/eth0/operstate"]).trim() === "up");
    const again = { ...patient, id: "again" };
    await online(again);
    const remove = (): string => lab.on(1, ["ip", "addr", "del", `${ADDRESS}/24`, "dev", "eth0"]);
    for (let repairs = 0; repairs < 3; repairs++) {
      remove();
      await until("the repair", () => onAdapter().includes(ADDRESS));
      assert.ok(lab.pings(2, ADDRESS));
    }
    assert.match(await node.ask<string>("output", "again"), /warning: .* was added again/);
    remove();
    assert.match((await node.ask<{ reason: string }>("reaches", "again", "failed")).reason, /eth0.* 3 times/);
  });

  test("roles stay reachable when the node's own address is removed and added again", async () => {
    const addresses = [ADDRESS, "10.77.0.51"];
    for (const Address of addresses) await online(record({ Address }));
    const own = lab.host(1).address;
    for (const verb of ["del", "add"]) lab.on(1, ["ip", "addr", verb, `${own}/24`, "dev", "eth0"]);
    await until("the route from the node's own address", () => lab.on(1, ["ip", "route"]).includes(`src ${own}`));
    await until("the addresses of the roles", () => addresses.every((address) => onAdapter().includes(address)));
    for (const address of addresses) assert.ok(lab.pings(2, address));
  });

  test("when the monitor is killed nothing is owned at once, and the next one removes what was left", async () => {
    await online(record({ Address: ADDRESS }));
    process.kill(await node.ask<number>("monitor"), "SIGKILL");
    await until("the owned set to be emptied", async () => (await node.ask<string[][]>("owned")).at(-1)?.length === 0);
    assert.equal(lab.pings(2, ADDRESS), false);
    await until("the address to be removed", () => !onAdapter().includes(ADDRESS));
    await until("the death to be told", async () => (await node.ask<string[]>("deaths")).length === 1);
  });

  test("a gate that cannot be changed fails the start, and nothing is left", async () => {
    await node.ask("refuse", "the worker is gone");
    assert.match(await failure(record({ Address: ADDRESS })), /gate .*worker/);
    assert.doesNotMatch(onAdapter(), /10\.77\.0\.50/);
    await node.ask("refuse", null);
  });

  test("terminate in the middle of a start leaves nothing", async () => {
    for (const [type, address] of [
      ["IP Address", ADDRESS],
      ["IPv6 Address", ADDRESS6],
    ] as const) {
      const resource = record({ Address: address }, type);
      await node.ask("online", resource);
      await new Promise((resolve) => setTimeout(resolve, type === "IP Address" ? 120 : 300));
      await node.ask("terminate", resource.id);
      await node.ask("reaches", resource.id, "offline");
      await until("the address to be gone", () => !onAdapter().includes(address));
    }
  });

  test("loopback addresses need no adapter", async () => {
    const id = await online(record({ Address: "127.77.0.9" }));
    await offline(id);
    assert.deepEqual(await node.ask("owned"), []);
  });
});

describe("addresses without a gate", { skip: CANNOT }, () => {
  test("the embedded engine serves loopback addresses alone", async () => {
    const lab = new TestNetwork(1);
    try {
      const node = lab.remote(1, PROGRAM);
      await node.ask("start", false);
      for (const [type, address] of [
        ["IP Address", ADDRESS],
        ["IPv6 Address", ADDRESS6],
      ]) {
        const effect = await node.ask<string>("online", {
          id: type,
          name: type,
          group: "g1",
          type,
          dependencies: [],
          possibleOwners: null,
          properties: {},
          privateProperties: { Address: address },
        });
        assert.match((await node.ask<{ reason: string }>("reaches", type, "failed", effect)).reason, /loopback/);
      }
      await node.ask("end");
    } finally {
      await lab.close();
    }
  });
});
