import assert from "node:assert/strict";
import { spawn } from "node:child_process";

/** Where a script runs: a host of the lab, or `localShell`. */
export interface Shell {
  readonly name: string;
  run(
    args: readonly string[],
    options: { readonly timeoutMs: number; readonly input?: string },
  ): Promise<{ readonly code: number | null; readonly stdout: string; readonly stderr: string }>;
}

export interface ShOptions {
  /** Default: one minute. */
  readonly limitMs?: number;
  readonly input?: string;
  /** Every command must succeed (`sh -e`), not only the last. */
  readonly stopsAtError?: boolean;
  /** Keeps the white space around the output. */
  readonly isVerbatim?: boolean;
}

/** Runs a shell script and returns its standard output. @throws AssertionError unless it exits with 0 */
export async function sh(
  shell: Shell,
  script: string,
  { limitMs = 60_000, input, stopsAtError = false, isVerbatim = false }: ShOptions = {},
): Promise<string> {
  const args = ["sh", stopsAtError ? "-ec" : "-c", script];
  const { code, stdout, stderr } = await shell.run(args, { timeoutMs: limitMs, input });
  assert.equal(code, 0, `${shell.name}$ ${script}\n${stdout}${stderr}`);
  return isVerbatim ? stdout : stdout.trim();
}

/** `sh` with other defaults, for a group of tests. */
export function shWith(defaults: ShOptions): typeof sh {
  return (shell, script, options) => sh(shell, script, { ...defaults, ...options });
}

/** The host on which the test runs. @param prefix a command such as `nsenter`, which gets the shell as its arguments */
export function localShell(env: NodeJS.ProcessEnv, prefix: readonly string[] = []): Shell {
  return {
    name: "localhost",
    run: (args, { timeoutMs, input }) =>
      new Promise((resolve, reject) => {
        const [program = "", ...rest] = [...prefix, ...args];
        const child = spawn(program, rest, { env, timeout: timeoutMs });
        let [stdout, stderr] = ["", ""];
        child.stdout.on("data", (text) => (stdout += text));
        child.stderr.on("data", (text) => (stderr += text));
        child.once("error", reject);
        child.once("close", (code) => resolve({ code, stdout, stderr }));
        if (input !== undefined) child.stdin.end(input);
      }),
  };
}
