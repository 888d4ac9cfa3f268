import { parseSync, Visitor } from "oxc-parser";
import type { Expression, Node } from "oxc-parser";

/** Finds code that recognizes one of Muster's own sentences by its words. */

export interface Phrase {
  readonly text: string;
  /** Offset into the file. */
  readonly at: number;
}

export interface Phrases {
  /** The strings that the file writes. */
  readonly written: readonly string[];
  /** The phrases that it looks for in a string, or compares one with. */
  readonly sought: readonly Phrase[];
}

const SEARCHES = /^(includes|startsWith|endsWith|indexOf|lastIndexOf|split|replace|replaceAll)$/;
/** Two or more words, or a word with the quote that opens a name. */
const PHRASE = /[A-Za-z]{2,}(?:(?: [a-z]{2,})+| ')|(?<= )(?:is|was|has)(?= )/g;
/** What holds a sentence. A constant of another file can be compared with it, so it need not be a literal. */
const SENTENCE_NAME = /^(title|message|problem|why|result)$/;

export function phrasesOf(file: string, source: string): Phrases {
  const written: string[] = [];
  const sought: Phrase[] = [];
  const searched = new Set<Node>();
  const seek = (node: Node | undefined): void => {
    if (node === undefined || (node.type !== "Literal" && node.type !== "TemplateLiteral")) return;
    searched.add(node);
    for (const [text] of source.slice(node.start + 1, node.end - 1).matchAll(PHRASE))
      sought.push({ text, at: node.start });
  };
  new Visitor({
    CallExpression({ callee, arguments: [first] }) {
      if (callee.type === "MemberExpression" && SEARCHES.test(nameOf(callee))) seek(first);
    },
    BinaryExpression({ operator, left, right }) {
      if (operator !== "===" && operator !== "!==") return;
      if (SENTENCE_NAME.test(nameOf(left as Expression))) seek(right);
    },
    Literal(node) {
      if ("regex" in node) return searched.has(node) ? undefined : seek(node);
      if (typeof node.value === "string" && !searched.has(node)) written.push(node.value);
    },
    TemplateLiteral(node) {
      if (!searched.has(node)) written.push(...node.quasis.map(({ value }) => value.raw));
    },
    JSXText: ({ value }) => void written.push(value),
  }).visit(parseSync(file, source).program);
  return { written, sought };
}

function nameOf(node: Expression): string {
  if (node.type === "Identifier") return node.name;
  if (node.type === "ChainExpression" || node.type === "TSNonNullExpression")
    return nameOf(node.expression as Expression);
  return node.type === "MemberExpression" && node.property.type === "Identifier" ? node.property.name : "";
}
