import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogStatus } from "../../../src/consensus/log/types.ts";
import { NetworkReport } from "../../../src/consensus/node/network-report.ts";
import * as core from "../../../src/core/index.ts";
import { hasFailed } from "../../../src/core/state/placement-indices.ts";
import { adaptersFrom } from "../../../src/platform/network/adapters.ts";
import type { Adapter } from "../../../src/platform/network/adapters.ts";
import { Driver } from "../core/driver.ts";

/** Two nodes of one machine with the real core; what they send is stepped at once, and counted. */
class SimulatedHost {
  readonly driver: Driver;
  adapters: Adapter[] = [
    {
      adapter: "eth0",
      hardwareAddress: "02:00:00:00:00:01",
      addresses: ["192.0.2.2/24", "fd00::2/64"],
      defaultGateway: true,
      loopback: false,
    },
  ];
  readonly down = new Set<string>();
  /** What one node sees, where it is another machine. */
  readonly own = new Map<number, Adapter[]>();
  /** Of the last node. */
  readonly withoutCarrier = new Map<string, number>();
  forbidden = false;
  reads = 0;
  sent: string[] = [];
  epoch = 1;
  active = true;
  nowMs = 0;
  readonly reports: NetworkReport[];

  /** @param nodes with more than two, each is a machine whose engine uses eth0 */
  constructor(nodes = 2) {
    this.driver = Driver.started(nodes);
    const members = Array.from({ length: nodes }, (_, place) => this.driver.member(place + 1));
    this.reports = members.map(
      (self) =>
        new NetworkReport({
          self,
          ...(nodes === 2
            ? {}
            : {
                heardThrough: (addresses) =>
                  addresses.some((one) => one.startsWith("192.0.2.")) ? members.map(({ node }) => node) : null,
              }),
          flapMs: () => 500,
          reader: {
            withoutCarrier: () => (self.node === nodes ? this.withoutCarrier : new Map()),
            adapters: () => {
              this.reads += 1;
              if (this.forbidden) throw new Error("EPERM");
              return this.own.get(self.node) ?? this.adapters;
            },
            isLinkDown: (name) => this.down.has(name),
          },
          status: (): LogStatus =>
            this.active
              ? {
                  phase: "active",
                  epoch: this.epoch,
                  members,
                  learners: [],
                  orderer: 1,
                }
              : { phase: "forming", reason: "a test" },
          state: () => this.driver.state,
          send: (command) => {
            this.sent.push(command.verb);
            this.driver.command(command);
          },
          submit: (input) => {
            this.sent.push(input.kind);
            this.driver.step(input);
          },
        }),
    );
  }

  pass(ms: number): string[] {
    this.sent = [];
    for (const end = this.nowMs + ms; this.nowMs < end; this.nowMs += 100)
      for (const report of this.reports) report.tick(this.nowMs);
    return this.sent;
  }

  states(): string[] {
    return [...core.describeNetworks(this.driver.state), ...core.describeNetworkInterfaces(this.driver.state)].map(
      (one) => `${one.name}: ${one.state}`,
    );
  }
}

test("a cluster on one machine knows its network, and nothing is sent while nothing changes", () => {
  const host = new SimulatedHost();
  host.pass(2_000);
  assert.deepEqual(host.states(), ["Network 1: Up", "node1 - eth0: Up", "node2 - eth0: Up"]);
  assert.equal(core.describeNetwork(host.driver.state, "Network 1").properties["Role"], 3);
  host.reads = 0;
  assert.deepEqual(host.pass(300_000), []);
  assert.equal(host.reads, 120, "two nodes ask the machine every 5 s");
});

test("a change is reported at the next check", () => {
  const host = new SimulatedHost();
  host.pass(2_000);
  host.adapters = [
    ...host.adapters,
    { adapter: "eth1", hardwareAddress: "", addresses: ["10.7.0.2/16"], defaultGateway: false, loopback: false },
  ];
  const sent = host.pass(5_100);
  assert.equal(sent.filter((one) => one === "network.discover").length, 2);
  assert.deepEqual(host.states(), [
    "Network 1: Up",
    "Network 2: Up",
    "node1 - eth0: Up",
    "node1 - eth1: Up",
    "node2 - eth0: Up",
    "node2 - eth1: Up",
  ]);
});

test("an adapter without a link is a failed interface; one that is gone is none", () => {
  const host = new SimulatedHost();
  host.pass(2_000);
  const { adapters } = host;
  host.adapters = [];
  host.down.add("eth0");
  assert.ok(!host.pass(5_100).includes("network.discover"));
  assert.deepEqual(host.states(), ["Network 1: Down", "node1 - eth0: Failed", "node2 - eth0: Failed"]);
  host.adapters = adapters;
  host.pass(5_100);
  assert.deepEqual(host.states(), ["Network 1: Up", "node1 - eth0: Up", "node2 - eth0: Up"]);
  host.adapters = [];
  host.down.clear();
  host.pass(5_100);
  assert.deepEqual(host.states(), []);
});

