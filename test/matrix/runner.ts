import { cpSync, globSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { Build } from "../../bench/support/builds.ts";
import { KernelHost } from "../../src/lab/kernel/host.ts";
import { checkExits } from "../lab/support/exits.ts";
import { SafetyViolation } from "../support/safety.ts";
import type { Cell } from "./cells.ts";
import { judge } from "./judge.ts";
import type { Observation, Problem, Verdict } from "./judge.ts";
import { Site } from "./site.ts";
import type { Deployment } from "./site.ts";
import { Trial } from "./trial.ts";

/** A fault, and for a double fault the candidates for the second one, of which the first that applies is taken. */
export type Round = readonly [first: Cell, ...candidates: Cell[]];

export interface RunOptions {
  readonly build: Build;
  /** Gets a directory with the logs of each failed cell. */
  readonly logsTo: string;
  readonly report: (name: string, verdict: Verdict, durationMs: number) => void;
}

/** After these, the lab would fail the next cell too. */
const SPOILS_LAB: ReadonlySet<Problem["rule"]> = new Set(["recovery", "harness", "lost write", "unasked exit"]);

/**
 * Runs the rounds in one lab, and builds a new one only after a cell has left it broken. No cell is tried twice.
 *
 * @throws if the deployment cannot be built
 */
export async function runRounds(deployment: Deployment, rounds: Iterator<Round>, options: RunOptions): Promise<void> {
  let next = rounds.next();
  while (next.done !== true) {
    let isSpoiled = false;
    await Site.with(deployment, options.build, async (site) => {
      await site.arrange();
      while (next.done !== true && !isSpoiled) {
        isSpoiled = (await runRound(site, next.value, options)).some(({ rule }) => SPOILS_LAB.has(rule));
        next = rounds.next();
      }
    }).catch((error: unknown) => {
      // The lab reports the unasked exit of the last cell once more.
      if (!(isSpoiled && error instanceof SafetyViolation)) throw error;
    });
  }
}

/** Runs and reports one round, and arranges the site for the next. */
export async function runRound(
  site: Site,
  [first, ...candidates]: Round,
  options: RunOptions,
): Promise<readonly Problem[]> {
  const startMs = Date.now();
  let { name } = first;
  let seen: Observation | null = null;
  const errors: Problem[] = [];
  try {
    const trial = new Trial(site);
    await trial.inject(first);
    for (const second of candidates) {
      if (!(await trial.canInject(second))) continue;
      name += `+${second.name}`;
      await trial.inject(second);
      break;
    }
    seen = await trial.finish();
    checkExits(site.lab);
    // A role that cannot be moved back is a fault of this cell, not of the next.
    if (seen.unhealthy === null) await site.arrange();
  } catch (error) {
    const rule = error instanceof SafetyViolation ? "unasked exit" : seen === null ? "harness" : "recovery";
    errors.push({ rule, text: (error as Error).message.replaceAll(/\s+/g, " ") });
  }
  const verdict = seen === null ? { roles: [], problems: [] } : judge(seen);
  const problems = [...verdict.problems, ...errors];
  if (problems.length > 0) await keepLogs(site, join(options.logsTo, name.replaceAll("/", "_")), startMs, seen);
  options.report(name, { ...verdict, problems }, Date.now() - startMs);
  return problems;
}

export async function keepLogs(
  site: Site,
  directory: string,
  startMs: number,
  seen: Observation | null,
): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "observation.json"), JSON.stringify(seen));
  for (const host of site.lab.everyHost) {
    if (host instanceof KernelHost) writeFileSync(join(directory, `${host.name}-console.log`), host.console);
    if (site.lab.hasSystemd && site.runningNodes.includes(host.name))
      writeFileSync(join(directory, `${host.name}-journal.log`), (await host.run(["journalctl", "-n", "500"])).stdout);
    if (site.deployment.diagnosis !== undefined && host.isOn) {
      const answer = await host.run(["sh", "-c", `exec 2>&1; ${site.deployment.diagnosis}`]).catch(() => null);
      writeFileSync(join(directory, `${host.name}-diagnosis.txt`), answer?.stdout ?? "The host did not answer.");
    }
    for (const file of globSync(join(host.stateDirectory, "{nodes/*,output}/*.log")))
      cpSync(file, join(directory, `${host.name}-${basename(file)}`));
  }
  const [node] = site.runningNodes;
  if (node === undefined) return;
  const since = `${Math.ceil((Date.now() - startMs) / 1_000) + 2}s`;
  const events = await site.cluster.try(node, "events", "-n", "1000", "--since", since).catch(() => null);
  const times = [startMs, seen?.repairedAtMs ?? Date.now()].map((ms) => new Date(ms).toISOString());
  writeFileSync(join(directory, "events.txt"), `The fault lasted from ${times.join(" to ")}.\n${events?.stdout}`);
  for (const { role } of site.deployment.workloads) {
    const log = await site.cluster.try(node, "role", "log", role, "--lines", "1000").catch(() => null);
    writeFileSync(join(directory, `${role}.log`), log?.stdout ?? "");
  }
}
