import assert from "node:assert/strict";
import { describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { EventCatalogue } from "../../../src/model/events.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { ClientCheck } from "../../../src/model/status/client-checks.ts";
import { addRole, clusterWithRole, connect, dutiesOf, probeAll, problemsOf } from "./client-checks-rig.ts";
import type { ServedRole } from "./client-checks-rig.ts";
import { Driver } from "./driver.ts";
import { Replicated } from "./replicated.ts";

function shown(driver: Driver, role = "web"): string {
  const { state, text } = core.describeRole(driver.state, role).clientCheck!;
  return `${state}: ${text}`;
}

function alarms({ state: { tables } }: Driver): string[] {
  const names = new Map<number, string>([
    [EventCatalogue.RoleUnreachable.code, "raised"],
    [EventCatalogue.RoleUnreachableOver.code, "over"],
  ]);
  const keys = tables.events.keys().toSorted((left, right) => Number(left) - Number(right));
  return keys.flatMap((key) => names.get(tables.events.get(key)!.code) ?? []);
}

function set(driver: Driver, properties: PropertyBag, group = "web"): void {
  driver.do({ verb: "group.set", group, properties });
}

function reached(nodes: number, properties: PropertyBag = {}): Driver {
  const driver = clusterWithRole(nodes);
  set(driver, { ClientCheck: ClientCheck.report, ...properties });
  probeAll(driver, "open");
  return driver;
}

const FAILOVER = { ClientCheck: ClientCheck.failover };

describe("the endpoints of a role", () => {
  const program = (values: PropertyBag): ServedRole => ({ values: { CommandLine: "server", ...values } });
  const cases: readonly (readonly [string, ServedRole, readonly number[] | RegExp])[] = [
    ["a port", program({ Port: 81, HealthCheckUrl: "tcp://%ADDRESS%:%PORT%" }), [81]],
    ["a URL at the address", program({ HealthCheckUrl: "https://%ADDRESS%/health" }), [443]],
    ["both", program({ Port: 81, HealthCheckUrl: "http://10.0.0.100:82/" }), [81, 82]],
    ["a URL of the node", program({ HealthCheckUrl: "http://127.0.0.1:82/" }), /declares a TCP port/],
    ["a UDP port", program({ Port: 53, HealthCheckUrl: "udp://%ADDRESS%:%PORT%" }), /declares a TCP port/],
    ["a loopback address", { address: "127.0.0.100" }, /loopback/],
  ];
  for (const [what, role, expected] of cases)
    test(what, () => {
      const driver = Driver.started(2);
      addRole(driver, role);
      const ports = dutiesOf(driver).map(({ port }) => port);
      assert.deepEqual(ports, expected instanceof RegExp ? [] : expected);
      if (expected instanceof RegExp) assert.match(shown(driver), expected);
    });

  test("units, containers, file servers and iSCSI targets", () => {
    const portsOf = (type: string, privateProperties: PropertyBag): number[] => {
      const driver = clusterWithRole(2);
      const { resources } = driver.state.tables;
      const server = resources.get(driver.state.resourceIdNamed("web-server")!)!;
      // Real ones need disks and networks, which do not matter here.
      driver.state.begin("configure");
      resources.put(server.id, { ...server, type, privateProperties });
      driver.state.commit();
      return dutiesOf(driver).map(({ port }) => port);
    };
    assert.deepEqual(portsOf("Generic Service", { ServiceName: "redis", Port: 6379 }), [6379]);
    assert.deepEqual(portsOf("Container", { Ports: ["wrong"] }), []);
    assert.deepEqual(portsOf("Container", { Ports: ["8080:80", "53/udp", "5000-5010"] }), [8080, 5000]);
    assert.deepEqual(portsOf("Container", { Ports: ["80"], Completion: "allowed" }), []);
    assert.deepEqual(portsOf("File Server", { Shares: ["a id=1 protocol=smb path=/srv/a read=everyone"] }), [445]);
    assert.deepEqual(portsOf("File Server", { Shares: ["a id=1 protocol=nfs path=/srv/a read=10.0.0.0/24"] }), [2049]);
    assert.deepEqual(portsOf("iSCSI Target Server", {}), [3260]);
  });

  test("a replicated database has its address and its read address, and its primary can fail over", () => {
    const cluster = Replicated.running(3, 3, { readAddress: "10.0.0.71" });
    connect(cluster);
    const endpoints = dutiesOf(cluster).map(({ endpoint }) => endpoint);
    assert.deepEqual(endpoints.sort(), ["10.0.0.70:5432", "10.0.0.71:5432"]);
    set(cluster, FAILOVER, "orders");
    probeAll(cluster, "open");
    assert.match(shown(cluster, "orders"), /^reachable: node\d reaches 10.0.0.70:5432/);
    const before = cluster.primary;
    probeAll(cluster, "silent");
    assert.ok(cluster.primary !== null && cluster.primary !== before, `${cluster.primary} after ${before}`);
  });

  test("one node has no other to check it", () => assert.match(shown(clusterWithRole(1)), /no other node is up/));
});

test("each role has one checker, the checkers are spread, and those in the subnet come first", () => {
  const driver = Driver.started(4, true);
  connect(driver);
  for (let number = 0; number < 30; number++)
    addRole(driver, { name: `r${number}`, address: `10.0.0.${100 + number}` });
  const checkers = (): number[] => [...new Set(dutiesOf(driver).map(({ node }) => node))];
  assert.equal(dutiesOf(driver).length, 30);
  assert.deepEqual(checkers(), [2, 3, 4]);
  const elsewhere = { adapter: "eth0", hardwareAddress: "", addresses: ["10.9.0.4/24"], defaultGateway: false };
  driver.do({ verb: "network.discover", node: "node4", interfaces: [elsewhere] });
  assert.deepEqual(checkers(), [2, 3]);
});

test("watchers such as the console are notified of each new result", () => {
  const driver = clusterWithRole(2);
  set(driver, { ClientCheck: ClientCheck.report });
  const touched: Parameters<typeof core.changesOf>[1][number][] = [];
  driver.state.observer = (table, key, before, after) => {
    if (core.isWatched(table)) touched.push({ table, key, before, after });
  };
  for (const outcome of ["open", "silent", "open"] as const) {
    probeAll(driver, outcome);
    const changes = core.changesOf(driver.state, touched.splice(0)).map(({ name, what }) => `${name} ${what}`);
    assert.deepEqual(changes, ["web status"]);
  }
});

describe("the alarm", () => {
  for (const nodes of [2, 3])
    test(`is raised once and withdrawn, and moves nothing, with ${nodes} nodes`, () => {
      const driver = reached(nodes);
      assert.match(shown(driver), /^reachable: node\d reaches 10.0.0.100:80/);
      probeAll(driver, "silent");
      probeAll(driver, "refused");
      assert.match(problemsOf(driver).join(), /passes its checks on node1, but node\d .* 10.0.0.100:80 \(refused\)/);
      assert.equal(core.describeRoles(driver.state)[0]!.clientCheck?.command, "muster role move web");
      assert.equal(driver.groupState("web"), "Online node1");
      probeAll(driver, "open");
      assert.deepEqual([problemsOf(driver), alarms(driver)], [[], ["raised", "over"]]);
    });

  for (const nodes of [2, 3])
    test(`by default, a role leaves a node whose firewall was always closed, with ${nodes} nodes`, () => {
      const driver = clusterWithRole(nodes);
      probeAll(driver, "open");
      driver.do({ verb: "group.move", group: "web", node: "node2" });
      probeAll(driver, "silent");
      assert.equal(driver.groupState("web"), "Online node1", "it is known to be reached there");
      assert.deepEqual(alarms(driver), ["raised", "over"]);
    });

  test("a port that no node has ever reached moves nothing", () => {
    const driver = clusterWithRole(2);
    probeAll(driver, "silent");
    driver.do({ verb: "group.move", group: "web", node: "node2" });
    probeAll(driver, "silent");
    assert.deepEqual([driver.groupState("web"), alarms(driver)], ["Online node2", []]);
  });

  test("with report, is not raised by a firewall that has always been there, also on only one node", () => {
    const driver = reached(2);
    driver.do({ verb: "group.move", group: "web", node: "node2" });
    probeAll(driver, "silent");
    assert.match(shown(driver), /^notChecked: .*node1 has never reached 10.0.0.100:80 on node2/);
    driver.do({ verb: "group.move", group: "web", node: "node1" });
    assert.deepEqual(alarms(driver), []);
    probeAll(driver, "silent");
    assert.deepEqual(alarms(driver), ["raised"], "it has worked on node1");
  });

  test("is not raised when the same checker has only reached another owner", () => {
    const driver = reached(3);
    const checker = dutiesOf(driver)[0]!.node;
    driver.do({ verb: "group.move", group: "web", node: `node${5 - checker}` });
    driver.down(1);
    assert.equal(dutiesOf(driver)[0]?.node, checker);
    probeAll(driver, "silent");
    assert.deepEqual(alarms(driver), []);
  });

  test("is not raised for a new port, which is checked from its restart on", () => {
    const driver = reached(2);
    driver.do({ verb: "resource.set", resource: "web-server", privateProperties: { Port: 81 } });
    assert.equal(dutiesOf(driver)[0]!.port, 80);
    driver.do({ verb: "group.restart", group: "web" });
    assert.equal(dutiesOf(driver)[0]!.port, 81);
    probeAll(driver, "silent");
    assert.deepEqual(alarms(driver), []);
  });

  test("is raised and kept across restarts of the checker", () => {
    const driver = reached(3);
    const checker = dutiesOf(driver)[0]!.node;
    const restart = (): void => {
      driver.down(checker);
      probeAll(driver, "silent");
      driver.up.add(checker);
      driver.view({ inventories: false });
      probeAll(driver, "silent");
    };
    restart();
    assert.deepEqual(alarms(driver), ["raised"]);
    restart();
    assert.deepEqual(alarms(driver), ["raised"]);
  });

  test("ignores results about an earlier start, and those of a node that was not asked", () => {
    const driver = reached(2);
    const report = (node: number, { group, endpoint, start }: core.ClientCheckDuty): void => {
      const results = [{ group, endpoint, start, outcome: "silent", reachesOthers: true }] as const;
      driver.step({ kind: "clientChecks", from: driver.member(node), results });
    };
    const duty = dutiesOf(driver)[0]!;
    report(1, duty);
    driver.fails("web-server");
    assert.deepEqual(dutiesOf(driver), []);
    report(2, duty);
    driver.wait(5_000);
    driver.settle();
    assert.match(shown(driver), /no result/);
    probeAll(driver, "open");
    report(2, duty);
    assert.match(shown(driver), /^reachable/);
    assert.deepEqual(alarms(driver), []);
  });

  test("is withdrawn with a hold, and returns after it", () => {
    const driver = reached(2);
    probeAll(driver, "silent");
    set(driver, { OnHold: 1 });
    assert.deepEqual([dutiesOf(driver), problemsOf(driver), alarms(driver)], [[], [], ["raised", "over"]]);
    set(driver, { OnHold: 0 });
    probeAll(driver, "silent");
    assert.deepEqual(alarms(driver), ["raised", "over", "raised"]);
  });

  test("is withdrawn when the check is turned off, which forgets what has worked", () => {
    const driver = reached(2);
    probeAll(driver, "silent");
    set(driver, { ClientCheck: ClientCheck.off });
    assert.deepEqual(dutiesOf(driver), []);
    set(driver, { ClientCheck: ClientCheck.report });
    probeAll(driver, "silent");
    assert.deepEqual(alarms(driver), ["raised", "over"]);
  });

  test("has the present names after a rename", () => {
    const driver = reached(2);
    probeAll(driver, "refused");
    driver.do({ verb: "group.set", group: "web", name: "shop" });
    driver.do({ verb: "resource.set", resource: "web-server", name: "httpd" });
    const { text, command } = core.describeRole(driver.state, "shop").clientCheck!;
    assert.match(text, /^Role 'shop' .* that 'httpd' listens/);
    assert.deepEqual([command, alarms(driver)], ["muster role move shop", ["raised"]]);
  });

  test("is withdrawn when the role is deleted", () => {
    const driver = reached(2);
    probeAll(driver, "silent");
    driver.do({ verb: "group.delete", group: "web", force: true });
    assert.deepEqual([alarms(driver), driver.state.tables.clientChecks.size], [["raised", "over"], 0]);
  });
});

describe("a fault of the checker's own network", () => {
  test("raises nothing if a second node reaches the role", () => {
    const driver = reached(3, FAILOVER);
    const checker = dutiesOf(driver)[0]!.node;
    probeAll(driver, (node) => (node === checker ? "silent" : "open"));
    assert.match(shown(driver), new RegExp(`^reachable: node${5 - checker} reaches`));
    assert.deepEqual(alarms(driver), []);
  });

  test("raises nothing if it cannot send, or if its adapter hears no other", () => {
    const driver = reached(2, FAILOVER);
    probeAll(driver, "unsent");
    connect(driver, [2]);
    probeAll(driver, "silent", false);
    assert.match(shown(driver), /^notChecked: .*the network from node2/);
    assert.deepEqual(alarms(driver), []);
  });

  test("is also recognized for an address that names its adapter", () => {
    const driver = reached(2, FAILOVER);
    driver.do({ verb: "resource.set", resource: "web-address", privateProperties: { Adapter: "eth0" } });
    driver.do({ verb: "group.restart", group: "web" });
    probeAll(driver, "open");
    connect(driver, [2]);
    probeAll(driver, "silent", false);
    assert.deepEqual(alarms(driver), []);
    assert.deepEqual(dutiesOf(driver)[0]!.controls, ["10.0.0.1"]);
  });

  test("moves nothing while its link loses packets, because the other node may have answered by chance", () => {
    const driver = reached(2, FAILOVER);
    const interfaces = [{ interface: "2/eth0", linkUp: true, hears: [1], lossy: [1] }];
    driver.step({ kind: "connectivity", from: driver.member(2), interfaces });
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node1");
  });

  test("moves nothing while it cannot be ruled out", () => {
    const driver = reached(2, FAILOVER);
    probeAll(driver, "silent", false);
    assert.match(problemsOf(driver).join(), /the network of node2.*stays there because the fault may be/);
    assert.equal(driver.groupState("web"), "Online node1");
    probeAll(driver, "silent", true);
    assert.equal(driver.groupState("web"), "Online node2");
  });
});

describe("ClientCheck=failover", () => {
  test("does not return to a node that it has left, whatever the threshold", () => {
    const driver = reached(2, { ...FAILOVER, FailoverThreshold: 100 });
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node2");
    probeAll(driver, "open");
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node2");
    assert.match(problemsOf(driver).join(), /no other node that can run it is known to be better/);
  });

  test("moves a role whose address names its adapter", () => {
    const driver = reached(3, FAILOVER);
    driver.do({ verb: "resource.set", resource: "web-address", privateProperties: { Adapter: "eth0" } });
    driver.do({ verb: "group.restart", group: "web" });
    probeAll(driver, "open");
    probeAll(driver, "silent");
    assert.match(driver.groupState("web"), /^Online node[23]/, problemsOf(driver).join());
  });

  test("moves a role whose adapter has no address, to a node that has checked that adapter", () => {
    const driver = reached(2, FAILOVER);
    driver.do({ verb: "resource.set", resource: "web-address", privateProperties: { Adapter: "eth7" } });
    driver.do({ verb: "group.restart", group: "web" });
    probeAll(driver, "open");
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node1");
    driver.step({ kind: "readiness", from: driver.member(2), checked: driver.state.readinessDigest, problems: [] });
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node2");
  });

  test("moves a role whose address may be outside the subnets of its node", () => {
    const driver = reached(2, FAILOVER);
    const privateProperties = { OverrideAddressMatch: 1, SubnetMask: "255.255.255.0" };
    driver.do({ verb: "resource.set", resource: "web-address", privateProperties });
    driver.do({ verb: "group.restart", group: "web" });
    probeAll(driver, "open");
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node1");
    driver.step({ kind: "readiness", from: driver.member(2), checked: driver.state.readinessDigest, problems: [] });
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node2");
  });

  test("waits for a node that can run the role", () => {
    const driver = reached(2, FAILOVER);
    driver.do({ verb: "node.pause", node: "node2" });
    probeAll(driver, "silent");
    assert.match(problemsOf(driver).join(), /It stays there because node2 is paused/);
    driver.do({ verb: "node.resume", node: "node2" });
    probeAll(driver, "silent");
    assert.equal(driver.groupState("web"), "Online node2");
  });

  test("respects the FailoverThreshold", () => {
    const driver = reached(3, { ...FAILOVER, FailoverThreshold: 1 });
    for (const outcome of ["silent", "open", "silent"] as const) probeAll(driver, outcome);
    assert.match(problemsOf(driver).join(), /has failed over once/);
  });

  test("what-if states what would happen", () => {
    const outageOf = (driver: Driver): string =>
      core.whatIf(driver.state, [{ what: "clientsBlocked", role: "web" }]).outages[0]!.text;
    assert.match(outageOf(clusterWithRole(2)), /^Until the repair: .*no other node would notice/);
    assert.match(outageOf(reached(2)), /^Until the repair: .*ClientCheck is not set to failover/);
    for (const nodes of [2, 3])
      assert.match(outageOf(reached(nodes, FAILOVER)), /^About [\d.]+ s: it fails over to node/);
  });
});
