import { plainPlaces, renamed, withOption } from "./former-options.ts";
import type { Words } from "./former-options.ts";

/** Commands of former releases about load balancing, in the words of this one. They work, and no help names them. */

const NAMES: Readonly<Record<string, Words>> = {
  query: ["status"],
  params: ["show"],
  sync: ["host", "sync"],
  remove: ["host", "remove"],
};
const RULE_VERBS: Readonly<Record<string, string>> = { add: "create", ls: "list", rm: "delete", remove: "delete" };
const HOST_VERBS: Readonly<Record<string, string>> = { ls: "list", rm: "remove", delete: "remove" };

/**
 * @param verb the word after "nlb"
 * @param rest what follows it
 * @returns the whole command, from "nlb" on
 */
export function nlbWords(verb: string, rest: Words): string[] {
  const [second, ...others] = rest;
  switch (verb) {
    case "":
      return ["nlb"];
    case "start":
    case "stop":
    case "suspend":
    case "resume":
    case "drainstop":
      // The old commands took their hosts after "--hosts", and did not wait.
      return ["nlb", "host", verb === "drainstop" ? "drain" : verb, ...withoutHosts(rest), "--no-wait"];
    case "enable":
    case "disable":
    case "drain":
      return ["nlb", "rule", verb, ...onHosts(rest)];
    case "add-host":
      return ["nlb", "host", "add", ...renamed(rest, { "--host": "--id" })];
    case "create":
    case "join":
      return ["nlb", verb, ...renamed(rest, { "--host": "--id" })];
    case "vip":
      // "set OLD NEW" is "set OLD --to NEW".
      return [
        "nlb",
        "address",
        ...(second === "set" ? ["set", ...withOption(others, "--to")] : withVerb(HOST_VERBS, rest)),
      ];
    case "dip":
      return ["nlb", "host", ...dedicated(second, others)];
    case "rule":
      return ["nlb", "rule", ...withVerb(RULE_VERBS, renamed(rest, { "--timeout": "--affinity-timeout" }))];
    case "host":
      return ["nlb", "host", ...withVerb(HOST_VERBS, rest)];
    default:
      return ["nlb", ...(NAMES[verb] ?? [verb]), ...rest];
  }
}

function withVerb(verbs: Readonly<Record<string, string>>, [verb, ...rest]: Words): Words {
  return verb === undefined ? [] : [verbs[verb] ?? verb, ...rest];
}

function withoutHosts(words: Words): Words {
  return words.filter((word) => word !== "--hosts").map((word) => word.replace(/^--hosts=/, ""));
}

/** `--hosts 1 2` is `--host 1 --host 2`. */
function onHosts(words: Words): Words {
  let isHost = false;
  return renamed(words, { "--all": "--all-hosts" }).flatMap((word) => {
    if (word.startsWith("-")) isHost = word === "--hosts";
    if (word === "--hosts") return [];
    return isHost ? ["--host", word] : [word.replace(/^--hosts=/, "--host=")];
  });
}

/** `dip add A` is `host set --dedicated +A`. */
function dedicated(verb: string | undefined, words: Words): Words {
  if (verb !== "add" && verb !== "remove") return ["dedicated", ...words];
  const at = plainPlaces(words)[0];
  const sign = verb === "add" ? "+" : "-";
  return ["set", ...(at === undefined ? words : words.toSpliced(at, 1, "--dedicated", `${sign}${words[at]}`))];
}
