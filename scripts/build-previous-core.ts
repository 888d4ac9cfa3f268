import { renameSync } from "node:fs";
import { dirname } from "node:path";
import { LOWEST_LEVEL, releaseOfLevel } from "../src/model/version.ts";
import { bundleReleasedCore, isInHistory } from "./releases.ts";

/**
 * `node scripts/build-previous-core.ts FILE`: the previous release's core, for sources that run directly
 * (src/service/directory/carried-core.ts). It writes nothing if the history lacks that release.
 */

const root = dirname(import.meta.dirname);
const file = process.argv[2]!;
const release = releaseOfLevel(LOWEST_LEVEL)!;
if (isInHistory(root, release)) {
  // Several nodes of one clone may build at the same time.
  const partial = `${file}.${crypto.randomUUID()}`;
  await bundleReleasedCore(root, release, partial);
  renameSync(partial, file);
}
