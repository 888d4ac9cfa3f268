import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { isSource, packageUrl } from "./programs.ts";

/** Holds `build` of src/model/version.ts; from the root of the package. */
export const BUILD_FILE = "dist/build.txt";
/** The Debian package runs from a directory in this one, and `current` links to the newest (packaging/debian). */
const RELEASES = "muster-releases";

/**
 * The build that a restart would run, if that is not the running one.
 *
 * @param running `build` of src/model/version.ts
 * @param root the directory that this program runs from; null = it runs from its sources
 * @returns null if they are the same, or if no build is installed
 */
export function otherInstalledBuild(
  running: string,
  root: string | null = isSource ? null : fileURLToPath(packageUrl("")),
): string | null {
  if (root === null) return null;
  const installed = basename(dirname(root)) === RELEASES ? join(dirname(root), "current") : root;
  try {
    const build = readFileSync(join(installed, BUILD_FILE), "utf8").trim();
    return build === running ? null : build;
  } catch {
    return null;
  }
}
