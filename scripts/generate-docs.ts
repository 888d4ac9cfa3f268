import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";
import { Command } from "commander";
import type { Argument, Option } from "commander";
import { createApi } from "../src/api/server.ts";
import { objects } from "../src/automation/declaration.ts";
import { asking, changing, waiting } from "../src/cli/common.ts";
import { exitCodes } from "../src/cli/exit-codes.ts";
import { elsewhere } from "../src/cli/from-elsewhere.ts";
import { createProgram } from "../src/cli/program.ts";
import { TAKING_OUT } from "../src/cli/taking-out.ts";
import type { ApiServer } from "../src/http/http-server.ts";
import { ErrorCatalogue } from "../src/model/errors.ts";
import { EventCatalogue } from "../src/model/events.ts";
import { commonProperties } from "../src/model/properties.ts";
import type { PropertyDefinition, PropertyTable } from "../src/model/property-definition.ts";
import { describeRange, writeValue } from "../src/model/property-text.ts";
import { builtInResourceTypes } from "../src/model/resource-types.ts";
import { UNSET } from "../src/model/states.ts";
import { loadBalancing } from "../src/nlb/api/provider/index.ts";
import { createNlbApi } from "../src/nlb/api/server.ts";
import type { NlbFacade } from "../src/nlb/host/facade.ts";
import { failoverCluster } from "../src/providers/schema/cluster/index.ts";
import { iscsiTarget } from "../src/providers/schema/iscsi.ts";
import { virtualization } from "../src/providers/schema/machines.ts";
import type { ServiceFacade } from "../src/service/facade.ts";
import { pythonModel, pythonTables, typescriptModel } from "./automation-model.ts";
import { controlCodes } from "./cluster-api/control-codes.ts";
import { functions } from "./cluster-api/functions.ts";
import type { Family } from "./cluster-api/table.ts";
import { layers } from "./layers.ts";

/**
 * Writes docs/reference.md from the code: `node scripts/generate-docs.ts`. With `--check` nothing
 * is written; it fails when the file is not what the code says, when a link in a page leads
 * nowhere, or when a page names a source file that does not exist.
 */

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const target = "docs/reference.md";
const pages = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "test/stories/README.md",
  ...globSync("docs/**/*.md", { cwd: root }),
]
  .filter((page) => existsSync(join(root, page)))
  .sort();

/** Options that many commands share, from the smallest set to the largest: each set holds the one before it. */
const SHARED = [
  { title: "*Asking*: every command that asks a cluster", options: asking(new Command()).options },
  {
    title: "*Changing*: every command that changes something has these as well",
    options: changing(new Command()).options,
  },
  {
    title: "*Waiting*: every command that can wait for a state has this as well",
    options: waiting(new Command()).options,
  },
];

const problems: string[] = [];
publish(target, await reference());
publishPart("docs/architecture.md", "layers", layersTable());
publishPart("docs/how-to/maintenance.md", "ways of taking a node out", takingOutTable());
publishPart("docs/how-to/troubleshooting.md", "status messages", momentsTable());
publishPart("docs/how-to/management-tools.md", "classes", classesTable());
publishPart("docs/reference/from-elsewhere.md", "commands from elsewhere", elsewhereTables());
publishPart("docs/how-to/automation.md", "objects for scripts", objectsTable());
publishPart("docs/reference/cluster-api.md", "functions of the cluster API", functionTables());
publishPart("docs/reference/cluster-api.md", "control codes", counterpartTable("code", controlCodes));
publish("src/automation/model.ts", typescriptModel());
publish("packaging/python/muster/tables.py", pythonTables());
publish("packaging/python/muster/model.py", pythonModel());
for (const page of pages) checkPage(page);
for (const problem of problems) process.stderr.write(`${problem}\n`);
process.stdout.write(
  problems.length === 0
    ? `docs: ${target} follows the code, every link and source path exists\n`
    : `docs: ${problems.length} problem${problems.length === 1 ? "" : "s"}\n`,
);
process.exitCode = problems.length === 0 ? 0 : 1;

