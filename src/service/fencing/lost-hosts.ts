import { connect } from "node:net";
import { unprobedLosses } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Member } from "../../model/identifiers.ts";
import { withinMs } from "../../platform/clock.ts";

export interface LostHostsOptions {
  /** The state; null = this node is not the orderer of an active view. */
  readonly state: () => ClusterState | null;
  /** The API port, which every node listens on. */
  readonly port: number;
  readonly limitMs: () => number;
  readonly onUnreachable: (member: Member) => void;
}

/**
 * Finds out whether the kernel of a lost node still answers. If it does, all programs of that machine may be stalled,
 * including those that would freeze its roles. So only an unreachable machine gets the short takeover wait
 * (docs/safety.md, "Frozen programs", rule 5).
 */
export class LostHosts {
  readonly #options: LostHostsOptions;
  /** By node: the epoch in which it was probed. The result is lost if that epoch closes first. */
  readonly #probed = new Map<number, number>();

  constructor(options: LostHostsOptions) {
    this.#options = options;
  }

  tick(): void {
    const { port, limitMs, onUnreachable } = this.#options;
    const state = this.#options.state();
    for (const { member, addresses, epoch } of state === null ? [] : unprobedLosses(state)) {
      if (addresses.length === 0 || this.#probed.get(member.node) === epoch) continue;
      this.#probed.set(member.node, epoch);
      void kernelAnswers(addresses, port, limitMs()).then((does) => does || onUnreachable(member));
    }
  }
}

/** Whether a machine answers at any of its addresses. */
export async function kernelAnswers(addresses: readonly string[], port: number, limitMs: number): Promise<boolean> {
  return (await Promise.all(addresses.map((address) => answers(address, port, limitMs)))).includes(true);
}

/** A kernel accepts or refuses a connection without any process. */
async function answers(host: string, port: number, limitMs: number): Promise<boolean> {
  const socket = connect({ host, port });
  const answer = new Promise<boolean>((resolve) => {
    socket.once("connect", () => resolve(true));
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code === "ECONNREFUSED"));
  });
  // The second wait reads an answer that has arrived while this process was late.
  const result = (await withinMs(answer, limitMs, null)) ?? (await withinMs(answer, 1, false));
  socket.destroy();
  return result;
}
