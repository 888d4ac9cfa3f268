import type { Cluster as ClusterObject } from "./model.ts";
import { createCluster } from "./objects.ts";
import { open } from "./open.ts";
import type { OpenOptions } from "./open.ts";

/**
 * Objects for scripts, under the names that Windows gave them: `import { Cluster } from "muster-cluster/automation"`.
 * docs/how-to/automation.md has examples.
 */
export const Cluster = {
  /**
   * Finds a node that answers for a cluster.
   *
   * ```ts
   * const cluster = await Cluster.Open("office");
   * await cluster.ResourceGroups["web"].Move("n2");
   * ```
   *
   * @param name of a connection or of this machine's cluster, or an address: https://HOST:PORT, unix:PATH; empty = the
   *   only one
   * @throws MusterError MUSTER_NOT_REACHABLE
   */
  async Open(name = "", options: OpenOptions = {}): Promise<Cluster> {
    return createCluster(await open(name, options)) as Cluster;
  },
};
export type Cluster = ClusterObject;

export type * from "./model.ts";
export type * from "./types.ts";
export type { OpenOptions } from "./open.ts";
export { MusterError } from "../model/errors.ts";