function publish(page: string, text: string): void {
  const path = join(root, page);
  if (!process.argv.includes("--check")) writeFileSync(path, text);
  else if (!existsSync(path) || readFileSync(path, "utf8") !== text)
    problems.push(`${page} is not what the code says; write it again with: npm run docs`);
}

/** What stands between two comments of a page is made from the code. */
function publishPart(page: string, name: string, made: string): void {
  const [beginning, ending] = [`<!-- ${name}: made by npm run docs -->`, `<!-- end of ${name} -->`];
  const text = readFileSync(join(root, page), "utf8");
  const [begin, end] = [text.indexOf(beginning), text.indexOf(ending)];
  if (begin < 0 || end < begin) throw new Error(`${page} has no place for the ${name}`);
  publish(page, `${text.slice(0, begin + beginning.length)}\n${made}\n${text.slice(end)}`);
}

function takingOutTable(): string {
  const { heading, rows } = TAKING_OUT;
  const shown = rows.map(([wish, command, roles, back]) => [wish, code(`muster ${command}`), roles, commandsIn(back)]);
  return table(
    heading.map((title) => title.toLowerCase()),
    shown,
  );
}

function elsewhereTables(): string {
  return elsewhere
    .map(({ tool, known }) => {
      const rows = known.map(({ words, commands, note }) => [code(words), commands.map(code).join("<br>"), note]);
      return `\n## ${tool}\n\n${table(["there", "here", "what is different"], rows)}`;
    })
    .join("\n");
}

function functionTables(): string {
  return functions.map((one) => `\n### ${one.title}\n\n${counterpartTable("function", one)}`).join("\n");
}

function counterpartTable(what: string, { counterparts }: Family): string {
  return table(
    [what, "here", "what is different"],
    counterparts.map(({ names, here, note }) => [
      names.map(code).join("<br>"),
      here.map((one) => code(written(one))).join("<br>"),
      note,
    ]),
  );
}

/** What stands for a function, as a program writes it. */
function written(here: string): string {
  const [kind = "", ...words] = here.split(" ");
  const name = words.join(" ");
  if (kind === "run" || kind === "ask") return `${kind}("${name}")`;
  if (kind === "send") return `command({ verb: "${name}" })`;
  if (kind === "call") return name === "constructor" ? "new ClusterClient()" : `${name}()`;
  return here;
}

function objectsTable(): string {
  const rows = Object.entries(objects).map(([name, { values, bags, collections, methods }]) => {
    const written = Object.entries(values).map(([own, { changes }]) => code(changes === undefined ? own : `${own} =`));
    const own = [bags, collections, methods].map((members) => Object.keys(members).map(code).join(", "));
    return [code(name), written.join(", "), ...own];
  });
  return table(["object", "values (= can be set)", "properties", "collections", "methods"], rows);
}

function commandsIn(words: string): string {
  return words
    .split(", ")
    .map((one) => code(`muster ${one}`))
    .join(", ");
}

/** From what tests of the lab have seen: one line of `muster status` for each bad moment. */
function momentsTable(): string {
  const rows = new Map<string, { readonly is: string[]; readonly next: Set<string> }>();
  for (const file of globSync("test/lab/moments/*.txt", { cwd: root }).sort()) {
    const text = readFileSync(join(root, file), "utf8");
    const [is = ""] = text.split(".\n");
    const { seen, next } = seenIn(text);
    const row = rows.get(seen) ?? { is: [], next: new Set<string>() };
    row.is.push(is);
    if (next !== null) row.next.add(code(next));
    rows.set(seen, row);
  }
  return table(
    ["`muster status` says", "what it is", "what to do"],
    [...rows].map(([seen, { is, next }]) => [
      seen.replaceAll(/\b(AGE|N|TIME)\b/g, "…"),
      is.join("; or: "),
      [...next].join(", "),
    ]),
  );
}

