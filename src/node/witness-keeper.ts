import { clusterNumber, configuredWitness, keyRotation, witnessState } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { Member } from "../model/identifiers.ts";
import type { WitnessInput } from "../model/inputs.ts";
import type { WitnessRecord } from "../model/objects.ts";
import { RunningTime } from "../model/running-time.ts";
import type { ClaimRecord } from "../quorum/claims.ts";
import type { Witness } from "../quorum/witness.ts";
import type { KeeperTimes } from "./environment.ts";
import type { Replica } from "./replica.ts";

/** A witness that works is checked this often. */
const PROBE_MS = 10_000;
const MINUTE_MS = 60_000;
const RECORDS_MISSING =
  "its records are missing. It votes again when they are back. " +
  "If they are lost, configure it again: muster witness set --help";

/**
 * The orderer monitors the witness (docs/safety.md, rule 5): writes its first record when it was configured, checks
 * whether it works, and reports that to the core, which gives it a vote or takes it away.
 */
export class WitnessKeeper {
  readonly #self: Member;
  readonly #replica: Replica<unknown>;
  readonly #state: () => ClusterState;
  readonly #connect: (record: WitnessRecord) => Witness | null;
  readonly #say: (input: WitnessInput) => void;
  readonly #times: KeeperTimes;
  #known: {
    readonly witness: string;
    readonly epoch: number;
    readonly state: "online" | "failed";
    readonly reason: string;
  } | null = null;
  #probe: { readonly witness: string; readonly epoch: number; readonly waited: RunningTime } | null = null;
  #nextMs = 0;
  /** The generation of the keys that all members used at the last probe. */
  #probedGeneration = 0;
  /** How long a failed one is left alone next time. */
  #pauseMs = PROBE_MS;
  #worksSinceMs: number | null = null;

  constructor(
    self: Member,
    replica: Replica<unknown>,
    state: () => ClusterState,
    connect: (record: WitnessRecord) => Witness | null,
    say: (input: WitnessInput) => void,
    times: KeeperTimes = { probeMs: PROBE_MS, retryMs: null },
  ) {
    this.#self = self;
    this.#replica = replica;
    this.#state = state;
    this.#connect = connect;
    this.#say = say;
    this.#times = times;
  }

  tick(nowMs: number): void {
    const { status } = this.#replica;
    if (status.phase !== "active" || !this.#replica.isOrderer) return void (this.#known = this.#probe = null);
    const record = configuredWitness(this.#state());
    if (record === null) return;
    const { epoch } = status;
    if (this.#known?.witness !== record.id || this.#known.epoch !== epoch) this.#known = null;
    if (this.#probe?.witness !== record.id || this.#probe.epoch !== epoch) this.#probe = null;
    if (this.#probe !== null && this.#probe.waited.read(nowMs) > this.#limitMs())
      this.#learn(nowMs, "failed", `it did not answer within ${this.#limitMs() / 1000} s`);
    // A witness daemon accepts the old keys until it sees the new ones.
    const generation = this.#generationInUse();
    const isDue = this.#known === null || nowMs >= this.#nextMs || generation !== this.#probedGeneration;
    if (this.#probe === null && isDue) {
      this.#probedGeneration = generation;
      this.#look(nowMs, record, epoch);
    }
    this.#tell();
  }

  /** Changes when all members have switched to new keys. */
  #generationInUse(): number {
    const rotation = keyRotation(this.#state());
    return rotation?.phase === "retiring" || rotation?.phase === "done" ? rotation.generation : this.#probedGeneration;
  }

  #limitMs(): number {
    return 1000 * clusterNumber(this.#state(), "QuorumArbitrationTimeMax");
  }

  #look(nowMs: number, record: WitnessRecord, epoch: number): void {
    const probe = { witness: record.id, epoch, waited: new RunningTime(nowMs) };
    this.#probe = probe;
    const answered = (state: "online" | "failed", reason: string): void => {
      // Ignore the result of an abandoned probe.
      if (this.#probe === probe) this.#learn(nowMs, state, reason);
    };
    const witness = this.#connect(record);
    if (witness === null) return answered("failed", `this node cannot reach witnesses of type ${record.kind}`);
    witness.read((answer) => {
      if (answer.kind === "unreachable") return answered("failed", answer.reason);
      if (answer.kind === "records" && answer.records.length > 0) return answered("online", "");
      // A witness that once had a vote must have records: without them it cannot know which nodes continued.
      if (this.#replica.weights.some((weights) => weights.witness?.id === record.id))
        return answered("failed", RECORDS_MISSING);
      const first: ClaimRecord = {
        position: 0,
        epoch,
        lineage: this.#replica.lineage,
        claimant: this.#self,
        voters: [],
      };
      witness.initialise(first, (result) => {
        if (result.kind === "unknown") answered("failed", result.reason);
        else answered("online", "");
      });
    });
  }

  #learn(nowMs: number, state: "online" | "failed", reason: string): void {
    const { witness, epoch } = this.#probe!;
    this.#probe = null;
    this.#known = { witness, epoch, state, reason };
    this.#nextMs = nowMs + (state === "online" ? this.#times.probeMs : (this.#times.retryMs ?? this.#pauseMs));
    this.#followPause(nowMs, state);
  }

  /**
   * A share that was not mounted for a moment is to vote again soon, and one that comes and goes must not change the
   * votes each time. So the pauses double up to WitnessRestartInterval, until it has worked for as long.
   */
  #followPause(nowMs: number, state: "online" | "failed"): void {
    if (state === "failed") {
      const longestMs = MINUTE_MS * clusterNumber(this.#state(), "WitnessRestartInterval");
      this.#pauseMs = Math.min(2 * this.#pauseMs, longestMs);
      this.#worksSinceMs = null;
      return;
    }
    this.#worksSinceMs ??= nowMs;
    if (nowMs - this.#worksSinceMs >= this.#pauseMs) this.#pauseMs = PROBE_MS;
  }

  /** Level-triggered: repeated until the state shows it. */
  #tell(): void {
    if (this.#known === null) return;
    const shown = witnessState(this.#state());
    const { witness, state, reason } = this.#known;
    if (shown?.state === state && shown.reason === reason) return;
    this.#say({ kind: "witness", from: this.#self, witness, state, reason });
  }
}
