import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type { FrozenCore } from "../../consensus/node/frozen-core.ts";
import { LOWEST_LEVEL, PROTOCOL_VERSION } from "../../model/version.ts";
import { packageUrl, PREVIOUS_CORE } from "../../platform/programs.ts";

let loaded: FrozenCore | null = null;

/** The previous release's core, if this build carries it for that level. Other clusters never pay for loading it. */
export function carriedCore(level: number): FrozenCore | null {
  if (level !== LOWEST_LEVEL || level === PROTOCOL_VERSION) return null;
  loaded ??= (createRequire(import.meta.url)(fileURLToPath(packageUrl(PREVIOUS_CORE))) as { frozenCore: FrozenCore })
    .frozenCore;
  return loaded;
}
