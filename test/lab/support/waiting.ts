import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { ADDRESS, PORT } from "./scene.ts";
import type { Scene } from "./scene.ts";

const PROGRAM = fileURLToPath(new URL("./programs/waiting.ts", import.meta.url));
/** Nodes exchange new connections every second, and a busy machine takes longer. */
export const EXCHANGED_MS = 5_000;

interface End {
  readonly endedMs: number;
  readonly how: string;
}

/** Clients that wait for an answer, and the outcome for each. */
export class Waiting {
  readonly ends: End[] = [];
  readonly #process: ReturnType<Scene["lab"]["client"]["spawn"]>;

  private constructor(scene: Scene, clients: number) {
    this.#process = scene.lab.client.spawn(
      [process.execPath, "--disable-warning=ExperimentalWarning", PROGRAM, ADDRESS, String(PORT), String(clients)],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
  }

  static async begin(scene: Scene, clients: number): Promise<Waiting> {
    const waiting = new Waiting(scene, clients);
    let isThere = false;
    createInterface({ input: waiting.#process.stdout! }).on("line", (line) => {
      const output = JSON.parse(line) as End | { readonly waiting: number };
      if ("waiting" in output) isThere = true;
      else waiting.ends.push(output);
    });
    await scene.cluster.until("all clients wait", async () => isThere);
    return waiting;
  }

  end(): void {
    this.#process.kill("SIGKILL");
  }
}
