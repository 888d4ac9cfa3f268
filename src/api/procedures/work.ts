import { randomBytes } from "node:crypto";
import type { FastifyRequest } from "fastify";
import { isInProgress } from "../../client/advance.ts";
import { expectedOf, settle } from "../../client/settle.ts";
import type { Reader, WaitOptions } from "../../client/settle.ts";
import { describeHold, describeResource, nodeNames, refuseAtRest, refuseLocked } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { Pending } from "../../model/commands/declaration.ts";
import { MusterError, notNow } from "../../model/errors.ts";
import type { Done, Plan } from "../../model/explanations.ts";
import type { Command } from "../../model/inputs.ts";
import type { LockStrength, LockSubject } from "../../model/locks.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../model/operations.ts";
import type { ProcedurePlan } from "../../model/operations.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import { muster } from "../../model/text/quote.ts";
import type { TimeText } from "../../model/text/utc.ts";
import type { DataOrderName } from "../../model/vms/requests.ts";
import { monotonicMs, pollUntil, sleepMs } from "../../platform/clock.ts";
import type { ServiceFacade } from "../../service/facade.ts";
import type { JobInput, JobName, JobReply } from "../../service/peers/jobs.ts";
import { isLongJob } from "../../service/peers/jobs.ts";
import { runJob } from "../../service/peers/run-job.ts";
import { originOf } from "../audit.ts";
import type { ProcedureTrail } from "../audit.ts";
import { checkEffects, isAdministrator, runnerOf } from "../callers.ts";
import { whenUnlocked } from "../lock-wait.ts";
import type { Patience } from "../lock-wait.ts";
import { timesOf } from "../time-zone.ts";
import { localReader } from "../waiting.ts";
import { ProcedureLock } from "./lock.ts";
import { ProcedureOperation } from "./operation.ts";

const COMMAND_MS = 15_000;
const POLL_MS = 40;
const WAIT_DEFAULT_MS = 300_000;

/** The options that every procedure takes. */
interface Query {
  readonly dryRun?: string;
  readonly timeoutMs?: string;
  readonly wait?: string;
}

/** Reverses a step. @returns a sentence about what remains, if anything does */
type Undo = () => Promise<unknown>;

/** One run of a procedure: its commands, its calls to nodes, what it reports, and how it is undone. */
export class Work {
  readonly dryRun: boolean;
  /** The limit of each wait, if the client has set one. Otherwise a wait lasts for as long as its work advances. */
  readonly timeoutMs: number | undefined;
  /** The same with a default, for a wait in which nothing advances. */
  readonly limitMs: number;
  /** false = the client does not want to wait for a server to confirm a change. */
  readonly waits: boolean;
  readonly facade: ServiceFacade;
  readonly request: FastifyRequest;
  /** Words a time in the zone of its client. */
  readonly time: TimeText;
  /** Answers the queries of client/queries.ts from this node's state. */
  readonly reader: Reader;
  /** For the audit log. The origin is read now, because the client may disconnect. */
  readonly trail: ProcedureTrail;
  /** Its name, which others see while they wait for its lock. */
  #procedure = "";
  /** null = it may have changed something. */
  #patience: Patience | null = null;
  readonly #lock: ProcedureLock;
  readonly #steps: string[] = [];
  readonly #warnings = new Set<string>();
  readonly #undos: (readonly [undo: Undo, ifItFails: string])[] = [];
  /** The commands of the newest plan. */
  #planned: readonly Command[] = [];
  #operation: ProcedureOperation | null = null;
  /** A cancellation takes effect at the next step. */
  #mayCancel = false;
  /** Some work may be half done, although the procedure itself was not interrupted. */
  #isIncomplete = false;

  /** @param query default: that of the request */
  constructor(facade: ServiceFacade, request: FastifyRequest, query = request.query as Query) {
    const { dryRun, timeoutMs, wait } = query;
    this.dryRun = dryRun === "true";
    this.timeoutMs = timeoutMs === undefined ? undefined : Number(timeoutMs);
    this.limitMs = this.timeoutMs ?? WAIT_DEFAULT_MS;
    this.waits = wait !== "false";
    this.facade = facade;
    this.request = request;
    this.time = timesOf(request);
    this.#lock = new ProcedureLock(facade);
    this.reader = localReader(facade, request);
    this.trail = { origin: originOf(request, facade), commands: [], refusedIds: [] };
  }

