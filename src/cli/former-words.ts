import { cliName } from "../model/commands/nouns.ts";
import { plainPlaces, renamed, valueRenamed, withOption } from "./former-options.ts";
import type { Words } from "./former-options.ts";
import { nlbWords } from "./nlb-words.ts";

/**
 * Commands of former releases, in the words of this one. They work for a release more, and no help names them: who has
 * them in a script is not stopped by a new name. "group" for "role" stays: it is the word of Windows.
 */

const NOUNS: Readonly<Record<string, string>> = {
  group: "role",
  groups: "role",
  groupset: "start-order",
  faultdomain: "site",
};
/** For people with the habits of other tools, and with those of Windows. */
const VERBS: Readonly<Record<string, string>> = {
  ls: "list",
  rm: "delete",
  remove: "delete",
  logs: "log",
  online: "start",
  offline: "stop",
};
const NODE_VERBS: Readonly<Record<string, string>> = {
  ls: "list",
  rm: "remove",
  delete: "remove",
  evict: "remove",
  shutdown: "prepare-stop",
  clean: "reset",
};
const OPTIONS: Readonly<Record<string, string>> = {
  "--group": "--role",
  "--groups": "--roles",
  "--dependency": "--needs",
  "--target": "--to",
  "--no-drain": "--keep-roles",
  "--fault-domain": "--site",
  "--parent": "--in",
};
const OBJECTS = ["role", "resource", "start-order", "affinity", "site", "network", "kv"];

/** Resolves a hidden alias of a noun. Any other word is returned unchanged. */
export function todaysNoun(word: string): string {
  return Object.hasOwn(NOUNS, word) ? NOUNS[word]! : cliName(word);
}

/** Resolves a hidden alias of a verb. Any other word is returned unchanged. */
export function todaysVerb(word: string): string {
  return Object.hasOwn(VERBS, word) ? VERBS[word]! : word;
}

/** @param words what follows "muster"; what follows "--" in them is a program of the user, and stays as it is */
export function todaysWords(words: Words): string[] {
  const end = words.indexOf("--");
  return end < 0 ? translated(words) : [...translated(words.slice(0, end)), ...words.slice(end)];
}

function translated(words: Words): string[] {
  const [first = "", second = "", ...others] = words;
  const noun = todaysNoun(first);
  if (noun === "nlb") return nlbWords(second, others);
  if (noun === "quorum") return quorumWords(second, others);
  if (noun === "node") return nodeWords(second, others);
  if (noun === "why") return valueRenamed(words, "--of", "group", "role");
  if (noun === "cluster" && second === "create") return ["cluster", "create", ...namedByOption(others)];
  if (noun === "resource" && second === "types") return ["resource-type", "list", ...others];
  if (noun === "network" && second === "interfaces") return ["interface", "list", ...others];
  if (noun === "events") return renamed(words, OPTIONS);
  if (!OBJECTS.includes(noun)) return words.length === 0 ? [] : [noun, ...words.slice(1)];
  const verb = todaysVerb(second);
  const named = renamed(others, OPTIONS);
  if (noun === "role" && verb === "start") return [noun, verb, ...renamed(named, { "--node": "--on" })];
  // The second name was not another object, but where it goes or what it is.
  const meaning: Readonly<Record<string, string>> = {
    "group move": "--to",
    "resource move": "--to-role",
    "resource depend": "--needs",
    "affinity create": "--type",
    "faultdomain create": "--type",
  };
  const option = meaning[`${first} ${second}`];
  if (second === "") return [noun];
  // With --type, `affinity create A B` is current syntax and creates two rules.
  const hasType = named.some((word) => /^--type(=|$)/.test(word));
  return [noun, verb, ...(option === undefined || hasType ? named : withOption(named, option))];
}

function nodeWords(verb: string, rest: Words): string[] {
  if (verb === "") return ["node"];
  const named = renamed(rest, OPTIONS);
  if (verb === "pause" && rest.includes("--drain"))
    return ["node", "drain", ...named.filter((word) => word !== "--drain")];
  if (verb === "resume") {
    const at = rest.indexOf("--failback");
    const value = rest[at + 1];
    if (at >= 0 && (value === undefined || value.startsWith("-")))
      return ["node", verb, ...rest.toSpliced(at + 1, 0, "now")];
    return ["node", verb, ...valueRenamed(rest, "--failback", "immediate", "now")];
  }
  return ["node", NODE_VERBS[verb] ?? verb, ...named];
}

function quorumWords(verb: string, rest: Words): string[] {
  if (verb === "explain") return ["why", "quorum", ...rest];
  if (verb !== "set") return ["quorum", verb, ...rest].filter((word) => word !== "");
  const [kind = -1] = plainPlaces(rest);
  return rest[kind] === "none" ? ["witness", "remove", ...rest.toSpliced(kind, 1)] : ["witness", "set", ...rest];
}

/** `create --name demo` is `create demo`. */
function namedByOption(words: Words): string[] {
  const at = words.findIndex((word) => word === "--name" || word.startsWith("--name="));
  if (at < 0) return [...words];
  const [, name] = words[at]!.split("=");
  return name === undefined ? [words[at + 1] ?? "", ...words.toSpliced(at, 2)] : [name, ...words.toSpliced(at, 1)];
}