test("an address that the engine uses is missed at once when it, its route or its adapter is gone", () => {
  const host = new SimulatedHost(3);
  host.pass(6_000);
  const up = ["Network 1: Up", "node1 - eth0: Up", "node2 - eth0: Up", "node3 - eth0: Up"];
  assert.deepEqual(host.states(), up);
  const [eth0] = host.adapters;
  const faults: readonly Adapter[][] = [
    [{ ...eth0!, addresses: ["fd00::2/64"] }],
    [{ ...eth0!, unrouted: ["192.0.2.2/24"] }],
    [],
  ];
  for (const fault of faults) {
    host.own.set(3, fault);
    host.pass(600);
    const failed = ["Network 1: Partitioned", "node1 - eth0: Up", "node2 - eth0: Up", "node3 - eth0: Failed"];
    assert.deepEqual(host.states(), failed);
    assert.ok(!host.pass(20_000).includes("network.discover"), "it is a fault, and no other set-up");
    assert.deepEqual(host.states(), failed);
    host.own.clear();
    host.pass(6_000);
    assert.deepEqual(host.states(), up);
  }
});

test("a lost carrier is reported at once, and counts when it has lasted without a break", () => {
  const host = new SimulatedHost(3);
  host.pass(6_100);
  const counts = (): boolean => {
    const { interfaceRuntime } = host.driver.state.tables;
    return interfaceRuntime.keys().some((id) => hasFailed(interfaceRuntime.get(id)));
  };
  host.withoutCarrier.set("docker0", host.nowMs);
  assert.deepEqual(host.pass(1_000), []);
  host.own.set(3, []);
  host.down.add("eth0");
  host.withoutCarrier.set("eth0", host.nowMs);
  assert.deepEqual(host.pass(100), ["connectivity"]);
  host.pass(300);
  // It was back between two ticks.
  host.withoutCarrier.set("eth0", host.nowMs);
  host.pass(500);
  assert.equal(counts(), false);
  assert.equal(host.reports[2]!.dueAtMs, host.nowMs);
  host.pass(100);
  assert.equal(counts(), true);
  assert.deepEqual(host.pass(10_000), []);
  host.own.clear();
  host.withoutCarrier.clear();
  host.pass(100);
  assert.equal(host.states().at(-1), "node3 - eth0: Up");
});

test("loopback counts only where there is nothing else", () => {
  const host = new SimulatedHost();
  const loopback: Adapter = {
    adapter: "lo",
    hardwareAddress: "00:00:00:00:00:00",
    addresses: ["127.0.0.1/8", "::1/128"],
    defaultGateway: false,
    loopback: true,
  };
  const [eth0] = host.adapters;
  host.adapters = [loopback];
  host.pass(2_000);
  assert.deepEqual(host.states(), ["Network 1: Up", "node1 - lo: Up", "node2 - lo: Up"]);
  host.adapters = [eth0!, loopback];
  host.pass(5_100);
  assert.deepEqual(host.states(), ["Network 2: Up", "node1 - eth0: Up", "node2 - eth0: Up"]);
});

test("a new view gets a new report; without a view nothing is sent; a host without data changes nothing", () => {
  const host = new SimulatedHost();
  host.active = false;
  assert.deepEqual(host.pass(60_000), []);
  host.active = true;
  host.pass(2_100);
  host.driver.view();
  host.epoch += 1;
  assert.deepEqual(host.pass(100), ["connectivity", "connectivity"], "at once");
  assert.deepEqual(host.pass(1_000), []);
  host.forbidden = true;
  assert.deepEqual(host.pass(60_000), []);
  assert.deepEqual(host.states(), ["Network 1: Up", "node1 - eth0: Up", "node2 - eth0: Up"]);
});

test("the data of the operating system becomes adapters", () => {
  const info = (address: string, cidr: string | null, internal = false): never =>
    ({ address, cidr, internal, mac: "02:fc:00:00:00:01", netmask: "", family: "IPv4" }) as never;
  const routes = [
    "Iface Destination Gateway Flags RefCnt Use Metric Mask",
    "eth1 00000000 010200C0 0003 0 0 0 00000000",
    "eth0 000200C0 00000000 0001 0 0 0 00FFFFFF",
    "ppp0 00000000 00000000 0001 0 0 0 00000000",
    "",
  ]
    .join("\n")
    .replaceAll(" ", "\t");
  const found = adaptersFrom(
    {
      lo: [info("127.0.0.1", "127.0.0.1/8", true)],
      eth1: [info("10.0.0.1", "10.0.0.1/24"), info("fe80::1", "fe80::1/64")],
      eth0: [info("192.0.2.2", "192.0.2.2/24")],
      "eth0:1": [info("192.0.2.3", "192.0.2.3/24")],
      eth2: [info("169.254.1.1", "169.254.1.1/16"), info("1.2.3.4", null), info("10.8.0.1", "10.8.0.1/24")],
      "muster-c461": [info("10.253.205.1", "10.253.205.1/24")],
      näme: [info("10.9.0.1", "10.9.0.1/24")],
    },
    routes,
  );
  assert.deepEqual(
    found.map(({ adapter, unrouted }) => [adapter, unrouted]),
    [
      ["eth0", undefined],
      ["eth1", undefined],
      ["eth2", ["10.8.0.1/24"]],
      ["lo", undefined],
    ],
  );
  assert.deepEqual(
    found.map((one) => [one.adapter, one.addresses, one.defaultGateway, one.loopback]),
    [
      ["eth0", ["192.0.2.2/24", "192.0.2.3/24"], false, false],
      ["eth1", ["10.0.0.1/24"], true, false],
      ["eth2", ["10.8.0.1/24"], false, false],
      ["lo", ["127.0.0.1/8"], false, true],
    ],
  );
});
