import { CommanderError } from "commander";
import type { Command as Program } from "commander";
import { MusterError } from "../model/errors.ts";
import { todaysWords } from "./former-words.ts";

const USAGE_EXIT_CODE = 2;

/**
 * Runs one command line.
 *
 * @param typed what follows "muster"
 * @param create makes the command with the verbs that it may need
 * @throws MusterError for everything that goes wrong; nothing when help was asked for
 */
export async function run(typed: readonly string[], create: () => Program): Promise<void> {
  const words = todaysWords(typed);
  const program = create();
  try {
    await program.parseAsync(words, { from: "user" });
  } catch (error) {
    if (error instanceof CommanderError && error.exitCode === 0) return;
    // A noun without a verb: its help was shown.
    if (error instanceof CommanderError && error.code === "commander.help") {
      process.exitCode = USAGE_EXIT_CODE;
      return;
    }
    if (error instanceof CommanderError && error.code === "commander.unknownCommand") refuseBareVerb(program, words);
    const known = error instanceof CommanderError ? usageError(error) : MusterError.from(error);
    throw withHelp(known, typedCommand(program, words));
  }
}

/** `muster drain n1`: the verb exists, and its noun is missing. */
function refuseBareVerb(program: Program, [verb = ""]: readonly string[]): void {
  const has = (parent: Program): boolean => parent.commands.some((one) => one.name() === verb);
  const meant = has(program) ? [] : program.commands.filter(has).map((noun) => `'${noun.name()} ${verb}'`);
  if (meant.length > 0)
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: verb,
      problem: `there is no such command; did you mean ${meant.slice(0, 3).join(" or ")}?`,
      next: `How to write it: muster ${meant[0]!.slice(1, -1)} --help`,
    });
}

/** The command that was typed, as far as its words are commands: "muster role move". */
function typedCommand(program: Program, words: readonly string[]): string {
  const names = [program.name()];
  let command: Program | undefined = program;
  for (const word of words) {
    command = command.commands.find((one) => one.name() === word);
    if (command === undefined) break;
    names.push(word);
  }
  return names.join(" ");
}

/** What a value must be stands in the help of its command, where the error itself has no better advice. */
function withHelp(error: MusterError, command: string): MusterError {
  const { code, details } = error;
  if (code !== "MUSTER_INVALID_ARGUMENT" || "next" in details) return error;
  return new MusterError(code, { ...details, next: `How to write it: ${command} --help` }, { cause: error });
}

/** What is wrong, in our words, by commander's code for it; what it says has the names. */
const PROBLEMS: Readonly<Record<string, (message: string) => string>> = {
  "commander.unknownOption": () => "there is no such option",
  "commander.unknownCommand": () => "there is no such command",
  "commander.missingArgument": () => "it is missing",
  "commander.missingMandatoryOptionValue": () => "it is missing",
  "commander.optionMissingArgument": () => "it needs a value",
  "commander.excessArguments": () => "this command takes fewer words",
  "commander.invalidArgument": (message) => {
    const [, value, choices] = / argument '(.*)' is invalid\. Allowed choices are (.*)\.$/.exec(message) ?? [];
    return `'${value}' is not one of ${choices}`;
  },
};

function usageError({ code, message }: CommanderError): MusterError {
  const field = /'(?:-\w, )?(--[a-z-]+|[^' ]+)/.exec(message)?.[1] ?? "command";
  const [, meant] = /\(Did you mean (?:one of )?([^?]*)\?\)/.exec(message) ?? [];
  const problem = PROBLEMS[code]?.(message) ?? message.replace(/^error: /, "");
  return new MusterError("MUSTER_INVALID_ARGUMENT", {
    field,
    problem: meant === undefined ? problem : `${problem}; did you mean ${meant}?`,
  });
}
