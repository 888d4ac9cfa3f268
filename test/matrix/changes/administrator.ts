import { isDeepStrictEqual } from "node:util";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { commandsIn } from "../../support/next-lines.ts";
import type { Problem } from "../judge.ts";

/** The administrator of the change matrix types commands, and does what their output advises. */

export interface Output {
  readonly code: number | null;
  readonly text: string;
}

export interface Terminal {
  /** @param args without `muster` */
  run(args: readonly string[], host?: string): Promise<Output>;
  /** All that a refused command must leave as it is. */
  configuration(): Promise<unknown>;
}

/** A cell has broken a rule. */
export class Broken extends Error {
  readonly rule: Problem["rule"];

  constructor(rule: Problem["rule"], text: string) {
    super(text);
    this.rule = rule;
  }
}

/** A command has failed, and the configuration is as before. */
export class Refused extends Error {}

/** A mistyped command of a cell must not pass for a refusal. */
const NO_REFUSAL = /there is no such (option|command)/;
const TIMED_OUT = 124;
/** Advice that only a person can follow: it has a blank to fill in, or asks for consent to a loss. */
const NEEDS_A_PERSON = /[ =:/][A-Z]{2,}\b(?!=)|…|\.\.\.|--force|--erase|--delete|--data-moved/;

/** The commands that a text advises, without `muster`. A command that has succeeded advises only after "Next:". */
export function adviceIn({ code, text }: Output): string[] {
  const lines = text.split("\n").filter((line) => code !== 0 || line.includes("Next: "));
  const commands = lines.flatMap((line) => commandsIn(line.trim()));
  if (commands.some((one) => NEEDS_A_PERSON.test(one))) return [];
  return [...new Set(commands)].map((command) => command.slice("muster ".length));
}

export class Administrator {
  /** Every command with its output. */
  readonly transcript: string[] = [];
  readonly #terminal: Terminal;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Runs a command, whatever comes of it. @param line without `muster` */
  async try(line: string, host?: string): Promise<Output> {
    const began = new Date().toISOString().slice(11, 19);
    const output = await this.#terminal.run(parseCommandLine(line), host);
    this.transcript.push(`${began} $ muster ${line}\n${output.text}${output.code === 0 ? "" : `[${output.code}]\n`}`);
    return output;
  }

  /**
   * Runs a command that must succeed, or change nothing. The advice of a refusal is followed.
   *
   * @throws Refused; Broken if it has failed halfway
   */
  async run(line: string, host?: string): Promise<string> {
    const before = await this.#terminal.configuration();
    const output = await this.try(line, host);
    if (output.code === 0) return output.text;
    const what = `muster ${line}: ${output.text}`;
    if (NO_REFUSAL.test(output.text)) throw new Broken("harness", what);
    if (output.code === TIMED_OUT || output.code === null) throw new Broken("recovery", `it has timed out: ${what}`);
    if (!isDeepStrictEqual(await this.#terminal.configuration(), before))
      throw new Broken("refusal", `it has failed, but has changed the configuration: ${what}`);
    await this.follow(output);
    throw new Refused(what);
  }

  /** As {@link run}, and then does what it names as the next step. */
  async complete(line: string): Promise<void> {
    await this.follow({ code: 0, text: await this.run(line) });
  }

  /** @throws Broken if an advised command fails */
  async follow(output: Output): Promise<void> {
    for (const line of adviceIn(output)) {
      const { code, text } = await this.try(line);
      if (code !== 0) throw new Broken("advice", `this advice has failed: muster ${line}: ${text}`);
    }
  }
}

/** @returns whether the work was done, and not refused */
export async function isAccepted(work: Promise<unknown>): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (error instanceof Refused) return false;
    throw error;
  }
}
