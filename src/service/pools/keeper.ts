import { finishedErasures, nextMemberSteps, reportOf } from "../../core/index.ts";
import type { MemberPlan } from "../../core/index.ts";
import { pathsOf } from "../../drivers/storage/pools/member.ts";
import { FINDING_TEXT_MAX } from "../../model/findings.ts";
import type { MemberActivity } from "../../model/pools/orders.ts";
import { snapshotOfVolume } from "../../model/pools/records.ts";
import type { MemberState } from "../../model/pools/records.ts";
import type { MemberStep, MemberSurvey } from "../../model/pools/survey.ts";
import type { Pass } from "../controllers/contract.ts";
import type { LVM_TOOLS } from "./lvm-tools.ts";

export interface PoolKeeperOptions {
  readonly poolName: string;
  readonly tools: typeof LVM_TOOLS;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly start: Pass["start"];
  /** Resolves when the command is committed or refused. @param report undefined = the member is gone */
  readonly send: (report: MemberState | undefined, erased: readonly string[]) => Promise<unknown>;
  readonly log: (line: string) => void;
}

const SURVEY_MS = 10_000;
/** While snapshots can fill the thin pool, or data are being moved. */
const CLOSE_SURVEY_MS = 2_000;
const RETRY_MS = 5_000;
/** DRBD closes a volume a moment after the log has given it up, so the first failures are no problem. */
const REPORTED_AFTER_FAILURES = 2;
/** The time in which an LVM command must advance. Most take a fraction of a second. */
const HUNG_MS = 30_000;
/** The first survey reads all devices of a machine that is booting, and an activation checks the pool's metadata. */
const START_HUNG_MS = 600_000;
const MOVE_REPORT_PERCENT = 5;
const NOTHING = { capacityBytes: 0, usedBytes: 0, metadataPercent: 0, devices: [], volumes: [] };

/** Keeps one member of a pool as the log wants it, and the log informed (core/pools/member-steps.ts). */
export class PoolKeeper {
  readonly #options: PoolKeeperOptions;
  #isBusy = false;
  /** A `pvmove` runs beside the other steps, because it can take hours. */
  #isMoving = false;
  /** The LVM command that is under way, or was last. */
  #command = { advancedAtMs: 0, limitMs: HUNG_MS };
  #dueAtMs = 0;
  #planText = "";
  #survey: MemberSurvey | null = null;
  /** The volumes, with their sizes, for which every step has been tried. */
  #prepared = new Set<string>();
  readonly #failures = new Map<string, { readonly text: string; readonly count: number; readonly retryAtMs: number }>();
  #isHung = false;
  #steps = 0;
  #isWorking = false;
  readonly #onProgress = (): void => void (this.#command.advancedAtMs = this.#options.nowMs());

  constructor(options: PoolKeeperOptions) {
    this.#options = options;
  }

  /** The newest; null = there is none yet. */
  get survey(): MemberSurvey | null {
    return this.#survey;
  }

  /** For those who wait for a change. The log gets a report only after the last step. */
  get activity(): MemberActivity {
    return { steps: this.#steps, isWorking: this.#isWorking };
  }

  /** Whether the volume is as it should be, or cannot be made so. Until then DRBD is not attached to it. */
  isPrepared(volume: string, sizeBytes: number): boolean {
    return this.#prepared.has(`${volume} ${sizeBytes}`);
  }

  /** Has the next pass survey the member, because something else has changed it. */
  refresh(): void {
    this.#planText = "";
  }

  /** @param recorded the report that the log has from this incarnation */
  follow(plan: MemberPlan, recorded: MemberState | undefined, nowMs: number): void {
    if (this.#isBusy) return this.#watch(recorded, nowMs);
    const planText = JSON.stringify(plan);
    if (nowMs < this.#dueAtMs && planText === this.#planText) return;
    this.#isWorking ||= planText !== this.#planText;
    this.#options.start(`member ${plan.member.id}`, async () => {
      this.#planText = planText;
      this.#dueAtMs = 0;
      this.#isBusy = true;
      try {
        await this.#advance(plan, recorded);
      } finally {
        this.#isBusy = false;
        this.#isHung = false;
      }
    });
  }

  /** A command that waits for a dead device cannot be killed. No other is started beside it. */
  #watch(recorded: MemberState | undefined, nowMs: number): void {
    const { advancedAtMs, limitMs } = this.#command;
    if (this.#isHung || nowMs < advancedAtMs + limitMs) return;
    this.#isHung = true;
    const problem = `LVM has not answered for ${limitMs / 1_000} s. A device may hang. See: dmesg`;
    this.#options.log(problem);
    this.refresh();
    void this.#options.send({ ...(recorded ?? NOTHING), fault: "failed", problem }, []);
  }

  #beginCommand(isStart: boolean): void {
    this.#command = { advancedAtMs: this.#options.nowMs(), limitMs: isStart ? START_HUNG_MS : HUNG_MS };
  }

