import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../src/lab/lab.ts";
import { withinMs } from "../../src/platform/clock.ts";

const PROGRAM = fileURLToPath(new URL("programs/api.py", import.meta.url));
const ANSWER_LIMIT_MS = 30_000;

/**
 * The API of a node, whatever has happened to its networks. One process serves all requests, because starting a program
 * for each would slow down the failovers of a host in user-mode Linux.
 */
export class NodeApi {
  readonly #host: LabHost;
  #relay: { readonly child: ChildProcess; readonly lines: AsyncIterator<string> } | null = null;

  constructor(host: LabHost) {
    this.#host = host;
  }

  /** GET, or with a body POST. @param path without /v1 @returns null if it fails */
  async ask<Answer>(path: string, body?: object): Promise<Answer | null> {
    const { child, lines } = (this.#relay ??= this.#start());
    child.stdin!.write(`${JSON.stringify([`/v1${path}`, body ?? null])}\n`);
    const line = await withinMs(lines.next(), ANSWER_LIMIT_MS, null);
    return JSON.parse(line?.value ?? "null") as Answer | null;
  }

  #start() {
    const socket = `/var/lib/muster/nodes/${this.#host.name}/api.sock`;
    const child = this.#host.spawn(["/usr/bin/python3", PROGRAM, socket], { stdio: ["pipe", "pipe", "ignore"] });
    // It exits with the power of its host.
    child.stdin!.on("error", () => undefined);
    child.once("exit", () => (this.#relay = null));
    return { child, lines: createInterface(child.stdout!)[Symbol.asyncIterator]() };
  }
}
