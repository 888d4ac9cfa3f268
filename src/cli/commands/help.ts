import type { Command as Program } from "commander";
import { MusterError } from "../../model/errors.ts";
import { parseCommandLine } from "../../model/parsing/command-line.ts";
import { resolveNoun } from "../aliases.ts";
import { outputFullHelp } from "../everyday.ts";
import { findElsewhere, withOperands } from "../from-elsewhere.ts";
import type { Known } from "../from-elsewhere.ts";
import { data } from "../output.ts";

const SHOWN_MAX = 40;

/** `muster help role move`, and also `muster help Move-ClusterGroup`. */
export function helpCommand(program: Program): void {
  program.helpCommand(false);
  program
    .command("help")
    .argument("[words...]", "a command of Muster, or one of PowerShell, cluster.exe, pcs or crm")
    .description("show help, or the equivalent of a Windows or Pacemaker command")
    .option("--all", "list all commands, not only the everyday ones")
    .action(async (args: readonly string[], { all }: { readonly all?: true }) => {
      const own = commandNamed(program, args);
      if (own !== null) return all ? outputFullHelp(own) : own.outputHelp();
      const line = /^(pcs|crm) /.test(args.join(" ")) ? argumentsOf(args) : undefined;
      const translated = line && (await import("../../core/import/index.ts")).translateLine(line);
      if (translated !== undefined) return data([...translated.commands, ...translated.notes].join("\n"));
      const known = findElsewhere(args.join(" ")).map((one) => (line === undefined ? one : withOperands(one, line)));
      if (known.length === 0)
        throw new MusterError("MUSTER_INVALID_ARGUMENT", {
          field: args.join(" "),
          problem: "there is no such command in Muster, and no known equivalent",
          next: "All commands: muster help --all",
        });
      data(known.slice(0, SHOWN_MAX).map(textOf).join("\n"));
    });
}

/** A whole line in quotes is split as a shell would. */
function argumentsOf(args: readonly string[]): readonly string[] {
  return args.length === 1 ? parseCommandLine(args[0]!, "the command line") : args;
}

/** The command; null = not all words are commands. */
function commandNamed(program: Program, args: readonly string[]): Program | null {
  let found = program;
  for (const word of args) {
    const name = found === program ? resolveNoun(word) : word;
    const next = found.commands.find((one) => one.name() === name);
    if (next === undefined) return null;
    found = next;
  }
  return found;
}

function textOf({ foreign: text, commands, note }: Known): string {
  const lines = commands.map((command) => `  ${command}`);
  return [
    `${text}${commands.length === 0 ? `: ${note}` : ""}`,
    ...lines,
    ...(commands.length > 0 && note !== "" ? [`  ${note}`] : []),
  ].join("\n");
}
