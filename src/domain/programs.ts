import { execFile } from "node:child_process";
import { MusterError } from "../model/errors.ts";
import { findExecutable, SYSTEM_PATH } from "../platform/executables.ts";

/** The programs that talk to a domain, and their Debian packages. */
const PACKAGES = {
  dig: "bind9-dnsutils",
  kinit: "krb5-user",
  ldbsearch: "ldb-tools",
  ldbmodify: "ldb-tools",
  net: "samba-common-bin",
  nsupdate: "bind9-dnsutils",
} as const;

export type Program = keyof typeof PACKAGES;

export interface ProgramResult {
  readonly isOk: boolean;
  readonly output: string;
  /** Its last words, in one line. */
  readonly problem: string;
}

const LIMIT_MS = 40_000;
const PROBLEM_MAX = 300;

/** Before anything is changed. @throws MusterError MUSTER_PROGRAM_MISSING, with all packages that are missing */
export function requirePrograms(): void {
  const missing = Object.entries(PACKAGES).filter(([program]) => findExecutable(program, "/", SYSTEM_PATH) === null);
  if (missing.length === 0) return;
  const packages = new Set(missing.map(([, name]) => name));
  throw new MusterError("MUSTER_PROGRAM_MISSING", { program: missing[0]![0], package: [...packages].join(" ") });
}

/** @param input the only way to give a program a secret */
export function runProgram(
  program: Program,
  words: readonly string[],
  environment: Readonly<Record<string, string>>,
  input: string,
): Promise<ProgramResult> {
  const env = { ...environment, PATH: SYSTEM_PATH, LC_ALL: "C.UTF-8" };
  return new Promise((resolve) => {
    const options = { cwd: "/", env, timeout: LIMIT_MS, killSignal: "SIGKILL" } as const;
    const child = execFile(program, words, options, (error, output, errors) => {
      const said = (errors.trim() || output.trim()).replaceAll(/\s+/g, " ").slice(-PROBLEM_MAX);
      const problem = error?.killed === true ? `${program} did not exit within ${LIMIT_MS / 1_000} s` : said;
      resolve({ isOk: error === null, output, problem });
    });
    // A program that fails early does not read its input.
    child.stdin!.on("error", () => undefined).end(input);
  });
}
