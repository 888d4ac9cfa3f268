import { leaseParameters } from "../../src/consensus/lease/rules/parameters.ts";
import { identify } from "../../src/lab/processes.ts";
import type { Hypothesis, Plan } from "../../src/model/explanations.ts";
import type { HealthLine } from "../../src/model/health.ts";
import { PROFILES } from "../../src/model/heartbeat.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import type { RoleAvailability } from "../../src/model/status/availability.ts";
import type { ClusterView } from "../../src/model/views.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { ASK_MS } from "../storage/rounds/commands.ts";
import type { Cell } from "./cells.ts";
import type { Injection, Repair } from "./faults.ts";
import { GAP_MS, mustSurvive, outageLimitMs } from "./judge.ts";
import type { Blow, Observation, RoleObservation, StatusSample } from "./judge.ts";
import { faultsAmong, PROFILE, roleOf, STEADY_MS } from "./site.ts";
import type { Health, Site, Workload } from "./site.ts";
import type { Part } from "./victims.ts";

const LEASE = leaseParameters({ tokenMs: PROFILES[PROFILE] });
/** Longer than the permit of the profile, so that a role that would lose it does. */
const FAULT_MS = LEASE.permitWaitMs;
const STORAGE_FAULT_MS = 60_000;
/** A role that is overdue gets this long, so that its outage can be measured. */
const OVERDUE_MS = 90_000;
/** The DetectionTime of the profile, and the same again for the view or the reports of the networks. */
const DETECTION_MS = 2 * LEASE.detectionMs;
/** docs/proofs/frozen-programs.md: a paused machine stops its old copies within this time of its return. */
const AFTER_PAUSE_MS = LEASE.freezeMs;
const RECOVERY_LIMIT_MS = 120_000;
/** The time for a recovery without help, and for a command to help. */
const ADVICE_MS = 45_000;
/** A lasting state must be shown within this time. */
const STATE_LIMIT_MS = 60_000;
const SAMPLE_EVERY_MS = 8_000;
const POLL_MS = 250;
/** Such advice explains the problem, and must only succeed. */
const READS_ONLY = /^muster ((nlb )?why|what-if|events|\S+ (show|list|log))\b|--help/;

const TAKES_VOTE: ReadonlySet<Hypothesis["what"]> = new Set(["nodeDown", "serviceFails", "networkCut", "witness"]);
/** These parts may be gone after a first fault. */
const NEED_WORKING_HOST: ReadonlySet<Part["kind"]> = new Set([
  "fileSystem",
  "directory",
  "device",
  "mount",
  "ext4",
  "heldMount",
  "replica",
  "pool",
  "deviceNames",
  "dataDirectory",
  "databaseRole",
  "address",
  "sessions",
  "cephClient",
  "pools",
]);

/** What is expected of a role, as far as the faults have begun. */
interface Expectation {
  readonly workload: Workload;
  readonly processes: readonly string[];
  statedMs: number | null;
  isExcused: boolean;
  mayRestart: boolean;
}

/** One cell, or two at once, from a healthy cluster to a healthy cluster. It observes, and judge.ts judges. */
export class Trial {
  readonly #site: Site;
  readonly #expectations: readonly Expectation[];
  readonly #repairs: Repair[] = [];
  readonly #blows: Blow[] = [];
  readonly #causes: RegExp[] = [];
  readonly #samples: StatusSample[] = [];
  readonly #followed = new Set<string>();
  readonly #badAdvice: string[] = [];
  readonly #hiddenStates: string[] = [];
  readonly #fromMs = Date.now();
  #hasErased = false;