  get state(): ClusterState {
    return this.facade.state();
  }

  /** The node that runs the procedure. */
  get here(): string {
    return this.facade.nodeName;
  }

  get nodes(): string[] {
    return nodeNames(this.state);
  }

  /** Reports what was done, or what a dry run would do. @param text in the imperative: "Create the disk …" */
  step(text: string): void {
    this.#steps.push(text);
  }

  /** Warn in a dry run too, if possible: the console shows that before the user confirms. @param text sentences */
  warn(text: string): void {
    this.#warnings.add(text);
  }

  /** The answer, with the steps and warnings so far. */
  outcome(name: string, more: Omit<ProcedureOutcome, "name" | "steps" | "warnings"> = {}): ProcedureOutcome {
    const planned = more.plan && { commands: this.#planned };
    return { name, steps: this.#steps, warnings: [...this.#warnings], ...more, ...planned };
  }

  /**
   * Makes this run an operation, which can be listed, awaited and possibly cancelled, and which `status` reports if
   * this node dies. Call it after the checks and before the first of several changes. Only the first call counts, and a
   * dry run records nothing.
   */
  async recordOperation(plan: ProcedurePlan): Promise<void> {
    if (this.dryRun || this.#operation !== null) return;
    this.#patience = null;
    const operation = new ProcedureOperation(this.facade, this.#lock.token);
    await operation.begin(plan);
    this.#operation = operation;
    this.#mayCancel = plan.isCancellable === true;
  }

  /** Takes the locks of its declaration, before its first check. @param patience that of its client */
  start(procedure: string, subjects: readonly LockSubject[], strength: LockStrength, patience: Patience | null) {
    this.#procedure = procedure;
    this.#patience = patience;
    return this.lock(subjects, strength);
  }

  /** Locks more objects for the rest of the procedure, and sets the strength of all its locks. It may wait. */
  async lock(subjects: readonly LockSubject[], strength: LockStrength): Promise<void> {
    if (this.dryRun || subjects.length === 0) return;
    await this.#whenUnlocked(() => this.#lock.take(this.#procedure, subjects, strength));
  }

  /**
   * Before the first change, the client may give up, or repeat the request. Afterwards it must not repeat it unasked,
   * and the wait has a limit, because two procedures could wait for each other.
   */
  async #whenUnlocked<Result>(attempt: () => Promise<Result>): Promise<Result> {
    if (this.#patience !== null) return whenUnlocked(this.facade, this.#patience, attempt);
    const onWait = ({ details }: MusterError): void => this.waitsFor(`${details["holder"]} has not finished`);
    const patience = { limitMs: this.limitMs, isGivenUp: () => this.isCancelled, onWait };
    return whenUnlocked(this.facade, patience, attempt).catch((thrown: unknown) => {
      const { code, message, next } = MusterError.from(thrown);
      if (code !== "MUSTER_ROLE_BUSY") throw thrown;
      this.throwIfCancelled();
      throw notNow(message, next);
    });
  }

  /** Records the outcome of the operation, if there is one, and releases the locks. */
  async finishOperation(failure: MusterError | null): Promise<void> {
    const status = failure === null ? "succeeded" : failure.code === "MUSTER_CANCELLED" ? "cancelled" : "failed";
    const result = failure?.message ?? [...this.#steps.map((step) => `${step}: done.`), ...this.#warnings].join(" ");
    await this.#operation?.finish(status, result || "It is done.", failure !== null && this.#isIncomplete);
    if (!this.dryRun) await this.#lock.release();
  }

  /** @throws MusterError MUSTER_CANCELLED, unless it is too late for that or the steps are being undone already */
  throwIfCancelled(): void {
    if (this.isCancelled) throw new MusterError("MUSTER_CANCELLED", {});
  }

  get isCancelled(): boolean {
    return this.#mayCancel && this.#operation!.isCancelled;
  }

  /** For long work that is not a job. @param fraction from 0 to 1 */
  progress(fraction: number): void {
    this.#operation?.progress(fraction);
  }

  /** For long work that cannot be measured. @param reason a clause, which is shown until the next one */
  waitsFor(reason: string): void {
    this.#operation?.progress(reason);
  }

  /**
   * Has a node do a job of any length (service/peers/jobs.ts), and passes its progress and a cancellation on.
   *
   * @param isObsolete true = the job is cancelled, although the procedure is not
   * @throws MusterError MUSTER_CANCELLED before a long job. A failure of the job is the reply's `problem`
   */
  on<Name extends Exclude<JobName, `vm.${DataOrderName}`>>(
    node: string,
    name: Name,
    input: JobInput<Name>,
    isObsolete?: () => boolean,
  ) {
    return this.uncheckedOn(node, name, input, isObsolete);
  }

  /** As {@link on}, also for jobs that replace or remove a guest's data. vms/data.ts checks the ownership first. */
  async uncheckedOn<Name extends JobName>(
    node: string,
    name: Name,
    input: JobInput<Name>,
    isObsolete?: () => boolean,
  ): Promise<JobReply<Name>> {
    this.#patience = null;
    if (!isLongJob(name)) return runJob(this.facade.rpc, node, name, input);
    this.throwIfCancelled();
    const reply = await runJob(this.facade.rpc, node, name, input, {
      isCancelled: () => this.isCancelled || isObsolete?.() === true,
      progress: (fraction) => this.progress(fraction),
      waitsFor: (reason) => this.waitsFor(reason),
    });
    if (reply.isSilent) this.markIncomplete();
    return reply;
  }

  /** Records that some work may be half done, so that `status` reports the operation if it fails. */
  markIncomplete(): void {
    this.#isIncomplete = true;
  }

  /** Waits until `state` is as new as the cluster. */
  refresh(): Promise<void> {
    return this.facade.read(COMMAND_MS);
  }

  /** For a procedure that would be refused halfway. @throws MusterError MUSTER_ON_HOLD if the cluster is on hold */
  refuseClusterHold(): void {
    const hold = describeHold(this.state);
    if (hold !== null && hold.phase !== "over")
      throw new MusterError("MUSTER_ON_HOLD", { what: "The cluster", why: "", command: "muster cluster release" });
  }

  /** Sends a command in the caller's name. A dry run only checks it, and has its plan. @throws MusterError */
  async command(command: Command): Promise<Pick<Done, "note" | "at"> & { readonly plan?: Plan }> {
    const { facade, request, trail } = this;
    this.throwIfCancelled();
    trail.commands.push(command);
    this.admit(command);
    await checkEffects(facade, request, command, COMMAND_MS);
    if (this.dryRun) {
      this.#planned = [command];
      const { plan, error } = await facade.dryRun(command, runnerOf(request));
      if (error !== null) throw MusterError.fromBody(error);
      return { note: null, at: null, plan: plan! };
    }
    return this.#whenUnlocked(() => this.#send(command)).finally(() => (this.#patience = null));
  }

  /** @throws MusterError if the site is in no position for the command */
  protected admit(command: Command): void {
    refuseAtRest(this.state, command);
  }

  async #send(command: Command): Promise<Pick<Done, "note" | "at">> {
    const { facade, trail } = this;
    const id = randomBytes(9).toString("base64url");
    const { token, isSupported } = this.#lock;
    refuseLocked(this.state, command, token);
    const requester = { ...trail.origin, id, ...(isSupported && { token }) };
    return facade.command(command, COMMAND_MS, requester).catch((error: unknown) => {
      // After a timeout the command may still take effect, and then its audit entry is right.
      if (MusterError.from(error).code !== "MUSTER_TIMEOUT") trail.refusedIds.push(id);
      throw error;
    });
  }

  /** Sends a start, stop or move. @returns the `pending` of the outcome, so that the client waits for its effect */
  async begin(command: Command): Promise<Pending> {
    const expected = await expectedOf(this.reader, command);
    const { at } = await this.command(command);
    return { ...expected!, at };
  }

  /** Sends a start, stop or move, and waits for its effect. @throws MusterError as `settle` of client/settle.ts */
  async complete(command: Command, limits: WaitOptions = this.limits): Promise<void> {
    const pending = await this.begin(command);
    if (!this.dryRun) await settle(this.reader, pending, limits);
  }

  /** Waits as {@link complete} does, for an effect that another command has caused. */
  async settle(like: Command): Promise<void> {
    await settle(this.reader, { ...(await expectedOf(this.reader, like))!, at: null }, this.limits);
  }

  /** The limits of `settle`. */
  get limits(): WaitOptions {
    return { limitMs: this.timeoutMs, stallMs: this.limitMs };
  }

  /** Waits for a state of these resources, for as long as one of them starts or stops. @returns false at the limit */
  async until(isDone: () => boolean, resources: readonly string[]): Promise<boolean> {
    const advances = (): boolean => resources.some((name) => isInProgress(describeResource(this.state, name)));
    const untilMs = monotonicMs() + OPERATION_STEP_LIMIT_MS;
    while (!(await pollUntil(isDone, { everyMs: POLL_MS, limitMs: this.limitMs })))
      if (this.timeoutMs !== undefined || !advances() || monotonicMs() > untilMs) return false;
    return true;
  }

  /**
   * Waits until the server of a role has applied a change, unless the client does not want to wait.
   *
   * @param limitsItself the server reports a failure when its work stalls, so only the client sets a limit
   * @returns the last value that was read, and the `unconfirmed` of the outcome if that is not applied
   */
  async confirmation<Value>(
    role: string,
    read: () => Promise<Value>,
    isApplied: (value: Value) => boolean,
    limitsItself = false,
  ) {
    const limitMs = limitsItself ? (this.timeoutMs ?? OPERATION_STEP_LIMIT_MS) : this.limitMs;
    const untilMs = monotonicMs() + (this.waits ? limitMs : 0);
    for (; ; await sleepMs(POLL_MS)) {
      const value = await read();
      if (this.dryRun || isApplied(value)) return { value };
      if (monotonicMs() < untilMs) continue;
      const what = `The change is stored, but role '${role}' has not confirmed it.`;
      return { value, unconfirmed: { what, command: muster`why ${role}` } };
    }
  }

  /** Sends a command that only serves the procedure, such as a lock. It is not audited. */
  async internally(command: Command): Promise<void> {
    this.#patience = null;
    await this.facade.command(command, COMMAND_MS);
  }

  /**
   * Plans commands that depend on each other. Changes nothing.
   *
   * @param examine whether the nodes are asked if they could run the new resources
   * @throws MusterError the refusal of any of the commands, if they were sent in this order
   */
  rehearse(commands: readonly Command[], { examine = true } = {}): Promise<Plan> {
    this.trail.commands.push(...commands);
    this.#planned = commands;
    const steps = commands.map((command) => ({ what: "command", command }) as const);
    return this.facade.whatIf(steps, runnerOf(this.request), examine && isAdministrator(this.request));
  }

  /**
   * Registers how to reverse the step that was just taken. If the procedure throws, these run in reverse order. A dry
   * run registers nothing.
   *
   * @param undo if it returns a text, that is added to the error: it names what remains, and the command for it
   * @param ifItFails added to the error if `undo` throws; the earlier steps then stay, because this one may need them
   */
  undo(undo: Undo, ifItFails: string): void {
    if (!this.dryRun) this.#undos.push([undo, ifItFails]);
  }

  /** For a step that is not reversed: if the procedure throws, this text is added to the error. */
  remains(text: string): void {
    this.undo(async () => text, text);
  }

  /** Keeps the steps so far, also if a later one fails. From here on it is too late to cancel. */
  keep(): void {
    this.#mayCancel = false;
    this.#undos.length = 0;
  }

  /** Runs what {@link undo} has registered. @returns sentences about what remains */
  async rollBack(): Promise<string[]> {
    this.#mayCancel = false;
    const remains: string[] = [];
    for (const [undo, ifItFails] of this.#undos.splice(0).reverse()) {
      try {
        const text = await undo();
        if (typeof text === "string") remains.push(text);
      } catch {
        this.#isIncomplete = true;
        return [...remains, ifItFails];
      }
    }
    return remains;
  }
}
