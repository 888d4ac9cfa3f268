import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { changeCommands, entriesOf, listedEntries } from "../../../src/platform/network/fallback-routes.ts";
import { TunnelKeys } from "../../../src/platform/security/tunnel-keys.ts";
import { filteredPorts } from "../../../src/service/storage/filtered-ports.ts";
import { fallbackRoutes, flowsOf, plainPathsOf } from "../../../src/service/storage/flows.ts";
import type { Driver } from "./driver.ts";
import { addCopies, addVolume, report, threeNetworks } from "./three-networks.ts";

const keys = new TunnelKeys(() => Buffer.from("node"), { tunnelKey: () => "" });
const pairsOf = ({ state }: Driver, node = 1) => core.tunnelPairsOf(state, node, plainPathsOf(flowsOf(state, node)));
const routesOf = ({ state }: Driver) => fallbackRoutes(state, 1, flowsOf(state, 1), []);
const adaptersOf = (driver: Driver): string[] => routesOf(driver).map(({ adapter }) => adapter);
const tunnelledOf = ({ state }: Driver) =>
  filteredPorts(state, { clusterId: "test", id: 1, name: "node1" }, () => new Set())[0]!.route!.tunnelled;

/** As the keepers of these nodes do. @param confirms whether their tunnels work */
function publish(driver: Driver, nodes = driver.state.nodeIds(), confirms = true): Driver {
  for (const id of nodes) {
    const ports = [...core.choosePorts(driver.state, id, pairsOf(driver, id))];
    const ends = ports.map(([address, port]) => ({ address, port, publicKey: keys.pairOf(port).publicKey }));
    const confirmed = confirms ? core.allNetworks(driver.state).map((network) => network.id) : [];
    driver.do({ verb: "network.tunnels", node: `node${id}`, ends, confirmed });
  }
  return driver;
}

function setPrivate(driver: Driver, network: string, Private: number): Driver {
  driver.do({ verb: "network.set", network, properties: { Private } });
  return driver;
}

function discover(driver: Driver, node: number, ...adapters: string[][]): Driver {
  const interfaces = adapters.map((addresses, at) => {
    return { adapter: `eth${at}`, hardwareAddress: "", addresses, defaultGateway: false };
  });
  driver.do({ verb: "network.discover", node: `node${node}`, interfaces });
  return driver;
}

/** Two nodes with one link, which have not reported their adapters. */
function linkedAt(...addresses: string[]): Driver {
  const driver = threeNetworks(2);
  const nodes = addresses.map((address, at) => ({ id: at + 1, name: `node${at + 1}`, addresses: [address] }));
  driver.state = core.createState({ clusterId: "test", clusterName: "test", nodes });
  driver.view();
  return driver;
}

test("with no option set, each network has a tunnel, and the traffic takes that of the first one that works", () => {
  const driver = addCopies(threeNetworks(2, false, false));
  assert.deepEqual([adaptersOf(driver), tunnelledOf(driver)], [[], ["10.77.0.2"]]);
  assert.deepEqual(adaptersOf(publish(driver)), ["muster-wg0"]);
  assert.deepEqual(adaptersOf(report(driver, "2/eth0", "1/eth1")), ["muster-wg2"]);
  assert.deepEqual(pairsOf(driver)[2]!.sources, ["10.79.0.2", "10.77.0.2"]);
});

test("traffic is plain only while it is on a private network", () => {
  const driver = publish(setPrivate(addCopies(threeNetworks(2, false, false)), "Network 1", 1));
  assert.deepEqual([adaptersOf(driver), tunnelledOf(driver)], [[], []]);
  assert.deepEqual(adaptersOf(report(driver, "2/eth0")), ["muster-wg0"]);
  assert.deepEqual(adaptersOf(setPrivate(driver, "Network 2", 1)), ["eth1"]);
});

test("in a tunnel, traffic also falls back to a network with clients", () => {
  const driver = addCopies(threeNetworks(2, false, false));
  driver.do({ verb: "network.set", network: "Network 2", properties: { Role: 3 } });
  assert.deepEqual(adaptersOf(report(publish(driver), "2/eth0")), ["muster-wg1"]);
});

test("a network switches only when the tunnels of all nodes work, and a removed node is not awaited", () => {
  const driver = setPrivate(addVolume(threeNetworks(3), "data"), "Network 1", 0);
  publish(publish(driver, [1, 2]), [3], false);
  assert.deepEqual([adaptersOf(driver), tunnelledOf(driver)], [[], []]);
  driver.down(3);
  driver.do({ verb: "node.evict", node: "node3", force: true });
  publish(driver, [1]);
  assert.deepEqual([adaptersOf(driver), tunnelledOf(driver)], [["muster-wg0"], ["10.77.0.2"]]);
});

