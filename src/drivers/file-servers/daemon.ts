import { describeExit } from "../../monitor/resource-type.ts";
import type { ResourceContext, RoleProcess } from "../../monitor/resource-type.ts";
import { sleepMs, withinMs } from "../../platform/clock.ts";
import { TOOL_PATH } from "../../platform/run.ts";

const POLL_MS = 50;
/** After the reason for its exit, ctdbd prints a report of its memory, and nfs-ganesha a stack trace. */
const INFORMATIVE = /^(?!.*(contains +\d+ bytes|talloc report|CTDB daemon shutting down|gsh_backtrace))/;

/** One program of a file server. If it exits by itself, the resource fails. */
export class Daemon {
  readonly #context: ResourceContext;
  readonly #process: RoleProcess;
  #failure: string | null = null;
  #isStopping = false;

  /** @param name for messages */
  constructor(context: ResourceContext, name: string, [program, args]: readonly [string, readonly string[]]) {
    this.#context = context;
    const environment = { PATH: TOOL_PATH, LC_ALL: "C.UTF-8" };
    this.#process = context.spawn(program, args, { environment, isBare: true, currentDirectory: "/" });
    void this.#process.exited.then(({ code, signal }) => {
      // A killed program has no last words, and the output is that of all programs of the server.
      const line = signal === "SIGKILL" ? null : context.lastOutputLine(INFORMATIVE);
      this.#failure = `${name} ${describeExit(code, signal)}${line === null ? "" : `, last output: ${line}`}`;
      if (!this.#isStopping && !context.signal.aborted) context.signalFailure({ reason: this.#failure, isFinal: true });
    });
  }

  /** @param whyNot a clause; null = it is ready @throws Error if it exits first */
  async untilReady(whyNot: () => Promise<string | null>, pollMs = POLL_MS): Promise<void> {
    for (let problem = await whyNot(); problem !== null; problem = await whyNot()) {
      this.#context.signal.throwIfAborted();
      if (this.#failure !== null) throw new Error(this.#failure);
      this.#context.stillWaiting(problem);
      await sleepMs(pollMs);
    }
  }

  signal(signal: NodeJS.Signals): void {
    if (this.#failure === null) process.kill(this.#process.processId, signal);
  }

  /** The monitor kills what is left when the resource has stopped. @param whom "leader" stops its own children */
  async stop(limitMs: number, whom: "group" | "leader" = "group"): Promise<void> {
    this.#isStopping = true;
    if (whom === "group") this.#process.signalGroup("SIGTERM");
    else this.signal("SIGTERM");
    this.#process.signalGroup("SIGCONT");
    await withinMs<unknown, null>(this.#process.exited, limitMs, null);
  }
}
