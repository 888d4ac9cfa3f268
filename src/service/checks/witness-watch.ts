import { configuredWitness, witnessState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { WitnessRecord } from "../../model/objects.ts";
import type { ClusterNode } from "../../node/node.ts";
import type { Witness, WitnessAnswer } from "../../quorum/witness.ts";
import type { EngineSource } from "../engines/engines.ts";

export interface WitnessWatchOptions {
  /** The name of this node. */
  readonly node: string;
  /** The witness that has a vote and that another node monitors; null = there is none for this node to check. */
  readonly watched: () => WitnessRecord | null;
  readonly connect: (record: WitnessRecord) => Witness | null;
  readonly onNotice: (text: string) => void;
}

const LOOK_MS = 60_000;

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
  incarnation: { readonly node: ClusterNode },
): WitnessWatch {
  return new WitnessWatch({
    node: node.name,
    watched: () => {
      const { replica, machine } = incarnation.node;
      return replica.status.phase === "active" && !replica.isOrderer && witnessState(machine.state)?.state === "online"
        ? configuredWitness(machine.state)
        : null;
    },
    connect: (record) => engines.connectWitness?.(record) ?? null,
    onNotice: log,
  });
}

/**
 * Whether this node sees the witness that the orderer reports as working (Windows: witnesses). A share that is mounted
 * on one node alone, or a store that one node cannot reach, would come to light only when its vote is needed.
 */
export class WitnessWatch {
  readonly #options: WitnessWatchOptions;
  #look: { readonly witness: string; readonly atMs: number; isAnswered: boolean } | null = null;
  #problem: string | null = null;

  constructor(options: WitnessWatchOptions) {
    this.#options = options;
  }

  /** The problem and its fix, in whole sentences; null = none is known. */
  get problem(): string | null {
    return this.#problem;
  }

  findings(): NodeFinding[] {
    return finding("witness", this.#problem, "muster witness show");
  }

  /** @param nowMs monotonic */
  tick(nowMs: number): void {
    const record = this.#options.watched();
    if (record === null) return this.#forget();
    if (this.#look !== null && this.#look.witness !== record.id) this.#forget();
    if (this.#look !== null && nowMs - this.#look.atMs < LOOK_MS) return;
    // A witness that never answers is not asked again: the keeper of the orderer has a limit, and takes its vote away.
    if (this.#look?.isAnswered === false) return;
    const look = { witness: record.id, atMs: nowMs, isAnswered: false };
    this.#look = look;
    const witness = this.#options.connect(record);
    if (witness === null) return;
    witness.read((answer) => {
      look.isAnswered = true;
      if (this.#look === look) this.#learn(problemOf(this.#options.node, record, answer));
    });
  }

  #forget(): void {
    this.#look = null;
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