test("a routed link stays in its tunnel while the network of one end switches", () => {
  const driver = discover(discover(linkedAt("10.1.0.1", "10.2.0.1"), 1, ["10.1.0.1/24"]), 2, ["10.2.0.1/24"]);
  publish(setPrivate(addCopies(driver), "Network 1", 1));
  assert.deepEqual(tunnelledOf(setPrivate(driver, "Network 1", 0)), ["10.2.0.1"]);
});

test("a new node has the protection of its own network before it has reported its adapters", () => {
  const driver = setPrivate(
    setPrivate(addVolume(threeNetworks(2, false, false), "data"), "Network 3", 1),
    "Network 3",
    0,
  );
  const addresses = ["10.77.0.3", "10.78.0.3", "10.79.0.3"];
  driver.do({ verb: "node.add", name: "node3", addresses, machine: "9".repeat(64) });
  assert.deepEqual(tunnelledOf(driver), ["10.77.0.2", "10.77.0.3"]);
  assert.deepEqual(tunnelledOf(setPrivate(setPrivate(driver, "Network 3", 1), "Network 1", 1)), []);
});

test("the confirmation of a replaced machine does not count for the next one", () => {
  const driver = publish(setPrivate(addVolume(threeNetworks(3), "data"), "Network 1", 0), [1, 3]);
  for (const node of [1, 2, 3])
    driver.do({ verb: "keys.record", step: { kind: "identify", node, machine: String(node).repeat(64) } });
  driver.down(3);
  driver.do({ verb: "node.replace", node: "node3" });
  assert.deepEqual(core.allNetworks(driver.state)[0]!.tunnelsConfirmedBy, [1]);
});

test("traffic stays encrypted when an adapter joins its network to a private one", () => {
  const driver = linkedAt("10.78.0.1", "10.78.0.2");
  for (const node of [1, 2]) discover(driver, node, [`10.77.0.${node}/24`], [`10.78.0.${node}/24`]);
  publish(setPrivate(addCopies(driver), "Network 1", 1));
  discover(driver, 2, ["10.77.0.2/24"], ["10.78.0.2/24", "10.77.0.99/24"]);
  assert.deepEqual([core.allNetworks(driver.state).length, tunnelledOf(driver)], [1, ["10.78.0.2"]]);
});

test("a network of the previous level stays plain until its tunnels work", () => {
  const { state } = threeNetworks(2, false, false);
  const upgraded = core.upgradeRow("networks", core.allNetworks(state)[0]!);
  assert.deepEqual(core.unconfirmedNodes(state, upgraded), [1, 2]);
});

test("an address keeps its port when another loses its tunnel", () => {
  const driver = publish(addCopies(threeNetworks(2, false, false)));
  publish(setPrivate(driver, "Network 1", 1));
  assert.deepEqual(adaptersOf(report(driver, "2/eth0")), ["muster-wg1"]);
});

test("the nodes are asked about WireGuard only for traffic that needs it", () => {
  const driver = setPrivate(threeNetworks(3, false, false), "Network 2", 1);
  const create = { verb: "disk.create", name: "copy", copies: ["node1:a", "node3:b"] } as const;
  assert.deepEqual(core.tunnelNeedOf(driver.state, create), { nodes: ["node1", "node3"], network: "Network 1" });
  assert.equal(core.tunnelNeedOf(driver.state, { ...create, network: "Network 2" }), null);
  assert.equal(core.tunnelNeedOf(driver.state, { verb: "volume.add", cephfs: "tank" }), null);
  const members = ["node1", "node2"].map((node) => ({ node, id: node, devices: [] }));
  const pool = { verb: "pool.create", name: "main", members } as const;
  assert.equal(core.tunnelNeedOf(driver.state, pool), null);
  assert.equal(core.tunnelNeedOf(setPrivate(driver, "Network 2", 0).state, pool)?.network, "Network 1");
});

test("a text that is no key or address does not reach a configuration", () => {
  const end = { address: "10.77.0.1", port: 3_347, publicKey: keys.pairOf(3_347).publicKey };
  for (const wrong of [{ publicKey: `${end.publicKey}\n[Peer]` }, { address: "10.77.0.1\nx" }, { port: 22 }])
    threeNetworks(2).refused(
      { verb: "network.tunnels", node: "node1", ends: [{ ...end, ...wrong }], confirmed: [] },
      "MUSTER_INVALID_ARGUMENT",
    );
});

test("a change of routes adds before it removes, and leaves the other rules alone", () => {
  const driver = publish(addCopies(threeNetworks(2, false, false)));
  const listing = ["dport", "sport"]
    .map((end) => `-4 rule 3343:\tfrom 10.77.0.1 to 10.77.0.2 ipproto ipproto-6 ${end} 7800 lookup 3343347 proto 79`)
    .join("\n");
  const changes = () => changeCommands(listedEntries(listing, "-4"), entriesOf(routesOf(driver), "-4"));
  assert.deepEqual(changes(), []);
  report(driver, "2/eth0");
  const verbs = changes().map((line) => line.split(" ", 2).join(" "));
  assert.deepEqual(verbs, ["route replace", "rule add", "rule add", "rule delete", "rule delete"]);
});
