import { Argument } from "commander";
import type { Command as Program, Option } from "commander";
import { queries } from "../../client/queries.ts";
import type { QueryName } from "../../client/queries.ts";
import { apiName } from "../../model/commands/nouns.ts";
import { bagsOf, namedCommands } from "../../model/commands/syntax.ts";
import { commonProperties } from "../../model/properties.ts";
import { resolveNoun } from "../aliases.ts";
import { completionScripts } from "../completion-scripts.ts";
import { connect } from "../connect.ts";
import { data } from "../output.ts";

type Shell = keyof typeof completionScripts;

/** Names are asked for only as long as a person waits for a key. */
const NAMES_LIMIT_MS = 1_500;

export function completionCommands(program: Program): void {
  program
    .command("completion")
    .description("print a script that completes commands, options and names in your shell")
    .addArgument(new Argument("[shell]", "bash, zsh or fish").choices(Object.keys(completionScripts)).default("bash"))
    .addHelpText(
      "after",
      "\nThe Debian package installs them. Elsewhere, for this shell:" +
        '\n  eval "$(muster completion)"            bash' +
        '\n  eval "$(muster completion zsh)"        zsh' +
        "\n  muster completion fish | source       fish",
    )
    .action((shell: Shell) => data(completionScripts[shell].trimEnd()));
  program
    .command("complete", { hidden: true })
    .argument("[words...]")
    .option("--bash", "the whole line so far, as bash has it")
    .action(async (words: readonly string[], { bash }: { readonly bash?: true }) => {
      const { typed, written } = bash === true ? fromBash(words[0] ?? "") : { typed: words, written: asIs };
      const found = await fitting(program, typed).catch(() => []);
      if (found.length > 0) data(found.map(written).join("\n"));
    });
}

/** The completions that match the typed prefix. */
async function fitting(program: Program, typed: readonly string[]): Promise<string[]> {
  const { words, nouns } = completions(program, typed);
  const names = nouns.length === 0 ? [] : await namesOf(nouns);
  const last = typed.at(-1) ?? "";
  // In a comma-separated list, only the last name is being typed.
  const before = last.slice(0, last.lastIndexOf(",") + 1);
  const isOpen = (word: string): boolean => word.toLowerCase().startsWith(last.toLowerCase());
  return [...new Set([...words, ...names.map((name) => `${before}${name}`)])].filter(isOpen);
}

interface Completions {
  readonly words: readonly string[];
  /** Names of these fit as well: "role", "node". */
  readonly nouns: readonly string[];
}

/**
 * All candidates for the next word, not yet filtered by prefix.
 *
 * @param typed the last word is being typed
 */
export function completions(program: Program, typed: readonly string[]): Completions {
  let command = program;
  const path: string[] = [];
  let plain = 0;
  for (const word of typed.slice(0, -1)) {
    const name = command === program ? resolveNoun(word) : word;
    const next = command.commands.find((one) => one.name() === name);
    if (next === undefined) plain += Number(!word.startsWith("-"));
    else path.push(command === program ? apiName(name) : name);
    command = next ?? command;
  }
  const last = typed.at(-1) ?? "";
  const option = command.options.find(({ long, short }) => [long, short].includes(typed.at(-2) ?? "--"));
  if (option !== undefined && (option.required || option.optional)) return valuesOf(option, path);
  if (last.startsWith("-"))
    return { words: command.options.flatMap(({ long, hidden }) => (long && !hidden ? [long] : [])), nouns: [] };
  if (command.commands.length > 0) {
    const visible = command.createHelp().visibleCommands(command);
    return { words: visible.map((one) => one.name()), nouns: [] };
  }
  return argumentsOf(command, path, plain, last);
}

const OPTION_NOUNS: Readonly<Record<string, string>> = {
  "--role": "role",
  "--roles": "role",
  "--to-role": "role",
  "--starts-after": "role",
  "--needs": "resource",
  "--resource": "resource",
  "--node": "node",
  "--to": "node",
  "--preferred-owners": "node",
  "--possible-owners": "node",
  "--type": "type",
  "--site": "site",
  "--in": "site",
};

function valuesOf({ long, argChoices, flags }: Option, path: readonly string[]): Completions {
  if (argChoices !== undefined) return { words: argChoices, nouns: [] };
  const field = Object.entries(namedCommands.get(path.join(" "))?.declaration.fields ?? {}).find(
    ([name, { option }]) => `--${option ?? name}` === long,
  )?.[1];
  if (typeof field?.written === "object" && "choices" in field.written)
    return { words: Object.keys(field.written.choices), nouns: [] };
  const noun = /<(text|time)>/.test(flags) ? undefined : OPTION_NOUNS[long ?? ""];
  return { words: [], nouns: noun === undefined ? [] : [noun] };
}

/** Nouns whose names a command takes that has none itself. */
const ARGUMENT_NOUNS: Readonly<Record<string, readonly string[]>> = { why: ["role", "resource", "node"] };

/** @param plain words that were typed already */
function argumentsOf(command: Program, path: readonly string[], plain: number, last: string): Completions {
  const [noun = "", verb = ""] = path;
  const [first] = command.registeredArguments;
  if (first === undefined || verb === "create" || verb === "add") return { words: [], nouns: [] };
  if (first.argChoices !== undefined) return { words: first.argChoices, nouns: [] };
  const nouns = ARGUMENT_NOUNS[noun] ?? [noun];
  if (plain === 0 && first.name() !== "properties") return { words: [], nouns };
  const declaration = namedCommands.get(path.join(" "))?.declaration;
  const properties = (declaration === undefined ? [] : bagsOf(declaration)).flatMap(([, owner]) =>
    owner === "private" ? [] : commonProperties[owner].filter(({ readOnly }) => readOnly !== true),
  );
  const words = properties.flatMap(({ name, oneOf, words: named = {} }) =>
    (last.includes("=") ? (oneOf ?? Object.keys(named)) : [""]).map((value) => `${name}=${value}`),
  );
  return { words, nouns: first.variadic ? nouns : [] };
}

async function namesOf(nouns: readonly string[]): Promise<string[]> {
  const asked = nouns.map((noun) => `${noun} list`).filter((query) => query in queries) as QueryName[];
  const client = await connect({});
  const limit = { timeoutMs: NAMES_LIMIT_MS };
  const lists = await Promise.all(asked.map((query) => client.ask(query, undefined, limit)));
  return lists.flatMap((all) => (all as readonly { readonly name: string }[]).map(({ name }) => name));
}

const asIs = (word: string): string => word;

/** Splits a command line for Bash, which breaks words at its own separators and inserts completions unquoted. */
function fromBash(line: string): { readonly typed: readonly string[]; readonly written: (word: string) => string } {
  const words = [""];
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const letter = line.charAt(at);
    if (letter === quote) quote = "";
    else if (quote === "" && (letter === "'" || letter === '"')) quote = letter;
    else if (quote === "" && letter === "\\") words[words.length - 1] += line.charAt(++at);
    else if (quote === "" && /\s/.test(letter)) words.push("");
    else words[words.length - 1] += letter;
  }
  const typed = words.filter((word, at) => word !== "" || at === words.length - 1).slice(1);
  // Bash replaces only the part of the word after the last ":" or "=".
  const kept = Math.max((typed.at(-1) ?? "").lastIndexOf(":"), (typed.at(-1) ?? "").lastIndexOf("=")) + 1;
  const written = (word: string): string => {
    const rest = word.slice(kept);
    return quote === "" ? rest.replaceAll(/[^A-Za-z0-9._:=,/-]/g, (letter) => `\\${letter}`) : rest;
  };
  return { typed, written };
}
