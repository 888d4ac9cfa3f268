import { parseCommandLine } from "../../model/command-line.ts";
import { invalid } from "../../model/errors.ts";
import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import { findRoleProcesses } from "../../monitor/processes/role-processes.ts";
import { claimOf, claimUnit } from "../../monitor/processes/role-units.ts";
import type { RoleUnit } from "../../monitor/processes/role-units.ts";
import type { RoleToken } from "../../monitor/processes/token.ts";
import { formatRoleToken, roleMark } from "../../monitor/processes/token.ts";
import type { Health, ResourceContext, RoleProcess } from "../../monitor/resource-type.ts";
import { defineResourceType } from "../../monitor/resource-type.ts";
import { monotonicMs, sleepMs, withinMs } from "../../platform/clock.ts";
import { hasEnded, readProcess } from "../../platform/process-table.ts";
import { environmentOf, text } from "../application-place.ts";
import { builtIn } from "../built-in.ts";
import { HealthChecks, healthChecksLimitMs, untilSettled, validateHealthChecks } from "../health-checks.ts";
import type { UnitManager } from "./manager.ts";
import { connectSystemd } from "./manager.ts";
import { roleSettings, validateRoleSettings } from "./role-settings.ts";
import { environmentLines, startLines } from "./unit-settings.ts";
import type { UnitView } from "./unit-view.ts";
import { judgeUnit, unitNameOf, unitNameProblem, whyNoPart } from "./unit-view.ts";
import { whyNotHere } from "./why-not-here.ts";

const LOOK_MS = 100;
/** Somebody restarts it: an upgrade of its package, for example. It has so long to be there again. */
const RESTART_LIMIT_MS = 60_000;
const WAITS_MS = 1_000;
/** While systemd reads its units again, it answers nobody: no look may take that long. */
const ANSWER_MS = 1_500;

interface Service {
  readonly health: HealthChecks;
  /** As systemd has it; "" until it is known. */
  unit: string;
  /** Dies with this process, and the unit with it (role-units.ts). */
  lifeline: RoleProcess | null;
  manager: UnitManager | null;
  unwatch: () => void;
  isStarted: boolean;
  isStopping: boolean;
  hasEnded: boolean;
  mainProcess: number;
  changingSinceMs: number | null;
}

/**
 * Generic Service (Windows: resource types): a service of systemd that runs where the role is. systemd starts and stops
 * it, by the unit of its package; when it ends, the cluster decides what follows.
 */
export const genericService = defineResourceType<Service>({
  ...builtIn("Generic Service"),
  lockHolder: "processes",

  validate(values) {
    const problem = unitNameProblem(unitNameOf(text(values, SERVICE_NAME)));
    if (problem !== null) throw invalid(SERVICE_NAME, problem);
    parseCommandLine(text(values, "StartupParameters"), "StartupParameters");
    environmentOf(values);
    validateRoleSettings(values);
    validateHealthChecks(values);
  },

  whyNotHere,
  isAliveLimitMs: healthChecksLimitMs,

  open: (context) => ({
    health: new HealthChecks(context, () => ({ environment: environmentOf(context.values) })),
    unit: "",
    lifeline: null,
    manager: null,
    unwatch: () => undefined,
    isStarted: false,
    isStopping: false,
    hasEnded: false,
    mainProcess: 0,
    changingSinceMs: null,
  }),

  async online(context, service) {
    const manager = await connectSystemd();
    const wanted = unitNameOf(text(context.values, SERVICE_NAME));
    const before = await manager.view(wanted);
    const problem = whyNoPart(wanted, before);
    if (problem !== null) throw new Error(problem);
    await refuseOtherCopy(context, manager, before);
    service.unit = before.name;
    await claim(context, service, manager, before);
    await attach(context, service);
    const startedMs = monotonicMs();
    await start(context, service, manager);
    const { health } = service;
    const isOver = (): boolean => service.hasEnded;
    if (health.areWanted) await health.untilWell(startedMs, isOver);
    else if (service.mainProcess > 0) await untilSettled(service.mainProcess, startedMs, context.signal, isOver);
    const now = await look(context, service);
    if (now !== true) throw new Error(reasonOf(now));
  },

  looksAlive: look,

  async isAlive(context, service) {
    const health = await look(context, service);
    if (health !== true) return health;
    const problem = await service.health.problem();
    return problem === null ? true : { reason: `health check: ${problem}` };
  },

  async offline(context, service) {
    service.isStopping = true;
    const { unit } = service;
    const manager = await connectSystemd();
    let view = await manager.view(unit);
    // The end of the job is not the end of the service: another job may have taken its place.
    while (!isDown(view) && !context.signal.aborted) {
      const result = await manager.stop(unit);
      view = await manager.view(unit);
      if (!isDown(view)) await sleepMs(LOOK_MS, context.signal);
      if (result !== "done" && result !== "lost") context.log(`systemd says '${result}' of stopping ${unit}`);
    }
    if (view.result === "timeout")
      context.log(`${unit} did not end within the time that its unit allows (TimeoutStopSec=), and was killed`);
    tellStrays(context, service);
    await manager.forget(unit).catch(() => undefined);
  },

  async terminate(_context, service) {
    service.isStopping = true;
    if (service.unit === "") return;
    const manager = await connectSystemd();
    await manager.kill(service.unit).catch(() => undefined);
    await manager.forget(service.unit).catch(() => undefined);
  },

  close: (_context, service) => service.unwatch(),
});

