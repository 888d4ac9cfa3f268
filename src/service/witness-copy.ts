import { hash } from "node:crypto";
import { configuredWitness, durableHash, ONLY, witnessState } from "../core/index.ts";
import type { ClusterBackup } from "../model/cluster-backup.ts";
import { finding } from "../model/findings.ts";
import { monotonicMs } from "../platform/clock.ts";
import { backupForTask } from "./backups/cluster-backup.ts";
import type { Controller } from "./controllers/contract.ts";

export interface WitnessCopyOptions {
  readonly lineage: () => number;
  /** @param place in the log: lineage, epoch and index */
  readonly write: (disk: string, backup: ClusterBackup, place: readonly number[]) => Promise<void>;
}

const PAUSE_MS = 10_000;
/** Making the backup of a large cluster takes at most this share of the main thread. */
const SHARE = 0.01;

/** Keeps a backup of the configuration on the disk of a disk witness. No command waits for it. */
export function witnessCopy({ lineage, write }: WitnessCopyOptions): Controller {
  /** The hashes of the last copy, and of the database when that was last known to be current. */
  let written: { readonly database: string; readonly backup: string } | null = null;
  return {
    name: "copy on the witness",
    runsOn: "orderer",
    everyMs: 1_000,
    async reconcile({ state, isFirst }) {
      const witness = configuredWitness(state);
      const isWanted = witness?.kind === "disk" && witnessState(state)?.state === "online";
      if (isFirst || !isWanted) written = null;
      const database = durableHash(state);
      if (!isWanted || database === written?.database) return { findings: [] };
      const beganMs = monotonicMs();
      const pauseMs = (): number => Math.max(PAUSE_MS, (monotonicMs() - beganMs) / SHARE);
      let againInMs: number | undefined;
      const { epoch, index } = state.tables.position.get(ONLY)!;
      try {
        const backup = backupForTask(state);
        const digest = hash("sha256", JSON.stringify([witness.id, { ...backup, madeAt: null }]));
        againInMs = pauseMs();
        // Most changes of the database, such as the audit log's, are not part of a backup.
        if (digest !== written?.backup)
          await write(String(witness.properties["Device"]), backup, [lineage(), epoch, index]);
        written = { database, backup: digest };
        return { findings: [], againInMs };
      } catch (error) {
        written = null;
        const text = `The copy of the database on the witness is out of date: ${(error as Error).message}.`;
        return { findings: finding("witness", text, "muster witness show"), againInMs: againInMs ?? pauseMs() };
      }
    },
  };
}
