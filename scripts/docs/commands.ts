import { Command } from "commander";
import type { Argument, Option } from "commander";
import { asking, changing, waiting } from "../../src/cli/common.ts";
import { createProgram } from "../../src/cli/program.ts";
import { code, page, sentence, table } from "./markdown.ts";
import type { Pages } from "./markdown.ts";

/** Options that many commands share. Each set includes the previous one. */
const COMMON = [
  { kind: "query", about: "Commands that query a cluster accept:", options: asking(new Command()).options },
  { kind: "change", about: "Commands that change something also accept:", options: changing(new Command()).options },
  { kind: "wait", about: "Commands that wait for a state also accept:", options: waiting(new Command()).options },
];

/** One page for each first word of the command line, and an overview. */
export function commandPages(): Pages {
  const nouns = createProgram()
    .commands.filter((noun) => leaves(noun, []).length > 0)
    .toSorted((one, other) => (one.name() < other.name() ? -1 : 1));
  const pages = nouns.map((noun) => [`commands/${noun.name()}.md`, nounPage(noun)]);
  return { "commands/index.md": overview(nouns), ...Object.fromEntries(pages) };
}

function overview(nouns: readonly Command[]): string {
  const rows = nouns.map((noun) => [`[${noun.name()}](${noun.name()}.md)`, noun.description()]);
  const common = COMMON.flatMap(({ about, options }, level) => {
    const added = options.filter(({ flags }) => !flagsOf(level - 1).has(flags));
    return [about, table(["option", "meaning", "default"], added.map(optionRow))];
  });
  return page(
    "Commands",
    "Results go to standard output, and progress and errors to standard error. Names are case-insensitive. In a " +
      "clone of the repository, write `./muster`.",
    table(["command", "purpose"], rows),
    "## Common options",
    ...common,
  );
}

function flagsOf(level: number): ReadonlySet<string> {
  return new Set(COMMON[level]?.options.map(({ flags }) => flags));
}

function nounPage(noun: Command): string {
  const [title, all] = [`muster ${noun.name()}`, leaves(noun, ["muster"])];
  if (noun.commands.length === 0) return page(title, ...all.flatMap(describe));
  return page(title, sentence(noun.description()), ...all.flatMap((leaf) => [`## ${leaf.name}`, ...describe(leaf)]));
}

function describe({ usage, command }: Leaf): string[] {
  const has = new Set(command.options.map(({ flags }) => flags));
  const level = COMMON.findLastIndex(({ options }) => options.every(({ flags }) => has.has(flags)));
  const rows = [
    ...command.registeredArguments.map(argumentRow),
    ...command.options.filter(({ hidden, flags }) => !hidden && !flagsOf(level).has(flags)).map(optionRow),
  ];
  const kinds = COMMON.slice(0, level + 1).map(({ kind }) => kind);
  return [
    sentence(command.description()),
    ["```text", usage, "```"].join("\n"),
    ...(rows.length > 0 ? [table(["argument or option", "meaning", "default"], rows)] : []),
    ...(kinds.length > 0 ? [`[Common options](index.md#common-options): ${kinds.join(", ")}.`] : []),
  ];
}

interface Leaf {
  readonly name: string;
  readonly usage: string;
  readonly command: Command;
}

/** Every runnable command, in the order of the help. Commands without a description are internal. */
function leaves(command: Command, before: readonly string[]): Leaf[] {
  const names = [...before, command.name()];
  if (command.commands.length > 0) return command.commands.flatMap((child) => leaves(child, names));
  if (command.description() === "") return [];
  const own = command.registeredArguments.map((argument) => {
    const name = argument.variadic ? `${argument.name()}…` : argument.name();
    return argument.required ? `<${name}>` : `[${name}]`;
  });
  return [
    {
      name: names.join(" "),
      usage: [...names, ...own, ...(command.options.length > 0 ? ["[options]"] : [])].join(" "),
      command,
    },
  ];
}

function argumentRow(argument: Argument): string[] {
  const name = argument.variadic ? `${argument.name()}…` : argument.name();
  return [code(argument.required ? `<${name}>` : `[${name}]`), argument.description, defaultOf(argument.defaultValue)];
}

function optionRow(option: Option): string[] {
  return [
    code(option.flags),
    option.mandatory ? `${option.description} (required)` : option.description,
    option.negate ? "" : defaultOf(option.defaultValue),
  ];
}

function defaultOf(value: unknown): string {
  return value === undefined || value === "" ? "" : code(String(value));
}
