import { Document, isMap, isScalar, parseDocument, visit } from "yaml";
import type { YAMLMap } from "yaml";
import type { ClusterDocument } from "../model/cluster-document.ts";
import { MusterError } from "../model/errors.ts";

/** The configuration of a cluster as a YAML file. */

/** Other tools read "no" and "on" as false and true: such texts get quotes. */
const WRITING = { compat: "yaml-1.1" } as const;
const PRINTING = { lineWidth: 120, flowCollectionPadding: false };

/** The reference to a secret that is not exported. What a file already has in its place stays. */
export class Placeholder {
  readonly file: string;

  constructor(file: string) {
    this.file = file;
  }
}

/**
 * @param before what the file has now: its comments, and the order of what is in it, stay; null = there is none
 * @throws MusterError MUSTER_INVALID_ARGUMENT when that is no YAML
 */
export function writeYaml(value: object, before: string | null): string {
  if (before === null || before.trim() === "")
    return compactly(new Document(value, { ...WRITING, aliasDuplicateObjects: false })).toString(PRINTING);
  const document = read(before);
  if (isMap(document.contents)) merge(document, document.contents, value as unknown as Values);
  else document.contents = document.createNode(value) as unknown as typeof document.contents;
  return document.toString({ ...PRINTING, flowCollectionPadding: before.includes(": { ") });
}

/** The references to secrets that a file has, such as "{ env: TOKEN }". */
export function referencesIn(text: string): Set<string> {
  const references = new Set<string>();
  visit(read(text), {
    Map(_key, map) {
      const kind = map.items.length === 1 ? ["file", "env"].find((one) => isScalar(map.get(one, true))) : undefined;
      if (kind !== undefined) references.add(`{ ${kind}: ${String(map.get(kind))} }`);
    },
  });
  return references;
}

/** Lists of single words and references to secrets take one line. */
function compactly(document: Document): Document {
  visit(document, {
    Seq(_key, list) {
      list.flow = list.items.every((item) => isScalar(item) && /^\S+$/.test(String(item.value)));
    },
    Map(_key, map) {
      map.flow = map.items.length === 0 || (map.items.length === 1 && isScalar(map.get("file", true)));
    },
  });
  return document;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the line that is wrong */
export function readYaml<Value = ClusterDocument>(text: string): Value {
  return valuesOf(read(text));
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function valuesOf<Value>(document: Document): Value {
  try {
    return document.toJS({ maxAliasCount: ALIASES_MAX }) as Value;
  } catch {
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "file",
      problem: "its aliases (*name) repeat too much, or one has no anchor (&name)",
    });
  }
}

/** The error with the line of the file, if its field is a path in it, such as roles.web.properties.Priority. */
export function withLine(text: string, error: unknown): unknown {
  if (!(error instanceof MusterError) || error.details["field"] === undefined) return error;
  const field = String(error.details["field"]);
  const offset = offsetOf(read(text).contents, field);
  if (offset === null) return error;
  const line = text.slice(0, offset).split("\n").length;
  return new MusterError(error.code, { ...error.details, field: `${field} (line ${line})` }, { cause: error });
}

/** Locates the deepest key on the path. Names may contain dots, so the path cannot be split beforehand. */
function offsetOf(node: unknown, path: string): number | null {
  for (const { key, value } of isMap(node) ? node.items : []) {
    if (!isScalar(key) || !`${path}.`.startsWith(`${String(key.value)}.`)) continue;
    return offsetOf(value, path.slice(String(key.value).length + 1)) ?? key.range?.[0] ?? null;
  }
  return null;
}

/** YAML aliases can expand a few lines beyond the available memory. */
const ALIASES_MAX = 100;

type Values = Readonly<Record<string, unknown>>;

function read(text: string): Document {
  const document = parseDocument(text, { ...WRITING, stringKeys: true });
  const [error] = document.errors;
  if (error !== undefined) {
    const { line = 0 } = error.linePos?.[0] ?? {};
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: `line ${line}`,
      problem:
        error.code === "NON_STRING_KEY"
          ? "a name cannot be a list or several values"
          : error.message.split("\n")[0]!.replace(/ at line .*$/, ""),
    });
  }
  return document as unknown as Document;
}

/** Only what differs is written, so that the comments beside all else stay. */
function merge(document: Document, map: YAMLMap, wanted: Values): void {
  for (const { key } of map.items.slice()) {
    const name = String(isScalar(key) ? key.value : key);
    if (!(name in wanted)) map.delete(key);
  }
  for (const [name, value] of Object.entries(wanted)) {
    const now = map.get(name, true) as unknown;
    if (value instanceof Placeholder && now !== undefined) continue;
    if (isMap(now) && typeof value === "object" && value !== null && !Array.isArray(value))
      merge(document, now, value as Values);
    else if (JSON.stringify(valueOf(document, now)) !== JSON.stringify(value))
      if (isScalar(now) && typeof value !== "object") now.value = value;
      else map.set(name, document.createNode(value));
  }
}

function valueOf(document: Document, node: unknown): unknown {
  if (node === undefined || node === null) return undefined;
  return (node as { toJS(document: Document): unknown }).toJS(document);
}
