import { IS_MEASURED } from "./lean-process.ts";
import { isSource } from "./programs.ts";

/**
 * V8 compiles a function when it is first called, and forgets it when it is not used. For a monitor, that is in the
 * middle of a failover, and nearly half of its work there. To have it ready takes 1 MB.
 */

const KEEP = "--no-flush-bytecode";

/** For Node, after the other options, in a process that is to compile ahead. */
export const COMPILE_AHEAD_OPTIONS: readonly string[] = IS_MEASURED && !isSource ? [KEEP] : [];

/**
 * In a process with these options, all that `load` loads is compiled now. In others it is only loaded.
 *
 * @param apart modules of Node of which so little is used that they are not worth the memory
 */
export async function compileAhead(load: () => Promise<unknown>, apart: readonly string[]): Promise<void> {
  if (!process.execArgv.includes(KEEP)) return void (await load());
  for (const name of apart) process.getBuiltinModule(name);
  const { setFlagsFromString } = process.getBuiltinModule("node:v8");
  setFlagsFromString("--no-lazy");
  try {
    await load();
  } finally {
    setFlagsFromString("--lazy");
  }
  // The first full collection is due by now, and would otherwise come with the first failover.
  globalThis.gc?.();
}
