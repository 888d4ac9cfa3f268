import { MusterError } from "../../model/errors.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { Member, NodeId } from "../../model/identifiers.ts";

export interface TransferWatchOptions {
  readonly self: NodeId;
  /** The members of the view; none while there is none. */
  readonly members: () => readonly Member[];
  readonly nameOf: (node: NodeId) => string;
  /** Connects, and asks for nothing. @throws MusterError */
  readonly ping: (member: Member) => Promise<unknown>;
  readonly port: number;
}

const INTERVAL_MS = 45_000;
/** After a failure, and after the start. */
const RETRY_MS = 4_000;
/** A busy node misses one. */
const FAILURES_REPORTED = 2;
/** Each node tries the next ones in the order of their numbers, so that all are tried whatever the cluster's size. */
const PEERS_MAX = 4;

/**
 * Checks that this node can open TCP connections to its peers. A running view needs none, so a closed port would stay
 * unnoticed until a node is lost and the others have to catch up with each other.
 */
export class TransferWatch {
  readonly #options: TransferWatchOptions;
  readonly #failures = new Map<NodeId, { readonly count: number; readonly error: unknown }>();
  #lastMs: number | null = null;
  #intervalMs = RETRY_MS;
  #isRunning = false;

  constructor(options: TransferWatchOptions) {
    this.#options = options;
  }

  /** To be called often. */
  tick(nowMs: number): void {
    this.#lastMs ??= nowMs;
    if (this.#isRunning || nowMs - this.#lastMs < this.#intervalMs) return;
    this.#lastMs = nowMs;
    this.#isRunning = true;
    void this.check().finally(() => (this.#isRunning = false));
  }

  /** Tries each peer once. */
  async check(): Promise<void> {
    const peers = this.#peers();
    for (const node of this.#failures.keys()) if (!peers.some((one) => one.node === node)) this.#failures.delete(node);
    await Promise.all(peers.map((peer) => this.#try(peer)));
    this.#intervalMs = this.#failures.size > 0 ? RETRY_MS : INTERVAL_MS;
  }

  findings(): NodeFinding[] {
    const { self, nameOf, port } = this.#options;
    const present = new Set(this.#options.members().map(({ node }) => node));
    const failed = [...this.#failures]
      .filter(([node, { count }]) => count >= FAILURES_REPORTED && present.has(node))
      .sort(([left], [right]) => left - right);
    if (failed.length === 0) return [];
    const { error } = failed[0]![1];
    const text =
      `${nameOf(self)} cannot connect to ${failed.map(([node]) => nameOf(node)).join(", ")} ` +
      `(${whyNoTransfer(error)}). ${transferAdvice(error, port)}. ` +
      "Until then, the loss or restart of a node may stop the cluster.";
    return finding("transfers", text, "muster interface list");
  }

  #peers(): Member[] {
    const { self, members } = this.#options;
    const others = members().filter(({ node }) => node !== self);
    const place = ({ node }: Member): number => (node > self ? node : node + Number.MAX_SAFE_INTEGER / 2);
    return others.toSorted((left, right) => place(left) - place(right)).slice(0, PEERS_MAX);
  }

  async #try(peer: Member): Promise<void> {
    try {
      await this.#options.ping(peer);
      this.#failures.delete(peer.node);
    } catch (error) {
      const count = (this.#failures.get(peer.node)?.count ?? 0) + 1;
      if (MusterError.from(error).code !== "MUSTER_BUSY") this.#failures.set(peer.node, { count, error });
    }
  }
}

/** The error of a connection to a peer, as a clause. */
export function whyNoTransfer(error: unknown): string {
  const { details, message } = MusterError.from(error).toBody();
  return String(details["problem"] ?? message).replace(/\.$/, "");
}

/** What helps against that error, without the last full stop. */
export function transferAdvice(error: unknown, port: number): string {
  return MusterError.from(error).details["tcp"] === "open"
    ? `TCP port ${port} is open. Check the load of the nodes, and the MTU between them`
    : `Open TCP port ${port} between them`;
}
