import { settle } from "../../../client/settle.ts";
import { describeRole, findReplicaSet, isComplete, reportOn } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { plainLine } from "../../../model/properties/list-objects.ts";
import { checkAccessRule, configurationDigest, settingsOf } from "../../../model/replicas/postgresql-settings.ts";
import { SLOT_SETTINGS, synchronizesLogicalSlots } from "../../../model/replicas/postgresql-settings.ts";
import { POSTGRESQL_SERVER, postgresqlProperties } from "../../../model/replicas/postgresql.ts";
import { restartAdviceOf, withRestartAdvice } from "../../../model/roles/restart-advice.ts";
import { hideGiven, hideSecrets, mapSealed, placeOf } from "../../../model/secrets.ts";
import { muster } from "../../../model/text/quote.ts";
import { monotonicMs, pollUntil } from "../../../platform/clock.ts";
import { openResource, sealCommand } from "../../../service/admission/secret-values.ts";
import { configurationOf } from "../../../service/replicas/figures.ts";
import { examineOn } from "../examine.ts";
import type { Work } from "../work.ts";

/** `postgresql set`, `allow` and `disallow`. */

/** A member checks its settings every few seconds, so by then its report is about the present ones. */
const REPORTED_MS = 7_000;
const POLL_MS = 50;

const SETTINGS = postgresqlProperties.find(({ name }) => name === "Settings")!;
const FIELDS = { Settings: "settings", AccessRules: "accessRules" } as const;

export async function setSettings(work: Work, input: InputOf<"postgresql set">): Promise<ProcedureOutcome> {
  const { name, settings, version } = configurationOf(work.state, input.group);
  const given = settingsOf(input.settings ?? []);
  const reset = (input.reset ?? []).map((one) => one.toLowerCase());
  if (given.size + reset.length === 0 && input.restart !== true)
    throw invalid("settings", "nothing to change was given. See: muster postgresql set --help");
  const all = settingsOf(settings);
  for (const one of reset) {
    if (given.has(one)) throw invalid("--reset", `${one} is also given a value`);
    if (!all.delete(one)) throw invalid("--reset", `${one} is not set. See: ${muster`postgresql show ${name}`}`);
    work.step(`Reset ${one}`);
  }
  const overridden = SLOT_SETTINGS.find(
    (one) => given.has(one) && !(one !== "synchronized_standby_slots" && given.get(one) === "on"),
  );
  if (overridden !== undefined && synchronizesLogicalSlots(version, new Map([...all, ...given])))
    throw invalid(overridden, "with wal_level=logical, Muster sets it so that subscribers survive a failover");
  for (const [one, value] of given) work.step(`Set ${one} to ${hideGiven(value, placeOf(SETTINGS, one))}`);
  const pairs = [...new Map([...all, ...given])].map((pair) => pair.join("="));
  const outcome = await change(work, name, "Settings", settings, pairs);
  if (work.dryRun && input.restart === true) work.step("Restart the members that need it, with a switchover");
  if (work.dryRun || outcome.unconfirmed !== undefined) return outcome;
  if (input.restart === true) await restartMembers(work, name);
  const pending = [...new Set(runningMembers(work, name).flatMap(({ restartFor }) => restartFor))];
  if (pending.length > 0)
    work.warn(`Restart pending: ${pending.join(", ")}. Next: ${muster`postgresql set ${name} --restart`}`);
  return work.outcome(name);
}

export async function allowRule(work: Work, input: InputOf<"postgresql allow">): Promise<ProcedureOutcome> {
  const { name, accessRules } = configurationOf(work.state, input.group);
  const rule = plainLine(input.rule);
  checkAccessRule(rule);
  const others = accessRules.filter((one) => !isRule(work, one, rule));
  const last = others.length < accessRules.length ? accessRules : [...others, rule];
  work.step(`Add the rule '${shownRule(rule)}'`);
  return change(work, name, "AccessRules", accessRules, input.first === true ? [rule, ...others] : last);
}

export async function disallowRule(work: Work, input: InputOf<"postgresql disallow">): Promise<ProcedureOutcome> {
  const { name, accessRules } = configurationOf(work.state, input.group);
  const rule = plainLine(input.rule);
  const others = accessRules.filter((one) => !isRule(work, one, rule));
  if (others.length === accessRules.length)
    throw invalid("rule", `'${name}' has no such rule. See: ${muster`postgresql show ${name}`}`);
  if (!others.some((one) => one.startsWith("host")))
    work.warn("Without this rule, no client can connect over the network.");
  work.step(`Remove the rule '${shownRule(rule)}'`);
  return change(work, name, "AccessRules", accessRules, others);
}

/** Whether a stored rule is this one, which may be written as `postgresql show` prints it. */
function isRule({ facade: { secrets } }: Work, stored: string, rule: string): boolean {
  return [mapSealed(stored, (text) => secrets.read(text)), shownRule(stored)].map(plainLine).includes(rule);
}

function shownRule(rule: string): string {
  return String(hideSecrets(postgresqlProperties, { AccessRules: [rule] })["AccessRules"]);
}

/** The reports of the members whose servers run. The others read the values at their start. */
export function runningMembers(work: Work, name: string) {
  const set = findReplicaSet(work.state, name);
  return set.members.flatMap((member) => {
    const report = reportOn(work.state, set, member.id);
    const runs = report !== null && report.fitness !== "unfit" && /^(primary|following|waiting)$/.test(report.activity);
    return runs && report.copy !== null
      ? [{ ...member, ...report, isComplete: isComplete(work.state, set, member) }]
      : [];
  });
}

