import { MESSAGE_BYTES_MAX } from "../../consensus/engine/contract.ts";
import type { ExaminationResult } from "../../core/index.ts";
import type { Examination } from "./payloads.ts";
import type { Rpc } from "./rpc.ts";

/** The rest is for the request around them. */
const BATCH_BYTES_MAX = MESSAGE_BYTES_MAX - 1_024;

interface Waiting {
  readonly examination: Examination;
  readonly resolve: (result: ExaminationResult | null) => void;
}

/**
 * Asks nodes whether they could run resources. Each call takes a TLS handshake, which costs more than most
 * examinations. So those that arrive while a node is being asked go together in the next call. Types are kept apart,
 * because a slow examination would use up the time of the quick ones.
 */
export class ExaminationBatches {
  readonly #rpc: Pick<Rpc, "ask">;
  /** By node and type, while a call for them runs. */
  readonly #queues = new Map<string, Waiting[]>();

  constructor(rpc: Pick<Rpc, "ask">) {
    this.#rpc = rpc;
  }

  /** Never throws. @returns null if the node does not answer */
  ask(node: string, examination: Examination): Promise<ExaminationResult | null> {
    return new Promise((resolve) => {
      const key = `${node} ${examination.type}`;
      const queue = this.#queues.get(key);
      if (queue === undefined) void this.#send(node, key, [{ examination, resolve }]);
      else queue.push({ examination, resolve });
    });
  }

  async #send(node: string, key: string, queue: Waiting[]): Promise<void> {
    this.#queues.set(key, queue);
    while (queue.length > 0) {
      let bytes = 0;
      const end = queue.findIndex(
        (one) => (bytes += Buffer.byteLength(JSON.stringify(one.examination)) + 1) > BATCH_BYTES_MAX,
      );
      const batch = queue.splice(0, end < 0 ? queue.length : Math.max(1, end));
      const examinations = batch.map(({ examination }) => examination);
      const results =
        batch.length === 1
          ? [await this.#rpc.ask(node, "examine", examinations[0]!)]
          : await this.#rpc.ask(node, "examineAll", examinations);
      for (const [at, { resolve }] of batch.entries()) resolve(results?.[at] ?? null);
    }
    this.#queues.delete(key);
  }
}
