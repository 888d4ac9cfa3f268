import { open, readdir, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ClusterState } from "../core/index.ts";
import { tryLock } from "../monitor/processes/flock.ts";
import { lockPath } from "../monitor/processes/role-lock.ts";
import { outputPath } from "../monitor/runtime/role-output.ts";
import { ROTATE_EVERY_MS, rotateLog } from "../platform/log-rotation.ts";
import type { Controller, Pass } from "./controllers/contract.ts";
import { clusterPaths } from "./directory/cluster-files.ts";

/** Nodes on one machine share these files, and one of them may not know of a new resource yet. */
const UNUSED_MS = 600_000;

/** Keeps the state directory bounded: rotates logs, and removes the files of deleted resources. */
export class Housekeeping implements Controller {
  readonly name = "housekeeping";
  readonly runsOn = "node";
  readonly everyMs = ROTATE_EVERY_MS;
  readonly #directory: string;
  readonly #node: string;
  readonly #state: () => ClusterState | null;

  /** @param state null while this node's state may be out of date */
  constructor(directory: string, node: string, state: () => ClusterState | null) {
    this.#directory = directory;
    this.#node = node;
    this.#state = state;
  }

  /** A file that cannot be removed is tried again in the next pass. */
  async reconcile({ progress }: Pick<Pass, "progress">): Promise<void> {
    await rotateLog(clusterPaths.serviceLog(this.#directory, this.#node));
    await rotateLog(clusterPaths.corosyncLog(this.#directory));
    for (const pathOf of [outputPath, lockPath]) {
      const folder = dirname(pathOf(this.#directory, "any"));
      for (const name of await readdir(folder).catch(() => []))
        await this.#removeIfUnused(folder, name).then(progress, progress);
    }
  }

  async #removeIfUnused(folder: string, name: string): Promise<void> {
    const id = /^(.+)\.(?:log|log\.1|lock)$/.exec(name)?.[1];
    const tables = this.#state()?.tables;
    if (id === undefined || tables === undefined) return;
    if ([tables.resources, tables.leftovers].some((table) => table.has(decodeURIComponent(id)))) return;
    const path = join(folder, name);
    if (Date.now() - (await stat(path)).mtimeMs < UNUSED_MS) return;
    // A lock that is still held identifies processes that must be killed.
    const file = await open(path);
    try {
      if (tryLock(file.fd)) await rm(path);
    } finally {
      await file.close();
    }
  }
}
