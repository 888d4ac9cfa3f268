import { parseSync, Visitor } from "oxc-parser";
import type { CallExpression, Span, VisitorObject } from "oxc-parser";

/** Finds the English in a file: comments, messages, test titles, documentation and identifiers. */

export interface Passage {
  readonly kind: "comment" | "message" | "page" | "title" | "name" | "property";
  /** Offsets into the file, in UTF-16 code units. */
  readonly start: number;
  readonly end: number;
}

/** Functions whose first argument is the title of a test. */
const TEST_FUNCTIONS = /^(?:test|it|describe|scenario|(?:t|context)\.test)$/;
const C_COMMENTS = /\/\*[\s\S]*?\*\/|\/\/ .*/g;
const HASH_COMMENTS = /"""[\s\S]*?"""|(?<=^|\s)# .*/gm;

/** The passages of a file, chosen by its extension. Data files have none. */
export function passagesOf(file: string, text: string): Passage[] {
  if (/\.(tsx?|m?js)$/.test(file)) return scriptPassages(file, text);
  if (/\.(c|h|pml|css)$/.test(file)) return comments(text, C_COMMENTS);
  if (/\.(py|sh)$/.test(file)) return comments(text, HASH_COMMENTS);
  return /\.md$|^packaging\//.test(file) ? [{ kind: "page", start: 0, end: text.length }] : [];
}

function comments(text: string, pattern: RegExp): Passage[] {
  return [...text.matchAll(pattern)].map(({ index, 0: { length } }) => ({
    kind: "comment",
    start: index,
    end: index + length,
  }));
}

function scriptPassages(file: string, text: string): Passage[] {
  const parsed = parseSync(file, text);
  const passages: Passage[] = [];
  for (const { start, end } of parsed.comments) {
    // Consecutive line comments are one passage.
    const last = passages.at(-1);
    const continues =
      last !== undefined && text.startsWith("//", last.start) && /^\n *\/\/$/.test(text.slice(last.end, start + 2));
    passages.push({ kind: "comment", start: continues ? passages.pop()!.start : start, end });
  }
  // A call is visited before the strings in its arguments.
  let titleEnd = 0;
  const noteTitle = ({ callee, arguments: [title] }: CallExpression): void => {
    if (title !== undefined && TEST_FUNCTIONS.test(text.slice(callee.start, callee.end))) titleEnd = title.end;
  };
  const addMessage = ({ start, end }: { start: number; end: number }): void => {
    if (start < titleEnd) passages.push({ kind: "title", start, end });
    // A string without a space is a name, which may be stored or sent and must not change.
    else if (text.slice(start, end).includes(" ")) passages.push({ kind: "message", start, end });
  };
  new Visitor({
    ...identifierVisitor(passages),
    CallExpression: noteTitle,
    Literal: (node) => {
      if (typeof node.value === "string") addMessage(node);
    },
    TemplateElement: addMessage,
    JSXText: ({ start, end }) => void passages.push({ kind: "message", start, end }),
  }).visit(parsed.program);
  return passages;
}

/** Adds every identifier to `passages`. The `a` of `{ a }` is added twice, as a property and as a name. */
function identifierVisitor(passages: Passage[]): VisitorObject {
  // A node is visited before its children.
  const properties = new Set<Span>();
  const noteKey = ({ key, computed }: { key: Span; computed: boolean }): void => {
    if (!computed) properties.add(key);
  };
  // The span of an identifier includes its type annotation.
  const add = (node: Span & { name: string }, start = node.start): void => {
    passages.push({ kind: properties.delete(node) ? "property" : "name", start, end: start + node.name.length });
  };
  return {
    MemberExpression: ({ property, computed }) => noteKey({ key: property, computed }),
    ImportSpecifier: ({ imported }) => noteKey({ key: imported, computed: false }),
    Property: noteKey,
    PropertyDefinition: noteKey,
    MethodDefinition: noteKey,
    TSPropertySignature: noteKey,
    TSMethodSignature: noteKey,
    Identifier: (node) => add(node),
    JSXIdentifier: (node) => add(node),
    PrivateIdentifier: ({ name, start, end }) => add({ name, start, end }, start + 1),
  };
}
