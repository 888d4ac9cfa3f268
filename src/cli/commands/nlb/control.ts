import type { Command as Program } from "commander";
import { isHostRunning, startHost } from "../../../host/balanced-host.ts";
import { MusterError } from "../../../model/errors.ts";
import { listOf, timeIn } from "../../../model/parsing/option-values.ts";
import { ruleKey } from "../../../nlb/core/parameters.ts";
import type { HostState } from "../../../nlb/core/states.ts";
import type { CommandForecast, CommandRequest, HostOutcome, NlbStatus } from "../../../nlb/host/facade.ts";
import { balancedHost } from "../../../nlb/host/files.ts";
import { HOST_STATE_LABELS } from "../../../nlb/host/health.ts";
import { refusalOf, resultText } from "../../../nlb/host/refusals.ts";
import { print, timeoutMs, until } from "../../common.ts";
import { showHostPlan } from "../../host-plan.ts";
import { requireRoot } from "../../local-host.ts";
import { data, json, table, printNote } from "../../output.ts";
import { ask, changesNlb, common, hostOf, isHost, nameOf, ruleOf, send } from "./common.ts";
import type { NlbChangeOptions } from "./common.ts";
import { forecastText } from "./outcomes.ts";

interface HostControlOptions extends NlbChangeOptions {
  readonly all?: boolean;
  readonly deadline?: string;
  readonly wait?: boolean;
  readonly timeout?: string;
}

interface RuleControlOptions extends NlbChangeOptions {
  readonly host?: readonly string[];
  readonly allHosts?: boolean;
  readonly deadline?: string;
}

interface HostVerb {
  readonly name: string;
  readonly verb: CommandRequest["verb"];
  readonly description: string;
  /** Whether a host in this state has done it. */
  readonly isDone: (state: HostState) => boolean;
}

/** The PowerShell module takes from it when a command is done. */
export const HOST_VERBS: readonly HostVerb[] = [
  {
    name: "start",
    verb: "start",
    description: "serve clients, cancel a drain, and start this host's process if needed",
    isDone: (state) => state === "converged" || state === "default",
  },
  {
    name: "stop",
    verb: "stop",
    description: "stop serving clients, and drop open connections",
    isDone: (state) => state === "stopped",
  },
  {
    name: "drain",
    verb: "drainstop",
    description: "accept no new connections, and stop when the last one closes",
    isDone: (state) => state === "stopped",
  },
  {
    name: "suspend",
    verb: "suspend",
    description: "stop, and accept no command but resume",
    isDone: (state) => state === "suspended",
  },
  {
    name: "resume",
    verb: "resume",
    description: "lift a suspension; the host stays stopped",
    isDone: (state) => state !== "suspended",
  },
];
const RULE_VERBS: readonly (readonly [verb: CommandRequest["verb"], phrase: string])[] = [
  ["enable", "serve clients of a rule"],
  ["disable", "stop serving a rule, and drop its open connections"],
  ["drain", "take no new connections of a rule"],
];
const SECOND_MS = 1_000;
const DEADLINE_MAX_S = 86_400;
const WAIT_DEFAULT = "60s";

/** `nlb host start`, `stop`, `drain`, `suspend` and `resume`; parameters stay as they are. */
export function hostControlCommands(host: Program): void {
  for (const verb of HOST_VERBS) {
    const command = changesNlb(
      host
        .command(verb.name)
        .argument("[host...]", "IDs or names; default: this host")
        .description(verb.description)
        .option("--all", "all hosts that can be reached"),
    )
      .addOption(common("--timeout <time>", "maximum time to wait: 30s, 5m").default(WAIT_DEFAULT))
      .addOption(common("-w, --wait", "wait until it is done (default)"))
      .addOption(common("--no-wait", "return as soon as the hosts accept the command"));
    if (verb.name === "drain")
      command.option("--deadline <time>", "stop after this time, even with open connections: 30s, 5m");
    command.action((names: readonly string[], options: HostControlOptions) => controlHosts(verb, names, options));
  }
}

/** `nlb rule enable`, `disable` and `drain`. */
export function ruleControlCommands(rule: Program): void {
  for (const [verb, phrase] of RULE_VERBS) {
    const command = changesNlb(
      rule
        .command(verb)
        .argument("[rule...]", "keys, or ports that they cover; default: all rules")
        .description(phrase)
        .option("--host <hosts>", "on these hosts: IDs or names, comma-separated; default: this host", collect)
        .option("--all-hosts", "on all hosts that can be reached"),
    );
    if (verb === "drain")
      command.option("--deadline <time>", "disable the rule after this time, even with open connections: 30s, 5m");
    command.action((names: readonly string[], options: RuleControlOptions) => controlRules(verb, names, options));
  }
}

/** Collects the values of a repeated option. */
export function collect(text: string, former: readonly string[] = []): readonly string[] {
  return [...former, text];
}

