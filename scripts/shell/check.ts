import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { embeddedScripts } from "./embedded.ts";

/** Runs ShellCheck on shell files, and on the scripts in the strings of TypeScript files. */

interface Comment {
  readonly file: string;
  readonly line: number;
  readonly code: number;
  readonly level: "error" | "warning" | "info";
  readonly message: string;
}

const SHELL_FILE = /^#! ?\S*\/(?:env )?(?:ba)?sh\b/;
/** What runs on users' nodes, with their names and paths. */
const SHIPPED = /^(?:src\/(?!lab\/)|packaging\/|bin\/)/;
/** ShellCheck only hints at an unquoted variable, but that splits a user's text into words. */
const UNQUOTED = 2086;
/** `cd` without `|| exit`. Most strings get `-e` from their caller, which ShellCheck does not see. */
const UNCHECKED_CD = 2164;
/** These findings rest on a constant, or on seeing every use of a variable. */
const NEED_WHOLE_TEXT = new Set([2034, 2043, 2050, 2154, 2157, 2170, 2194, 2242]);

/** @param sources the text of each file, by its path @returns a line for each finding */
export function shellFindings(sources: ReadonlyMap<string, string>): { count: number; findings: string[] } {
  const files = [...sources].filter(([file, text]) => file.endsWith(".sh") || SHELL_FILE.test(text));
  const embedded = embeddedScripts(new Map([...sources].filter(([file]) => file.endsWith(".ts"))));
  const scripts = [...files.map(([file, text]) => ({ file, text, line: null, isWhole: true })), ...embedded];
  const findings = shellCheck(scripts.map(({ text }) => text)).flatMap(
    ({ file: index, line, code, level, message }) => {
      const script = scripts[Number(index)]!;
      if (!counts(script.file, code, level) || (code === UNCHECKED_CD && script.line !== null)) return [];
      if (NEED_WHOLE_TEXT.has(code) && !script.isWhole) return [];
      const source = script.text.split("\n")[line - 1]?.trim();
      return [`${script.file}:${script.line ?? line}: SC${code}: ${message}\n    ${source}`];
    },
  );
  return { count: scripts.length, findings: [...new Set(findings)] };
}

/** Scripts of tests and tools get only values that they have made. They must parse, and suit their shell (SC3xxx). */
function counts(file: string, code: number, level: Comment["level"]): boolean {
  return SHIPPED.test(file) ? level !== "info" || code === UNQUOTED : level === "error" || code >= 3000;
}

/** @returns the comments, whose `file` is the index of the text */
function shellCheck(texts: readonly string[]): readonly Comment[] {
  const cwd = mkdtempSync(join(tmpdir(), "muster-shell-"));
  try {
    for (const [index, text] of texts.entries()) writeFileSync(join(cwd, String(index)), text);
    // SC1090: it cannot follow a file that is named at run time.
    const args = ["--norc", "--format=json1", "--severity=info", "--exclude=SC1090", ...[...texts.keys()].map(String)];
    const { stdout, stderr, status, error } = spawnSync("shellcheck", args, {
      cwd,
      encoding: "utf8",
      maxBuffer: 2 ** 28,
    });
    if (error !== undefined) throw new Error(`${error.message}. Install ShellCheck: apt-get install shellcheck`);
    if (status !== 0 && status !== 1) throw new Error(`ShellCheck failed: ${stderr}`);
    return (JSON.parse(stdout) as { comments: Comment[] }).comments;
  } finally {
    rmSync(cwd, { recursive: true });
  }
}
