import { dirname, join } from "node:path";
import { parseSync, Visitor } from "oxc-parser";
import type { Argument, Expression, Node, Span } from "oxc-parser";

/**
 * Finds the shell scripts in the strings of TypeScript files. A string is a script if it follows `sh -c`, is passed to
 * one of `RUNNERS`, begins with `#!`, or has the syntax of a shell. Constants that it includes are
 * filled in, also those of other files. A comment with "Not for ShellCheck" exempts the string in the next line.
 */

type Dialect = "sh" | "bash";

export interface EmbeddedScript {
  readonly file: string;
  readonly line: number;
  /** It begins with `#!`, and has {@link UNKNOWN} for each value that is known only at run time. */
  readonly text: string;
  /** False if a part of it is unknown, or if it may itself be a part of another script. */
  readonly isWhole: boolean;
}

const UNKNOWN = "runtime_value";

/** Functions that run one of their arguments. */
const RUNNERS: Readonly<Record<string, readonly [position: number, dialect: Dialect]>> = {
  runScript: [1, "sh"],
  script: [0, "bash"],
  sh: [1, "sh"],
};
const SHELL = /^(?:\/bin\/)?(sh|bash)$/;
/** Where the caller of a script is not found, the rest of its file shows the shell. */
const [USES_SH, USES_BASH] = [/"(?:\/bin\/)?sh"|\brunScript\(/, /\bbash\b|\b(?:script|part)\(/];
const SHEBANG = /^#! ?\S*\/(?:env )?(\w+)/;
const SYNTAX =
  /; (?:then|do)$|^ *(?:fi$|done\b|esac$|set -[eu]|(?:cd|echo|exec|ip|mkdir|mount) )|> ?\/dev\/null|"\$[1-9@(]/m;

interface Module {
  /** Every `const` and every function that returns at once, in any scope. */
  readonly definitions: { readonly name: string; readonly value: Expression; readonly scope: Span }[];
  readonly imports: Map<string, string>;
  /** The templates of `String.raw`. */
  readonly raw: Set<Node>;
  readonly candidates: { readonly node: Argument; readonly dialect?: Dialect }[];
}

/** @param sources the text of each file, by its path */
export function embeddedScripts(sources: ReadonlyMap<string, string>): EmbeddedScript[] {
  const modules = new Map([...sources].map(([file, text]) => [file, parse(file, text)]));
  const included = new Set<Node>();
  const found = [...modules].flatMap(([file, { candidates }]) =>
    candidates.map(({ node, dialect }) => {
      const used: Node[] = [];
      const text = evaluate(node, file, modules, used);
      for (const part of used) if (part !== node || dialect !== undefined) included.add(part);
      return { file, node, dialect, text };
    }),
  );
  // A fragment is checked within the scripts that include it, which define its variables.
  return found
    .filter(({ node, dialect, text }) => text !== UNKNOWN && (dialect !== undefined || !included.has(node)))
    .flatMap(({ file, node, dialect, text }) => {
      const source = sources.get(file)!;
      const lines = source.slice(0, node.start).split("\n");
      const named = SHEBANG.exec(text)?.[1];
      if (lines.at(-2)?.includes("Not for ShellCheck") || (named !== undefined && !SHELL.test(named))) return [];
      const isBash = dialect === undefined ? !USES_SH.test(source) || USES_BASH.test(source) : dialect === "bash";
      // Debian's sh is dash.
      const shebang = named === undefined ? `#!/bin/${isBash ? "bash" : "dash"}\n` : "";
      const isWhole = (named ?? dialect) !== undefined && !text.includes(UNKNOWN);
      return [{ file, line: lines.length, text: shebang + text, isWhole }];
    });
}

function isScript(text: string, file: string): boolean {
  // Tests also have PowerShell, whose variables look the same.
  const hasVariable = file.startsWith("src/") && /"\$[1-9a-z@]/.test(text);
  return SHEBANG.test(text) || hasVariable || (text.trim().includes("\n") && SYNTAX.test(text));
}

function parse(file: string, text: string): Module {
  const module: Module = { definitions: [], imports: new Map(), raw: new Set(), candidates: [] };
  const { program } = parseSync(file, text);
  const scopes: Span[] = [program];
  const literal = (node: Argument | null | undefined): string =>
    node?.type === "Literal" && typeof node.value === "string" ? node.value : "";
  const afterShell = (args: readonly (Argument | null)[]): void => {
    for (const [at, word] of args.entries()) {
      const dialect = SHELL.exec(literal(word))?.[1] as Dialect | undefined;
      if (dialect === undefined) continue;
      const end = args.findIndex((one, place) => place > at && !/^-[a-z]+$/.test(literal(one)));
      const node = args[end];
      if (node && /^-[a-z]*c$/.test(literal(args[end - 1]))) module.candidates.push({ node, dialect });
    }
  };
  const define = (name: string, value: Expression | null | undefined): void => {
    if (value) module.definitions.push({ name, value, scope: scopes.at(-1)! });
  };
  new Visitor({
    BlockStatement: (node) => void scopes.push(node),
    "BlockStatement:exit": () => void scopes.pop(),
    ImportDeclaration({ source, specifiers }) {
      for (const { local } of specifiers) module.imports.set(local.name, join(dirname(file), source.value));
    },
    VariableDeclaration({ kind, declarations }) {
      for (const { id, init } of declarations) if (kind === "const" && id.type === "Identifier") define(id.name, init);
    },
    FunctionDeclaration({ id, body }) {
      const last = body?.body.at(-1);
      if (id && last?.type === "ReturnStatement" && last.argument?.type === "TemplateLiteral")
        define(id.name, last.argument);
    },
    ArrayExpression: ({ elements }) => afterShell(elements),
    CallExpression({ callee, arguments: args }) {
      // spawn("sh", ["-c", script])
      if (args[1]?.type === "ArrayExpression") afterShell([args[0]!, ...args[1].elements]);
      const runner = callee.type === "Identifier" && Object.hasOwn(RUNNERS, callee.name) && RUNNERS[callee.name];
      const node = runner && args[runner[0]];
      if (node) module.candidates.push({ node, dialect: runner[1] });
    },
    BinaryExpression(node) {
      if (/^["'`]#!/.test(text.slice(node.start, node.start + 3))) module.candidates.push({ node });
    },
    Literal(node) {
      if (isScript(literal(node), file)) module.candidates.push({ node });
    },
    TaggedTemplateExpression: ({ quasi }) => void module.raw.add(quasi),
    TemplateLiteral(node) {
      const own = node.quasis.map(({ value }) => value.cooked ?? value.raw).join(UNKNOWN);
      if (isScript(own, file)) module.candidates.push({ node });
    },
  }).visit(program);
  return module;
}

/** The text of an expression, as far as the sources fix it. @param used gets the strings that it is made of */
function evaluate(node: Argument, file: string, modules: ReadonlyMap<string, Module>, used: Node[]): string {
  const inner = (part: Argument): string => evaluate(part, file, modules, used);
  switch (node.type) {
    case "Literal":
      used.push(node);
      return typeof node.value === "string" || typeof node.value === "number" ? String(node.value) : UNKNOWN;
    case "TemplateLiteral":
      used.push(node);
      return node.quasis
        .map(({ value }) => (modules.get(file)!.raw.has(node) ? value.raw : value.cooked!))
        .reduce((text, piece, at) => text + inner(node.expressions[at - 1]!) + piece);
    case "TaggedTemplateExpression":
      return inner(node.quasi);
    case "BinaryExpression":
      return node.operator === "+" ? inner(node.left) + inner(node.right) : UNKNOWN;
    case "ConditionalExpression":
      return inner(node.consequent) || inner(node.alternate);
    case "ArrowFunctionExpression":
      return node.body.type === "BlockStatement" ? UNKNOWN : inner(node.body);
    case "CallExpression": {
      const { callee } = node;
      if (callee.type === "Identifier") return /script$/i.test(callee.name) ? inner(callee) : UNKNOWN;
      // [line, line].join("\n")
      if (callee.type !== "MemberExpression" || callee.object.type !== "ArrayExpression") return UNKNOWN;
      const isJoin = callee.property.type === "Identifier" && callee.property.name === "join";
      const [separator] = node.arguments;
      return isJoin && separator ? callee.object.elements.map((one) => inner(one!)).join(inner(separator)) : UNKNOWN;
    }
    case "Identifier": {
      const { definitions, imports } = modules.get(file)!;
      const own = definitions.findLast(
        ({ name, scope }) => name === node.name && scope.start <= node.start && node.end <= scope.end,
      );
      const other = imports.get(node.name) ?? "";
      const value = own?.value ?? modules.get(other)?.definitions.find(({ name }) => name === node.name)?.value;
      if (value === undefined || (own !== undefined && value.start <= node.start && node.end <= value.end))
        return UNKNOWN;
      return evaluate(value, own === undefined ? other : file, modules, used);
    }
    default:
      return UNKNOWN;
  }
}