/** The line that speaks of what `why` was asked about, or else the first one. */
function seenIn(text: string): { readonly seen: string; readonly next: string | null } {
  const [, subject = ""] = /\$ muster why (\S+)/.exec(text) ?? [];
  const [, notWell = ""] = text.split(/Not healthy:|In maintenance:/);
  const lines = [...notWell.matchAll(/^ {2}(\S.*)(?:\n {4}Next: (.*))?$/gm)].map(([, seen = "", next = null]) => ({
    seen,
    next,
  }));
  const found = lines.find(({ seen }) => seen.includes(` ${subject} `)) ?? lines[0];
  if (found !== undefined && !/^ON HOLD|To let it join again/m.test(text)) return found;
  const [, seen = "", next = ""] =
    /^((?:ON HOLD|This machine is) .*?)\. (?:End it|To let it join again): (.*)$/m.exec(text) ?? [];
  return { seen: `${seen}.`, next: next.split(" with a new token")[0]! };
}

function layersTable(): string {
  const rows = Object.entries(layers).map(([name, { uses, about, isPure }]) => [
    code(`src/${name}/`),
    isPure === true ? "yes" : "",
    uses.join(", ") || "nothing",
    about,
  ]);
  return table(["layer", "pure", "may import", "what lives there"], rows);
}

function classesTable(): string {
  const rows = [failoverCluster, iscsiTarget, virtualization, loadBalancing].flatMap(({ classes }) =>
    classes
      .filter(({ isAbstract }) => isAbstract !== true)
      .map(({ name, about, methods = [] }) => [code(name), about, methods.map((one) => code(one.name)).join(", ")]),
  );
  return table(["class", "is", "methods"], rows);
}

// ---- the reference ---------------------------------------------------------

async function reference(): Promise<string> {
  const sections = [
    "# Reference\n\nMade from the code by `npm run docs`; do not edit. Task by task: [how-to guides](index.md).",
    "* [Commands](#commands)\n* [Exit codes](#exit-codes)\n* [Properties](#properties)\n* [Events](#events)\n* " +
      "[Errors](#errors)\n* [API routes](#api-routes)",
    commands(),
    exits(),
    properties(),
    events(),
    errors(),
    await routes(),
  ];
  return `${sections.join("\n\n")}\n`;
}

function commands(): string {
  const all = leaves(createProgram(), []);
  const parts = [
    "## Commands",
    "Data goes to standard output, talk to standard error. Names are compared without regard to case. In a " +
      "clone of the repository, write `./muster`.",
  ];
  parts.push(["```text", ...all.map((leaf) => leaf.usage), "```"].join("\n"), "### Options that many commands share");
  SHARED.forEach(({ title, options }, level) => {
    const before = new Set(SHARED[level - 1]?.options.map((option) => option.flags));
    parts.push(
      `${title}.`,
      table(["option", "meaning", "default"], options.filter((option) => !before.has(option.flags)).map(optionRow)),
    );
  });
  for (const { name, command } of all) {
    const has = new Set(command.options.map((option) => option.flags));
    const level = SHARED.findLastIndex(({ options }) => options.every((option) => has.has(option.flags)));
    const shared = new Set(SHARED[level]?.options.map((option) => option.flags));
    const rows = [
      ...command.registeredArguments.map(argumentRow),
      ...command.options.filter((option) => !option.hidden && !shared.has(option.flags)).map(optionRow),
    ];
    const note = [
      "",
      " Options: those of asking.",
      " Options: those of asking and changing.",
      " Options: those of asking, changing and waiting.",
    ][level + 1]!;
    parts.push(`### ${code(name)}`, `${sentence(command.description())}${note}`);
    if (rows.length > 0) parts.push(table(["argument or option", "meaning", "default"], rows));
  }
  return parts.join("\n\n");
}

