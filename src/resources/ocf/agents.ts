import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { ResourceTypeRecord } from "../../model/objects.ts";
import type { PropertyBag } from "../../model/properties/definition.ts";
import type { AgentName } from "../../model/roles/agents.ts";
import { agentTypeName } from "../../model/roles/agents.ts";
import { printable } from "../../model/text/untrusted.ts";
import { findExecutable } from "../../platform/executables.ts";
import { killGroup, runProgram } from "../../platform/run.ts";
import { OCF_ROOT, QUERY_INSTANCE, environmentOf } from "./environment.ts";
import type { Answer } from "./judgement.ts";

/** The agents of this machine: which there are, and questions that change nothing. */

const AGENTS = join(OCF_ROOT, "resource.d");
const METADATA_LIMIT_MS = 10_000;
/** The longest one has 40 kB. */
const OUTPUT_MAX = 1024 * 1024;
const REASON_MAX = 1_000;
const REASON = /^ocf-exit-reason:(.*)$/gm;

export function agentPath({ provider, agent }: AgentName): string {
  return join(AGENTS, provider, agent);
}

export function isInstalled(name: AgentName): boolean {
  return findExecutable(agentPath(name), "/", undefined) !== null;
}

/** The types of all agents of this machine, by name. */
export function installedAgents(): string[] {
  return list(AGENTS)
    .flatMap((provider) => list(join(AGENTS, provider)).map((agent) => ({ provider, agent })))
    .filter(isInstalled)
    .map(agentTypeName);
}

/** Files that begin with a dot are helpers, not agents. */
function list(directory: string): string[] {
  try {
    return readdirSync(directory)
      .filter((name) => !name.startsWith("."))
      .sort();
  } catch {
    return [];
  }
}

/** The resource type of an agent of this machine. @throws Error with what is wrong with the agent */
export async function readAgent(name: AgentName): Promise<ResourceTypeRecord> {
  const { answer, output } = await ask(name, "meta-data", {}, METADATA_LIMIT_MS);
  if (answer?.code !== 0) throw new Error(`'${agentPath(name)} meta-data' gave no description`);
  // The parser is loaded only when an agent is first used.
  const { typeOfAgent } = await import("./metadata.ts");
  return typeOfAgent(name, output);
}

/** Asks an agent outside any role. It runs in a process group of its own, which is killed after the answer. */
export async function ask(
  name: AgentName,
  action: "meta-data" | "validate-all",
  values: PropertyBag,
  limitMs: number,
): Promise<{ readonly answer: Answer | null; readonly output: string }> {
  const call = { name, instance: QUERY_INSTANCE, values, intervalMs: 0, checkLevel: 0, limitMs };
  let leader: number | undefined;
  const result = await runProgram(agentPath(name), [action], limitMs, {
    directory: "/",
    environment: environmentOf(call),
    hasOwnGroup: true,
    outputMax: OUTPUT_MAX,
    excessOutput: "drop",
    onStart: (processId) => (leader = processId),
  }).catch(() => null);
  if (leader !== undefined) killGroup(leader);
  if (result === null) return { answer: null, output: "" };
  const { code, signal, killedFor, output, errors } = result;
  return { answer: killedFor === null ? { code, signal, reason: reasonIn(errors) } : null, output };
}

/** The sentence for people in what an agent wrote; null = there is none. */
export function reasonIn(output: string): string | null {
  const reason = [...output.matchAll(REASON)].at(-1)?.[1];
  return reason === undefined ? null : printable(reason.trim(), REASON_MAX);
}
