import { MusterError } from "../../model/errors.ts";
import type { CimClass, CimProperty, CimValue } from "../schema/definition.ts";
import { propertyNamed } from "./objects.ts";
import type { CimObject } from "./objects.ts";

/**
 * Queries as tools write them (WQL): `select * | names from CLASS [where …]` with = <> < > <= >= like, is [not] null,
 * and, or, not, and parentheses. Names and texts are compared in any case.
 */
export interface Query {
  readonly className: string;
  /** The selected properties; null = all. */
  readonly properties: readonly string[] | null;
  /** @throws MusterError MUSTER_UNKNOWN_PROPERTY */
  filterFor(of: CimClass): (one: CimObject) => boolean;
}

const LENGTH_MAX = 8_192;
const DEPTH_MAX = 32;

type Test = (of: CimClass) => (view: unknown) => boolean;
type Literal = string | number | boolean | null;
type Operator = "=" | "<>" | "!=" | "<" | ">" | "<=" | ">=" | "like";

interface Token {
  readonly kind: "word" | "text" | "number" | "sign";
  readonly text: string;
}

const TOKEN = new RegExp(
  String.raw`\s*(?:${[
    String.raw`(?<word>[A-Za-z_][\w.]*)`,
    String.raw`(?<number>[-+]?\d+(?:\.\d+)?)`,
    String.raw`'(?<single>(?:[^'\\]|\\.|'')*)'`,
    String.raw`"(?<double>(?:[^"\\]|\\.|"")*)"`,
    "(?<sign><>|!=|<=|>=|[=<>(),*])",
  ].join("|")})`,
  "sy",
);

/** @throws MusterError MUSTER_CIM_QUERY */
export function parseQuery(text: string): Query {
  return new Parser(text).query();
}

function misread(problem: string): MusterError {
  return new MusterError("MUSTER_CIM_QUERY", { problem });
}

function tokensOf(text: string): Token[] {
  if (text.length > LENGTH_MAX) throw misread(`it is longer than ${LENGTH_MAX} characters`);
  const tokens: Token[] = [];
  const end = text.trimEnd().length;
  TOKEN.lastIndex = 0;
  while (TOKEN.lastIndex < end) {
    const at = TOKEN.lastIndex;
    const { groups } = TOKEN.exec(text) ?? {};
    if (groups === undefined) throw misread(`'${text.slice(at, at + 20).trim()}' is unexpected`);
    const { word, number, single, double, sign } = groups;
    const quoted = single ?? double;
    if (quoted !== undefined) tokens.push({ kind: "text", text: quoted.replace(/\\(.)|(['"])\2/gs, "$1$2") });
    else if (word !== undefined) tokens.push({ kind: "word", text: word });
    else if (number !== undefined) tokens.push({ kind: "number", text: number });
    else tokens.push({ kind: "sign", text: sign! });
  }
  return tokens;
}

class Parser {
  readonly #tokens: readonly Token[];
  #at = 0;
  #depth = 0;

  constructor(text: string) {
    this.#tokens = tokensOf(text);
  }

  query(): Query {
    this.#need("select");
    const properties = this.#names();
    this.#need("from");
    const className = this.#word("a class");
    const test = this.#has("where") ? this.#or() : null;
    const rest = this.#tokens[this.#at];
    if (rest !== undefined) throw misread(`'${rest.text}' is unexpected`);
    return {
      className,
      properties,
      filterFor: (of) => {
        const fits = test?.(of) ?? (() => true);
        return ({ of: own, view }) => (own === of ? fits(view) : (test?.(own)(view) ?? true));
      },
    };
  }

  #names(): readonly string[] | null {
    if (this.#has("*")) return null;
    const names = [this.#word("a property")];
    while (this.#has(",")) names.push(this.#word("a property"));
    return names;
  }

  #or(): Test {
    const tests = [this.#and()];
    while (this.#has("or")) tests.push(this.#and());
    return tests.length === 1 ? tests[0]! : (of) => any(tests.map((test) => test(of)));
  }

  #and(): Test {
    const tests = [this.#not()];
    while (this.#has("and")) tests.push(this.#not());
    return tests.length === 1 ? tests[0]! : (of) => every(tests.map((test) => test(of)));
  }

  #not(): Test {
    if (++this.#depth > DEPTH_MAX) throw misread("it is nested too deeply");
    try {
      if (this.#has("not")) {
        const test = this.#not();
        return (of) => {
          const fits = test(of);
          return (view) => !fits(view);
        };
      }
      if (!this.#has("(")) return this.#comparison();
      const test = this.#or();
      this.#need(")");
      return test;
    } finally {
      this.#depth -= 1;
    }
  }

  #comparison(): Test {
    const isTurned = this.#tokens[this.#at]?.kind !== "word";
    const turned = isTurned ? this.#literal() : null;
    if (isTurned) {
      const operator = TURNED[this.#operator()];
      return compared(this.#word("a property"), operator, turned);
    }
    const name = this.#word("a property");
    if (!this.#has("is")) return compared(name, this.#operator(), this.#literal());
    const isNot = this.#has("not");
    this.#need("null");
    return compared(name, isNot ? "<>" : "=", null);
  }

  #operator(): Operator {
    const token = this.#tokens[this.#at++];
    const text = token?.text.toLowerCase() ?? "";
    if (token === undefined || token.kind === "text" || !(text in TURNED))
      throw misread(`a comparison is missing${token === undefined ? " at the end" : ` before '${token.text}'`}`);
    return text as Operator;
  }

  #literal(): Literal {
    const token = this.#tokens[this.#at++];
    if (token === undefined) throw misread("a value is missing at the end");
    if (token.kind === "text") return token.text;
    if (token.kind === "number") return Number(token.text);
    const choices: Readonly<Record<string, Literal>> = { true: true, false: false, null: null };
    const value = token.kind === "word" ? choices[token.text.toLowerCase()] : undefined;
    if (value === undefined) throw misread(`'${token.text}' is not a value; strings must be quoted`);
    return value;
  }

  #word(what: string): string {
    const token = this.#tokens[this.#at++];
    if (token?.kind !== "word") throw misread(`${what} is missing${token === undefined ? " at the end" : ""}`);
    return token.text;
  }

  #has(text: string): boolean {
    const token = this.#tokens[this.#at];
    const isHere = token !== undefined && token.kind !== "text" && token.text.toLowerCase() === text;
    if (isHere) this.#at += 1;
    return isHere;
  }

  #need(text: string): void {
    if (!this.#has(text)) throw misread(`'${text}' is missing`);
  }
}

/** The equivalent operator when the operands are swapped. */
const TURNED: Readonly<Record<Operator, Operator>> = {
  "=": "=",
  "<>": "<>",
  "!=": "!=",
  "<": ">",
  ">": "<",
  "<=": ">=",
  ">=": "<=",
  like: "like",
};

function any(tests: readonly ((view: unknown) => boolean)[]): (view: unknown) => boolean {
  return (view) => tests.some((test) => test(view));
}

function every(tests: readonly ((view: unknown) => boolean)[]): (view: unknown) => boolean {
  return (view) => tests.every((test) => test(view));
}

function compared(name: string, operator: Operator, literal: Literal): Test {
  return (of) => {
    const property = propertyNamed(of, name);
    const wanted = meant(property, literal);
    return (view) => {
      const value = property.read(view);
      const values = Array.isArray(value) ? (value as readonly CimValue[]) : [value];
      return values.some((one) => holds(one, operator, wanted));
    };
  };
}

/** Texts are compared in any case, and numbers may stand in quotes or have their word. */
function meant({ type, words: choices }: CimProperty, literal: Literal): Literal {
  if (literal === null) return null;
  if (type === "string") return String(literal).toLowerCase();
  if (type === "boolean") return typeof literal === "string" ? literal.toLowerCase() === "true" : Boolean(literal);
  const word = Object.entries(choices ?? {}).find(([one]) => one.toLowerCase() === String(literal).toLowerCase());
  return word?.[1] ?? Number(literal);
}

function holds(value: CimValue, operator: Operator, wanted: Literal): boolean {
  const isNone = value === null || value === "";
  if (wanted === null) return operator === "=" ? isNone : operator === "<>" || operator === "!=" ? !isNone : false;
  if (value === null || typeof value === "object") return false;
  const one = typeof value === "string" ? value.toLowerCase() : value;
  switch (operator) {
    case "=":
      return one === wanted;
    case "<>":
    case "!=":
      return one !== wanted;
    case "<":
      return one < wanted;
    case ">":
      return one > wanted;
    case "<=":
      return one <= wanted;
    case ">=":
      return one >= wanted;
    case "like":
      return isLike(String(one), String(wanted));
  }
}

/** `%` is any text, `_` any character. It never reads a position more than once for each `%`. */
export function isLike(text: string, pattern: string): boolean {
  let at = 0;
  let inPattern = 0;
  let star = -1;
  let from = 0;
  while (at < text.length) {
    const wanted = pattern[inPattern];
    if (wanted === "%") {
      star = inPattern++;
      from = at;
    } else if (wanted !== undefined && (wanted === "_" || wanted === text[at])) {
      at += 1;
      inPattern += 1;
    } else if (star >= 0) {
      inPattern = star + 1;
      at = ++from;
    } else return false;
  }
  while (pattern[inPattern] === "%") inPattern += 1;
  return inPattern === pattern.length;
}
