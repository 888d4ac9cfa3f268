import { resolve } from "node:path";
import { readCluster } from "../service/directory/cluster-files.ts";
import type { ClusterConfiguration } from "../service/directory/cluster-files.ts";
import { clusterIn, ownDirectory } from "./credentials.ts";
import type { ConnectOptions } from "./endpoints.ts";
import { runningClusters } from "./launcher/runtime-directory.ts";

/** The files of the cluster that a command means, whether or not it runs; null = this user has none of them here. */
export function findMembership(
  options: ConnectOptions,
): { readonly directory: string; readonly configuration: ClusterConfiguration } | null {
  if ((options.connect ?? process.env["MUSTER_CONNECT"]) !== undefined) return null;
  const running = runningClusters().filter(({ name }) => name === (options.cluster ?? name));
  const isUnclear = running.length > 1 || (running.length === 0 && options.cluster !== undefined);
  if (options.directory === undefined && isUnclear) return null;
  const directory = resolve(options.directory ?? running[0]?.directory ?? ownDirectory());
  return clusterIn(directory) === null ? null : { directory, configuration: readCluster(directory)! };
}
