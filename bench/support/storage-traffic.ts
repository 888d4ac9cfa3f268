import type { LabCluster } from "../../test/lab/support/cluster.ts";
import { untilStorageIs } from "../../test/lab/support/wire.ts";

export const TRAFFIC = ["plain", "encrypted"] as const;
export type Traffic = (typeof TRAFFIC)[number];

/** Declares all networks private, or none, and waits until these nodes have followed. */
export async function useTraffic(cluster: LabCluster, nodes: readonly string[], traffic: Traffic): Promise<void> {
  const [first = ""] = nodes;
  for (const { id } of await cluster.json<{ id: string }[]>(first, "network", "list"))
    await cluster.muster(first, "network", "set", id, `Private=${traffic === "plain" ? "yes" : "no"}`);
  await untilStorageIs(
    traffic,
    nodes.map((node) => cluster.host(node)),
  );
}
