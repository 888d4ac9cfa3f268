import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";
import { declarePrivate } from "./three-networks.ts";

/** Network 1 is the first link, on br0, and has a gateway. Network 2 has none. Only node1 is on Network 3. */
function cluster(): Driver {
  const driver = Driver.started(2, true);
  for (const node of [1, 2]) {
    const interfaces = ["br0", "eth1", "eth2"].slice(0, 4 - node).map((adapter, at) => {
      return { adapter, hardwareAddress: "", addresses: [`10.${at}.0.${node}/24`], defaultGateway: at === 0 };
    });
    driver.do({ verb: "network.discover", node: `node${node}`, interfaces });
  }
  driver.do({ verb: "disk.add", name: "data", id: "lun", driver: "scsi" });
  return driver;
}

function addressesOf({ state }: Driver): string[] {
  return core
    .volumeAddresses(state, core.sharedVolumes(state)[0]!.server.privateProperties)
    .map(({ address }) => address);
}

function setNetwork(driver: Driver, Network: string): void {
  driver.do({ verb: "resource.set", resource: "data volume server", privateProperties: { Network } });
}

test("a volume uses the first link, or the network that it was added with, also under a new name", () => {
  const [usual, chosen] = [cluster(), cluster()];
  usual.do({ verb: "volume.add", disk: "data" });
  assert.deepEqual(addressesOf(usual), ["10.0.0.1", "10.0.0.2"]);
  chosen.do({ verb: "volume.add", disk: "data", network: "network 2" });
  chosen.do({ verb: "network.set", network: "Network 2", name: "Storage" });
  assert.deepEqual(addressesOf(chosen), ["10.1.0.1", "10.1.0.2"]);
  setNetwork(chosen, "Storage");
  chosen.do({ verb: "network.set", network: "Storage", name: "Other" });
  assert.deepEqual(addressesOf(chosen), ["10.1.0.1", "10.1.0.2"]);
});

test("the network must exist and have all nodes, and CephFS has none", () => {
  const driver = cluster();
  driver.refused({ verb: "volume.add", disk: "data", network: "none" }, "MUSTER_NETWORK_NOT_FOUND");
  driver.refused({ verb: "volume.add", cephfs: "tank", network: "Network 2" }, "MUSTER_INVALID_ARGUMENT");
  const { outcome } = driver.command({ verb: "volume.add", disk: "data", network: "Network 3" });
  assert.match(outcome!.error!.message, /node2 has no address in 'Network 3'/);
});

test("the clients and guests on the network of an unencrypted volume are found", () => {
  const driver = cluster();
  driver.do({ verb: "volume.add", disk: "data" });
  driver.do({ verb: "volume.add", cephfs: "tank" });
  const privateProperties = {
    Uuid: "00000000-0000-0000-0000-000000000001",
    MachineType: "pc-q35-7.2",
    Networks: ["net0 bridge=br0 mac=52:54:00:00:00:01 slot=9"],
  };
  driver.do({ verb: "group.create", name: "vm1" });
  driver.do({ verb: "resource.create", name: "machine", group: "vm1", type: "Virtual Machine", privateProperties });
  const found = () => core.describeVolumeNetworks(driver.state).map((one) => [one.network, one.hasClients, one.guests]);
  assert.deepEqual(found(), []);
  declarePrivate(driver);
  assert.deepEqual(found(), [["Network 1", true, ["vm1"]]]);
  setNetwork(driver, "Network 2");
  assert.deepEqual(found(), [["Network 2", false, []]]);
});