  /** Surveys the member, and takes one step or else reports. */
  async #advance(plan: MemberPlan, recorded: MemberState | undefined): Promise<void> {
    this.#beginCommand(this.#survey === null);
    const survey = await this.#options.tools
      .surveyMember(plan.member, this.#survey === null ? [] : pathsOf(this.#survey), this.#onProgress)
      .catch((error: Error) => error);
    if (survey instanceof Error)
      return this.#settle(plan, { ...(recorded ?? NOTHING), fault: "failed", problem: survey.message }, recorded, []);
    this.#survey = survey;
    const steps = nextMemberSteps(plan, survey);
    const keys = steps.map((step) => JSON.stringify(step));
    for (const key of this.#failures.keys()) if (!keys.includes(key)) this.#failures.delete(key);
    const isDue = (step: MemberStep, at: number): boolean =>
      this.#options.nowMs() >= (this.#failures.get(keys[at]!)?.retryAtMs ?? 0) &&
      (step.kind !== "move" || !this.#isMoving);
    const step = steps.find(isDue);
    if (step !== undefined) {
      this.#beginCommand(step.kind === "activateThinPool");
      if (step.kind !== "move") return this.#carryOut(plan, survey, step);
      this.#isMoving = this.#options.start(`move ${plan.member.id}`, () =>
        this.#carryOut(plan, survey, step).finally(() => {
          this.#isMoving = false;
          this.#dueAtMs = 0;
        }),
      );
      return;
    }
    // An existing volume group that cannot be seen may still have the thin pool.
    const isGone =
      plan.dissolves && steps.length === 0 && (survey.group === null) === (plan.member.volumeGroup === undefined);
    if (isGone) return this.#settle(plan, undefined, recorded, []);
    const failure = [...this.#failures.values()].find(
      ({ count }) => count >= REPORTED_AFTER_FAILURES || survey.thinPool?.usage == null,
    );
    await this.#settle(plan, reportOf(plan, survey, failure?.text ?? null), recorded, finishedErasures(plan, survey));
  }

  async #carryOut({ member }: MemberPlan, survey: MemberSurvey, step: MemberStep): Promise<void> {
    const { poolName, log } = this.#options;
    const key = JSON.stringify(step);
    const error = await this.#options.tools
      .changeMember(poolName, member.id, survey, step, step.kind === "move" ? undefined : this.#onProgress)
      .catch((thrown: Error) => thrown);
    const before = this.#failures.get(key);
    if (error === undefined && before === undefined) this.#steps++;
    // A step that succeeds without any effect must not be repeated at once either.
    const text = error?.message ?? `the step ${step.kind} has had no effect`;
    this.#failures.set(key, { text, count: (before?.count ?? 0) + 1, retryAtMs: this.#options.nowMs() + RETRY_MS });
    if (before?.text !== text) log(error?.message ?? Object.values(step).join(" "));
  }

  async #settle(
    plan: MemberPlan,
    seen: MemberState | undefined,
    recorded: MemberState | undefined,
    erased: readonly string[],
  ): Promise<void> {
    this.#isWorking = false;
    this.#prepared = new Set(plan.volumes.map(({ name, sizeBytes }) => `${name} ${sizeBytes}`));
    const report = seen && { ...seen, problem: seen.problem?.slice(0, FINDING_TEXT_MAX) ?? null };
    const isChanging = this.#isMoving || report?.volumes.some(({ name }) => snapshotOfVolume(name) !== null) === true;
    this.#dueAtMs =
      this.#options.nowMs() + (isChanging ? CLOSE_SURVEY_MS : this.#failures.size > 0 ? RETRY_MS : SURVEY_MS);
    const isNews = report === undefined || recorded === undefined || this.#isHung || keyOf(report) !== keyOf(recorded);
    // A report that is refused or lost is repeated, because the record still differs.
    if (isNews || erased.length > 0) void this.#options.send(report, erased);
  }
}

/** Each report is an entry of the log, so use counts only in whole percent. */
function keyOf({
  fault,
  problem,
  capacityBytes,
  usedBytes,
  metadataPercent,
  movedPercent,
  devices,
  volumes,
}: MemberState): string {
  const shown = devices.map((one) => [one.uuid, one.path, one.sizeBytes, one.usedBytes]);
  const moved = Math.floor((movedPercent ?? -1) / MOVE_REPORT_PERCENT);
  const seen = capacityBytes === 0 ? [] : [Math.floor((100 * usedBytes) / capacityBytes), volumes];
  return JSON.stringify([fault, problem, capacityBytes, metadataPercent, moved, shown, seen]);
}
