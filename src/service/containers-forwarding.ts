import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { forwardingLimits } from "../core/index.ts";
import type { ForwardingLimits } from "../core/index.ts";
import type { NodeId } from "../model/identifiers.ts";
import { FORWARDS_4, WAS_NO_ROUTER } from "../platform/network/container-networks.ts";
import { FORWARDING_CHAIN, FORWARDING_TABLE, forwardingText, MARKERS } from "../platform/network/forwarding-rules.ts";
import { KeptTable } from "../platform/network/kept-table.ts";
import type { Controller } from "./controllers/contract.ts";

/**
 * Keeps a node from becoming a router through its containers. The table comes with the cluster's first container, and
 * stays after the last, as forwarding does. A monitor waits for it, so a controller that is late or fails opens
 * nothing.
 */
export function limitForwarding(self: NodeId): Controller {
  const table = new KeptTable(FORWARDING_TABLE, FORWARDING_CHAIN);
  let read: { readonly hashes: string; readonly limits: ForwardingLimits } | null = null;
  return {
    name: "limits of forwarding",
    runsOn: "member",
    everyMs: 1_000,
    wakesOn: ({ tables }) => tables.resources.size,
    reconcile({ state }) {
      const { networks, networkInterfaces, resources } = state.tables;
      const hashes = JSON.stringify([networks.hash, networkInterfaces.hash, resources.hash]);
      if (read?.hashes !== hashes) read = { hashes, limits: forwardingLimits(state, self) };
      const { hasContainers, outward, closed } = read.limits;
      if (hasContainers && !existsSync(WAS_NO_ROUTER) && readFileSync(FORWARDS_4, "utf8").trim() === "0")
        writeFileSync(WAS_NO_ROUTER, "");
      const wasNoRouter = existsSync(WAS_NO_ROUTER);
      const markers = [
        ...(hasContainers ? [MARKERS.hasContainers] : []),
        ...(wasNoRouter ? [MARKERS.wasNoRouter] : []),
      ];
      table.set(forwardingText(wasNoRouter ? outward : [], closed, markers), markers.length > 0);
    },
    close: () => table.close(),
  };
}
