import { invalid } from "../../model/errors.ts";
import { TUNNEL_PORTS } from "../../model/networks/tunnels.ts";
import type { TunnelEnd } from "../../model/networks/tunnels.ts";
import { allNetworks } from "../networks/networks.ts";
import { unconfirmedNodes } from "../networks/tunnels.ts";
import { findNode } from "../state/resolve.ts";
import { logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";

export const tunnelsHandlers = {
  "network.tunnels": recordTunnels,
} satisfies Partial<Handlers>;

/** The last confirmation of a network moves its traffic into the tunnels, on all nodes with the same entry. */
function recordTunnels({ state }: Configuring, command: CommandOf<"network.tunnels">): Reaction {
  const { tunnels: _before, ...node } = findNode(state, command.node);
  const { ends, confirmed } = command;
  if (!Array.isArray(ends) || !ends.every(isEnd) || new Set(ends.map(({ port }) => port)).size < ends.length)
    throw invalid("ends", "a list of addresses is required, each with a public key and a port of its own");
  if (!Array.isArray(confirmed)) throw invalid("confirmed", "a list of networks is required");
  const tunnels = ends.map(({ address, port, publicKey }) => ({ address, port, publicKey }));
  state.tables.nodes.put(String(node.id), tunnels.length === 0 ? node : { ...node, tunnels });
  const switched = allNetworks(state).flatMap(({ tunnelsConfirmedBy: before, ...network }) => {
    if (before === undefined || !confirmed.includes(network.id)) return [];
    const waiting = { ...network, tunnelsConfirmedBy: [...new Set([...before, node.id])] };
    const isDone = unconfirmedNodes(state, waiting).length === 0;
    state.tables.networks.put(network.id, isDone ? network : waiting);
    return isDone ? [network.name] : [];
  });
  return (context) => {
    for (const name of switched) logChanged(context, null, `Storage traffic on '${name}' is encrypted from now on.`);
    return null;
  };
}

/** These values become lines of WireGuard's configuration. */
function isEnd(end: Partial<TunnelEnd> | null): boolean {
  const { address, port = 0, publicKey } = end ?? {};
  const isPort = Number.isInteger(port) && port >= TUNNEL_PORTS.first && port <= TUNNEL_PORTS.last;
  const isKey = typeof publicKey === "string" && /^[A-Za-z\d+/]{43}=$/.test(publicKey);
  return isPort && isKey && typeof address === "string" && /^[\da-f.:]{2,45}$/.test(address);
}
