import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { ErrorCatalogue, MusterError } from "../../../src/model/errors.ts";
import type { ErrorCode } from "../../../src/model/errors.ts";
import { commandsIn, problemOf } from "../../support/next-lines.ts";

/** The advice that is written down. What suites print at run time, their helpers check with `noteAdvice`. */

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));

/** A label for a key, the prefix of a message, and commands in which a computed word is not a name. */
const NOT_ADVICE = [
  "muster nlb api",
  "muster lab: ",
  "--access ${",
  "muster resource set ${[",
  "--type ${type}",
  " ${settingsOf(",
  "set ${name} ${args}",
];

function textsOf(...patterns: string[]): (readonly [place: string, text: string])[] {
  return globSync(patterns, { cwd: ROOT }).map((file) => [file, readFileSync(ROOT + file, "utf8")]);
}

/** @param least so many commands must be found: a pattern that finds nothing would pass */
function check(texts: readonly (readonly [place: string, text: string])[], least: number): void {
  const found = new Map(texts.flatMap(([place, text]) => commandsIn(text).map((command) => [command, place] as const)));
  assert.ok(found.size >= least, `only ${found.size} commands were found`);
  assert.deepEqual(
    [...found].flatMap(([command, place]) =>
      problemOf(command) === null ? [] : `${place}: ${command}: ${problemOf(command)}`,
    ),
    [],
  );
}

test("the check finds commands in sentences, and refuses what cannot be pasted", () => {
  const text = "Next: muster why 'a. b'. Or run 'muster status', then: muster node stop && muster node start   Accept";
  assert.deepEqual(commandsIn(text), ["muster why 'a. b'", "muster node stop", "muster node start", "muster status"]);
  assert.equal(problemOf("muster nlb why 'tcp all:80-80'"), null);
  const wrong = [
    "nlb why tcp all:80-80",
    "role move a --too b",
    "resource set a StopTimeout=30",
    "what-if node a",
    "node",
  ];
  for (const line of wrong) assert.notEqual(problemOf(`muster ${line}`), null, line);
});

test("stories and the recorded moments of the lab", () => {
  check(textsOf("test/stories/**/golden.txt", "test/lab/moments/*.txt"), 50);
});

test("the error catalogue, with blanks in names", () => {
  const codes = Object.keys(ErrorCatalogue) as ErrorCode[];
  check(
    codes.map((code) => {
      const names = [...ErrorCatalogue[code].next.matchAll(/\{(\w+)\}/g)].map(([, name]) => name!);
      const details = Object.fromEntries(names.map((name) => [name, name === "command" ? "muster status" : "a b"]));
      return [code, new MusterError(code, details).next];
    }),
    30,
  );
});

/** Writes each use of the builder as the string that it makes, without its lists of further options. */
function withoutBuilder(source: string): string {
  const text = (line: string): string =>
    `muster ${line.replace(/ \$\{(options|which|properties|restoreOptions\(.*\))\}/g, "")}`;
  return source
    .replace(/\$\{muster`([^`]*)`\}/g, (_, line: string) => text(line))
    .replace(/\bmuster`([^`]*)`/g, (_, line: string) => `\`${text(line)}\``);
}

test("strings in the sources: findings, events, load balancing and the command", () => {
  const sources = textsOf("src/{api,cli,core,host,lab,nlb,consensus/node,resources,service}/**/*.ts");
  check(
    sources.flatMap(([file, text]) =>
      [
        ...withoutBuilder(text.replace(/^\s*(\/\*|\*|\/\/).*$/gm, "")).matchAll(
          /(["`])((?:\$\{[^}\n]*\}|(?!\1).)*)\1( \+$)?/gm,
        ),
      ]
        // What is continued on the next line, or is computed in other places than a name, is seen at run time only.
        .filter(
          ([, , literal = "", continued]) =>
            continued === undefined && !/muster (\w+ )?\$|[^ ]\$\{|\}[=$]/.test(literal),
        )
        .filter(([, , literal = ""]) => !NOT_ADVICE.some((text) => literal.includes(text)))
        .map(([, , literal = ""]) => [file, literal.replace(/\$\{[^}]*\}/g, "1")] as const),
    ),
    250,
  );
});
