import type { Command as Program } from "commander";
import type { ClusterClient } from "../client/cluster-client.ts";
import type { AnswerOf, QueryName } from "../client/queries.ts";
import { stateWord } from "../client/where.ts";
import { duration } from "../model/text/durations.ts";
import { asking, print } from "./common.ts";
import type { CommonOptions } from "./common.ts";
import { connect } from "./connect.ts";
import { table, printNote } from "./output.ts";

/** `list` and `show`, the same for every noun. */

type Named = { readonly name: string };
type NounsWith<Verb extends string> = {
  [Name in QueryName]: Name extends `${infer Noun} ${Verb}` ? Noun : never;
}[QueryName];
type Shown<Noun extends NounsWith<"show">> = AnswerOf<Extract<QueryName, `${Noun} show`>>;
type Listed<Noun extends NounsWith<"list">> =
  AnswerOf<Extract<QueryName, `${Noun} list`>> extends readonly (infer One)[] ? One : never;

/** Options that narrow a list: for each, whether one fits its text. */
type Filters<One> = Readonly<
  Record<string, { readonly description: string; readonly fits: (one: One, text: string) => boolean }>
>;

export function listCommand<Noun extends NounsWith<"list">>(
  parent: Program,
  noun: Noun,
  description: string,
  columns: Readonly<Record<string, (one: Listed<Noun>) => string>>,
  filters: Filters<Listed<Noun>> = {},
  notes?: (client: ClusterClient) => Promise<readonly string[]>,
): Program {
  const command = asking(parent.command("list").description(`list ${description}`));
  for (const [option, { description: phrase }] of Object.entries(filters)) command.option(`--${option} <name>`, phrase);
  return command.action(async (options: CommonOptions & Readonly<Record<string, unknown>>) => {
    const client = await connect(options);
    const all = (await client.ask(`${noun} list` as QueryName)) as readonly Listed<Noun>[];
    const some = all.filter((one) =>
      Object.entries(filters).every(([option, { fits }]) => {
        const text = options[option];
        return typeof text !== "string" || fits(one, text);
      }),
    );
    print(
      options,
      some,
      () =>
        table(
          Object.keys(columns),
          some.map((one) => Object.values(columns).map((cell) => cell(one))),
        ),
      () => some.map((one) => (one as Named).name),
    );
    if (notes !== undefined && options.json !== true && options.output !== "name")
      for (const line of await notes(client)) printNote(line);
  });
}

export function showCommand<Noun extends NounsWith<"show">>(
  parent: Program,
  noun: Noun,
  description: string,
  text: (one: Shown<Noun>, client: ClusterClient) => string | Promise<string>,
): Program {
  return asking(parent.command("show").argument(`<${noun}...>`, "its name or id (one or more)"))
    .description(`show ${description}`)
    .action(async (names: readonly string[], options: CommonOptions) => {
      const client = await connect(options);
      const found: Shown<Noun>[] = [];
      for (const name of names) found.push((await client.ask(`${noun} show` as QueryName, name)) as Shown<Noun>);
      const texts = options.json === true ? [] : await Promise.all(found.map((one) => text(one, client)));
      print(
        options,
        found.length === 1 ? found[0] : found,
        () => texts.join("\n\n"),
        () => found.map((one) => (one as Named).name),
      );
    });
}

interface Reasoned {
  readonly name: string;
  readonly state: string;
  readonly reason: { readonly text: string; readonly forMs: number };
}

/** "web: Online on n1. It came online there. (for 5 min 3 s)" */
export function headline(one: Reasoned, where = ""): string {
  return `${one.name}: ${stateWord(one)}${where}. ${one.reason.text} (for ${duration(one.reason.forMs)})`;
}

export function nextLine({ command }: { readonly command: string | null }): string[] {
  return command === null ? [] : [`Next: ${command}`];
}