interface Leaf {
  readonly name: string;
  readonly usage: string;
  readonly command: Command;
}

/** Every command that does something, in the order of the help; one that says nothing of itself is for programs. */
function leaves(command: Command, before: readonly string[]): Leaf[] {
  const words = [...before, command.name()];
  if (command.commands.length > 0) return command.commands.flatMap((child) => leaves(child, words));
  if (command.description() === "") return [];
  const own = command.registeredArguments.map((argument) => {
    const name = argument.variadic ? `${argument.name()}…` : argument.name();
    return argument.required ? `<${name}>` : `[${name}]`;
  });
  return [
    {
      name: words.join(" "),
      usage: [...words, ...own, ...(command.options.length > 0 ? ["[options]"] : [])].join(" "),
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

function exits(): string {
  const rows = exitCodes().map(({ exitCode, meaning, errors: names }) => [
    String(exitCode),
    meaning,
    names.map(code).join(", "),
  ]);
  return [
    "## Exit codes",
    "The same as `muster exit-codes`. The errors are explained [below](#errors).",
    table(["code", "meaning", "errors that end in it"], rows),
  ].join("\n\n");
}

function properties(): string {
  const unset = `${UNSET} (0xFFFFFFFF) stands for "unset" or "unlimited".`;
  const parts = [
    "## Properties",
    `Set them with \`muster role set\` and \`muster resource set\`, as NAME=VALUE. ${unset}`,
  ];
  const titles = {
    cluster: "A cluster",
    node: "A node",
    group: "A role (group)",
    resource: "A resource, whatever its type",
    resourceType: "A resource type",
    groupSet: "A group set",
    network: "A network",
    networkInterface: "A network interface",
  } as const;
  for (const [owner, title] of Object.entries(titles) as [keyof typeof titles, string][])
    parts.push(`### ${title}`, propertyTable(commonProperties[owner]));
  for (const type of builtInResourceTypes)
    parts.push(`### Private properties of ${type.name}`, type.description, propertyTable(type.privateProperties));
  return parts.join("\n\n");
}

function propertyTable(definitions: PropertyTable): string {
  return table(
    ["property", "type", "default", "range", "unit in the API", "meaning"],
    definitions.map((one) => [
      code(one.name),
      one.type,
      one.required ? "(required)" : defaultValueOf(one),
      rangeOf(one),
      one.unit ?? "",
      one.readOnly ? `${one.description} Read-only.` : one.description,
    ]),
  );
}

function defaultValueOf(one: PropertyDefinition): string {
  return writeValue(one.default, one) || (one.type === "stringList" ? "none" : "empty");
}

function rangeOf(one: PropertyDefinition): string {
  if (one.type === "number") return describeRange(one).replace(/a (whole number|size) from /, "");
  if (one.oneOf !== undefined) return one.oneOf.join(", ");
  return one.type === "boolean" ? "true, false" : "";
}

function events(): string {
  const rows = Object.entries(EventCatalogue).map(([name, { code: number, level, title }]) => [
    String(number),
    code(name),
    level,
    title,
  ]);
  return [
    "## Events",
    "What `muster events` tells. Numbers below 20000 are those of Windows, with the same meaning.",
    table(["number", "name", "level", "when"], rows),
  ].join("\n\n");
}

function errors(): string {
  const rows = Object.entries(ErrorCatalogue).map(([name, one]) => [
    code(name),
    String(one.httpStatus),
    String(one.exitCode),
    one.message,
    one.next,
  ]);
  const note =
    'With `--json`, and from the API, an error is `{"error":{"code","message","field","next","details"}}`. ' +
    "Words in braces are filled in.";
  return ["## Errors", note, table(["code", "HTTP", "exit", "message", "what to do next"], rows)].join("\n\n");
}

interface Described {
  readonly paths?: Readonly<
    Record<
      string,
      Readonly<
        Record<
          string,
          { readonly summary?: string; readonly parameters?: readonly { readonly in: string; readonly name: string }[] }
        >
      >
    >
  >;
}

async function routes(): Promise<string> {
  // No route is called: what an API can do is known when it has been put together.
  const rows = await rowsOf(await createApi({} as ServiceFacade, { token: "none" }));
  const nlbRows = await rowsOf(await createNlbApi({} as NlbFacade, { token: "none" }));
  const heading = ["method", "path", "what it does", "query"];
  const note =
    "Every node answers for the whole cluster: on its Unix socket, or over TCP with `Authorization: Bearer " +
    "TOKEN`. Bodies and answers are described at `/openapi.json`.";
  const nlbNote =
    "A balanced host answers for itself and tells what it hears of the others: on its Unix socket, and to the " +
    "other hosts over TLS. Bodies are described at its own `/openapi.json`.";
  return ["## API routes", note, table(heading, rows), "### Of a balanced host", nlbNote, table(heading, nlbRows)].join(
    "\n\n",
  );
}

async function rowsOf(server: ApiServer): Promise<string[][]> {
  await server.ready();
  const { paths = {} } = (await server.describe()) as Described;
  await server.close();
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, { summary, parameters }]) => {
      const query = (parameters ?? [])
        .filter((parameter) => parameter.in === "query")
        .map((parameter) => code(parameter.name));
      return [method.toUpperCase(), code(path), summary ?? "", query.join(", ")];
    }),
  );
}

