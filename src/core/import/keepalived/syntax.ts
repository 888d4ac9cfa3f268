import { invalid, limitClause } from "../../../model/errors.ts";
import type { MusterError } from "../../../model/errors.ts";
import { limits } from "../../../model/limits.ts";
import { invisibleIn } from "../../../model/text/invisible.ts";
import type { SourceElement } from "../ledger.ts";

/** The syntax of keepalived.conf: a directive on each line, blocks in braces, and included files. */

export interface SourceFile {
  /** As it is shown. */
  readonly name: string;
  readonly text: string;
}

/** The files that a pattern of `include` matches, in their order. @throws Error with a clause */
export type Includer = (pattern: string, from: SourceFile) => Iterable<SourceFile>;

interface Directive extends SourceElement {
  readonly children: Directive[];
}

interface Token {
  readonly text: string;
  readonly isQuoted: boolean;
}

export function argumentsOf({ attributes }: SourceElement): string[] {
  return [...attributes.values()];
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT with the line */
export function parseKeepalived(file: SourceFile, include: Includer): SourceElement {
  const parser = new Parser(include);
  parser.read(file, 0);
  return parser.finish();
}

function mistakeAt({ file, line }: Pick<SourceElement, "file" | "line">, problem: string): MusterError {
  return invalid(`${file === undefined ? "" : `${file}, `}line ${line}`, problem);
}

class Parser {
  readonly #include: Includer;
  readonly #open: Directive[] = [{ name: "", line: 1, attributes: new Map(), children: [], text: "" }];
  #files = 0;
  #characters = 0;

  constructor(include: Includer) {
    this.#include = include;
  }

  read(source: SourceFile, depth: number): void {
    const lines = source.text.split(/\r\n?|\n/);
    this.#characters += source.text.length;
    for (let at = 0; at < lines.length; at++) {
      const place = { line: at + 1, file: depth === 0 ? undefined : source.name };
      const definition = /^\s*(\$\w+)\s*=/.exec(lines[at]!)?.[1];
      if (definition !== undefined) {
        // Its value may be a password, or several lines with braces that do not match.
        while (lines[at]?.trimEnd().endsWith("\\") === true) at++;
        this.#add(place, [definition]);
        continue;
      }
      const tokens = tokensOf(lines[at]!, place);
      const [keyword = "", pattern] = tokens.map(({ text }) => text);
      const isInclude = /^include[rmwba]?$/.test(keyword) && tokens.length === 2;
      if (!isInclude || !this.#readIncluded(pattern!, source, depth, place)) this.#line(tokens, place);
    }
  }

  finish(): SourceElement {
    if (this.#open.length > 1) throw mistakeAt(this.#open.at(-1)!, "the block that begins here has no closing }");
    return this.#open[0]!;
  }

  /** @returns false if no file matches, so that the directive is named */
  #readIncluded(pattern: string, from: SourceFile, depth: number, place: Place): boolean {
    if (depth >= limits.includeNesting.max) throw mistakeAt(place, limitClause(limits.includeNesting));
    const before = this.#files;
    for (const file of this.#filesOf(pattern, from, place)) {
      if (++this.#files > limits.includedFiles.max) throw mistakeAt(place, limitClause(limits.includedFiles));
      if (this.#characters + file.text.length > limits.keepalivedFile.max)
        throw mistakeAt(place, limitClause(limits.keepalivedFile));
      this.read(file, depth + 1);
    }
    return this.#files > before;
  }

  *#filesOf(pattern: string, from: SourceFile, place: Place): Iterable<SourceFile> {
    try {
      yield* this.#include(pattern, from);
    } catch (error) {
      throw mistakeAt(place, (error as Error).message);
    }
  }

  #line(tokens: readonly Token[], place: Place): void {
    let texts: string[] = [];
    for (const { text, isQuoted } of [...tokens, { text: "\n", isQuoted: false }]) {
      if (isQuoted || !["{", "}", "\n"].includes(text)) {
        texts.push(text);
        continue;
      }
      if (texts.length > 0) this.#add(place, texts);
      texts = [];
      if (text === "{") {
        // The brace may be on a line of its own.
        const owner = this.#open.at(-1)!.children.at(-1);
        if (owner === undefined) throw mistakeAt(place, "this { has no keyword before it");
        if (this.#open.push(owner) > limits.keepalivedNesting.max + 1)
          throw mistakeAt(place, limitClause(limits.keepalivedNesting));
      } else if (text === "}") {
        if (this.#open.length === 1) throw mistakeAt(place, "this } closes no block");
        this.#open.pop();
      }
    }
  }

  #add(place: Place, [name = "", ...args]: readonly string[]): void {
    const attributes = new Map(args.map((value, at) => [String(at), value]));
    this.#open.at(-1)!.children.push({ ...place, name, attributes, children: [], text: "" });
  }
}

type Place = Pick<SourceElement, "file" | "line">;

/** A quoted text, a comment, an open quote, or a word in which a backslash protects the next character. */
const TOKEN = /"((?:\\.|[^"\\])*)"|([#!].*)|(")|((?:\\.?|[^\s"#!\\])+)/gs;

function tokensOf(line: string, place: Place): Token[] {
  const tokens: Token[] = [];
  for (const { 1: quoted, 2: comment, 3: open, 4: word = "", index } of line.matchAll(TOKEN)) {
    if (comment !== undefined) return checked(tokens, line.slice(0, index), place);
    // keepalived takes a password with a quote in it.
    if (open !== undefined && tokens[0]?.text === "auth_pass") break;
    if (open !== undefined) throw mistakeAt(place, 'its quote " is not closed');
    if (quoted !== undefined) tokens.push({ text: quoted, isQuoted: true });
    else {
      const texts = /^[^{}]+\{$/.test(word) && tokens[0]?.text !== "auth_pass" ? [word.slice(0, -1), "{"] : [word];
      for (const text of texts) tokens.push({ text: text.replaceAll(/\\([#!])/g, "$1"), isQuoted: false });
    }
  }
  return checked(tokens, line, place);
}

function checked(tokens: Token[], code: string, place: Place): Token[] {
  const problem = invisibleIn(code);
  if (problem !== undefined) throw mistakeAt(place, problem);
  return tokens;
}