/** Whether every running server has loaded the present settings, rules and keys. */
export function haveAllApplied(work: Work, name: string): boolean {
  const { resource } = findReplicaSet(work.state, name);
  const digest = configurationDigest(openResource(work.state, work.facade.secrets, resource).privateProperties);
  return runningMembers(work, name).every(({ applied }) => applied === digest);
}

/** Has the members check a new list, stores it, and takes it back if a server refuses it. */
async function change(
  work: Work,
  name: string,
  property: keyof typeof FIELDS,
  before: readonly string[],
  after: readonly string[],
): Promise<ProcedureOutcome> {
  const { resource, members } = findReplicaSet(work.state, name);
  const set = { verb: "resource.set", resource: resource.name, privateProperties: { [property]: after } } as const;
  const { privateProperties: sealed } = sealCommand(work.state, work.facade.secrets, set) as typeof set;
  const values = { ...resource.privateProperties, ...sealed };
  const examination = { type: POSTGRESQL_SERVER, before: resource.privateProperties, after: values };
  const answers = await Promise.all(members.map(({ node }) => examineOn(work, node, examination)));
  for (const [at, answer] of answers.entries())
    if (answer === null) work.warn(`${members[at]!.node} does not answer, so the change is not checked there.`);
    else if (answer.after !== null && answer.after !== answer.before)
      throw invalid(property, `${members[at]!.node} refuses the change: ${answer.after.replace(/^Settings: /, "")}`);
  const replace = (from: readonly string[], to: readonly string[]) => {
    if (JSON.stringify(configurationOf(work.state, name)[FIELDS[property]]) !== JSON.stringify(from))
      throw invalid(property, "another command has changed them meanwhile. Repeat this one");
    const privateProperties = { [property]: to };
    return work.command({ verb: "resource.set", resource: resource.name, privateProperties, force: true });
  };
  const earlier = runningMembers(work, name).map(({ refused }) => refused);
  await replace(before, after);
  const stored = configurationOf(work.state, name)[FIELDS[property]];
  work.undo(
    () => replace(stored, before).then(() => "The change was undone."),
    `The change is still stored. See: ${muster`postgresql show ${name}`}`,
  );
  const staleUntilMs = monotonicMs() + REPORTED_MS;
  const isApplied = async (): Promise<boolean> => {
    const running = runningMembers(work, name);
    const refuses = running.find(
      ({ refused }) => refused !== "" && (!earlier.includes(refused) || monotonicMs() > staleUntilMs),
    );
    if (refuses !== undefined && !work.dryRun)
      throw invalid(property, `the server on ${refuses.node} refuses the change: ${refuses.refused}`);
    return haveAllApplied(work, name);
  };
  const { unconfirmed } = await work.confirmation(name, isApplied, Boolean);
  work.keep();
  return work.outcome(name, unconfirmed && { unconfirmed });
}

/** A replica can have a lower value of some settings only after the primary, so it may need a second restart. */
async function restartMembers(work: Work, name: string): Promise<void> {
  const before = runningMembers(work, name);
  const pending = () => runningMembers(work, name).filter(({ restartFor }) => restartFor.length > 0);
  const role = describeRole(work.state, name);
  const restart = async (group: string): Promise<void> => {
    const begun = await work.begin({ verb: "group.restart", group });
    await settle(work.reader, { ...begun, restartAdvice: restartAdviceOf(role) }, work.limits);
    const isBack = async (): Promise<boolean> => {
      const now = runningMembers(work, name).filter(({ applied }) => applied !== "");
      return before.every((one) => now.some(({ id, isComplete: is }) => id === one.id && (is || !one.isComplete)));
    };
    const { unconfirmed } = await work.confirmation(name, isBack, Boolean);
    if (unconfirmed !== undefined)
      throw withRestartAdvice(new MusterError("MUSTER_NOT_AS_ASKED", unconfirmed), restartAdviceOf(role));
  };
  if (restartAdviceOf(role) === "")
    work.remains(`The settings are stored. To continue: ${muster`postgresql set ${name} --restart`}`);
  const ofPrimary = before.find(({ activity }) => activity === "primary")?.restartFor ?? [];
  const hasNewProperties = role.restartPending?.some(({ from, to }) => from !== "" || to !== "") === true;
  if (ofPrimary.length > 0 || hasNewProperties) {
    await restart(name);
    work.step(hasNewProperties ? "Restart all members" : "Restart all members, with a switchover");
    if (before.some(({ restartFor }) => ofPrimary.some((one) => !restartFor.includes(one))))
      await pollUntil(() => pending().length >= before.length - 1, { everyMs: POLL_MS, limitMs: REPORTED_MS });
  }
  for (const { node } of pending().filter(({ activity }) => activity !== "primary")) {
    await restart(describeRole(work.state, name).instances.find((one) => one.node === node)!.name);
    work.step(`Restart the replica on ${node}`);
  }
  // Members that do not run report nothing as pending.
  const serving = { settled: "online", noun: "role", name, node: null, before: [], at: null } as const;
  if (role.wantedState === "Online")
    await settle(work.reader, { ...serving, restartAdvice: restartAdviceOf(role) }, work.limits);
}
