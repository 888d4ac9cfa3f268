import { configuredWitness, durableHash, ONLY, witnessState } from "../core/index.ts";
import type { ClusterState } from "../core/index.ts";
import type { ClusterBackup } from "../model/backup.ts";
import { finding } from "../model/findings.ts";
import type { NodeFinding } from "../model/findings.ts";
import { monotonicMs } from "../platform/clock.ts";
import { backupOf } from "./backups/configuration.ts";

export interface WitnessCopyOptions {
  /** null = this node is not the orderer of an active view. */
  readonly source: () => { readonly state: ClusterState; readonly lineage: number } | null;
  /** @param place in the log: lineage, epoch and index */
  readonly write: (disk: string, backup: ClusterBackup, place: readonly number[]) => Promise<void>;
}

const PAUSE_MS = 10_000;
/** Making the backup of a large cluster takes at most this share of the main thread. */
const SHARE = 0.01;

/** The orderer keeps a backup on the disk of a disk witness. No command waits for it. */
export class WitnessCopy {
  readonly #options: WitnessCopyOptions;
  /** The hashes of the tables when the last copy was made. */
  #written = "";
  #nextMs = 0;
  #problem: string | null = null;

  constructor(options: WitnessCopyOptions) {
    this.#options = options;
  }

  findings(): NodeFinding[] {
    const text = this.#problem && `The copy of the database on the witness is out of date: ${this.#problem}.`;
    return finding("witness", text, "muster witness show");
  }

  /** To be called often. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    const source = this.#options.source();
    const witness = source && configuredWitness(source.state);
    if (source === null || witness?.kind !== "disk" || witnessState(source.state)?.state !== "online") {
      this.#written = "";
      this.#problem = null;
      return;
    }
    const { state, lineage } = source;
    const hashes = durableHash(state);
    this.#nextMs = nowMs + PAUSE_MS;
    if (hashes === this.#written) return;
    const beganMs = monotonicMs();
    const backup = backupOf(state);
    const pauseMs = Math.max(PAUSE_MS, (monotonicMs() - beganMs) / SHARE);
    const { epoch, index } = state.tables.position.get(ONLY)!;
    this.#nextMs = Number.POSITIVE_INFINITY;
    void this.#options
      .write(String(witness.properties["Device"]), backup, [lineage, epoch, index])
      .then(
        () => ([this.#written, this.#problem] = [hashes, null]),
        (error: Error) => (this.#problem = error.message),
      )
      .finally(() => (this.#nextMs = nowMs + pauseMs));
  }
}
