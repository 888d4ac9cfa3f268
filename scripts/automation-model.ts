import { spawnSync } from "node:child_process";
import { dirname } from "node:path";
import { objects } from "../src/automation/declaration.ts";
import type { Collection, Method, ObjectDeclaration, Value } from "../src/automation/declaration.ts";
import { requestNamed, requests } from "../src/automation/requests.ts";
import { queries } from "../src/client/queries.ts";
import { PUBLIC_SOCKET } from "../src/host/credentials.ts";
import { DIRECTORY_DEFAULT } from "../src/host/settings.ts";
import { pathFields } from "../src/model/commands/declaration.ts";
import { namedCommands } from "../src/model/commands/syntax.ts";
import { ErrorCatalogue } from "../src/model/errors.ts";
import type { ErrorCode } from "../src/model/errors.ts";
import { PROCEDURE_LIMIT_MS } from "../src/model/procedures/declaration.ts";
import { PROCEDURE_NAMES } from "../src/model/procedures/index.ts";

/** Writes the object model for scripts in both languages from its one declaration: `npm run docs`. */

const FROM = "Made by `npm run docs` from src/automation/declaration.ts; do not edit.";
/** Fields that take an object as well as its name. */
const KINDS: Readonly<Record<string, string>> = { node: "Node", target: "Node", group: "ResourceGroup", disk: "Disk" };
/** Which errors a client makes itself, without an answer. */
const OWN_ERRORS: readonly ErrorCode[] = [
  "MUSTER_GROUP_FAILED",
  "MUSTER_INTERNAL",
  "MUSTER_INVALID_ARGUMENT",
  "MUSTER_NOT_AS_ASKED",
  "MUSTER_NOT_REACHABLE",
  "MUSTER_OTHER_CLUSTER",
  "MUSTER_RESOURCE_FAILED",
  "MUSTER_SERVICE_TOO_OLD",
  "MUSTER_TIMEOUT",
];

const classes = Object.entries(objects) as [string, ObjectDeclaration][];

/** What a method does, in sentences. */
function descriptionOf(method: Method, none: string): string {
  const { description, command, fields } = method;
  const declaration = requestNamed(command);
  const about = fields.map((field) => ` \`${field}\`: ${declaration.fields[field]!.description}.`).join("");
  const waiting = ` Waits up to \`timeout\` seconds, and returns ${none} if it is still pending.`;
  return `${description ?? declaration.description}.${about}${waits(method) ? waiting : ""}`;
}

const waits = ({ command, confirms }: Method): boolean =>
  (namedCommands.get(command)?.declaration.settles ?? confirms) !== undefined;

function isOptional({ command }: { readonly command: Method["command"] }, field: string): boolean {
  return requestNamed(command).fields[field]!.isOptional;
}

// ---- TypeScript ----------------------------------------------------------------

/** @returns src/automation/model.ts */
export function typescriptModel(): string {
  const text = [
    `import type { AnswerOf } from "../client/queries.ts";`,
    `import type { DomainOutcome } from "../model/domain.ts";`,
    `import type { ShareSession } from "../model/file-servers/settings.ts";`,
    `import type { VmSnapshot } from "../model/vms/requests.ts";`,
    `import type { ProcedureOutcome } from "../model/procedures/declaration.ts";`,
    `import type { ValidationReport } from "../model/validation.ts";`,
    `import type { FieldsOf } from "./requests.ts";`,
    `import type { Changes, Collection, Creates, Deletes, Everything, Indexed, Properties } from "./types.ts";`,
    "",
    `/** ${FROM} */`,
    ...classes.flatMap(([name, declaration]) => ["", ...typescriptClass(name, declaration)]),
  ].join("\n");
  // What was one long line is folded in two steps.
  return formatted(formatted(text));
}