function table(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|").replaceAll("\n", " ")).join(" | ")} |`;
  return [line(heading), `|${heading.map(() => "---").join("|")}|`, ...rows.map(line)].join("\n");
}

function code(word: string): string {
  return `\`${word}\``;
}

function sentence(words: string): string {
  const first = `${words.charAt(0).toUpperCase()}${words.slice(1)}`;
  return /[.!?]$/.test(first) ? first : `${first}.`;
}

// ---- links and paths -------------------------------------------------------

function checkPage(page: string): void {
  const content = readFileSync(join(root, page), "utf8");
  const prose = content
    .replace(/^```[\s\S]*?^```/gm, "")
    .replace(/`[^`\n]*`/g, (span) => (span.includes("](") ? "" : span));
  const links = [...prose.matchAll(/\]\(([^)\s]+)\)/g), ...prose.matchAll(/\b(?:src|href|srcset)="([^"]+)"/g)].map(
    (match) => match[1]!,
  );
  for (const link of links) if (!/^[a-z]+:/.test(link)) checkLink(page, link);
  for (const [path] of content.matchAll(
    /(?<![\w./-])(?:src|test|scripts|bin|bench|docs)\/[A-Za-z0-9_./*{}-]*[A-Za-z0-9_*}/-]/g,
  ))
    checkPath(page, path);
}

function checkLink(page: string, link: string): void {
  const [file, anchor] = link.split("#") as [string, string?];
  const path = file === "" ? page : normalize(join(dirname(page), file));
  if (!existsSync(join(root, path))) problems.push(`${page}: the link '${link}' leads nowhere`);
  else if (anchor !== undefined && path.endsWith(".md") && !anchorsOf(path).includes(anchor))
    problems.push(`${page}: there is no heading for '${link}'`);
}

/** A path in a page; one with a pattern must match something. */
function checkPath(page: string, path: string): void {
  const exists = /[*{]/.test(path)
    ? globSync(path, { cwd: root }).length > 0
    : existsSync(join(root, path)) || existsSync(join(root, dirname(page), path));
  if (!exists) problems.push(`${page}: there is no ${path}`);
}

/** Anchors of a page's headings, as code hosts make them. */
function anchorsOf(page: string): string[] {
  const headings = readFileSync(join(root, page), "utf8")
    .replace(/^```[\s\S]*?^```/gm, "")
    .matchAll(/^#+ (.+)$/gm);
  return [...headings].map((match) =>
    match[1]!
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
}
