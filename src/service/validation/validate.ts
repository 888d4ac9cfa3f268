import type { CheckResult, ValidationReport } from "../../model/validation.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { attempt } from "./gather.ts";
import { ask, examineHosts, probePaths } from "./observe.ts";
import type { Contact } from "./observe.ts";
import { reportId } from "./reports.ts";
import type { Reports } from "./reports.ts";
import type { ClusterFacts, Link, ExaminedHost, Observed } from "./rules/facts.ts";
import { compare, countOutcomes, judge, printable, summarize } from "./rules/judge.ts";

/** The subject of a validation: a cluster, or machines without one. */
export interface Subject {
  readonly contacts: readonly Contact[];
  readonly reports: Reports;
  links(hosts: readonly ExaminedHost[]): readonly Link[];
  cluster(): Promise<ClusterFacts | null>;
  /** The destructive test, which gets the results of the other checks; absent = it was not asked for. */
  readonly failover?: (checks: readonly CheckResult[]) => Promise<Observed["failover"]>;
}

/**
 * Observes, judges, compares with the previous report, and keeps the new one.
 *
 * @param fix make the repairs that findings name, and report the state after them
 */
export async function validate(subject: Subject, fix: boolean): Promise<ValidationReport> {
  const startedAtWallMs = Date.now();
  const begunMs = monotonicMs();
  let seen = await observe(subject);
  const repairs = fix ? await repair(subject.contacts, judge(seen)) : [];
  if (repairs.length > 0) seen = await observe(subject);
  if (subject.failover !== undefined) seen = { ...seen, failover: await subject.failover(judge(seen)) };
  const checks = judge(seen);
  const cluster = seen.cluster?.name ?? null;
  const previous = await attempt(() =>
    subject.reports.previous(
      cluster,
      subject.contacts.map(({ name }) => name),
    ),
  );
  const report: ValidationReport = {
    id: reportId(startedAtWallMs),
    cluster,
    startedAtWallMs,
    durationMs: Math.round(monotonicMs() - begunMs),
    machines: seen.hosts.map(summarize),
    counts: countOutcomes(checks),
    ...compare(checks, "value" in previous ? previous.value : null),
    repairs,
    notKept: null,
  };
  const kept = await attempt(() => subject.reports.keep(report));
  return "problem" in kept ? { ...report, notKept: kept.problem } : report;
}

async function observe(subject: Subject): Promise<Observed> {
  const hosts = await examineHosts(subject.contacts);
  const links = subject.links(hosts);
  const paths = await probePaths(subject.contacts, hosts, links);
  return { hosts, links, paths, cluster: await subject.cluster(), failover: null };
}

function repair(contacts: readonly Contact[], checks: readonly CheckResult[]): Promise<ValidationReport["repairs"]> {
  const repairs = checks
    .flatMap(({ findings }) => findings)
    .flatMap(({ machine: host, command, repair: name }) => {
      const contact = contacts.find((one) => one.name === host);
      return name === null || contact === undefined ? [] : [{ contact, name, command }];
    });
  return Promise.all(
    repairs.map(async ({ contact, name, command }) => {
      const done = await ask(contact, "repair", name);
      return { machine: contact.name, command, problem: "problem" in done ? printable(done.problem) : null };
    }),
  );
}
