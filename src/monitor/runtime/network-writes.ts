import type { ResourceRecord } from "../../model/objects.ts";
import { claimsNetworkFiles } from "../../model/properties/resource.ts";
import { TIMER_MAX_MS, withinMs } from "../../platform/clock.ts";
import type { Mount } from "../../platform/mount-table.ts";
import { runTool, TOOL_PATH } from "../../platform/run.ts";
import { bytesWritten, mountsWrittenBy, unfencedMounts } from "../processes/network-files.ts";
import { noteRemainder } from "../processes/remainders.ts";
import { nextProcessSearch } from "../processes/role-processes.ts";
import type { ContextOptions } from "./resource-context.ts";

type Options = Pick<ContextOptions, "monitor" | "networkFiles" | "onStatus">;

/** Without a mount of a file server, a check only reads the mount table. */
const CHECK_MS = 2_000;
const SLOW_FLUSH_MS = 5_000;
/** The cleanup after a crash of the monitor is repeated until it succeeds. */
const REMEDY_LIMIT_MS = 30_000;

const watched = new Set<NetworkWrites>();
let timer: NodeJS.Timeout | undefined;
let lastBytes = new Map<string, number>();

/** The file servers that one start of a resource writes to (docs/safety.md, "Programs that write to a file server"). */
export class NetworkWrites {
  readonly #options: Options;
  readonly #resource: () => ResourceRecord;
  /** Their mount points. */
  readonly #found = new Set<string>();

  constructor(options: Options, resource: () => ResourceRecord) {
    this.#options = options;
    this.#resource = resource;
  }

  /** The first that was found; undefined = none. */
  get path(): string | undefined {
    return this.#found.values().next().value;
  }

  /** To be called before its first process starts. */
  watch(): void {
    const { networkFiles } = this.#options;
    if (networkFiles !== undefined) this.#add(unfencedMounts().filter(({ path }) => path === networkFiles));
    watched.add(this);
    timer ??= setInterval(() => void NetworkWrites.#checkAll(), CHECK_MS).unref();
  }

  /**
   * To be called when its processes are gone. A killed process leaves its writes in the cache, so this resolves when
   * the servers have them, however long that takes.
   */
  async flush(onProblem: (problem: string) => void): Promise<void> {
    watched.delete(this);
    if (watched.size === 0) timer = void clearInterval(timer);
    if (this.#found.size === 0) return;
    const paths = [...this.#found];
    // After an error the kernel no longer has the writes either.
    const flushed = runTool("sync", ["--file-system", ...paths], TIMER_MAX_MS).then(() => true);
    while (claimsNetworkFiles(this.#resource()) && !(await withinMs(flushed, SLOW_FLUSH_MS, false)))
      onProblem(
        `its writes to ${paths.join(", ")} have not reached the server. Repair the connection, or reset this node`,
      );
    this.#noteRemainder([]);
  }

  static async #checkAll(): Promise<void> {
    const mounts = unfencedMounts();
    if (mounts.length === 0) return;
    const counts = bytesWritten(mounts);
    const written = [...counts].flatMap(([number, bytes]) =>
      bytes > (lastBytes.get(number) ?? bytes) ? [number] : [],
    );
    lastBytes = counts;
    const search = await nextProcessSearch();
    for (const one of watched) {
      const open = mounts.filter(({ path }) => !one.#found.has(path));
      const processes = open.length === 0 ? [] : search(one.#options.monitor.clusterId, one.#resource().id);
      one.#add(processes.flatMap(({ processId }) => mountsWrittenBy(processId, open, written)));
    }
  }

  #add(mounts: readonly Mount[]): void {
    if (mounts.length === 0) return;
    for (const { path } of mounts) this.#found.add(path);
    if (claimsNetworkFiles(this.#resource())) this.#noteRemainder([...this.#found]);
    this.#options.onStatus({ networkFiles: this.path! }, null);
  }

  #noteRemainder(paths: readonly string[]): void {
    const args = ["--file-system", ...paths];
    const remedy = {
      command: "sync",
      words: args,
      environment: { PATH: TOOL_PATH },
      limitMs: REMEDY_LIMIT_MS,
      goodCodes: [0, 1],
    };
    const { directory, clusterId, nodeId: node } = this.#options.monitor;
    const owner = { directory, clusterId, node, resource: this.#resource().id, isCache: true };
    noteRemainder(owner, paths.length === 0 ? null : remedy);
  }
}
