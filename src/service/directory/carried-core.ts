import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { FrozenCore } from "../../consensus/node/frozen-core.ts";
import { unsupportedLevel } from "../../consensus/node/leveled-state-machine.ts";
import { MusterError } from "../../model/errors.ts";
import { LOWEST_LEVEL, PROTOCOL_VERSION, releaseOfLevel } from "../../model/version.ts";
import { isSource, packageUrl, PREVIOUS_CORE } from "../../platform/programs.ts";

let loaded: FrozenCore | null | undefined;

/** The previous release's core, if this program has it for that level. Other clusters never pay for loading it. */
export function carriedCore(level: number): FrozenCore | null {
  if (level !== LOWEST_LEVEL || level === PROTOCOL_VERSION) return null;
  if (loaded === undefined) {
    const path = isSource ? builtFromHistory() : pathOf(PREVIOUS_CORE);
    loaded = path === null ? null : (createRequire(import.meta.url)(path) as { frozenCore: FrozenCore }).frozenCore;
  }
  return loaded;
}

/** @throws MusterError MUSTER_LEVEL_UNSUPPORTED if this program cannot run a cluster of that level */
export function requireCore(level: number): void {
  if (level !== PROTOCOL_VERSION && carriedCore(level) === null) throw unsupportedLevel(level);
}

/** A clone builds the core once, when a cluster first needs it. @returns its file; null = the history lacks it */
function builtFromHistory(): string | null {
  const { commit, version } = releaseOfLevel(LOWEST_LEVEL)!;
  const path = pathOf(`node_modules/.cache/muster-cores/${commit}.cjs`);
  if (existsSync(path)) return path;
  const args = [pathOf("scripts/build-previous-core.ts"), path];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  if (status !== 0)
    throw new MusterError("MUSTER_INTERNAL", {
      problem: `the core of release ${version} could not be built: ${stderr.trim()}`,
      next: "In the directory of Muster, as its owner, run: npm ci",
    });
  return existsSync(path) ? path : null;
}

function pathOf(file: string): string {
  return fileURLToPath(packageUrl(file));
}
