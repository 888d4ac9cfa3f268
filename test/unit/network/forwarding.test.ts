import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { keptDefaultsNotes } from "../../../src/core/answers/kept-defaults.ts";
import { changesTo } from "../../../src/core/documents/changes.ts";
import { describeDocument } from "../../../src/core/documents/document.ts";
import * as core from "../../../src/core/index.ts";
import { networkRules, networkTableOf } from "../../../src/drivers/containers/network-rules.ts";
import { tapRules, tapTableName } from "../../../src/drivers/qemu/tap-rules.ts";
import { CONTAINER_NETWORK } from "../../../src/model/containers/types.ts";
import { FORWARDING_TABLE, forwardingText } from "../../../src/platform/network/forwarding-rules.ts";
import { portFilterText } from "../../../src/platform/network/port-filter-rules.ts";
import { threeNetworks } from "../core/three-networks.ts";
import { CANNOT, Remote, run, TestNetwork } from "./test-network.ts";

/** Node 1 has a container, a guest of libvirt, a client on eth0, and a storage server on eth1. */

const SCRIPT = new URL("./routing-node.ts", import.meta.url);
const [CLIENT, STORAGE, CONTAINER, GUEST] = ["10.77.0.2", "10.78.0.9", "10.252.7.2", "10.81.0.9"];
const NETWORK = { number: 7, subnet: "10.252.7", addresses: [] };

test("a node with containers is no router, also after a flush of its rule set", { skip: CANNOT }, async (context) => {
  const lab = new TestNetwork(2);
  context.after(() => lab.close());
  const [storage, container] = [lab.behind(1, "eth1", STORAGE), lab.behind(1, "muster-c7", CONTAINER)];
  const guest = lab.behind(1, "virbr0", GUEST);
  lab.on(2, ["ip", "route", "add", "default", "via", "10.77.0.1"]);
  const pings = (namespace: string, address: string): boolean =>
    run(["ip", "netns", "exec", namespace, "ping", "-c1", "-W1", address], () => true).includes(" 1 received");
  const reached = () => [
    lab.pings(2, STORAGE),
    pings(container, STORAGE),
    pings(container, CLIENT),
    pings(guest, CLIENT),
  ];
  const node = lab.remote(1, SCRIPT);
  await node.ask("install", networkRules(NETWORK), networkTableOf(NETWORK), "inet");
  assert.deepEqual(reached(), [true, true, true, true]);

  const [server, inside] = [storage, container].map((namespace) => new Remote(namespace, fileURLToPath(SCRIPT), ""));
  context.after(() => [server!.kill(), inside!.kill()]);
  await server!.ask("listen", 2_049);
  assert.ok((await inside!.ask<number>("fetch", STORAGE, 2_049, 700)) >= 1_024, "it must not pose as the node's root");

  await node.ask("install", forwardingText(["eth0", "eth1"], ["eth1"]), FORWARDING_TABLE, "inet");
  assert.deepEqual(reached(), [false, false, true, true]);
  lab.on(1, ["nft", "flush", "ruleset"]);
  assert.deepEqual([...reached(), lab.pings(2, CONTAINER)], [false, false, true, true, false]);
});

for (const wasRouter of [false, true])
  test(`a node forwards only once its service has set the limits: router ${wasRouter}`, { skip: CANNOT }, async (t) => {
    const lab = new TestNetwork(2);
    t.after(() => lab.close());
    lab.behind(1, "eth1", STORAGE);
    lab.on(2, ["ip", "route", "add", "default", "via", "10.77.0.1"]);
    const forward = (isOn: boolean) => lab.on(1, ["sysctl", "-qw", `net.ipv4.ip_forward=${Number(isOn)}`]);
    const forwards = (): boolean => lab.on(1, ["sysctl", "-n", "net.ipv4.ip_forward"]).trim() === "1";
    forward(wasRouter);
    const driver = threeNetworks(2);
    driver.do({ verb: "network.set", network: "Network 1", properties: { Role: 3 } });
    const node = lab.remote(1, SCRIPT);
    const pass = () => node.ask("reconcile", core.snapshot(driver.state));
    await node.ask("boot");
    await pass();
    driver.do({ verb: "group.create", name: "app" });
    driver.do({ verb: "resource.create", name: "network", group: "app", type: CONTAINER_NETWORK });

    assert.deepEqual([await node.ask("create", NETWORK), forwards()], [false, wasRouter]);
    await pass();
    await node.ask("created");
    assert.deepEqual([forwards(), lab.pings(2, STORAGE)], [true, wasRouter]);
    assert.match(lab.on(1, ["nft", "list", "table", "inet", FORWARDING_TABLE]), /"muster-c\*" oifname .*"eth1".* drop/);

    // Its administrator stops the routing, or `sysctl --system` has run.
    forward(false);
    assert.deepEqual([await node.ask("repair"), forwards()], [!wasRouter, !wasRouter]);
    await pass();
    await node.ask("repair");
    assert.deepEqual([forwards(), lab.pings(2, STORAGE)], [true, false]);
  });

