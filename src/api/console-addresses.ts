import { readFileSync } from "node:fs";
import { describeNodes, ownAddressOf } from "../core/index.ts";
import type { ConsoleAddress } from "../model/logins/session.ts";
import { clusterPaths } from "../service/directory/cluster-files.ts";
import type { ServiceFacade } from "../service/facade.ts";

/** Where browsers reach the nodes: the cluster's own address first, because it goes where a node answers. */
export function consoleAddresses(facade: ServiceFacade): ConsoleAddress[] {
  const { host } = facade.configuration;
  const state = facade.state();
  const nodes = describeNodes(state);
  if (host === undefined)
    return nodes.flatMap(({ name }) => {
      const url = urlOnThisHost(facade.directory, name);
      return url === null ? [] : [{ node: name, url }];
    });
  const urlOf = (address: string): string => apiUrl(address, host.apiPort);
  const own = ownAddressOf(state);
  return [
    ...(own === null ? [] : [{ node: null, url: urlOf(own) }]),
    ...nodes.flatMap(({ name, addresses: [first] }) =>
      first === undefined ? [] : [{ node: name, url: urlOf(first) }],
    ),
  ];
}

/** The URL of the API at an address of either IP version. */
export function apiUrl(address: string, port: number): string {
  return `https://${address.includes(":") ? `[${address}]` : address}:${port}`;
}

/** Each process of a cluster on one machine has a port of its own, and writes it down. */
function urlOnThisHost(directory: string, node: string): string | null {
  try {
    const { url } = JSON.parse(readFileSync(clusterPaths.endpoint(directory, node), "utf8")) as { url: string | null };
    return url;
  } catch {
    return null;
  }
}