/** What runs already is not the cluster's: it has no lifeline, and could not be ended with the node's lease. */
async function refuseOtherCopy(context: ResourceContext, manager: UnitManager, view: UnitView): Promise<void> {
  const { name } = view;
  const owner = claimOf(name)?.token;
  if (owner !== undefined && (owner.resource !== context.resource.id || owner.clusterId !== context.clusterId))
    throw new Error(`${name} is part of another role on this node. A service can only be in one role`);
  if (isDown(view)) return;
  if (context.values[STOPS_OTHER_COPIES] !== 1)
    throw new Error(`${name} runs already, and the cluster did not start it. Stop it: systemctl disable --now ${name}`);
  context.log(`${name} runs already, and the cluster did not start it. It is stopped (${STOPS_OTHER_COPIES}=1)`);
  await manager.stop(name);
}

/** From here on systemd starts the unit only with the token of the role, and only while this process lives. */
async function claim(
  context: ResourceContext,
  service: Service,
  manager: UnitManager,
  { triggers, user }: UnitView,
): Promise<void> {
  const { clusterId, resource, generation, values, groupName } = context;
  const token: RoleToken = { clusterId, resource: resource.id, generation };
  const lifeline = `muster-${roleMark(token).toString(36)}.scope`;
  const more = parseCommandLine(text(values, "StartupParameters"));
  const commands = more.length === 0 ? [] : await manager.commands(service.unit);
  const holder = context.spawn("setpriv", ["--pdeathsig", "KILL", "--", "sleep", "infinity"], { main: false });
  service.lifeline = holder;
  void holder.exited.then(() => {
    if (!service.isStopping) context.signalFailure(`the process that ties ${service.unit} to the cluster was ended`);
  });
  const made = await manager.createScope(lifeline, holder.processId, `${service.unit} in the role ${groupName}`);
  if (made !== "done") throw new Error(`systemd did not make ${lifeline} (${made})`);
  const claimed: RoleUnit = { unit: service.unit, lifeline, token };
  claimUnit(claimed, [
    ...environmentLines(values["Environment"] as readonly string[]),
    ...startLines(commands, more),
    ...(await roleSettings(context, claimed, user)),
  ]);
  // A socket that went on listening would start the service again, without the role.
  for (const unit of triggers) claimUnit({ unit, lifeline, token });
  const isRead = async (): Promise<boolean> => {
    const views = await Promise.all([service.unit, ...triggers].map((unit) => manager.view(unit)));
    return views.every(({ load, boundTo }) => load !== "loaded" || boundTo.includes(lifeline));
  };
  if (await isRead()) return;
  await manager.reload();
  if (!(await isRead())) throw new Error(`systemd does not read /run/systemd/system/${service.unit}.d`);
}

