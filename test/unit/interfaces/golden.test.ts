import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Command as Program } from "commander";
import { createApi } from "../../../src/api/server.ts";
import { createProgram } from "../../../src/cli/program.ts";
import { actions } from "../../../src/console/actions/index.ts";
import { forms, inputsOf } from "../console/every-form.ts";

/**
 * What users see of the three interfaces, recorded so that no change goes unnoticed. Review the differences after
 * `UPDATE_GOLDEN=1 node --test test/unit/interfaces/golden.test.ts`. Every line names its subject, so that a
 * difference can be read without its context and changes of different commands do not conflict.
 */

function compare(file: string, lines: readonly string[]): void {
  const path = join(import.meta.dirname, "golden", file);
  if (process.env["UPDATE_GOLDEN"] === "1") writeFileSync(path, `${lines.join("\n")}\n`);
  const recorded = readFileSync(path, "utf8").trimEnd().split("\n");
  const [before, after] = [new Set(recorded), new Set(lines)];
  const differences = [
    ...recorded.filter((line) => !after.has(line)).map((line) => `- ${line}`),
    ...lines.filter((line) => !before.has(line)).map((line) => `+ ${line}`),
  ];
  const advice = "If that is intended, run: UPDATE_GOLDEN=1 node --test test/unit/interfaces/golden.test.ts";
  assert.ok(differences.length === 0, `${file} differs:\n${differences.join("\n")}\n${advice}`);
  assert.ok(recorded.join("\n") === lines.join("\n"), `The order in ${file} differs. ${advice}`);
}

/** The help of a command and of those below it. Of the common options, only the names are kept. */
function helpLines(command: Program, path: string): string[] {
  let help = "";
  command.configureOutput({ writeOut: (text) => (help += text), getOutHelpWidth: () => 10_000 }).outputHelp();
  const lines = help
    .replace(
      /^Common options:\n(?: .*\n)+/m,
      (all) => `Common: ${all.match(/(?<=^ +(?:-\w, )?)--[\w-]+/gm)!.join(" ")}\n`,
    )
    .split("\n")
    .map((line) => line.trim().replace(/ {2,}/g, "  "))
    .filter((line) => !/^(|Options:|Arguments:|-h, --help .*)$/.test(line));
  const below = command.commands.toSorted((one, other) => (one.name() < other.name() ? -1 : 1));
  return [
    ...lines.map((line) => `${path}| ${line}`),
    ...below.flatMap((one) => helpLines(one, `${path}${one.name()} `)),
  ];
}

test("the help of every command", () => compare("help.txt", helpLines(createProgram(), "")));

test("a program that is made for one noun has all commands and options of that noun", () => {
  for (const whole of createProgram().commands) {
    const noun = whole.name();
    const alone = createProgram(noun).commands.find((one) => one.name() === noun);
    assert.ok(alone !== undefined, `DEFINITIONS in src/cli/program.ts does not define '${noun}'`);
    assert.deepEqual(helpLines(alone, `${noun} `), helpLines(whole, `${noun} `));
  }
});

/** The fields that are set, sorted by name. */
function fieldsText(fields: object): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined && value !== false && typeof value !== "function")
    .map(([key, value]) => `${key}=${JSON.stringify(value)}`)
    .sort()
    .join(" ");
}

test("the inputs of every action of the console", async () => {
  const lines = new Set<string>();
  for (const key of [...actions.keys()].sort()) {
    const { name, ...action } = actions.get(key)!;
    lines.add(`${name} | ${fieldsText(action)}`);
    // The reference has the definitions of properties.
    for (const { name: input, property, options, ...rest } of await inputsOf(name)) {
      // The suggestions for these two are the accounts and services of the machine that runs the test.
      const values = ["login", "unit"].includes(input) ? undefined : options?.map(({ value }) => value);
      const fields = property === undefined ? { ...rest, options: values } : { property: 1 };
      lines.add(`${name} | ${input}: ${fieldsText(fields)}`);
    }
  }
  compare("forms.txt", [...lines]);
});

type Json = Readonly<Record<string, unknown>>;

/** JSON with sorted keys. */
const sortedJson = (value: unknown): string =>
  JSON.stringify(value, (_, one: unknown) =>
    typeof one === "object" && one !== null && !Array.isArray(one) ? Object.fromEntries(sorted(one as Json)) : one,
  );

const sorted = <Value>(all: Readonly<Record<string, Value>>) =>
  Object.entries(all).sort(([one], [other]) => (one < other ? -1 : 1));

/** One line for the schema, and one for each of its properties. */
function schemaLines(subject: string, { properties = {}, ...rest }: Json): string[] {
  const own = sorted(properties as Json).map(([name, schema]) => `${subject}.${name} ${sortedJson(schema)}`);
  return [`${subject} ${sortedJson(rest)}`, ...own];
}

interface Operation {
  readonly operationId: string;
  readonly summary: string;
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly requestBody?: Content;
  readonly responses: Readonly<Record<string, Content>>;
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema: Json }>>;
}

function operationLines(route: string, { operationId, summary, parameters = [], ...rest }: Operation): string[] {
  const contentLines = (part: string, { content = {} }: Content = {}): string[] =>
    Object.values(content).flatMap(({ schema }) => schemaLines(`${route} ${part}`, schema));
  const query = parameters.filter((one) => one.in === "query").map(({ name }) => name);
  return [
    `${route} ${operationId}(${query.sort().join(", ")}): ${summary}`,
    ...contentLines("body", rest.requestBody),
    ...contentLines("answer", rest.responses["200"]),
  ];
}

test("the description of the API", async (context) => {
  const api = await createApi(forms.facade, { token: "t" });
  context.after(() => api.close());
  await api.ready();
  const { paths, components } = (await api.describe()) as {
    readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
    readonly components: { readonly schemas: Readonly<Record<string, Json>> };
  };
  compare("openapi.txt", [
    ...sorted(paths).flatMap(([path, methods]) =>
      sorted(methods).flatMap(([method, operation]) => operationLines(`${method.toUpperCase()} ${path}`, operation)),
    ),
    ...sorted(components.schemas).flatMap(([name, schema]) => schemaLines(name, schema)),
  ]);
});