async function controlHosts(verb: HostVerb, phrase: readonly string[], options: HostControlOptions): Promise<void> {
  const names = listOf(phrase);
  if (verb.name === "start" && !(await hasProcess(names, options))) return;
  const status = await ask<NlbStatus>(options, "status");
  const hosts = options.all === true ? "all" : names.length === 0 ? null : idsOf(names, status);
  const deadlineMs = deadlineOf(options);
  const request: CommandRequest = { verb: verb.verb, rule: null, hosts, deadlineMs };
  if (options.dryRun === true) return foresee([request], status, options);
  const limitMs = timeoutMs(options) + (deadlineMs ?? 0);
  const outcomes = await send<readonly HostOutcome[]>(options, "POST", "command", request);
  printOutcomes(options, outcomes, outcomes, status);
  throwRefusal(request, outcomes);
  if (options.wait === false) return printNote("The hosts accepted the command.");
  for (const { host } of outcomes) await settle(verb, host, options, limitMs);
}

/**
 * Starts the process of this host if needed, because only a running process accepts commands.
 *
 * @returns false if a dry run stops here
 */
async function hasProcess(names: readonly string[], options: HostControlOptions): Promise<boolean> {
  const { host } = balancedHost(options.directory);
  const isMeant = names.length === 0 || names.some((name) => isHost(name, host));
  if (!isMeant || (await isHostRunning(options.directory))) return true;
  if (options.dryRun === true) {
    const steps = [`The process of host ${host.id} would be started, and the host would take its share.`];
    showHostPlan({ facts: { host: host.id, runs: false }, steps }, options);
    return false;
  }
  requireRoot("Starting a host");
  await startHost(options.directory);
  return true;
}

async function settle(verb: HostVerb, id: number, options: HostControlOptions, limitMs: number): Promise<void> {
  const check = async () => (await ask<NlbStatus>(options, "status")).hosts.find((host) => host.id === id);
  try {
    const host = await until(
      check,
      (one) => one !== undefined && one.state !== "notHeard" && verb.isDone(one.state),
      limitMs,
    );
    printNote(`Host ${nameOf(host!)} is ${HOST_STATE_LABELS[host!.state].toLowerCase()}.`);
  } catch (error) {
    if (MusterError.from(error).code !== "MUSTER_TIMEOUT") throw error;
    const host = await check();
    const state = HOST_STATE_LABELS[host?.state ?? "notHeard"].toLowerCase();
    const reason = host?.why?.text ?? "";
    throw new MusterError("MUSTER_NLB_STILL", { host: id, state, reason }, { cause: error });
  }
}

async function controlRules(
  verb: CommandRequest["verb"],
  phrase: readonly string[],
  options: RuleControlOptions,
): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const { rules } = status.cluster;
  const keys = phrase.length === 0 ? [null] : listOf(phrase).map((text) => ruleKey(ruleOf(text, rules)));
  const hosts =
    options.allHosts === true ? "all" : options.host === undefined ? null : idsOf(listOf(options.host), status);
  const requests = keys.map((rule): CommandRequest => ({ verb, rule, hosts, deadlineMs: deadlineOf(options) }));
  if (options.dryRun === true) return foresee(requests, status, options);
  const answers: { readonly request: CommandRequest; readonly outcomes: readonly HostOutcome[] }[] = [];
  for (const request of requests)
    answers.push({ request, outcomes: await send<readonly HostOutcome[]>(options, "POST", "command", request) });
  const all = answers.flatMap(({ outcomes }) => outcomes);
  const named = answers.flatMap(({ request: { rule }, outcomes }) => outcomes.map((one) => ({ rule, ...one })));
  printOutcomes(options, all, requests.length === 1 ? all : named, status);
  for (const { request, outcomes } of answers) throwRefusal(request, outcomes);
}

function idsOf(names: readonly string[], status: NlbStatus): readonly number[] {
  return names.map((name) => hostOf(name, status).id);
}

function deadlineOf({ deadline }: { readonly deadline?: string }): number | null {
  return deadline === undefined ? null : timeIn(SECOND_MS, deadline, "--deadline", 1, DEADLINE_MAX_S) * SECOND_MS;
}

function printOutcomes(
  options: NlbChangeOptions,
  outcomes: readonly HostOutcome[],
  value: unknown,
  { hosts }: NlbStatus,
): void {
  const name = (host: number): string => hosts.find(({ id }) => id === host)?.name ?? String(host);
  print(
    options,
    value,
    () =>
      table(
        ["HOST", "RESULT"],
        outcomes.map((outcome) => [String(outcome.host), resultText(outcome)]),
      ),
    () => [...new Set(outcomes.map(({ host }) => name(host)))],
  );
}

function throwRefusal({ verb }: CommandRequest, outcomes: readonly HostOutcome[]): void {
  const refusal = outcomes.map((outcome) => refusalOf(verb, outcome)).find((one) => one !== null);
  if (refusal !== undefined) throw refusal;
}

/** Each request by itself. @throws MusterError as the command would */
async function foresee(
  requests: readonly CommandRequest[],
  status: NlbStatus,
  options: NlbChangeOptions,
): Promise<void> {
  const forecasts: CommandForecast[] = [];
  for (const request of requests) forecasts.push(await send<CommandForecast>(options, "POST", "command", request));
  if (options.json === true) json(forecasts.length === 1 ? forecasts[0] : forecasts);
  else data(forecasts.map((forecast) => forecastText(forecast, status)).join("\n\n"));
  printNote("Nothing was changed.");
  forecasts.forEach(({ hosts }, at) => throwRefusal(requests[at]!, hosts));
}
