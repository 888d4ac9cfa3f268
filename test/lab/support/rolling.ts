import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { MusterError } from "../../../src/model/errors.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { longestOutageMs } from "./answers.ts";
import { Client } from "./client.ts";
import { nowMs } from "./clock.ts";
import { ADDRESS, PORT } from "./scene.ts";
import type { Scene } from "./scene.ts";

const PAUSE_MS = 50;
/** A request that began this long before a move may still be cut by it. */
const BEFORE_MOVE_MS = 1_000;

/** Changes the releases of nodes one by one, while clients use the API of all others and the role `web`. */
export class Rolling {
  readonly #scene: Scene;
  readonly #installed: Map<string, string>;
  /** It waits long for an answer, so that a busy machine fails no request. */
  readonly #client: Client;
  readonly #loads = new Map<string, () => Promise<void>>();
  readonly #moves: { readonly fromMs: number; readonly toMs: number }[] = [];
  readonly #failures: string[] = [];
  #requests = 0;

  /** @param installed the directory of the release on each host, as the scene reads it */
  constructor(scene: Scene, installed: Map<string, string>) {
    this.#scene = scene;
    this.#installed = installed;
    this.#client = new Client(scene.lab, { address: ADDRESS, port: PORT, everyMs: PAUSE_MS, limitMs: 10_000 });
    this.#client.start();
    for (const name of scene.names) this.#load(name);
  }

  /** Writes and reads back through one node, without ever trying again. */
  #load(name: string): void {
    const api = this.#scene.cluster.api(name);
    const stopped = new AbortController();
    const running = (async () => {
      while (!stopped.signal.aborted) {
        const value = { type: "number", value: ++this.#requests };
        const operations = [{ operation: "set", key: name, value }];
        try {
          await api.send("POST", "/v1/database/batch", { body: { operations }, timeoutMs: PATIENCE_MS });
          const query = { consistent: "true" };
          const read = await api.get<typeof value>(`/v1/database/value/${name}`, { query, timeoutMs: PATIENCE_MS });
          assert.equal(read.value, value.value);
        } catch (error) {
          this.#failures.push(`${name}: ${MusterError.from(error).message}`);
        }
        await sleepMs(PAUSE_MS);
      }
    })();
    this.#loads.set(name, () => (stopped.abort(), running));
  }

  /** As docs/how-to/upgrading.md has it. The new release's command stops the old service, as after `apt install`. */
  async install(name: string, release: string): Promise<void> {
    const { cluster } = this.#scene;
    const api = cluster.api(name);
    // `judge` counts the generations that this client saw, and it may be slower to start than the first drain.
    await cluster.until("the role has answered the client", async () => this.#client.lastReply !== null);
    const [fromMs, isOwner] = [nowMs(), (await this.#scene.owner()) === name];
    await api.send("POST", `/v1/nodes/${name}/pause`, { body: { drain: true } });
    await cluster.until(`${name} is drained`, async () =>
      (await cluster.nodes(name)).some((node) => node.name === name && node.drainStatus === "Completed"),
    );
    await this.#scene.untilServed({ sinceMs: nowMs() });
    if (isOwner) this.#moves.push({ fromMs, toMs: nowMs() });
    this.#installed.set(name, release);
    await this.#loads.get(name)!();
    await cluster.muster(name, "node", "stop");
    await cluster.muster(name, "node", "start");
    await cluster.until(`${name} is back`, async () => (await cluster.view(name))?.state === "Active");
    this.#load(name);
    await api.send("POST", `/v1/nodes/${name}/resume`, { body: {} });
    await cluster.untilUp(name, this.#scene.names.length);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#client.stop(), ...[...this.#loads.values()].map((stop) => stop())]);
  }

  /** No node has left unasked, and no request has failed except during a planned move. @returns the figures */
  judge(): string {
    for (const name of this.#scene.names) {
      const log = join(this.#scene.lab.host(name).stateDirectory, "nodes", name, "service.log");
      assert.deepEqual(readFileSync(log, "utf8").match(/^.*(left the cluster \(|cannot join|fatal:).*$/gm), null, name);
    }
    assert.deepEqual(this.#failures, []);
    const { answers } = this.#client;
    const isInMove = (atMs: number): boolean =>
      this.#moves.some(({ fromMs, toMs }) => fromMs - BEFORE_MOVE_MS <= atMs && atMs <= toMs);
    const own = answers.filter(({ kind }) => kind === "own");
    assert.deepEqual(
      own.filter(({ begunMs, receivedMs }) => receivedMs === null && !isInMove(begunMs)),
      [],
    );
    assert.equal(new Set(own.flatMap(({ generation }) => generation ?? [])).size, this.#moves.length + 1);
    const gapMs = Math.max(
      ...this.#moves.map(({ fromMs, toMs }) => longestOutageMs(this.#scene.client.answers, fromMs, toMs)),
    );
    return (
      `${2 * this.#requests} API requests, none failed; ${own.length} requests to the role, none failed outside of ` +
      `its ${this.#moves.length} planned moves (longest gap ${gapMs.toFixed(0)} ms)`
    );
  }
}