  constructor(site: Site) {
    this.#site = site;
    site.faulty.clear();
    this.#expectations = site.deployment.workloads.map((workload) => ({
      workload,
      processes: this.#processesOf(workload),
      statedMs: 0,
      isExcused: false,
      mayRestart: false,
    }));
  }

  /** Whether the victim is there to suffer the fault. After a first fault, it may not be. */
  async canInject({ victim: { at, part } }: Cell): Promise<boolean> {
    const { hosts } = await this.#site.placement();
    const host = this.#site.lab.host(hosts[at]);
    if (!host.isOn || host.isPaused) return false;
    if (part.kind === "daemon") return host.processId(part.pattern) !== null;
    if (part.kind === "link") return hosts[part.to] !== host.name;
    return (
      !NEED_WORKING_HOST.has(part.kind) || (this.#areServed(this.#expectations) && !this.#site.faulty.has(host.name))
    );
  }

  /** Asks what will happen, causes the fault, and watches until the roles serve or are long overdue. */
  async inject(cell: Cell): Promise<void> {
    const site = this.#site;
    const { victim, fault } = cell;
    if (this.#repairs.length === 0) await site.deployment.beforeFault?.(site);
    const { hosts, roles } = await site.placement();
    const host = hosts[victim.at];
    const local = roles.filter(({ ownerNode }) => ownerNode === host).map(({ name }) => name);
    await this.#predict(cell, host, victim.touches === "local" ? local : victim.touches);
    this.#causes.push(victim.cause ?? new RegExp(`\\b${host}\\b`));
    this.#hasErased ||= fault.erases === true;
    site.faulty.add(host);
    const faultMs = Date.now();
    const injection = fault.on[victim.part.kind] as Injection<Part>;
    this.#repairs.unshift(await injection({ site, host, hosts }, victim.part));
    await Promise.all([this.#watch(cell, faultMs), this.#expectState(cell)]);
  }

  /** After a first fault, a second one may have another effect. */
  async #expectState({ victim, fault }: Cell): Promise<void> {
    const pattern = victim.states?.[fault.name];
    if (pattern === undefined || this.#repairs.length > 1) return;
    let text = "";
    const site = this.#site;
    const problems = async (): Promise<readonly string[] | undefined> => {
      if (site.deployment.balancer !== undefined) return (await site.health())?.broken.map((line) => line.text);
      const view = await site.ask<ClusterView>("/cluster");
      return victim.areStatesRisks ? view?.health.risks.map((line) => line.text) : view?.problems;
    };
    const isShown = async (): Promise<boolean> => pattern.test((text = (await problems())?.join(" ") ?? ""));
    if (!(await holdsWithin(victim.stateLimitMs ?? STATE_LIMIT_MS, isShown)))
      this.#hiddenStates.push(`${pattern}, but: ${text || "nothing"}`);
  }

  /** Repairs all faults, waits for the recovery, and reads all data back. */
  async finish(): Promise<Observation> {
    const site = this.#site;
    const repairedAtMs = Date.now();
    for (const repair of this.#repairs) await repair();
    const unhealthy = (await site.deployment.afterRepair?.(site)) ?? (await this.#recover());
    const toMs = Date.now();
    return {
      fromMs: this.#fromMs,
      toMs,
      repairedAtMs,
      roles: await Promise.all(this.#expectations.map((expectation) => this.#observe(expectation))),
      samples: this.#samples,
      pauses: site.pauses.map((pause) => ({ ...pause, toMs: pause.toMs + AFTER_PAUSE_MS })),
      badAdvice: this.#badAdvice,
      hiddenStates: this.#hiddenStates,
      unhealthy,
    };
  }

  async #predict({ victim, fault }: Cell, host: string, touched: readonly string[]): Promise<void> {
    const isSecond = this.#repairs.length > 0;
    const step = victim.hypothesis?.(host, (await this.#site.placement()).roles);
    this.#blows.push({
      host,
      takesVote: step !== undefined && TAKES_VOTE.has(step.what),
      hitsAll: step?.what === "storageLost" && step.node === undefined,
    });
    const mayWait = isSecond && !mustSurvive(this.#site.nodes, this.#blows);
    // An earlier build states no outages.
    const plan = step && (await this.#site.ask<Partial<Plan>>("/what-if", { steps: [step] }));
    const view = victim.isSingle ? await this.#site.ask<ClusterView>("/cluster") : null;
    const named = view?.health.singlePoints?.flatMap(({ roles }) => roles) ?? [];
    const balancedMs = await this.#site.deployment.balancer?.outageMs(this.#site, victim);
    for (const expected of this.#expectations) {
      const { role } = expected.workload;
      const outage = plan?.outages?.find(({ group }) => group === role || group === `${role}#primary`);
      // A restart without a wait is an outage too.
      const waitMs = outage === undefined ? (balancedMs ?? 0) : outage.waitMs === 0 ? 1 : outage.waitMs;
      expected.statedMs = waitMs === null || expected.statedMs === null ? null : expected.statedMs + waitMs;
      expected.isExcused ||=
        [...named.map(roleOf), ...(victim.waiting ?? [])].includes(role) || (mayWait && waitMs === null);
      expected.mayRestart ||= isSecond || (touched.includes(role) && !(victim.isSingle && fault.isPause));
    }
  }

  async #watch({ victim, fault }: Cell, faultMs: number): Promise<void> {
    const due = this.#expectations.filter(({ isExcused }) => !isExcused);
    const limitMs = Math.max(0, ...due.map((one) => outageLimitMs(one.statedMs, one.workload.startAllowanceMs)));
    const detectionMs = victim.detectionMs ?? DETECTION_MS;
    const shortestMs = fault.lastsMs ?? (victim.isSingle ? STORAGE_FAULT_MS : FAULT_MS);
    for (;;) {
      await sleepMs(POLL_MS);
      const elapsedMs = Date.now() - faultMs;
      const isWaiting = [...this.#site.clients.values()].some(({ waitingMs }) => waitingMs > GAP_MS);
      const isSampled = (this.#samples.at(-1)?.fromMs ?? 0) > Date.now() - SAMPLE_EVERY_MS;
      if (isWaiting && elapsedMs > detectionMs && !isSampled) await this.#sampleStatus(elapsedMs > limitMs);
      // A role that waits for the repair waits long enough for a sample that counts.
      const isLongEnough = elapsedMs > Math.max(shortestMs, isWaiting ? detectionMs + SAMPLE_EVERY_MS : 0);
      if (isLongEnough && this.#areServed(due)) return;
      if (isLongEnough && elapsedMs > limitMs + OVERDUE_MS) return this.#followAdvice(() => this.#areServed(due));
    }
  }

  /** @param runsCommands false during a failover, which they would slow down: the same answer is read from the API */
  async #sampleStatus(runsCommands: boolean): Promise<void> {
    const fromMs = Date.now();
    const health = runsCommands ? undefined : (await this.#site.ask<ClusterView>("/cluster"))?.health;
    const { hasFailed, lines } =
      health === undefined
        ? await this.#status()
        : { hasFailed: health.level === "broken", lines: faultsAmong(health.broken) };
    const text = lines.map((line) => line.text).join(" ");
    // With no node left, there is no status.
    const namesCause = this.#site.runningNodes.length === 0 || this.#causes.some((cause) => cause.test(text));
    this.#samples.push({ fromMs, toMs: Date.now(), hasFailed, namesCause, text });
    if (!runsCommands) return;
    for (const { command } of lines) if (command !== null && READS_ONLY.test(command)) await this.#run(command);
  }

  async #status(): Promise<{ readonly hasFailed: boolean; readonly lines: readonly HealthLine[] }> {
    let text = "";
    const status = this.#site.deployment.balancer === undefined ? ["status"] : ["nlb", "status"];
    for (const node of this.#site.runningNodes) {
      const { code, stdout, stderr } = await this.#site.cluster.try(node, ...status, "--check", "--json");
      text += stderr;
      if (stdout === "") continue;
      const answer = JSON.parse(stdout) as { cluster: ClusterView; health?: Health };
      const health = this.#site.deployment.balancer === undefined ? answer.cluster.health : answer.health!;
      return { hasFailed: code !== 0, lines: faultsAmong(health.broken) };
    }
    return { hasFailed: true, lines: [{ text, command: null }] };
  }

  /** Runs the commands of `status` that change something. Afterwards the condition must soon hold. */
  async #followAdvice(hasHelped: () => boolean | Promise<boolean>): Promise<void> {
    const commands = (await this.#status()).lines
      .flatMap(({ command }) => (command?.startsWith("muster ") && !READS_ONLY.test(command) ? [command] : []))
      .map((command) => command.replace(" --dry-run", ""));
    for (const command of commands) await this.#run(command);
    if (commands.length > 0 && !(await holdsWithin(ADVICE_MS, hasHelped)))
      this.#badAdvice.push(`this did not help: ${commands.join("; ")}`);
  }

  async #run(command: string): Promise<void> {
    if (this.#followed.has(command)) return;
    this.#followed.add(command);
    const { cluster, runningNodes } = this.#site;
    await cluster
      .muster(runningNodes[0]!, ...parseCommandLine(command).slice(1))
      .catch((error: Error) => this.#badAdvice.push(`this failed: ${error.message.replaceAll(/\s+/g, " ")}`));
  }

  /** @returns what is still wrong; null = nothing */
  async #recover(): Promise<string | null> {
    let why: string | null = null;
    const isHealthy = async (): Promise<boolean> => (why = await this.#site.whyUnhealthy()) === null;
    // The repair itself may interrupt a role.
    await sleepMs(STEADY_MS);
    if (this.#hasErased && !(await holdsWithin(ADVICE_MS, isHealthy))) await this.#followAdvice(isHealthy);
    if (await holdsWithin(RECOVERY_LIMIT_MS, isHealthy)) return null;
    const unhelped = why;
    // The cell has failed, but its data are still to be checked.
    for (const role of this.#site.clients.keys()) await this.#site.ask(`/groups/${role}/online`, {});
    await this.#followAdvice(isHealthy);
    await holdsWithin(ADVICE_MS, () => this.#areServed(this.#expectations));
    return unhelped;
  }

  async #observe({ workload, processes, ...expected }: Expectation): Promise<RoleObservation> {
    const { role, startAllowanceMs, bootMs = 0 } = workload;
    const client = this.#site.clients.get(role)!;
    const path = `/availability?role=${role}&sinceMs=${this.#fromMs}`;
    const [record] = (workload.instance === undefined && (await this.#site.ask<RoleAvailability[]>(path))) || [];
    return {
      ...expected,
      recorded: record?.downtimes.map(({ fromMs, untilMs }) => ({ fromMs, toMs: untilMs ?? Infinity })),
      role,
      startAllowanceMs,
      bootMs,
      hasRestarted: this.#processesOf(workload).some((one) => !processes.includes(one)),
      writes: client.writes.filter(({ atMs }) => atMs > this.#fromMs - GAP_MS),
      runs: workload.runs?.(this.#site).filter(({ toMs }) => toMs > this.#fromMs) ?? [],
      lostWrites: client.waitingMs < ADVICE_MS ? await client.lostWrites() : null,
    };
  }

  #areServed(some: readonly Expectation[]): boolean {
    return some.every(({ workload }) => this.#site.clients.get(workload.role)!.isServedFor(STEADY_MS));
  }

  /** By node, if the role runs on all. The instance on a node with a fault is left out: it may restart. */
  #processesOf({ role, instance }: Workload): string[] {
    const { lab, clients, nodes, faulty } = this.#site;
    if (instance === undefined) return [clients.get(role)!.writes.at(-1)!.server];
    return nodes
      .filter((node) => !faulty.has(node))
      .map((node) => {
        const processes = lab
          .host(node)
          .processTable()
          .filter(({ commandLine }) => instance.test(commandLine));
        // The oldest one, since the others serve single connections.
        const starts = processes.map(({ processId }) => Number(identify(processId)?.startTicks ?? Infinity));
        return `${node} ${Math.min(...starts)}`;
      });
  }
}

async function holdsWithin(limitMs: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  for (const deadlineMs = Date.now() + limitMs; !(await holds()); await sleepMs(ASK_MS))
    if (Date.now() > deadlineMs) return false;
  return true;
}
