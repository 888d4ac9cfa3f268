import { open, readdir, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { ClusterState } from "../core/index.ts";
import { tryLock } from "../monitor/processes/flock.ts";
import { lockPath } from "../monitor/processes/role-lock.ts";
import { outputPath } from "../monitor/runtime/role-output.ts";
import { ROTATE_EVERY_MS, rotateLog } from "../platform/log-rotation.ts";
import { clusterPaths } from "./directory/cluster-files.ts";

/** Nodes on one machine share these files, and one of them may not know of a new resource yet. */
const UNUSED_MS = 600_000;

/** Keeps the state directory bounded: rotates logs, and removes the files of deleted resources. */
export class Housekeeping {
  readonly #directory: string;
  readonly #node: string;
  readonly #state: () => ClusterState | null;
  #dueAtMs = 0;

  /** @param state null while this node's state may be out of date */
  constructor(directory: string, node: string, state: () => ClusterState | null) {
    this.#directory = directory;
    this.#node = node;
    this.#state = state;
  }

  tick(nowMs: number): void {
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + ROTATE_EVERY_MS;
    void this.run();
  }

  /** Never throws. What fails is tried again in the next run. */
  async run(): Promise<void> {
    await rotateLog(clusterPaths.serviceLog(this.#directory, this.#node));
    await rotateLog(clusterPaths.corosyncLog(this.#directory));
    for (const pathOf of [outputPath, lockPath]) {
      const folder = dirname(pathOf(this.#directory, "any"));
      for (const name of await readdir(folder).catch(() => []))
        await this.#removeIfUnused(folder, name).catch(() => undefined);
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
