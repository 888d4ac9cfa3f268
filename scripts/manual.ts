import type { Argument, Command, Option } from "commander";
import { COMMON_OPTIONS } from "../src/cli/common.ts";
import { exitCodes } from "../src/cli/exit-codes.ts";
import { createProgram } from "../src/cli/program.ts";

/**
 * The manual pages, made of the commands themselves: muster(1), and one for each noun, such as muster-role(1). Pages
 * are written in man(7).
 */

const DAY_LENGTH = 10;

/** @param epochS when the release was made @returns the text of each page by the name of its file */
export function manualPages(version: string, epochS: number): ReadonlyMap<string, string> {
  const program = createProgram();
  const date = new Date(epochS * 1_000).toISOString().slice(0, DAY_LENGTH);
  const visible = program
    .createHelp()
    .visibleCommands(program)
    .filter((one) => one.name() !== "help");
  const names = visible.map((one) => `muster-${one.name()}`);
  const page = (name: string, command: Command, body: string): string =>
    [
      `.TH ${name.toUpperCase().replaceAll("-", "\\-")} 1 ${date} "Muster ${version}" "User commands"`,
      ".SH NAME",
      `${roff(name)} \\- ${roff(
        command
          .description()
          .replace(/^./, (letter) => letter.toLowerCase())
          .replace(/\.$/, ""),
      )}`,
      body,
      ".SH SEE ALSO",
      others(name, names),
      "",
    ].join("\n");
  return new Map([
    ["muster.1", page("muster", program, overview(program, visible))],
    ...visible.map((one) => [`muster-${one.name()}.1`, page(`muster-${one.name()}`, one, ofNoun(one))] as const),
  ]);
}

function others(name: string, names: readonly string[]): string {
  const all = name === "muster" ? names : ["muster"];
  return all.map((one, at) => `.BR ${roff(one)} (1)${at < all.length - 1 ? " ," : ""}`).join("\n");
}

function overview(program: Command, nouns: readonly Command[]): string {
  const codes = exitCodes().map(({ exitCode, meaning }) => item(String(exitCode), meaning));
  return [
    ".SH SYNOPSIS",
    ".B muster",
    "COMMAND [options]",
    ".SH DESCRIPTION",
    roff(program.description()),
    "Each command has a manual page of its own, such as",
    ".BR muster\\-role (1).",
    ".SH COMMANDS",
    ...nouns.map((one) => item(`muster ${one.name()}`, one.description())),
    ".SH EXIT STATUS",
    ...codes,
    ".SH FILES",
    item("/var/lib/muster", "the identity of this node, and the cluster database"),
    item("/usr/share/doc/muster", "the documentation"),
  ].join("\n");
}

function ofNoun(noun: Command): string {
  const commands = leaves(noun, ["muster"]);
  const shared = commands.flatMap(({ command }) => command.options.filter(isCommon));
  const common = [...new Map(shared.map((option) => [option.flags, ofOption(option)])).values()];
  return [
    ".SH SYNOPSIS",
    ...commands.flatMap(({ name: names, command }, at) => [
      ...(at === 0 ? [] : [".br"]),
      `.B ${roff(names)}`,
      roff(usageOf(command)),
    ]),
    ".SH DESCRIPTION",
    ...commands.flatMap(({ name: names, command }) => [
      `.SS ${roff(names)}`,
      roff(sentence(command.description())),
      ...command.registeredArguments.filter(({ description }) => description !== "").map(ofArgument),
      ...command.options.filter((option) => !option.hidden && !isCommon(option)).map(ofOption),
    ]),
    ...(common.length === 0
      ? []
      : [".SH COMMON OPTIONS", "For the commands above that query or change a cluster:", ...common]),
  ].join("\n");
}

function isCommon({ helpGroupHeading }: Option): boolean {
  return helpGroupHeading === COMMON_OPTIONS;
}

interface Leaf {
  readonly name: string;
  readonly command: Command;
}

function leaves(command: Command, before: readonly string[]): Leaf[] {
  const names = [...before, command.name()];
  if (command.commands.length === 0) return [{ name: names.join(" "), command }];
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((one) => one.name() !== "help")
    .flatMap((one) => leaves(one, names));
}

function usageOf({ registeredArguments, options }: Command): string {
  return [...registeredArguments.map(written), ...(options.length > 0 ? ["[options]"] : [])].join(" ");
}

function written(argument: Argument): string {
  const name = argument.variadic ? `${argument.name()}...` : argument.name();
  return argument.required ? `<${name}>` : `[${name}]`;
}

function ofArgument(argument: Argument): string {
  return item(written(argument), argument.description);
}

function ofOption({ flags, description, mandatory, defaultValue, negate }: Option): string {
  const notes = [
    ...(mandatory ? ["required"] : []),
    ...(defaultValue === undefined || defaultValue === "" || negate ? [] : [`default: ${String(defaultValue)}`]),
  ];
  return item(flags, `${description}${notes.length === 0 ? "" : ` (${notes.join("; ")})`}`);
}

function item(term: string, names: string): string {
  return [".TP", `.B ${roff(term)}`, roff(sentence(names))].join("\n");
}

function sentence(text: string): string {
  const first = text.charAt(0).toUpperCase() + text.slice(1);
  return /[.:!?]$/.test(first) ? first : `${first}.`;
}

/** A line of text: nothing in it is a request, and a hyphen can be copied. */
function roff(text: string): string {
  const line = text.replaceAll(/\s+/g, " ").trim();
  return line
    .replaceAll("\\", "\\(rs")
    .replaceAll("-", "\\-")
    .replaceAll("…", "...")
    .replaceAll('"', "\\(dq")
    .replaceAll("'", "\\(aq")
    .replaceAll("`", "\\(ga")
    .replaceAll("~", "\\(ti")
    .replaceAll("^", "\\(ha")
    .replace(/^\./, "\\&.");
}
