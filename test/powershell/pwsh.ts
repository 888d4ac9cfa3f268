import assert from "node:assert/strict";
import { join } from "node:path";
import { condaPrograms, installFromConda } from "../support/conda.ts";
import type { Shell } from "../support/sh.ts";

/** Runs the scripts of this folder with a real PowerShell, which Debian does not package. */

const VERSION = "7.6.6";
const SCRIPT_LIMIT_MS = 400_000;
export const PWSH = join(condaPrograms("powershell", VERSION), "pwsh");
export const MODULES = join(import.meta.dirname, "../../packaging/powershell");
const SCRIPTS = join(import.meta.dirname, "scripts");

/** Installs it from conda-forge. @returns why the tests cannot run; false = they can */
export function installPowerShell(): string | false {
  return installFromConda("powershell", VERSION);
}

/** The command that runs PowerShell with the module in its path, and without contact to its makers. */
export function pwshCommand(environment: Readonly<Record<string, string>> = {}): string[] {
  const quiet = { POWERSHELL_TELEMETRY_OPTOUT: "1", POWERSHELL_UPDATECHECK: "Off", NO_COLOR: "1", TERM: "dumb" };
  const variables = Object.entries({ ...quiet, PSModulePath: MODULES, ...environment });
  return ["env", ...variables.map(([name, value]) => `${name}=${value}`), PWSH, "-NoProfile", "-NonInteractive"];
}

/**
 * Has run.ps1 call a script, because `pwsh -File` hides faults in how preferences reach the cmdlets.
 *
 * @returns its output @throws AssertionError if it fails
 */
export async function runScript(
  shell: Shell,
  [script, ...args]: readonly string[],
  environment?: Readonly<Record<string, string>>,
): Promise<string> {
  const command = [...pwshCommand(environment), "-File", join(SCRIPTS, "run.ps1"), script!, ...args];
  const { code, stdout, stderr } = await shell.run(command, { timeoutMs: SCRIPT_LIMIT_MS });
  assert.equal(code, 0, `${script}\n${stdout}${stderr}`);
  return stdout;
}
