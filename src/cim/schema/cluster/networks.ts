import { networkInterfaceProperties, networkProperties } from "../../../model/properties.ts";
import { NetworkInterfaceState, NetworkRole, NetworkState } from "../../../model/states.ts";
import type { NetworkInterfaceView, NetworkView } from "../../../model/views.ts";
import type { CimClass } from "../definition.ts";
import { caption, id, nameKey, reason, renaming, stateFrom, status } from "../parts.ts";
import { fromTable } from "../tables.ts";
import { ask, command } from "./asking.ts";

const ofNetwork = fromTable<NetworkView>(networkProperties, { Name: null });

export const network: CimClass<NetworkView> = {
  name: "MSCluster_Network",
  base: "MSCluster_LogicalElement",
  about: "A subnet that nodes share.",
  properties: [
    nameKey,
    caption,
    id,
    stateFrom(NetworkState),
    status(({ state }) => (state === "Up" ? "OK" : state === "StateUnknown" ? "Unknown" : "Error")),
    reason,
    ...ofNetwork.map((one) => (one.name === "Role" ? { ...one, words: NetworkRole } : one)),
  ],
  methods: [renaming(({ name }, newName) => command({ verb: "network.set", network: name, name: newName }))],
  all: (read) => ask(read, "network list"),
  find: (read, name) => ask(read, "network show", name),
  change: ({ name }, { properties }) => [command({ verb: "network.set", network: name, properties })],
};

export const networkInterface: CimClass<NetworkInterfaceView> = {
  name: "MSCluster_NetworkInterface",
  about: "An adapter of a node.",
  properties: [
    { name: "SystemName", type: "string", isKey: true, about: "The node it is in.", read: ({ node }) => node },
    { name: "DeviceID", type: "string", isKey: true, about: "Its id.", read: ({ id }) => id },
    { name: "Name", type: "string", about: "Its name.", read: ({ name }) => name },
    caption,
    { name: "Node", type: "string", about: "The node it is in.", read: ({ node }) => node },
    stateFrom(NetworkInterfaceState),
    status(({ state }) => (state === "Up" ? "OK" : state === "StateUnknown" ? "Unknown" : "Lost Comm")),
    reason,
    ...fromTable<NetworkInterfaceView>(
      networkInterfaceProperties,
      { Name: null, Node: null, DhcpEnabled: { type: "boolean" } },
      true,
    ),
  ],
  all: (read) => ask(read, "interface list"),
};
