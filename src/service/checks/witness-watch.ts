import type { LeaseHost } from "../../consensus/lease/thread/host.ts";
import type { ClusterNode } from "../../consensus/node/node.ts";
import { configuredWitness, witnessState } from "../../core/index.ts";
import type { Witness, WitnessAnswer } from "../../core/quorum/witness.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { detectionTimeOf, TOKEN_MS_MAX } from "../../model/heartbeat.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import { muster } from "../../model/text/quote.ts";
import { lossTimes, WITNESS_MS } from "../../model/time-limits.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import type { EngineSource } from "../engines/engines.ts";

export interface WitnessWatchOptions {
  /** The name of this node. */
  readonly node: string;
  /** The witness that has a vote and that another node monitors; null = there is none for this node to check. */
  readonly watched: () => WitnessRecord | null;
  readonly connect: (record: WitnessRecord) => Witness | null;
  readonly onNotice: (text: string) => void;
  /** Monotonic. */
  readonly nowMs: () => number;
  /** The token in force. */
  readonly tokenMs: () => number;
}

const POLL_MS = 60_000;
/** A claim reads the records, creates one and reads them again. */
const READS_PER_CLAIM = 3;
/** On a disk, it also takes the lock and writes two slots. Each of these steps runs a program, as a read does. */
const READS_PER_DISK_CLAIM = 15;

/** Watches the witness from this incarnation's node. */
export function watchWitness(
  {
    node,
    engines,
    log,
  }: {
    readonly node: { readonly name: string };
    readonly engines: Pick<EngineSource, "connectWitness">;
    readonly log: (line: string) => void;
  },
  incarnation: { readonly node: ClusterNode; readonly lease: Pick<LeaseHost, "failoverWaits"> | null },
): WitnessWatch {
  return new WitnessWatch({
    node: node.name,
    watched: () => {
      const { replica, stateMachine } = incarnation.node;
      return replica.status.phase === "active" &&
        !replica.isOrderer &&
        witnessState(stateMachine.state)?.state === "online"
        ? configuredWitness(stateMachine.state)
        : null;
    },
    connect: (record) => engines.connectWitness?.(record) ?? null,
    onNotice: log,
    nowMs: monotonicMs,
    tokenMs: () => incarnation.lease?.failoverWaits.tokenMs ?? 0,
  });
}

/**
 * Whether this node sees the witness that the orderer reports as working (Windows: witnesses). A share that is mounted
 * on one node alone, or a store that one node cannot reach, would come to light only when its vote is needed.
 */
export class WitnessWatch implements Controller {
  readonly name = "check of the witness";
  readonly runsOn = "node";
  readonly everyMs = 1_000;
  readonly #options: WitnessWatchOptions;
  #lastCheck: { readonly witness: string; readonly atMs: number; isAnswered: boolean } | null = null;
  #problem: string | null = null;
  /** How long the last read took. */
  #readMs = 0;
  /** How long a claim would take, by the faster of the last two reads: one slow read may have been a stall. */
  #claimMs = 0;

  constructor(options: WitnessWatchOptions) {
    this.#options = options;
  }

  /** The problem and its fix, in whole sentences; null = none is known. */
  get problem(): string | null {
    return this.#problem;
  }

  findings(): NodeFinding[] {
    const { node, tokenMs } = this.#options;
    const { witnessMs } = lossTimes(tokenMs());
    if (this.#problem !== null || this.#claimMs <= witnessMs)
      return finding("witness", this.#problem, "muster witness show");
    // In whole seconds, so that the text does not change with every read.
    const seconds = Math.ceil(this.#claimMs / 1_000);
    const neededMs = detectionTimeOf(Math.min(TOKEN_MS_MAX, 1_000 * seconds - WITNESS_MS));
    return finding(
      "witness",
      `The witness is slow: ${node} would need about ${seconds} s to get its vote, and has ${witnessMs / 1_000} s. ` +
        "If a node is lost, the roles of the remaining nodes may restart. Use a faster witness, or allow more time.",
      muster`cluster set DetectionTime=${neededMs / 1_000}s --dry-run`,
    );
  }

  /** No pass waits for the witness, so one that hangs does not keep its replacement from being checked. */
  reconcile({ nowMs }: Pick<Pass, "nowMs">): PassResult {
    this.#askIfDue(nowMs);
    return { findings: this.findings() };
  }

  #askIfDue(nowMs: number): void {
    const record = this.#options.watched();
    if (record === null) return this.#forget();
    if (this.#lastCheck !== null && this.#lastCheck.witness !== record.id) this.#forget();
    if (this.#lastCheck !== null && nowMs - this.#lastCheck.atMs < POLL_MS) return;
    // A witness that never answers is not asked again: the keeper of the orderer has a limit, and takes its vote away.
    if (this.#lastCheck?.isAnswered === false) return;
    const witness = this.#options.connect(record);
    const lastCheck = { witness: record.id, atMs: nowMs, isAnswered: false };
    this.#lastCheck = lastCheck;
    if (witness === null) return;
    const askedAtMs = this.#options.nowMs();
    witness.read((answer) => {
      lastCheck.isAnswered = true;
      if (this.#lastCheck !== lastCheck) return;
      const readMs = this.#options.nowMs() - askedAtMs;
      const reads = record.kind === "disk" ? READS_PER_DISK_CLAIM : READS_PER_CLAIM;
      this.#claimMs = reads * Math.min(readMs, this.#readMs);
      this.#readMs = readMs;
      this.#learn(problemOf(this.#options.node, record, answer));
    });
  }

  #forget(): void {
    this.#lastCheck = null;
    this.#readMs = this.#claimMs = 0;
    this.#learn(null);
  }

  #learn(problem: string | null): void {
    if (problem === this.#problem) return;
    this.#problem = problem;
    this.#options.onNotice(problem ?? `${this.#options.node} sees the same witness as the other nodes again`);
  }
}

function problemOf(node: string, { kind, properties }: WitnessRecord, answer: WitnessAnswer): string | null {
  if (answer.kind === "records" && answer.records.length > 0) return null;
  const consequence = `Until this is fixed, ${node} cannot use the vote of the witness.`;
  if (answer.kind === "unreachable")
    return `${node} cannot reach the witness, although other nodes can: ${answer.reason}. ${consequence}`;
  const next =
    kind === "fileShare"
      ? `Mount the share on all nodes at ${String(properties["SharePath"])}. ` +
        "If it was not mounted when the witness was configured, configure it again: muster witness set --help."
      : "Check that all nodes use the same place: muster quorum show.";
  return `${node} does not see what other nodes wrote to the witness. ${consequence} ${next}`;
}
