import type { ResourceContext, SpawnOptions } from "../monitor/resource-type.ts";

/** Work of a start or a stop that has no time limit, such as a copy of data that may be large. */

const PROGRESS_MS = 1_000;

export function withProgress<Result>(context: ResourceContext, work: Promise<Result>): Promise<Result> {
  const timer = setInterval(() => context.progress(), PROGRESS_MS);
  return work.finally(() => clearInterval(timer));
}

/** Runs a program in the role's process tree. @throws Error, as a clause, if it fails */
export async function runHelper(
  context: ResourceContext,
  [program, ...args]: readonly [string, ...string[]],
  options: SpawnOptions = {},
): Promise<void> {
  const child = context.spawn(program, args, { ...options, main: false, capture: true });
  const { code } = await withProgress(context, child.exited);
  if (code !== 0) throw new Error(`${program} has failed: ${await child.lastLine()}`);
}
