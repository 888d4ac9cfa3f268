import * as core from "../../../src/core/index.ts";
import { Driver } from "./driver.ts";

/** Nodes with three links: `Network N` is on the adapter `eth(N-1)`. */

const NETWORKS = [0, 1, 2];

export function addressIn(network: number, node: number, isV6 = false): string {
  return isV6 ? `fd${77 + network}::${node}` : `10.${77 + network}.0.${node}`;
}

/** @param arePrivate false = storage traffic goes through tunnels */
export function threeNetworks(count: number, isV6 = false, arePrivate = true): Driver {
  const driver = new Driver(count, true);
  const nodes = Array.from({ length: count }, (_, at) => {
    return { id: at + 1, name: `node${at + 1}`, addresses: NETWORKS.map((one) => addressIn(one, at + 1, isV6)) };
  });
  driver.state = core.createState({ clusterId: "test", clusterName: "test", nodes });
  driver.view();
  for (const { name, addresses } of nodes) {
    const interfaces = addresses.map((address, at) => {
      const own = [`${address}/${isV6 ? 64 : 24}`];
      return { adapter: `eth${at}`, hardwareAddress: "", addresses: own, defaultGateway: false };
    });
    driver.do({ verb: "network.discover", node: name, interfaces });
  }
  if (arePrivate) declarePrivate(driver);
  return report(driver);
}

export function declarePrivate(driver: Driver): void {
  for (const { id } of core.allNetworks(driver.state))
    driver.do({ verb: "network.set", network: id, properties: { Private: 1 } });
}

/**
 * All nodes report.
 *
 * @param faults `1/eth0` has no carrier, `1/eth0 2` does not hear node 2, and `1/eth0 2 lossy` loses packets to it
 */
export function report(driver: Driver, ...faults: string[]): Driver {
  const nodes = driver.state.nodeIds();
  for (const node of nodes) {
    const interfaces = NETWORKS.map((network) => {
      const id = `${node}/eth${network}`;
      const linkUp = !faults.includes(id);
      const hears = nodes.filter((other) => linkUp && other !== node && !faults.includes(`${id} ${other}`));
      const lossy = nodes.filter((other) => faults.includes(`${id} ${other} lossy`));
      return { interface: id, linkUp, hears, ...(lossy.length > 0 && { lossy }) };
    });
    driver.step({ kind: "connectivity", from: driver.member(node), interfaces });
  }
  return driver;
}

export function addVolume(driver: Driver, name: string, network?: string): Driver {
  driver.do({ verb: "disk.add", name, id: name, driver: "scsi" });
  driver.do({ verb: "volume.add", disk: name, network });
  return driver;
}

export function addCopies(driver: Driver, network?: string): Driver {
  driver.do({ verb: "disk.create", name: "copy", copies: ["node1:a", "node2:b"], network });
  return driver;
}