function formatted(text: string): string {
  const { status, stdout, stderr } = spawnSync("oxfmt", ["--stdin-filepath=src/automation/model.ts"], {
    cwd: dirname(import.meta.dirname),
    input: text,
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`oxfmt: ${stderr}`);
  return stdout;
}

function typescriptClass(
  name: string,
  { description, asks, values, bags, collections, methods }: ObjectDeclaration,
): string[] {
  const answer = `AnswerOf<"${asks}">${asks.endsWith(" list") ? "[number]" : ""}`;
  const member = (about: string, text: string): string[] => [`/** ${about}. */`, `${text};`];
  return [
    `/** ${description}. */`,
    `export interface ${name} ${name === "Cluster" ? "extends Everything " : ""}{`,
    ...(name === "Cluster" ? [] : member("The cluster it belongs to", "readonly Cluster: Cluster")),
    ...Object.entries(values).flatMap(([own, value]) => {
      const type = valueType(value, answer);
      return [
        ...member(aboutValue(value, "null"), `readonly ${own}: Promise<${type}>`),
        ...(value.changes === undefined
          ? []
          : member(`Changes it`, `Set${own}(value: ${value.object ?? "string"}): Promise<void>`)),
      ];
    }),
    ...Object.entries(bags).flatMap(([own, bag]) => member(bag.description, `readonly ${own}: Promise<Properties>`)),
    ...Object.entries(collections).flatMap(([own, one]) =>
      member(one.description, `readonly ${own}: ${collectionType(one)}`),
    ),
    ...Object.entries(methods).flatMap(([own, method]) => [
      `/** ${descriptionOf(method, "true")} */`,
      `${own}(${parameters(method)}): Promise<${waits(method) ? "boolean" : (method.answers ?? "void")}>;`,
    ]),
    "}",
  ];
}

function aboutValue({ description, isOptional: mayBeNone }: Value, none: string): string {
  return mayBeNone === true ? `${description}; ${none} = there is none` : description;
}

function valueType({ reads, asks, object, isOptional: mayBeNone }: Value, answer: string): string {
  if (object !== undefined) return mayBeNone === true ? `${object} | null` : object;
  const from = asks === undefined ? answer : `AnswerOf<"${asks}">`;
  return `${from}${reads
    .split(".")
    .filter((part) => part !== "")
    .map((part) => `["${part}"]`)
    .join("")}`;
}

function collectionType({ object, creates, deletes, changes }: Collection): string {
  const fields = creates?.fields.map((field) => parameter(creates, field));
  return [
    `Collection<${object}>`,
    ...(fields === undefined ? [] : [`Creates<${object}, [${fields.join(", ")}]>`]),
    ...(deletes === undefined ? [] : ["Deletes"]),
    ...(changes === undefined ? [] : [`Changes<${object}>`]),
    `Indexed<${object}>`,
  ].join(" & ");
}

function parameter(of: { readonly command: Method["command"] }, field: string): string {
  // The targets and disks of iSCSI, of virtual machines and of `disk add` are neither nodes nor cluster disks.
  const type =
    field in KINDS && !/^(iscsi|vm|disk) /.test(of.command)
      ? `string | ${KINDS[field]}`
      : `FieldsOf<"${of.command}">["${field}"]`;
  return `${field}${isOptional(of, field) ? "?" : ""}: ${type}`;
}

function parameters(method: Method): string {
  return [
    ...method.fields.map((field) => parameter(method, field)),
    ...(waits(method) ? ["timeout?: number"] : []),
  ].join(", ");
}

// ---- Python --------------------------------------------------------------------

/** @returns packaging/python/muster/tables.py */
export function pythonTables(): string {
  const commands = [...new Set([...namedCommands.keys(), ...PROCEDURE_NAMES, ...Object.keys(requests)])].flatMap(
    (name) => {
      const { api } = requestNamed(name);
      if (api === null) return [];
      const [method = "", path = ""] = api.split(" ");
      const sets = namedCommands.get(name)?.named.sets ?? {};
      return [[name, [method, path.replace(/:(\w+)/g, "{$1}"), pathFields({ api }), sets]] as const];
    },
  );
  const direct = [...new Set([...PROCEDURE_NAMES, ...Object.keys(requests)])].map((name) => {
    const { fields, inQuery = [] } = requestNamed(name);
    return [name, [Object.keys(fields), inQuery]] as const;
  });
  return [
    `"""What the API is asked for. ${FROM}"""`,
    "",
    `PUBLIC_SOCKET = ${python(PUBLIC_SOCKET)}`,
    `DIRECTORY = ${python(DIRECTORY_DEFAULT)}`,
    "# A program that cannot work exits within this time.",
    "",
    "# Question: path.",
    ...table(
      "QUESTIONS",
      Object.entries(queries).map(([name, { path }]) => [name, path.replace(/:\w+/, "{}")]),
    ),
    "",
    "# Command: method, path, the fields that stand in the path, and fields that the name sets.",
    ...table("COMMANDS", commands),
    "",
    "# Those that the node carries out itself, within WORK_LIMIT_S: their fields, and those for the query string.",
    ...table("DIRECT", direct),
    `WORK_LIMIT_S = ${PROCEDURE_LIMIT_MS / 1_000}`,
    "",
    "# Code: its message, and what to do next.",
    ...table(
      "ERRORS",
      OWN_ERRORS.map((code) => [code, [ErrorCatalogue[code].message, ErrorCatalogue[code].next]]),
    ),
    "",
  ].join("\n");
}

function table(name: string, rows: readonly (readonly [string, unknown])[]): string[] {
  return [`${name} = {`, ...rows.map(([key, value]) => `    ${python(key)}: ${python(value)},`), "}"];
}

/** JSON is Python, but for three words. */
function python(value: unknown): string {
  if (value === null || value === undefined) return "None";
  if (typeof value === "boolean") return value ? "True" : "False";
  if (Array.isArray(value)) return `[${value.map(python).join(", ")}]`;
  if (typeof value === "object")
    return `{${Object.entries(value)
      .map(([key, one]) => `${python(key)}: ${python(one)}`)
      .join(", ")}}`;
  return JSON.stringify(value);
}

/** @returns packaging/python/muster/model.py */
export function pythonModel(): string {
  return [
    `"""The objects of a cluster. ${FROM}"""`,
    "",
    "from .objects import Collection, Root, Thing",
    ...classes.flatMap(([name, declaration]) => ["", "", ...pythonClass(name, declaration)]),
    "",
  ].join("\n");
}

function pythonClass(name: string, declaration: ObjectDeclaration): string[] {
  const { description, asks, field, roleField, values, bags, collections, methods } = declaration;
  return [
    `class ${name}(${name === "Cluster" ? "Root" : "Thing"}):`,
    ...documented(`${description}.`, 4),
    "",
    `    _asks = ${python(asks)}`,
    `    _field = ${python(field)}`,
    ...(roleField === undefined ? [] : [`    _role_field = ${python(roleField)}`]),
    ...Object.entries(values).flatMap(([own, value]) => pythonValue(own, value)),
    ...Object.entries(bags).flatMap(([own, { description: about, reads, changes }]) =>
      property(own, about, `self._bag(${python(reads)}, ${change(changes)})`),
    ),
    ...Object.entries(collections).flatMap(([own, one]) => property(own, aboutCollection(one), pythonCollection(one))),
    ...Object.entries(methods).flatMap(([own, method]) => pythonMethod(own, method)),
  ];
}

function property(name: string, about: string, value: string): string[] {
  const line = `        return ${value}`;
  const broken = line.length <= LINE_MAX ? [line] : breakCall(line);
  return ["", "    @property", `    def ${name}(self):`, ...documented(`${about}.`, 8), ...broken];
}

const LINE_MAX = 100;

/** One argument on each line. */
function breakCall(line: string): string[] {
  const [, begin = "", inner = ""] = /^(.*?\()(.*)\)$/.exec(line) ?? [];
  const parts: string[] = [""];
  let depth = 0;
  for (const letter of inner) {
    if ("([{".includes(letter)) depth++;
    if (")]}".includes(letter)) depth--;
    if (letter === "," && depth === 0) parts.push("");
    else parts[parts.length - 1] += letter;
  }
  return [begin, ...parts.map((part) => `            ${part.trim()},`), "        )"];
}

function documented(text: string, indent: number): string[] {
  const space = LINE_MAX - indent;
  const lines = [`"""`];
  for (const word of text.split(" ")) {
    const last = lines.at(-1)!;
    if (last.length + word.length + 4 > space) lines.push(word);
    else lines[lines.length - 1] = last === `"""` ? last + word : `${last} ${word}`;
  }
  lines[lines.length - 1] += `"""`;
  return lines.map((line) => " ".repeat(indent) + line);
}

function pythonValue(name: string, value: Value): string[] {
  const { reads, asks, object, changes } = value;
  const query = asks === undefined ? "" : `, ${python(asks)}`;
  const read = object === undefined ? `self._read(${python(reads)}${query})` : `self._one(${object}, ${python(reads)})`;
  const setter = [
    "",
    `    @${name}.setter`,
    `    def ${name}(self, value):`,
    `        self._change(${changes === undefined ? "" : change(changes)}, value)`,
  ];
  return [...property(name, aboutValue(value, "None"), read), ...(changes === undefined ? [] : setter)];
}

function change(changes: { readonly command: string; readonly field: string } | null | undefined): string {
  return changes === null || changes === undefined ? "None" : `(${python(changes.command)}, ${python(changes.field)})`;
}

function aboutCollection({ description, creates }: Collection): string {
  return creates === undefined ? description : `${description}. CreateItem(${creates.fields.join(", ")}) makes one`;
}

function pythonCollection({ object, lists, reads, where, isPerRole, creates, deletes, changes }: Collection): string {
  const made = creates === undefined ? undefined : [creates.command, creates.fields];
  const options = Object.entries({ reads, where, is_per_role: isPerRole, creates: made, deletes })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `, ${name}=${python(value)}`);
  const changing = changes === undefined ? "" : `, changes=${change(changes)}`;
  return `Collection(self, ${object}, ${python(lists)}${options.join("")}${changing})`;
}

function pythonMethod(name: string, method: Method): string[] {
  const { command, fields, confirms, answers } = method;
  const given = fields.map((field) => (isOptional(method, field) ? `${field}=None` : field));
  const own = ["self", ...given, ...(waits(method) ? ["timeout=None"] : [])];
  const values = `{${fields.map((field) => `${python(field)}: ${field}`).join(", ")}}`;
  const waiting = confirms === undefined ? "_call" : "_confirm";
  const call = waits(method)
    ? `self.${waiting}(${python(command)}, ${values}, timeout)`
    : `self._run(${python(command)}, ${values})`;
  const line = `        ${waits(method) || answers !== undefined ? "return " : ""}${call}`;
  return [
    "",
    `    def ${name}(${own.join(", ")}):`,
    ...documented(descriptionOf(method, "True"), 8),
    ...(line.length <= LINE_MAX ? [line] : breakCall(line)),
  ];
}
