import { incarnationOf, levelOf, runningOperations } from "../../core/index.ts";
import { activities, recoveryOfActivity, titleOfActivity } from "../../model/activities.ts";
import { MusterError } from "../../model/errors.ts";
import { OPERATION_RESULT_MAX } from "../../model/operations.ts";
import type { OperationOutcome, OperationRecord, ProcedurePlan } from "../../model/operations.ts";
import { pollUntil } from "../../platform/clock.ts";
import type { ServiceFacade } from "../../service/facade.ts";

const COMMAND_MS = 15_000;
/** The core of the level below takes sentences. */
const ACTIVITY_LEVEL = 8;
const RETRY_MS = 1_000;
/** By then a command that has timed out has taken effect, or never will. */
const BEGIN_SETTLED_MS = 600_000;

/** The operation that records one run of a procedure in the cluster database (core/operations/procedures.ts). */
export class ProcedureOperation {
  readonly #facade: ServiceFacade;
  readonly #token: string;
  #id: number | null = null;

  /** @param token that of its locks, which end with the operation */
  constructor(facade: ServiceFacade, token: string) {
    this.#facade = facade;
    this.#token = token;
  }

  /** @throws MusterError if it cannot be recorded; the procedure must then change nothing */
  async begin(plan: ProcedurePlan): Promise<void> {
    const facade = this.#facade;
    const { nodeName: node } = facade;
    const incarnation = incarnationOf(facade.state(), node) ?? 0;
    try {
      const run = { ...recordOf(plan, levelOf(facade.state())), node, incarnation, token: this.#token };
      await facade.command({ verb: "procedure.begin", ...run }, COMMAND_MS);
      this.#id = this.#running()?.id ?? null;
    } catch (error) {
      if (MusterError.from(error).code === "MUSTER_TIMEOUT") void this.#finishIfBegun();
      throw error;
    }
  }

  /** An administrator has cancelled it, or the cluster has recorded it as interrupted. */
  get isCancelled(): boolean {
    const operation = this.#running();
    return operation === undefined || operation?.procedure!.isCancelRequested === true;
  }

  /** @param progress from 0 to 1, or what it waits for */
  progress(progress: number | string): void {
    if (this.#id !== null) this.#facade.reportProgress(this.#id, progress);
  }

  /** Never throws. If the outcome cannot be recorded now, that is repeated until the operation is no longer running. */
  async finish(status: OperationOutcome, text: string, isInterrupted = false): Promise<void> {
    const result = text.slice(0, OPERATION_RESULT_MAX);
    const record = async (): Promise<boolean> => {
      const operation = this.#running();
      if (operation === null || operation === undefined) return operation === undefined;
      const command = { verb: "operation.finish", id: operation.id, status, result, isInterrupted } as const;
      return this.#facade.command(command, COMMAND_MS).then(
        () => true,
        () => false,
      );
    };
    if (!(await record())) void pollUntil(record, { everyMs: RETRY_MS, limitMs: Number.POSITIVE_INFINITY });
  }

  async #finishIfBegun(): Promise<void> {
    await pollUntil(() => Boolean(this.#running()), { everyMs: RETRY_MS, limitMs: BEGIN_SETTLED_MS });
    await this.finish("failed", "It timed out before it changed anything.");
  }

  /** @returns undefined if it is not running; null while this node has no state */
  #running(): OperationRecord | undefined | null {
    try {
      return runningOperations(this.#facade.state()).find(({ procedure }) => procedure?.token === this.#token);
    } catch {
      return null;
    }
  }
}

function recordOf({ withValue, role, removes, isCancellable, ...activity }: ProcedurePlan, level: number) {
  const common = { withValue, role, removes, isCancellable };
  if (level >= ACTIVITY_LEVEL) return { ...common, activity };
  const subject = activities[activity.name].onlyAdds ? undefined : activity.subject;
  const texts = { title: titleOfActivity(activity), recovery: recoveryOfActivity(activity) };
  return { ...common, ...texts, subject, creates: activity.creates };
}
