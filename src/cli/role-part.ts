import { createInterface } from "node:readline/promises";
import type { ClusterClient } from "../client/cluster-client.ts";
import type { FieldsOf } from "../model/commands/index.ts";
import { findProperty, splitPair } from "../model/commands/property-words.ts";
import { isPair, namedCommands } from "../model/commands/words.ts";
import { invalid } from "../model/errors.ts";
import { programPart } from "../model/new-role.ts";
import type { RolePart } from "../model/new-role.ts";
import { groupProperties } from "../model/properties.ts";
import type { PropertyBag } from "../model/property-definition.ts";
import { serviceTemplateOf } from "../model/service-templates.ts";
import { commandsFor, knownTypes } from "./declared.ts";

/** Parses the workload of a new role from the arguments of `role create`. */

export interface PartOptions {
  readonly type?: string;
  readonly unit?: string;
  readonly agent?: string;
  readonly script?: string;
  /** Applies to a program or a script. */
  readonly user?: string | undefined;
  readonly port?: string;
}

/** Each is asked for by an option of its own, which names what it runs. */
const KINDS = {
  service: {
    option: "unit",
    question: "Which systemd service, for example redis-server",
    typeOf: () => "Generic Service",
    valuesOf: (unit: string): PropertyBag => ({ ServiceName: unit }),
  },
  agent: {
    option: "agent",
    question: "Which OCF agent, for example nginx",
    typeOf: (agent: string) => (agent.startsWith("ocf:") ? agent : `ocf:${agent}`),
    valuesOf: (): PropertyBag => ({}),
  },
  script: {
    option: "script",
    question: "Which script, with its whole path",
    typeOf: () => "Generic Script",
    valuesOf: (script: string): PropertyBag => ({ ScriptFilepath: script }),
  },
} as const;

type Kind = keyof typeof KINDS;

const create = namedCommands.get("resource create")!;

/**
 * The workload, before its properties are read; null = nothing yet. Asks at a terminal for what is missing.
 *
 * @param program what follows "--"
 * @throws MusterError naming the option
 */
export async function partOf(options: PartOptions, program: readonly string[] | null): Promise<RolePart | null> {
  const kind = kindOf(options, program !== null);
  if (options.user !== undefined && kind !== "program" && kind !== "script")
    throw invalid("--user", "it is the user of a program, which follows after --, or of a script");
  if (kind === null) return null;
  if (kind === "program") {
    const part = programPart(program!, "/");
    return options.user === undefined
      ? part
      : { ...part, privateProperties: { ...part.privateProperties, User: options.user } };
  }
  const { option, question, typeOf, valuesOf } = KINDS[kind];
  const value = options[option] ?? (await ask(`--${option}`, question));
  const user: PropertyBag = options.user === undefined ? {} : { User: options.user };
  return {
    word: kind,
    type: typeOf(value),
    privateProperties: { ...valuesOf(value), ...user },
    // Where it is watched, an administrator knows better.
    ...(kind === "service" && options.port === undefined ? { settings: serviceTemplateOf(value)?.settings } : {}),
  };
}

/** Chosen with --type, or by the option that goes with it. */
function kindOf(options: PartOptions, hasProgram: boolean): Kind | "program" | null {
  const kinds = Object.keys(KINDS) as Kind[];
  const type = options.type?.toLowerCase();
  if (type !== undefined && type !== "program" && !(type in KINDS))
    throw invalid("--type", `one of program, ${kinds.join(", ")}`);
  const said = [
    ...(type === undefined ? [] : [type as Kind | "program"]),
    ...kinds.filter((kind) => options[KINDS[kind].option] !== undefined),
    ...(hasProgram ? (["program"] as const) : []),
  ];
  const [first = null, ...others] = new Set(said);
  if (others.length > 0)
    throw invalid(
      "--type",
      `${first} or ${others.join(" or ")}: add what else the role runs with: muster resource create --help`,
    );
  if (first === "program" && !hasProgram) throw invalid("--type", "a program follows after --");
  return first;
}

/** Properties of the role stay with it; the others are the part's. */
export function sortPairs(words: readonly string[]): { readonly own: string[]; readonly ofPart: string[] } {
  const isOwn = (word: string): boolean =>
    !isPair(word) || findProperty(splitPair(word).name, groupProperties) !== undefined;
  return { own: words.filter(isOwn), ofPart: words.filter((word) => !isOwn(word)) };
}

/** The part with the properties that were given as NAME=VALUE. @throws MusterError for what its type does not know */
export async function withPairs(
  client: ClusterClient,
  role: string,
  part: RolePart,
  pairs: readonly string[],
): Promise<RolePart> {
  if (pairs.length === 0) return part;
  const words = [`${role} ${part.word}`, ...pairs];
  const options = { role, type: part.type };
  const [read] = commandsFor(
    create,
    words,
    options,
    await knownTypes(client, part.type),
  ) as unknown as FieldsOf<"resource create">[];
  // The directory of a program is a default, not an option.
  const twice = Object.keys(read!.privateProperties ?? {}).find(
    (name) => name !== "CurrentDirectory" && name in part.privateProperties,
  );
  if (twice !== undefined) throw invalid(twice, "it is given twice: as a property, and by an option or after --");
  return {
    ...part,
    properties: { ...part.properties, ...read!.properties },
    privateProperties: { ...part.privateProperties, ...read!.privateProperties },
  };
}

async function ask(option: string, question: string): Promise<string> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) throw invalid(option, `${question}?`);
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    const answer = (await terminal.question(`${question}? `)).trim();
    if (answer === "") throw invalid(option, `${question}?`);
    return answer;
  } finally {
    terminal.close();
  }
}
