import { existsSync } from "node:fs";
import { runProgram, TOOL_PATH } from "./run.ts";
import type { RunResult } from "./run.ts";

/** Programs that must not be killed half-way, because they have suspended a device or frozen a file system. */

/** sd_booted(3). */
const SYSTEMD_DIRECTORY = "/run/systemd/system";
/** Only a bound. Callers stop waiting earlier if they have to. */
const LIMIT_MS = 14 * 86_400_000;

/**
 * Runs a system tool that continues if this process dies, and also if systemd kills its whole control group.
 *
 * @throws NodeJS.ErrnoException if it cannot be started
 */
export function runOutlasting(program: string, args: readonly string[]): Promise<RunResult> {
  const scope = existsSync(SYSTEMD_DIRECTORY) ? ["systemd-run", "--scope", "--quiet", "--collect"] : [];
  // Its output goes to a pipe, whose reader may be gone.
  const [first, ...rest] = [...scope, "env", "--ignore-signal=PIPE", program, ...args];
  const environment = { PATH: TOOL_PATH, LC_ALL: "C" };
  return runProgram(first!, rest, LIMIT_MS, { directory: "/", environment, hasOwnGroup: true, excessOutput: "drop" });
}
