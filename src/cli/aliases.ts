import type { Command as Program } from "commander";
import { cliName } from "../model/commands/nouns.ts";

/** Hidden aliases for users who know Windows or other tools. The help does not list them. */

const NOUNS = new Map([
  ["group", "role"],
  ["groups", "role"],
  ["groupset", "start-order"],
  ["faultdomain", "site"],
]);
const VERBS = new Map([
  ["ls", "list"],
  ["rm", "delete"],
  ["remove", "delete"],
  ["logs", "log"],
  ["online", "start"],
  ["offline", "stop"],
]);
/** The nouns that accept {@link VERBS}. */
const OBJECTS = ["role", "resource", "start-order", "affinity", "site", "network", "kv"];
/** Aliases of whole commands. Those of `nlb` are the verbs of nlb.exe. */
const COMMANDS = new Map([
  ["node ls", "node list"],
  ...["evict", "rm", "delete"].map((verb) => [`node ${verb}`, "node remove"] as const),
  ["nlb query", "nlb status"],
  ["nlb params", "nlb show"],
  ["nlb drainstop", "nlb host drain"],
  ...["start", "stop", "suspend", "resume"].map((verb) => [`nlb ${verb}`, `nlb host ${verb}`] as const),
  ...["enable", "disable", "drain"].map((verb) => [`nlb ${verb}`, `nlb rule ${verb}`] as const),
]);

/** Resolves an alias of a noun. Anything else is returned unchanged. */
export function resolveNoun(noun: string): string {
  return NOUNS.get(noun) ?? cliName(noun);
}

/** Resolves an alias of a verb. Anything else is returned unchanged. */
export function resolveVerb(verb: string): string {
  return VERBS.get(verb) ?? verb;
}

/** @param args what follows "muster". Anything after "--" is the user's program, and is returned unchanged. */
export function resolveAliases(args: readonly string[]): string[] {
  const end = args.indexOf("--");
  if (end >= 0) return [...resolveAliases(args.slice(0, end)), ...args.slice(end)];
  if (args.length < 2) return args.map(resolveNoun);
  const noun = resolveNoun(args[0]!);
  const verb = args[1]!;
  const rest = args.slice(2);
  if (noun === "events") return args.map(resolveOption);
  if (OBJECTS.includes(noun)) return [noun, resolveVerb(verb), ...rest.map(resolveOption)];
  const name = COMMANDS.get(`${noun} ${verb}`) ?? cliName(`${noun} ${verb}`);
  return [...(name === `${noun} ${verb}` ? [noun, verb] : name.split(" ")), ...rest];
}

function resolveOption(arg: string): string {
  return arg.replace(/^--group(?=s?(?:=|$))/, "--role");
}

const SYNONYMS: Readonly<Record<string, string>> = { add: "create", create: "add", remove: "delete", delete: "remove" };

/** Replaces `add` and `create`, or `remove` and `delete`, with each other where a noun has only one of the two. */
export function withSynonyms(parent: Program, [word, ...rest]: readonly string[]): string[] {
  if (word === undefined) return [];
  const find = (name: string | undefined) => parent.commands.find((one) => one.name() === name);
  const command = find(word) ?? find(Object.hasOwn(SYNONYMS, word) ? SYNONYMS[word] : undefined);
  return command === undefined ? [word, ...rest] : [command.name(), ...withSynonyms(command, rest)];
}
