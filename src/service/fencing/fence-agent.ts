import { MusterError } from "../../model/errors.ts";
import { TIMER_MAX_MS } from "../../platform/clock.ts";
import { runProgram } from "../../platform/run.ts";
import { child, readXml } from "../../platform/xml/reader.ts";

/** One program of Debian's fence-agents, and what it is called with: NAME=VALUE each. */
export interface FenceAgent {
  readonly name: string;
  readonly parameters: readonly string[];
}

const DIRECTORY = "/usr/sbin";
/** An agent of another name could be any program. */
const NAME = /^fence_[a-z0-9_]+$/;
const METADATA_LIMIT_MS = 10_000;
/** For what no parameter limits, such as the start of the program and the lookup of a name. */
const MARGIN_S = 20;
/** For an agent whose own timeouts are turned off. */
const UNLIMITED_S = 3_600;
const OUTPUT_CHARACTERS_MAX = 256 * 1024;
const PROBLEM_CHARACTERS_MAX = 300;
/** The exit codes of the action "status" (fence-agents: FenceAgentAPI). 2 is also that of bad arguments. */
const ON = 0;
const OFF = 2;

const ACTIONS = ["status", "off", "on"] as const;
type Action = (typeof ACTIONS)[number];

/** @throws MusterError naming the field: no agent can be called so */
export function checkFenceAgent({ name, parameters }: FenceAgent): void {
  const refuse = (field: string, problem: string): MusterError =>
    new MusterError("MUSTER_INVALID_ARGUMENT", { field, problem });
  if (name !== "" && !NAME.test(name))
    throw refuse("FenceAgent", "it must be the name of a program of fence-agents, such as fence_ipmilan");
  for (const parameter of parameters) {
    const [key = ""] = parameter.split("=", 1);
    if (!/^[a-z0-9_-]+=[^\n]*$/i.test(parameter))
      throw refuse("FenceParameters", `"${key}" must be written NAME=VALUE`);
    if (key === "action") throw refuse("FenceParameters", "Muster itself sets the action");
  }
}

/** An agent whose metadata fit its parameters. Its methods throw an Error with the cause, as a clause. */
export class PowerSwitch {
  /** How long each action may take. */
  readonly limitsMs: Readonly<Record<Action, number>>;
  readonly #agent: FenceAgent;
  /** It has printed a status line, as all agents do that use the library of fence-agents. */
  #printsStatus = false;

  private constructor(agent: FenceAgent, values: ReadonlyMap<string, string>) {
    this.#agent = agent;
    this.limitsMs = limitsOf(values);
  }

  /** Compares the parameters with those that the agent itself lists. */
  static async open(agent: FenceAgent): Promise<PowerSwitch> {
    const { code, problem, output } = await run(agent, "metadata", METADATA_LIMIT_MS);
    if (code !== 0) throw new Error(problem);
    const metadata = readXml(output);
    const named = (list: string) =>
      (child(metadata, list)?.children ?? []).map((one) => [one.attributes.get("name") ?? "", one] as const);
    const values = new Map(
      named("parameters").map(([name, one]) => [name, child(one, "content")?.attributes.get("default") ?? ""]),
    );
    for (const parameter of agent.parameters) {
      const name = parameter.split("=", 1)[0]!;
      if (!values.has(name)) throw new Error(`it has no parameter "${name}". To see them: ${agent.name} -o metadata`);
      values.set(name, parameter.slice(name.length + 1));
    }
    const missing = ACTIONS.find((action) => !named("actions").some(([name]) => name === action));
    if (missing !== undefined) throw new Error(`it cannot do "${missing}"`);
    return new PowerSwitch(agent, values);
  }

  async isOn(): Promise<boolean> {
    const { code, problem, output } = await run(this.#agent, "status", this.limitsMs.status);
    const printed = /^Status: (ON|OFF)$/m.exec(output)?.[1];
    this.#printsStatus ||= printed !== undefined;
    if (code === ON) return true;
    if (code === OFF && (printed === "OFF" || !this.#printsStatus)) return false;
    throw new Error(problem);
  }

  /** Resolves when the agent has confirmed it. */
  async turn(action: "off" | "on"): Promise<void> {
    const { code, problem } = await run(this.#agent, action, this.limitsMs[action]);
    if (code !== 0) throw new Error(problem);
  }
}

/**
 * An agent gives up by itself, so these limits only stop one that hangs. They follow the library of fence-agents, where
 * `power_timeout` limits a command, and is also the number of polls after a switch.
 */
function limitsOf(values: ReadonlyMap<string, string>): Record<Action, number> {
  const number = (name: string): number => Math.max(0, Number(values.get(name)) || 0);
  const timeouts = [...values.keys()].filter((name) => name.endsWith("_timeout") && name !== "disable_timeout");
  const status = timeouts.reduce((sum, name) => sum + number(name), MARGIN_S);
  const plugs = (values.get("plug") || values.get("port") || "").split(values.get("plug_separator") || ",").length;
  const polls = number("power_timeout") * (number("stonith_status_sleep") + number("shell_timeout"));
  const isUnlimited =
    values.get("power_timeout") === "0" || /^(1|yes|on|true)$/i.test(values.get("disable_timeout") ?? "");
  const attempt = isUnlimited ? UNLIMITED_S : status + plugs * number("power_wait") + polls;
  const ms = (seconds: number): number => Math.min(1_000 * seconds, TIMER_MAX_MS);
  return {
    status: ms(status),
    off: ms(number("delay") + status + attempt),
    on: ms(status + (1 + number("retry_on")) * attempt),
  };
}

interface Outcome {
  readonly code: number | null;
  readonly output: string;
  readonly problem: string;
}

/** Parameters go over its input, where other users of the machine do not see them. */
async function run({ name, parameters }: FenceAgent, action: Action | "metadata", limitMs: number): Promise<Outcome> {
  try {
    const { code, killedFor, output, errors } = await runProgram(`${DIRECTORY}/${name}`, [], limitMs, {
      environment: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", LANG: "C.UTF-8" },
      directory: "/",
      input: [...parameters, `action=${action}`, ""].join("\n"),
      hasOwnGroup: true,
      outputMax: OUTPUT_CHARACTERS_MAX,
      excessOutput: "drop",
    });
    if (killedFor !== null) return { code: null, output, problem: `no answer within ${limitMs / 1_000} s` };
    return { code, output, problem: causeIn(errors) ?? `it exited with code ${code}` };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const problem = code === "ENOENT" ? "it is not installed here. To install it: apt install fence-agents" : message;
    return { code: null, output: "", problem };
  }
}

/** The last line that gives a cause. Its time is left out, or each repetition would count as a new problem. */
function causeIn(errors: string): string | null {
  const lines = errors.split("\n").map((line) => line.replace(/^[\d-]+ [\d:,]+ ERROR:/, "").trim());
  return (
    lines.findLast((line) => !/^(Please use '-h' for usage|$)/.test(line))?.slice(0, PROBLEM_CHARACTERS_MAX) ?? null
  );
}
