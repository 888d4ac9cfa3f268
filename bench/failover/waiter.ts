import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Lab } from "../../src/lab/lab.ts";
import { until } from "../../test/support/until.ts";
import { ADDRESS, PORT } from "./role.ts";

const PROGRAM = fileURLToPath(new URL("../../test/lab/support/programs/waiting.ts", import.meta.url));
const CONNECT_LIMIT_MS = 10_000;
/** After the role is served again: who waits longer is given up by its user. */
export const WAITED_MS_MAX = 15_000;

/** A client that has sent its request to the node that is about to fail, and waits for the answer. */
export class Waiter {
  readonly #process: ChildProcess;
  #isWaiting = false;
  #endedMs: number | null = null;

  private constructor(lab: Lab) {
    this.#process = lab.client.spawn(
      [process.execPath, "--disable-warning=ExperimentalWarning", PROGRAM, ADDRESS, String(PORT), "1"],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    createInterface({ input: this.#process.stdout! }).on("line", (line) => {
      const output = JSON.parse(line) as { readonly waiting?: number; readonly endedMs?: number };
      if (output.endedMs === undefined) this.#isWaiting = true;
      else this.#endedMs = output.endedMs;
    });
  }

  static async begin(lab: Lab): Promise<Waiter> {
    const waiter = new Waiter(lab);
    await until("a client waits", async () => waiter.#isWaiting, { limitMs: CONNECT_LIMIT_MS, everyMs: 10 });
    return waiter;
  }

  /** @returns when the client stopped waiting; null = it still waits */
  async end(): Promise<number | null> {
    await until("the client is freed", async () => this.#endedMs !== null, {
      limitMs: WAITED_MS_MAX,
      everyMs: 10,
    }).catch(() => undefined);
    this.#process.kill("SIGKILL");
    return this.#endedMs;
  }
}