test("the copy of each kind of table has all its rules, and outlasts a flush", { skip: CANNOT }, async (context) => {
  const lab = new TestNetwork(1);
  context.after(() => lab.close());
  const node = lab.remote(1, SCRIPT);
  const route = { address: "10.77.0.1", peers: ["10.77.0.2", "10.77.0.3"], adapters: ["eth0", "eth1"] };
  const ports = [{ kind: "privileged", port: 7_800, route: { ...route, tunnelled: ["10.77.0.2"] } }] as const;
  const addresses = [{ address: "fd77::60", adapter: "eth0" }];
  const many = Array.from({ length: 8_000 }, (_, at) => `10.1.${at >> 8}.${at & 0xff}`);
  for (const [family, table, text] of [
    ["inet", "ports", portFilterText("ports", ports)],
    ["inet", networkTableOf(NETWORK), networkRules({ ...NETWORK, addresses })],
    ["netdev", tapTableName("1"), tapRules("1", [{ tap: "eth0", mac: "52:54:00:00:00:01" }], [...many, "fd77::1"])],
  ] as const) {
    const rulesOf = (name: string): string[] =>
      lab
        .on(1, ["nft", "--stateless", "list", "table", family, name])
        .split("\n")
        .filter((line) => !/^table |flags owner|^$| hook /.test(line));
    assert.equal(await node.ask("install", text, table, family), true);
    const original = rulesOf(table);
    lab.on(1, ["nft", "flush", "ruleset"]);
    assert.deepEqual(rulesOf(`held_${table}`), original);
    await node.ask("release", table, family);
    assert.equal(lab.on(1, ["nft", "list", "tables"]), "");
  }
});

test("containers are kept out of the networks that only the cluster uses, unless an upgraded one has them", () => {
  const driver = threeNetworks(2);
  const closed = () => core.forwardingLimits(driver.state, 1).closed;
  driver.do({ verb: "group.create", name: "app" });
  driver.do({ verb: "resource.create", name: "network", group: "app", type: CONTAINER_NETWORK });
  assert.deepEqual(closed(), []);
  driver.do({ verb: "network.set", network: "Network 1", properties: { Role: 3 } });
  assert.deepEqual(closed(), ["eth1", "eth2"]);
  const privateProperties = { Address: "10.78.0.60" };
  driver.do({ verb: "resource.create", name: "address", group: "app", type: "IP Address", privateProperties });
  assert.deepEqual(closed(), ["eth2"]);

  driver.state = core.restore(core.snapshot(driver.state).replace(/^\{"level":8/, '{"level":7'));
  for (const command of core.needlessAdmissions(driver.state)) driver.do(command);
  assert.deepEqual([closed(), core.needlessAdmissions(driver.state)], [[], []]);
  assert.match(
    keptDefaultsNotes(driver.state).join("\n"),
    /^.*\n.*muster network set 'Network 3' AdmitsContainers=no$/,
  );
  driver.do({ verb: "network.set", network: "Network 3", properties: { AdmitsContainers: 0 } });
  assert.deepEqual(closed(), ["eth2"]);
});

test("a backup has the admissions that an upgrade has kept, and only a stated 'no' revokes them", () => {
  const driver = threeNetworks(2, false, false);
  driver.do({ verb: "group.create", name: "app" });
  driver.do({ verb: "resource.create", name: "network", group: "app", type: CONTAINER_NETWORK });
  driver.do({ verb: "network.set", network: "Network 1", properties: { Role: 3 } });
  const older = describeDocument(driver.state, true);
  driver.state = core.restore(core.snapshot(driver.state).replace(/^\{"level":8/, '{"level":7'));
  for (const command of core.needlessAdmissions(driver.state)) driver.do(command);
  const newer = describeDocument(driver.state, true);
  assert.deepEqual(newer.networks!["Network 2"], { properties: { AdmitsContainers: 1, Role: 1 } });
  for (const backup of [older, newer]) assert.deepEqual(changesTo(driver.state, backup, false, true).commands, []);
  const networks = { "Network 2": { properties: { AdmitsContainers: 0, Role: 1 } } };
  for (const command of changesTo(driver.state, { ...newer, networks }, false, true).commands) driver.do(command);
  assert.deepEqual(core.forwardingLimits(driver.state, 1).closed, ["eth1"]);
});
