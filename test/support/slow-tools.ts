import childProcess from "node:child_process";
import type { SpawnOptions } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import type { TestContext } from "node:test";
import { killGroup } from "../../src/platform/run.ts";

/** Stand-ins for tools that are slow or hang, and timers that run fast enough for their real limits. */

/** What the limit under test lasts. The slow scripts take more than twice as long. */
const LIMIT_MS = 280;

/** A script that repeats a step for longer than the limit. */
export const slowly = (step: string): string => `for i in $(seq 30); do ${step}; sleep 0.02; done`;
export const MOVES_DATA = slowly("head -c 8192 /dev/zero > /dev/null");
export const WAITS = "sleep 1.3";
export const HANGS = "exec sleep 600";

/** Speeds timers up, so that `limitMs` pass in a fraction of a second. */
export function hurry(context: TestContext, limitMs: number): void {
  const factor = limitMs / LIMIT_MS;
  for (const name of ["setTimeout", "setInterval"] as const) {
    const real = globalThis[name];
    context.mock.method(globalThis, name, (action: () => void, ms = 0, ...rest: []) =>
      real(action, ms / factor, ...rest),
    );
  }
}

/** Replaces a function of `node:fs` during the test. If `answer` returns undefined, the real one is called. */
export function interceptFiles(
  context: TestContext,
  name: "readFileSync" | "readdirSync" | "statSync" | "accessSync",
  answer: (path: string) => unknown,
): void {
  const real = fs[name] as (...args: unknown[]) => unknown;
  context.mock.method(fs, name, (...args: unknown[]) => answer(String(args[0])) ?? real(...args));
  shareMocks(context);
}

function shareMocks(context: TestContext): void {
  syncBuiltinESMExports();
  context.after(() => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

/** Installs shell scripts in place of programs, and kills what is left of them after the test. @returns their folder */
export function fakeTools(context: TestContext, scripts: Readonly<Record<string, string>>): string {
  const directory = fs.mkdtempSync(`${tmpdir()}/muster-tools-`);
  for (const [name, text] of Object.entries(scripts))
    fs.writeFileSync(`${directory}/${name}`, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const { spawn } = childProcess;
  const groups: number[] = [];
  context.mock.method(childProcess, "spawn", (program: string, args: string[], options: SpawnOptions) => {
    const env = { ...options.env, PATH: `${directory}:${(options.env ?? process.env)["PATH"]}` };
    const child = spawn(program, args, { ...options, env, detached: true });
    if (child.pid !== undefined) groups.push(child.pid);
    return child;
  });
  const script = fs.statSync("/bin/sh");
  for (const name of ["statSync", "accessSync"] as const)
    interceptFiles(context, name, (path) =>
      Object.hasOwn(scripts, path.replace("/usr/bin/", "")) ? script : undefined,
    );
  context.after(() => {
    groups.forEach(killGroup);
    fs.rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  });
  return directory;
}
