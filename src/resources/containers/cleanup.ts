import type { ResourceContext } from "../../monitor/resource-type.ts";
import { runTool, TOOL_PATH } from "../../platform/run.ts";

const LIMIT_MS = 60_000;

/** The script that removes what a start has made besides processes. It also runs if the monitor is killed. */
export class Cleanup {
  readonly #context: ResourceContext;
  #args: readonly string[] | null = null;
  #making: Promise<unknown> = Promise.resolve();

  constructor(context: ResourceContext) {
    this.#context = context;
  }

  /** To be called before anything is made. @param args of `sh` */
  note(args: readonly string[]): void {
    this.#args = args;
    const environment = { PATH: TOOL_PATH };
    this.#context.noteRemainder({ command: "sh", words: args, environment, limitMs: LIMIT_MS, goodCodes: [0] });
  }

  /** A stop may interrupt a start or a check at any time. The script waits for this work, so that it misses nothing. */
  after<Result>(work: Promise<Result>): Promise<Result> {
    this.#making = Promise.allSettled([this.#making, work]);
    return work;
  }

  /** @returns what is still there, as a clause; null = nothing */
  async run(): Promise<string | null> {
    if (this.#args === null) return null;
    await this.#making;
    const { code, errors } = await runTool("sh", this.#args, LIMIT_MS);
    if (code !== 0) return `its network cannot be removed: ${errors}`;
    this.#context.noteRemainder(null);
    return null;
  }
}
