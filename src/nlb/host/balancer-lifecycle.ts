import { readFileSync } from "node:fs";
import { MusterError } from "../../model/errors.ts";
import type { Mode } from "../core/inputs.ts";
import { BalancerThread } from "./balancer-thread.ts";
import type { BalancedHost } from "./files.ts";
import { hostPaths, noteIncarnation, readLifecycle, writeLifecycle } from "./files.ts";
import type { FromBalancer } from "./messages.ts";

/** As the thread of the failover cluster's lease: before every ordinary program, after the kernel's own threads. */
const REAL_TIME_PRIORITY = 10;

export interface IncarnationOptions {
  readonly directory: string;
  readonly log: (line: string) => void;
  readonly onMessage: (message: FromBalancer) => void;
  /** The thread exited unexpectedly, or could not start again: this process cannot continue. */
  readonly onEnd: (problem: string) => void;
}

/** The balancer's thread, and the number of its life, which rises with each start. */
export class BalancerLifecycle {
  readonly #options: IncarnationOptions;
  #incarnation = 0;
  #thread: BalancerThread | null = null;

  constructor(options: IncarnationOptions) {
    this.#options = options;
  }

  /** Null while it starts or stops. */
  get thread(): BalancerThread | null {
    return this.#thread;
  }

  /** @throws MusterError MUSTER_NOT_REACHABLE while it starts or stops */
  get running(): BalancerThread {
    if (this.#thread === null)
      throw new MusterError("MUSTER_NOT_REACHABLE", {
        address: this.#options.directory,
        problem: "the balancer is starting or stopping",
      });
    return this.#thread;
  }

  /** @throws MusterError if the adapter or the kernel cannot be used */
  async start({ cluster, host, adapter, heartbeatPort, engine }: BalancedHost): Promise<void> {
    const { directory, onMessage, onEnd } = this.#options;
    const lifecycle = readLifecycle(directory);
    // Higher than any before, even if the clock was set back.
    this.#incarnation = Math.max(Date.now(), lifecycle.incarnation + 1);
    writeLifecycle(directory, { incarnation: this.#incarnation, mode: lifecycle.mode });
    const key = Buffer.from(readFileSync(hostPaths.key(directory), "utf8").trim(), "hex");
    this.#thread = await BalancerThread.start(
      {
        cluster,
        host,
        adapter,
        key,
        heartbeatPort,
        incarnation: this.#incarnation,
        persisted: lifecycle.mode,
        engine,
        realTimePriority: REAL_TIME_PRIORITY,
      },
      onMessage,
      onEnd,
    );
  }

  /** If the next life cannot begin, nothing serves here: systemd or the launcher then starts the process again. */
  async restart(file: BalancedHost): Promise<void> {
    try {
      await this.stop();
      await this.start(file);
    } catch (error) {
      this.#options.onEnd(MusterError.from(error).message);
      throw error;
    }
  }

  async stop(): Promise<void> {
    const thread = this.#thread;
    this.#thread = null;
    await thread?.stop();
  }

  /** Keeps what the host is doing for its next start. */
  note(mode: Mode): void {
    noteIncarnation(this.#options.directory, { incarnation: this.#incarnation, mode }, this.#options.log);
  }
}