async function start(context: ResourceContext, service: Service, manager: UnitManager): Promise<void> {
  const { unit } = service;
  // Reading the units took its time, and systemd knows nothing of permits.
  context.mayStart();
  context.log(`${unit}: systemd starts it, with the token ${formatRoleToken(claimOf(unit)!.token)}`);
  const waits = setInterval(() => context.stillWaiting(`${unit} has not said yet that it is ready`), WAITS_MS);
  try {
    const result = await manager.start(unit);
    let view = await manager.view(unit);
    while (judgeUnit(view).kind === "changing" && !context.signal.aborted) {
      await sleepMs(LOOK_MS, context.signal);
      view = await manager.view(unit);
    }
    service.isStarted = true;
    service.mainProcess = view.mainProcess;
    const judgement = judgeUnit(view);
    if (judgement.kind !== "ended") return;
    throw new Error(
      result === "dependency"
        ? `${unit} needs another unit that failed. See: systemctl status ${unit}`
        : judgement.reason,
    );
  } finally {
    clearInterval(waits);
  }
}

/** Follows the unit through the present connection to systemd; a lost one is made again. */
async function attach(context: ResourceContext, service: Service): Promise<UnitManager> {
  const manager = await connectSystemd();
  if (manager === service.manager) return manager;
  service.manager = manager;
  service.unwatch();
  await manager.keep(service.unit);
  service.unwatch = await manager.watch(service.unit, () => void notice(context, service));
  return manager;
}

/** Something has changed: a failure is told at once, and not at the next poll. */
async function notice(context: ResourceContext, service: Service): Promise<void> {
  if (!service.isStarted || service.isStopping || service.hasEnded) return;
  const health = await look(context, service);
  if (health !== true && !service.isStopping) context.signalFailure(reasonOf(health));
}

async function look(context: ResourceContext, service: Service): Promise<Health> {
  const asked = attach(context, service).then((manager) => manager.view(service.unit));
  const view = await withinMs(asked, ANSWER_MS, null).catch(() => null);
  if (view === null) {
    // The service does not fail because systemd is busy, or D-Bus restarts.
    const entry = service.mainProcess > 0 ? readProcess(service.mainProcess) : null;
    if (service.mainProcess === 0 || (entry !== null && !hasEnded(entry))) return true;
    return { reason: `its process ${service.mainProcess} is gone, and systemd does not answer` };
  }
  const judgement = judgeUnit(view);
  if (judgement.kind === "ended") {
    service.hasEnded = true;
    return { reason: judgement.reason };
  }
  if (judgement.kind === "changing") {
    service.changingSinceMs ??= monotonicMs();
    if (monotonicMs() - service.changingSinceMs < RESTART_LIMIT_MS) return true;
    return { reason: `${view.name} is being restarted, and has not come back for ${RESTART_LIMIT_MS / 1_000} s` };
  }
  if (service.changingSinceMs !== null)
    context.log(`${view.name} was restarted, and not by the cluster. It runs again`);
  service.changingSinceMs = null;
  service.mainProcess = view.mainProcess;
  if (readProcess(view.mainProcess)?.state === "T")
    return { reason: `its process ${view.mainProcess} is stopped (SIGSTOP) and does not respond` };
  return true;
}

/** Programs that changed their user with `su` are in a session of their own; they end with the role all the same. */
function tellStrays({ clusterId, resource, log }: ResourceContext, { lifeline, unit }: Service): void {
  const strays = findRoleProcesses(clusterId, resource.id).filter(({ processId }) => processId !== lifeline?.processId);
  if (strays.length === 0) return;
  log(`processes that ${unit} left when it stopped are ended: ${strays.map(({ processId }) => processId).join(", ")}`);
}

function isDown({ active, hasJob }: UnitView): boolean {
  return (active === "inactive" || active === "failed") && !hasJob;
}

function reasonOf(health: Health): string {
  return typeof health === "object" ? health.reason : "it has ended";
}
