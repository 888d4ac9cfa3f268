import { unwatchFile, watchFile } from "node:fs";
import type { LocalCluster } from "../host/launcher/local-cluster.ts";
import { invalid } from "../model/errors.ts";
import type { RolePart } from "../model/roles/new-role.ts";
import type { NodeTypes } from "../model/views.ts";
import { loadOwnType, valuesFor } from "./own-type.ts";
import type { OwnType } from "./own-type.ts";

/** `try --type FILE`: the author of a resource type sees it fail over, and again after each change. */

const POLL_MS = 500;
const RELOAD_LIMIT_MS = 70_000;

/** The role's main resource, of this type: a resource of this type. @param args NAME=VALUE */
export async function partOfType(file: string, args: readonly string[]): Promise<RolePart & OwnType> {
  const own = await loadOwnType(file, "--type");
  const { properties, privateProperties = {} } = valuesFor(own.record, args);
  return { ...own, word: "resource", type: own.record.name, properties, privateProperties };
}

/** All nodes know the type as its module is now. @throws MusterError with what is wrong with it */
export async function reloadType(cluster: LocalCluster, file: string): Promise<void> {
  cluster.takeResourceType();
  const nodes = await cluster
    .client()
    .send<readonly NodeTypes[]>("POST", "/v1/resource-types/reload", { timeoutMs: RELOAD_LIMIT_MS });
  const [problem] = nodes.flatMap(({ problems }) => problems);
  if (problem !== undefined) throw invalid("--type", `${file}: ${problem.problem}`);
}

/** After each change of the module the role is restarted with it. @returns a function that stops watching */
export function followType(
  cluster: LocalCluster,
  { module }: OwnType,
  group: string,
  print: (text: string) => void,
): () => void {
  let last = Promise.resolve();
  const reload = async (): Promise<void> => {
    try {
      // A broken module is not copied to the nodes. The role keeps the previous version.
      await loadOwnType(module, "--type");
      await reloadType(cluster, module);
      await cluster.client().run("role restart", { group });
      print(`${module} has changed: '${group}' is restarted with it.`);
    } catch (error) {
      print(`${module} has changed, and is not used: ${error instanceof Error ? error.message : String(error)}`);
    }
  };
  watchFile(module, { interval: POLL_MS }, (now, before) => {
    if (now.mtimeMs !== before.mtimeMs && now.mtimeMs > 0) last = last.then(reload);
  });
  return () => unwatchFile(module);
}
