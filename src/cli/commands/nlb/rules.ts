import type { Command as Program } from "commander";
import { MusterError } from "../../../model/errors.ts";
import { listOf } from "../../../model/parsing/option-values.ts";
import type { HostId, HostParameters, HostRule } from "../../../nlb/core/parameters.ts";
import { DEFAULT_RULE, ruleKey } from "../../../nlb/core/parameters.ts";
import { fieldsOf, ownOf } from "../../../nlb/core/rule-syntax.ts";
import type { NlbStatus } from "../../../nlb/host/facade.ts";
import { print } from "../../common.ts";
import { printNote } from "../../output.ts";
import { changeCluster, oneOrAll, sendChanges } from "./cluster-changes.ts";
import { ask, asksNlb, changesNlb, hostOf, hostQuery, ruleOf, send } from "./common.ts";
import type { NlbChangeOptions, NlbOptions } from "./common.ts";
import { ruleFields } from "./rule-options.ts";
import type { RuleOptions } from "./rule-options.ts";
import { outcomeText, ruleDetails, rulesTable } from "./rule-texts.ts";

const RULES_HELP = "keys, or ports that they cover";

/** Port rules are equal on all hosts. Weight and priority belong to one host. */
export function ruleCommands(rule: Program): void {
  asksNlb(rule.command("list").description("list rules, and the share of each host")).action(
    async (options: NlbOptions) => {
      const { rules } = await ask<NlbStatus>(options, "status");
      print(
        options,
        rules,
        () => rulesTable(rules),
        () => rules.map(({ key }) => key),
      );
    },
  );
  asksNlb(
    rule
      .command("show")
      .argument("<rule...>", RULES_HELP)
      .description("show rules, with weights and shares of the hosts"),
  ).action(showRules);
  ruleFields(changesNlb(rule.command("create").description("create a rule on all hosts"))).action(createRule);
  ruleFields(
    changesNlb(rule.command("set").argument("<rule...>", RULES_HELP).description("change rules, on all hosts")),
  ).action(setRules);
  changesNlb(
    rule
      .command("delete")
      .argument("<rule...>", RULES_HELP)
      .description("delete rules, on all hosts; the default host takes what they covered"),
  ).action(async (args: readonly string[], options: NlbChangeOptions) => {
    const keys = keysOf(args, await ask<NlbStatus>(options, "status"));
    await changeCluster(
      options,
      keys.map((key) => [key, { kind: "deleteRule", rule: key }]),
      `Deleted: ${quoted(keys)}.`,
    );
  });
}

async function showRules(args: readonly string[], options: NlbOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const found = keysOf(args, status).map((key) => status.rules.find((one) => one.key === key)!);
  print(
    options,
    oneOrAll(found),
    () => found.map(ruleDetails).join("\n\n"),
    () => found.map(({ key }) => key),
  );
}

async function createRule(options: RuleOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const rule = { ...DEFAULT_RULE, ...fieldsOf(options) };
  const own = ownOf(options);
  const hosts = hostsOf(options, own, status);
  const isHere = hosts.includes(status.self);
  const key = ruleKey(rule);
  await changeCluster(options, [[key, { kind: "addRule", rule, own: isHere ? own : {} }]], `Created: '${key}'.`);
  // A dry run creates no rule, so settings of other hosts cannot be applied to it.
  if (options.dryRun !== true)
    for (const host of hosts) if (host !== status.self) await setOwn(options, status, host, [key], own);
}

/** Applies the cluster-wide settings first, then those of each host. */
async function setRules(args: readonly string[], options: RuleOptions): Promise<void> {
  const status = await ask<NlbStatus>(options, "status");
  const rules = listOf(args).map((text) => ruleOf(text, status.cluster.rules));
  const values = fieldsOf(options);
  const own = ownOf(options);
  const hosts = hostsOf(options, own, status);
  const outcomes = await sendChanges(
    options,
    Object.keys(values).length === 0 ? [] : rules.map((rule) => ({ kind: "setRule", rule: ruleKey(rule), values })),
  );
  // After a dry run, the rule still has its old key.
  const keys = rules.map((rule) => ruleKey(options.dryRun === true ? rule : { ...rule, ...values }));
  const changed: HostParameters[] = [];
  for (const host of hosts) changed.push(await setOwn(options, status, host, keys, own));
  const ofHosts = oneOrAll(changed.map((host) => host.rules));
  print(
    options,
    outcomes.length === 0 ? ofHosts : hosts.length === 0 ? oneOrAll(outcomes) : { changes: outcomes, rules: ofHosts },
    () =>
      [...outcomes.map(outcomeText), ...changed.flatMap((host) => keys.map((key) => ownText(key, host)))].join("\n"),
    () => keys,
  );
  printNote(options.dryRun === true ? "Nothing was changed." : `Changed: ${quoted(keys)}.`);
}

/** Hosts whose weight or priority is meant; none when neither is given. @throws MusterError */
function hostsOf({ host }: RuleOptions, own: Partial<HostRule>, status: NlbStatus): readonly HostId[] {
  const isOwn = Object.keys(own).length > 0;
  if (host !== undefined && !isOwn)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "--host",
      problem: "only --weight and --priority belong to a host; all else is equal on all hosts",
    });
  if (!isOwn) return [];
  return host === undefined ? [status.self] : listOf(host).map((text) => hostOf(text, status).id);
}

function setOwn(
  options: NlbChangeOptions,
  status: NlbStatus,
  host: HostId,
  keys: readonly string[],
  own: Partial<HostRule>,
): Promise<HostParameters> {
  const rules = Object.fromEntries(keys.map((key) => [key, own]));
  return send<HostParameters>(options, "PATCH", "host", { rules }, hostQuery(host, status));
}

function ownText(key: string, { name, rules }: HostParameters): string {
  const { weight, handlingPriority } = rules[key]!;
  return `'${key}' on ${name}: weight ${weight ?? "equal"}, priority ${handlingPriority}`;
}

function keysOf(args: readonly string[], { cluster }: NlbStatus): readonly string[] {
  return listOf(args).map((text) => ruleKey(ruleOf(text, cluster.rules)));
}

function quoted(keys: readonly string[]): string {
  return keys.map((key) => `'${key}'`).join(", ");
}
