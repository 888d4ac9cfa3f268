import { createHash } from "node:crypto";
import type { NodeId } from "../../../../model/identifiers.ts";

/**
 * Each volume has a private Ethernet between the nodes, on VXLAN. Its server and each client are in a network namespace
 * of their own, so the addresses here cannot collide with any of the machine, and no other program can use them.
 */

export const SERVER_ADDRESS = "10.0.0.1";
export const SERVER_MAC = "02:4d:56:00:01:00";
/** In each namespace. The kernel refuses a name that an adapter of the machine has. */
export const LINK = "muster-volume";
export const RUN = "/run/muster-volumes";

export interface NfsNames {
  /** Differs between volumes and clusters, and is the same on all nodes. */
  readonly id: string;
  readonly device: string;
  readonly vni: number;
  readonly clientNamespace: string;
  readonly serverNamespace: string;
  /** Files of the server while it runs. */
  readonly directory: string;
}

export function namesOf(clusterId: string, volume: string): NfsNames {
  return namesOfId(createHash("sha256").update(`${clusterId} ${volume}`).digest("hex").slice(0, 8));
}

export function namesOfId(id: string): NfsNames {
  return {
    id,
    device: `muster${id}`,
    vni: Number.parseInt(id.slice(0, 6), 16),
    clientNamespace: `muster-${id}-client`,
    serverNamespace: `muster-${id}-server`,
    directory: `${RUN}/${id}`,
  };
}

export function macOf(node: NodeId): string {
  return `02:4d:56:00:00:${node.toString(16).padStart(2, "0")}`;
}

/** @param client `NODE-ID.NUMBER`, with a number of 16 bits */
export function addressOf(client: string): string {
  const [node, number] = client.split(".").map(Number);
  return `10.${node}.${number! >> 8}.${number! & 0xff}`;
}
