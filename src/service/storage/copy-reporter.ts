import { recordAfter, recordOfCopy } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyChange, CopyRecord, CopyReport } from "../../model/storage/disk-ledger.ts";

const POLL_MS = 1_000;
/** Each report is an entry of the log, so mere progress is sent less often. */
const PROGRESS_MS = 5_000;
/** Copies need a moment to connect after a start, or after a change of their network. */
const CONNECT_MS = 4_000;

/** Keeps the log's record of this node's copy up to date. */
export class CopyReporter {
  readonly #read: () => CopyReport;
  readonly #commit: (change: CopyChange) => Promise<unknown>;
  #checkAtMs = 0;
  #progressAtMs = 0;
  #disconnectedAtMs: number | null = null;
  #isSending = false;

  constructor(read: () => CopyReport, commit: (change: CopyChange) => Promise<unknown>) {
    this.#read = read;
    this.#commit = commit;
  }

  /** @param ledger must have been read just now @param nowMs monotonic */
  tick(ledger: CopiesLedger, own: string, nowMs: number): void {
    const known = recordOfCopy(ledger, own);
    // A role may be waiting for this report.
    const isAwaited = known.start?.awaits != null;
    if (this.#isSending || (nowMs < this.#checkAtMs && !isAwaited)) return;
    this.#checkAtMs = nowMs + POLL_MS;
    const seen = this.#read();
    this.#disconnectedAtMs = seen.fault === "disconnected" ? (this.#disconnectedAtMs ?? nowMs) : null;
    const isConnecting = this.#disconnectedAtMs !== null && nowMs < this.#disconnectedAtMs + CONNECT_MS;
    const report = isConnecting ? { ...seen, fault: known.fault ?? null } : seen;
    const wanted = recordAfter(ledger, own, report);
    if (keyOf(wanted) === keyOf(known) && (wanted.percent === known.percent || nowMs < this.#progressAtMs)) return;
    this.#progressAtMs = nowMs + PROGRESS_MS;
    this.#isSending = true;
    // A report that is refused or lost is repeated, because the record still differs.
    const done = (): void => void (this.#isSending = false);
    this.#commit({ kind: "report", version: ledger.version, ...report }).then(done, done);
  }
}

function keyOf({ isNew, percent, fault, start }: CopyRecord): string {
  return `${isNew} ${percent === undefined} ${fault} ${start?.incarnation} ${start?.awaits}`;
}
