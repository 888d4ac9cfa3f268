import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { ErrorCode } from "../../../src/model/errors.ts";
import type { Risks } from "../../../src/model/health.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { checkNewAddresses, checkUnlink } from "../../../src/service/admission/link-check.ts";
import { membersOf } from "../../../src/service/peers/members.ts";
import { Driver } from "./driver.ts";

/** Links and addresses of nodes change while roles run. */

describe("links", () => {
  let driver: Driver;
  beforeEach(() => {
    driver = new Driver(2);
    const nodes = [1, 2].map((id) => ({ id, name: `node${id}`, addresses: [`10.0.0.${id}`] }));
    driver.state = core.createState({ clusterId: "test", clusterName: "test", nodes });
    driver.view();
    for (const node of [1, 2]) discover(node, [`10.0.0.${node}/24`], [`10.1.0.${node}/24`, `fd00::${node}/64`]);
  });

  function discover(node: number, ...adapters: readonly (readonly string[])[]): void {
    driver.do({
      verb: "network.discover",
      node: `node${node}`,
      interfaces: adapters.map((addresses, place) => ({
        adapter: `eth${place}`,
        hardwareAddress: "",
        addresses,
        defaultGateway: false,
      })),
    });
  }
  const refused = (command: Command, code: ErrorCode): string => driver.refused(command, code).outcome!.error!.message;
  const links = (): unknown => membersOf(driver.state).map((node) => [node.addresses, node.links]);
  const link = (network: string): Command => ({ verb: "network.link", network });
  const unlink = (network: string): Command => ({ verb: "network.unlink", network });
  const move = (node: string, ...addresses: readonly string[]): Command => ({ verb: "node.set", node, addresses });

  test("a network becomes a link, and no longer is one", () => {
    driver.do(link("Network 2"));
    assert.deepEqual(links(), [
      [["10.0.0.1", "10.1.0.1"], undefined],
      [["10.0.0.2", "10.1.0.2"], undefined],
    ]);
    refused(link("Network 2"), "MUSTER_INVALID_ARGUMENT");
    driver.do(unlink("Network 1"));
    // The one that stays keeps its number: to the engine it is the same.
    assert.deepEqual(links(), [
      [["10.1.0.1"], [1]],
      [["10.1.0.2"], [1]],
    ]);
    assert.match(refused(unlink("Network 2"), "MUSTER_ONLY_LINK"), /'Network 2'/);
    refused(unlink("Network 1"), "MUSTER_INVALID_ARGUMENT");
    driver.do({ verb: "node.add", name: "node3", addresses: ["10.1.0.3"] });
    assert.deepEqual(membersOf(driver.state)[2]?.links, [1]);
  });

  test("every node needs an address there", () => {
    discover(2, ["10.0.0.2/24"]);
    assert.match(refused(link("Network 2"), "MUSTER_INVALID_ARGUMENT"), /node2 has no address/);
  });

  test("a network of containers, which has the same address everywhere, does not become one", () => {
    for (const node of [1, 2]) discover(node, [`10.0.0.${node}/24`], ["172.17.0.1/16"]);
    assert.match(refused(link("Network 3"), "MUSTER_INVALID_ARGUMENT"), /several nodes have the address 172\.17\.0\.1/);
  });

  test("another address of one node makes another link on all nodes", () => {
    discover(2, ["10.0.0.2/24", "10.0.0.22/24"], ["10.1.0.2/24"]);
    driver.do(move("node2", "10.0.0.22"));
    assert.deepEqual(links(), [
      [["10.0.0.1"], [1]],
      [["10.0.0.22"], [1]],
    ]);
    refused(move("node2", "10.0.0.1"), "MUSTER_ADDRESS_IN_USE");
    refused(move("node2", "10.0.0.22", "10.1.0.2"), "MUSTER_INVALID_ARGUMENT");
    driver.do(move("node2", "10.0.0.22"));
    assert.deepEqual(membersOf(driver.state)[1]?.links, [1], "nothing has changed");
  });

  test("numbers go round, and those in use are not taken", () => {
    driver.do(link("Network 2"));
    for (let last = 20; last < 30; last++) driver.do(move("node2", `10.0.0.${last}`, "10.1.0.2"));
    const [first, second] = membersOf(driver.state).map((node) => node.links);
    assert.deepEqual(first, second);
    assert.equal(first?.[1], 1);
    assert.notEqual(first?.[0], 1);
  });

  test("a link that is the only one that works is kept", () => {
    driver.do(link("Network 2"));
    checkUnlink(driver.state, { verb: "network.unlink", network: "Network 1" });
    const reports = [1, 2].map((node) => ({ node, isBroken: node === 2 }));
    for (const { node, isBroken } of reports)
      driver.step({
        kind: "connectivity",
        from: { node, incarnation: core.describeNode(driver.state, `node${node}`).incarnation! },
        interfaces: [0, 1].map((place) => ({
          interface: `${node}/eth${place}`,
          linkUp: !(isBroken && place === 1),
          hears: place === 1 ? [] : [3 - node],
        })),
      });
    assert.throws(
      () => checkUnlink(driver.state, { verb: "network.unlink", network: "Network 1" }),
      (error: Error) => /node2 would be cut off \(eth1: /.test(error.message),
    );
    checkUnlink(driver.state, { verb: "network.unlink", network: "Network 2" });
  });

  test("an address that the node does not have is refused while it is up", () => {
    const check = (address: string): void =>
      checkNewAddresses(driver.state, { verb: "node.set", node: "NODE2", addresses: [address] });
    assert.throws(() => check("10.0.0.9"), /node2 does not have 10\.0\.0\.9/);
    check("10.1.0.2");
    driver.down(2);
    check("10.0.0.9");
  });

  describe("one network only", () => {
    const risks = (): Risks => core.risksOf(driver.state, []);
    const line = (): readonly [string, string | null] | null => {
      const [risk, more] = risks().risks;
      assert.equal(more, undefined);
      return risk === undefined ? null : [risk.text, risk.command];
    };
    const only = (name: string): string =>
      `The nodes reach each other only through '${name}': the failure of one switch can stop the cluster.`;

    /** Each node reports whom it hears through which adapter. */
    function hears(...adapters: readonly string[]): void {
      for (const node of [1, 2])
        driver.step({
          kind: "connectivity",
          from: driver.member(node),
          interfaces: ["eth0", "eth1"].map((adapter) => ({
            interface: `${node}/${adapter}`,
            linkUp: true,
            hears: adapters.includes(adapter) ? [3 - node] : [],
          })),
        });
    }

    test("is a risk, and the network that could be used as well is named", () => {
      assert.deepEqual(line(), [only("Network 1"), "muster network link 'Network 2'"]);
      driver.do({ verb: "cluster.set", properties: { AcceptedRisk: 1 } });
      assert.deepEqual(risks(), { risks: [], accepted: 1 });
    });

    test("is none with a second link, and is one again while that does not work", () => {
      driver.do(link("Network 2"));
      assert.equal(line(), null);
      hears("eth0");
      assert.deepEqual(line(), [only("Network 1"), "muster interface list"]);
      hears("eth0", "eth1");
      assert.equal(line(), null);
    });

    test("is none while a majority still has both", () => {
      driver.do({ verb: "node.add", name: "node3", addresses: ["10.0.0.3"] });
      driver.up.add(3);
      driver.view();
      discover(3, ["10.0.0.3/24"], ["10.1.0.3/24"]);
      driver.do(link("Network 2"));
      for (const node of [1, 2, 3])
        driver.step({
          kind: "connectivity",
          from: driver.member(node),
          interfaces: ["eth0", "eth1"].map((adapter) => ({
            interface: `${node}/${adapter}`,
            linkUp: node < 3 || adapter === "eth0",
            hears: [1, 2, 3].filter((other) => other !== node && (adapter === "eth0" || other + node === 3)),
          })),
        });
      assert.equal(core.describeNetwork(driver.state, "Network 2").state, "Partitioned");
      assert.equal(line(), null);
    });

    test("without another one, the help states what is needed", () => {
      for (const node of [1, 2]) discover(node, [`10.0.0.${node}/24`]);
      assert.deepEqual(line(), [only("Network 1"), "muster network link --help"]);
    });

    test("two addresses in one network are one network", () => {
      for (const node of [1, 2]) {
        discover(node, [`10.0.0.${node}/24`, `10.0.0.${node + 10}/24`]);
        driver.do(move(`node${node}`, `10.0.0.${node}`));
      }
      assert.deepEqual(line(), [only("Network 1"), "muster network link --help"]);
    });
  });
});
