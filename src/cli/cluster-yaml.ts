import { isDeepStrictEqual } from "node:util";
import { Document, isMap, isScalar, Scalar, visit } from "yaml";
import type { YAMLMap } from "yaml";
import type { ClusterDocument } from "../model/cluster-document.ts";
import { invalid, MusterError } from "../model/errors.ts";
import { limits } from "../model/limits.ts";
import { UNDECODED } from "../model/text/decoding.ts";
import { INVISIBLE_AT_EDGE, NotYaml, parseYaml, valuesOf } from "../platform/text/yaml.ts";
import type { YamlNode } from "../platform/text/yaml.ts";

/** The configuration of a cluster as a YAML file. */

export const CLUSTER_YAML = { size: limits.clusterFile, expandedSize: limits.expandedClusterFile };

/** Other tools read "no" and "on" as false and true: such texts get quotes. */
const WRITING = { compat: "yaml-1.1" } as const;

/** Stands for a secret that is not exported. What a file already has in its place stays. */
export class Placeholder {
  readonly keep = true;
}

/**
 * @param before what the file has now: its comments, and the order of what is in it, stay; null = there is none
 * @throws MusterError MUSTER_INVALID_ARGUMENT when that is no YAML
 */
export function writeYaml(value: object, before: string | null): string {
  if (before === null || before.trim() === "")
    return print(compactly(new Document(value, { ...WRITING, aliasDuplicateObjects: false })), false);
  const { document } = read(before);
  document.setSchema("1.2", { ...WRITING, merge: true });
  if (isMap(document.contents)) merge(document, document.contents, value as unknown as Values);
  else document.contents = document.createNode(value) as unknown as typeof document.contents;
  return print(document, before.includes(": { "));
}

export interface YamlComment {
  /** It goes above the deepest key of this path that exists, or else to the bottom. */
  readonly at: readonly string[];
  readonly text: string;
}

/** A new file with comments. Their texts may have any characters. @param header the paragraphs at its top */
export function writeCommentedYaml(value: object, header: readonly string[], comments: readonly YamlComment[]): string {
  const document = compactly(new Document(value, { ...WRITING, aliasDuplicateObjects: false }));
  const place = (map: unknown, some: readonly YamlComment[], depth: number): readonly YamlComment[] => {
    const byKey = Map.groupBy(some, ({ at }) => at[depth]);
    const placed = new Set<YamlComment>();
    for (const { key, value: inner } of isMap<Scalar<string>>(map) ? map.items : []) {
      const own = byKey.get(key.value);
      if (own === undefined) continue;
      key.commentBefore = commentOf(place(inner, own, depth + 1).map(({ text }) => text));
      for (const comment of own) placed.add(comment);
    }
    return some.filter((comment) => !placed.has(comment));
  };
  document.commentBefore = commentOf(header);
  document.comment = commentOf(place(document.contents, comments, 0).map(({ text }) => text));
  return print(document, false);
}

const COMMENT_WIDTH = 110;
const COMMENT_LINE = new RegExp(String.raw`\S(?:.{0,${COMMENT_WIDTH}}(?= |$)|\S*)`, "g");

/** Wraps each paragraph, and indents its further lines. A command stays whole, so that it can be pasted. */
function commentOf(paragraphs: readonly string[]): string | null {
  const lines = paragraphs.flatMap((paragraph) => {
    const text = paragraph.replaceAll(/[\p{C}\p{Zl}\p{Zp}\p{Zs}\uFFFD]/gu, " ");
    const [sentences = "", ...commands] = text.length <= COMMENT_WIDTH ? [text] : text.split(/(?<=:) (?=muster )/);
    const wrapped = sentences.match(COMMENT_LINE) ?? [];
    return [...wrapped, ...commands].map((line, at) => (at === 0 ? " " : "   ") + line);
  });
  return lines.length === 0 ? null : lines.join("\n");
}

/** A text that the reader would take for a mistake gets quotes and escapes. */
function print(document: Document, flowCollectionPadding: boolean): string {
  visit(document, {
    Scalar(_key, scalar) {
      const text = typeof scalar.value === "string" ? scalar.value : "";
      if (INVISIBLE_AT_EDGE.test(text) || text.includes(UNDECODED) || text === "<<") scalar.type = Scalar.QUOTE_DOUBLE;
    },
  });
  return document.toString({ lineWidth: 120, flowCollectionPadding }).replaceAll(UNDECODED, "\\uFFFD");
}

/** The references to secrets that a file has, such as "{ env: TOKEN }". */
export function referencesIn(text: string): Set<string> {
  const references = new Set<string>();
  visit(read(text).document, {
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
      map.flow =
        map.items.length === 0 || (map.items.length === 1 && isScalar(map.get("keep", true) ?? map.get("file", true)));
    },
  });
  return document;
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the line that is wrong */
export function readYaml<Value = ClusterDocument>(text: string): Value {
  return valuesOf(read(text).root) as Value;
}

/** The error with the line of the file, if its field is a path in it, such as roles.web.properties.Priority. */
export function withLine(text: string, error: unknown): unknown {
  if (!(error instanceof MusterError) || error.details["field"] === undefined) return error;
  const field = String(error.details["field"]);
  const line = lineOf(read(text).root, field);
  if (line === null) return error;
  return new MusterError(error.code, { ...error.details, field: `${field} (line ${line})` }, { cause: error });
}

/** Locates the deepest key on the path. Names may contain dots, so the path cannot be split beforehand. */
function lineOf(node: YamlNode, path: string): number | null {
  for (const [key, { value, line }] of node.kind === "map" ? node.entries : [])
    if (`${path}.`.startsWith(`${key}.`)) return lineOf(value, path.slice(key.length + 1)) ?? line;
  return null;
}

type Values = Readonly<Record<string, unknown>>;

function read(text: string) {
  try {
    return parseYaml(text, CLUSTER_YAML);
  } catch (error) {
    if (!(error instanceof NotYaml)) throw error;
    const [first] = error.mistakes;
    throw invalid(`line ${first!.line}`, first!.text);
  }
}

/** Only what differs is written, so that the comments beside all else stay. */
function merge(document: Document, map: YAMLMap, wanted: Values): void {
  const merges = map.items.some(({ key }) => isScalar(key) && typeof key.value === "symbol");
  if (merges && isDeepStrictEqual(valueOf(document, map), wanted)) return;
  map.items = map.items.filter(({ key }) => isScalar(key) && Object.hasOwn(wanted, key.value as string));
  // In the order of the file, so that an alias is compared with the new value of its anchor.
  for (const name of new Set([...map.items.map(({ key }) => String(key)), ...Object.keys(wanted)])) {
    const value = wanted[name];
    const now = map.get(name, true) as unknown;
    if (value instanceof Placeholder && valueOf(document, now) !== undefined) continue;
    if (isMap(now) && typeof value === "object" && value !== null && !Array.isArray(value))
      merge(document, now, value as Values);
    else if (JSON.stringify(valueOf(document, now)) !== JSON.stringify(value))
      if (isScalar(now) && typeof value !== "object") now.value = value;
      else map.set(name, document.createNode(value));
  }
}

function valueOf(document: Document, node: unknown): unknown {
  if (node === undefined || node === null) return undefined;
  try {
    return (node as YAMLMap).toJS(document, { maxAliasCount: -1 });
  } catch {
    // The anchor of an alias has gone with its key.
    return undefined;
  }
}
