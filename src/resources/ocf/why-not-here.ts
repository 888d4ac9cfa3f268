import type { PropertyBag } from "../../model/properties/definition.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import type { Examining } from "../../monitor/resource-type.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Probe } from "../../platform/probe.ts";
import { agentPath, ask } from "./agents.ts";
import { PATH } from "./environment.ts";

/** Before a resource is created, a command waits for the answer. */
const PROPOSAL_LIMIT_MS = 1_200;
const READINESS_LIMIT_MS = 9_000;
/**
 * A change in what an agent checks beyond its parameters and the installed programs is noticed after this time at the
 * latest.
 */
const ANSWER_KEPT_MS = 3_600_000;
const ANSWERS_MAX = 10_000;

interface Answered {
  readonly inputs: string;
  readonly atMs: number;
  readonly problem: string | null;
}

/** By agent and parameters. */
const answers = new Map<string, Answered>();

/**
 * Why the agent could not start its service here, as a clause; null = no problem was found.
 *
 * `validate-all` takes tens of milliseconds. A readiness check runs it again only when the agent, a directory of
 * programs, the list of users or a file that a parameter names has changed.
 */
export async function whyNotHere(name: AgentName, parameters: PropertyBag, place: Examining): Promise<string | null> {
  const { probe, isReadinessCheck } = place;
  const agent = await probe.file(agentPath(name));
  if (agent?.kind !== "file" || !agent.isExecutable) return `the OCF agent ${agentPath(name)} is not installed`;
  if (!isReadinessCheck) return validate(name, parameters, PROPOSAL_LIMIT_MS);
  const key = JSON.stringify([name, parameters]);
  const paths = Object.values(parameters).filter((value) => typeof value === "string" && value.startsWith("/"));
  const inputs = await versionsOf(probe, [agentPath(name), "/etc/passwd", ...PATH.split(":")], paths.map(String));
  let known = answers.get(key);
  if (known?.inputs !== inputs || monotonicMs() - known.atMs > ANSWER_KEPT_MS) {
    const problem = await validate(name, parameters, READINESS_LIMIT_MS);
    known = { inputs, atMs: monotonicMs(), problem };
    if (answers.size >= ANSWERS_MAX) answers.clear();
    answers.set(key, known);
  }
  const { problem } = known;
  return paths.some((path) => problem?.includes(String(path)) && probe.follows(String(path))) ? null : problem;
}

/** For files that parameters name, only their presence counts: data and logs change all the time. */
async function versionsOf(probe: Probe, own: readonly string[], named: readonly string[]): Promise<string> {
  const [files, others] = await Promise.all(
    [own, named].map((paths) => Promise.all(paths.map((path) => probe.file(path)))),
  );
  return JSON.stringify([files!.map((file) => file?.version), others!.map((file) => [file?.kind, file?.isExecutable])]);
}

/** Some agents try to reach their service, which takes long on a standby. So a missing answer is no problem. */
async function validate(name: AgentName, parameters: PropertyBag, limitMs: number): Promise<string | null> {
  const { answer } = await ask(name, "validate-all", parameters, limitMs);
  if (answer === null) return null;
  // Other complaints may be about what comes with the role: a disk, an address.
  return /command: ?\S+|not installed/.test(answer.reason ?? "") ? `the agent reports: ${answer.reason}` : null;
}
