import { allFormerData, formerDataDuties, isRestoreRunning, siteOfFormer } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import { isSpaceShort, stagedIdOf, usedBytesOfFormer } from "../../model/backups/former-data.ts";
import type { FormerData } from "../../model/backups/former-data.ts";
import type { Command } from "../../model/inputs.ts";
import type { ClusterNode } from "../../node/node.ts";

const POLL_MS = 10_000;
const AFTER_FAILURE_MS = 600_000;

interface Options {
  readonly nodeName: string;
  readonly node: ClusterNode;
  readonly log: (line: string) => void;
}

/** Watches the space beside the data that restores have kept on this node, and deletes those that are discarded. */
export class FormerDataKeeper {
  readonly #options: Options;
  readonly #closed = new AbortController();
  /** By the id of the data. Storage that hangs keeps only its own data waiting. */
  readonly #notBeforeMs = new Map<string, number>();
  #checkAtMs = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  tick(nowMs: number): void {
    const { node, nodeName, log } = this.#options;
    if (nowMs < this.#checkAtMs || node.replica.status.phase !== "active") return;
    this.#checkAtMs = nowMs + POLL_MS;
    const { state } = node.stateMachine;
    for (const duty of node.replica.isOrderer ? formerDataDuties(state, Date.now()) : []) this.#send(duty);
    for (const [id, atMs] of this.#notBeforeMs) if (nowMs >= atMs) this.#notBeforeMs.delete(id);
    for (const former of allFormerData(state).filter(({ id }) => !this.#notBeforeMs.has(id))) {
      this.#notBeforeMs.set(former.id, Infinity);
      tendFormerData(state, former, nodeName, this.#closed.signal).then(
        (report) => (this.#notBeforeMs.delete(former.id), report && this.#send(report)),
        ({ message }: Error) => {
          log(`former data ${former.id}: ${message}`);
          this.#notBeforeMs.set(former.id, nowMs + AFTER_FAILURE_MS);
        },
      );
    }
  }

  close(): void {
    this.#closed.abort(new Error("its node has left the cluster"));
  }

  #send(command: Command): void {
    try {
      this.#options.node.command(command, () => undefined);
    } catch {
      // The queue is full, and it is sent again.
    }
  }
}

/** Does this node's work for the data. @returns what is to be reported; null = nothing @throws Error, as a clause */
export async function tendFormerData(
  state: ClusterState,
  former: FormerData,
  nodeName: string,
  signal: AbortSignal,
): Promise<Command | null> {
  const [{ id, phase }, site] = [former, siteOfFormer(state, former)];
  if (!("node" in site) || site.node !== nodeName || isRestoreRunning(state, former)) return null;
  const { replacements } = site;
  if (phase === "discarding") {
    const { replace } = await import("../../backup/restore.ts");
    const order = { step: "finish", replacements, token: id, staged: stagedIdOf(id) } as const;
    await replace(null, order, { signal, progress: () => undefined });
    return { verb: "formerdata.delete", id };
  }
  if (phase !== "kept") return null;
  const { spacesBeside } = await import("../../backup/set-aside.ts");
  const [bytes, wasShort] = [usedBytesOfFormer(former) ?? Infinity, former.isSpaceShort === true];
  const isShort = (await spacesBeside(replacements, signal)).some((space) => isSpaceShort(bytes, space, wasShort));
  return isShort === wasShort ? null : { verb: "formerdata.set", id, isSpaceShort: isShort };
}
