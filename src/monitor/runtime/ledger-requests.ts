import { randomUUID } from "node:crypto";
import type { DriverChange, LedgerAnswer } from "../../model/storage/disk-ledger.ts";
import { withinMs } from "../../platform/clock.ts";
import type { MonitorReport } from "../contract.ts";

/** The service answers sooner, unless it has stopped. */
const ANSWER_LIMIT_MS = 60_000;

/** The requests of this monitor's disk drivers to the cluster's log. Every monitor gets every answer. */
export class LedgerRequests {
  readonly #report: (report: MonitorReport) => void;
  readonly #waiting = new Map<string, (answer: LedgerAnswer | string) => void>();

  constructor(report: (report: MonitorReport) => void) {
    this.#report = report;
  }

  /** @param disk its id. @throws Error, as a clause, if the outcome is not known */
  async ask(disk: string, change: DriverChange): Promise<LedgerAnswer> {
    const id = randomUUID();
    const answered = new Promise<LedgerAnswer | string>((resolve) => this.#waiting.set(id, resolve));
    this.#report({ kind: "ledger", id, disk, change });
    const answer = await withinMs(answered, ANSWER_LIMIT_MS, "the Cluster Service does not answer");
    this.#waiting.delete(id);
    if (typeof answer === "string") throw new Error(`the cluster could not record who has the disk: ${answer}`);
    return answer;
  }

  answered(id: string, answer: LedgerAnswer | string): void {
    this.#waiting.get(id)?.(answer);
  }
}
