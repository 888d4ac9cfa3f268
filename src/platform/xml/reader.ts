import { SaxesParser } from "saxes";
import type { SaxesTagNS } from "saxes";
import { limitClause, MusterError } from "../../model/errors.ts";
import { limits } from "../../model/limits.ts";

/** An element, with its name and those of its attributes as they are without a prefix. */
export interface XmlElement {
  readonly name: string;
  /** Where its start tag begins, from 1. */
  readonly line: number;
  /** URI; "" = none. */
  readonly namespace: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly children: readonly XmlElement[];
  /** All text directly in it. */
  readonly text: string;
}

/** An & that begins no reference: many tools do not write &amp; for it. */
const BARE = /&(?!(?:[A-Za-z_][\w.-]{0,31}|#\d{1,7}|#[xX][0-9a-fA-F]{1,6});)/g;

/**
 * Reads a request. It is refused with a DOCTYPE, nested deeply, or with very many elements, before it is read further.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function readXml(text: string): XmlElement {
  try {
    return parse(text);
  } catch (error) {
    const repaired = text.replace(BARE, "&amp;");
    if (repaired === text || error instanceof MusterError) throw unreadable(error);
    try {
      return parse(repaired);
    } catch (second) {
      throw unreadable(second);
    }
  }
}

function unreadable(error: unknown): MusterError {
  if (error instanceof MusterError) return error;
  const problem = error instanceof Error ? error.message : String(error);
  const next = "Your tool may not escape texts: write &lt; for a <, and &amp; for an &.";
  return new MusterError("MUSTER_INVALID_ARGUMENT", { field: "XML", problem: problem.slice(0, 300), next });
}

interface Growing {
  readonly name: string;
  readonly line: number;
  readonly namespace: string;
  readonly attributes: Map<string, string>;
  readonly children: Growing[];
  text: string;
}

function parse(text: string): XmlElement {
  const parser = new SaxesParser({ xmlns: true });
  const open: Growing[] = [];
  let root: Growing | null = null;
  let count = 0;
  let line = 1;
  const refuse = (problem: string): never => {
    throw new MusterError("MUSTER_INVALID_ARGUMENT", {
      field: "XML",
      problem: `${parser.line}:${parser.column}: ${problem}`,
    });
  };
  parser.on("error", (error) => {
    throw error;
  });
  parser.on("doctype", () => refuse("a DOCTYPE is not taken"));
  // The parser has read the character after the name, which may be a line break.
  parser.on("opentagstart", () => void (line = parser.line - (parser.column === 0 ? 1 : 0)));
  parser.on("opentag", (tag: SaxesTagNS) => {
    if (open.length >= limits.xmlNesting.max) refuse(limitClause(limits.xmlNesting));
    if (++count > limits.xmlElements.max) refuse(limitClause(limits.xmlElements));
    const own = Object.values(tag.attributes).filter(({ name }) => !/^xmlns(:|$)/.test(name));
    const attributes = new Map(own.map(({ local, value }) => [local, value]));
    const element: Growing = { name: tag.local, line, namespace: tag.uri, attributes, children: [], text: "" };
    open.at(-1)?.children.push(element);
    root ??= element;
    open.push(element);
  });
  parser.on("closetag", () => void open.pop());
  const add = (more: string): void => {
    const element = open.at(-1);
    if (element !== undefined) element.text += more;
  };
  parser.on("text", add);
  parser.on("cdata", add);
  parser.write(text).close();
  return root ?? refuse("it is empty");
}

export function child({ children }: XmlElement, name: string): XmlElement | undefined {
  return children.find((one) => one.name === name);
}
