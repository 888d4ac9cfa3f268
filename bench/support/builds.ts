import { execFileSync } from "node:child_process";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { printNote } from "./options.ts";

/** A compiled Muster that a benchmark can start: the one of this clone, or that of an earlier commit (`--against`). */
export interface Build {
  /** What tables call it: "muster", or "muster@492619d3". */
  readonly name: string;
  /** The directory with its `bin/` and `dist/`. */
  readonly root: string;
}

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** Inside the clone, because the hosts of a lab see that. */
const KEPT = join(ROOT, ".earlier-builds");
const BUILD_LIMIT_MS = 600_000;

export const THIS_BUILD: Build = { name: "muster", root: ROOT };

/**
 * The build of a commit, with the packages that the commit names. It is made once, and kept.
 *
 * @throws Error when git does not know the commit, or it cannot be built
 */
export function earlierBuild(commit: string): Build {
  const hash = hashOf(commit);
  const root = join(KEPT, hash);
  const finished = join(root, ".built");
  if (!existsSync(finished)) {
    printNote(`building ${hash}`);
    rmSync(root, { recursive: true, force: true });
    // A clone, because the build takes the core of its previous release from the history.
    run(ROOT, "git", "clone", "--quiet", "--shared", "--no-checkout", ".", root);
    run(root, "git", "checkout", "--quiet", "--detach", hash);
    run(root, "npm", "ci");
    run(root, "npm", "run", "build");
    writeFileSync(finished, "");
  }
  return { name: `muster@${hash}`, root };
}

/** The words that run the command of a build, as its package does. */
export function commandOf({ root }: Build): readonly string[] {
  return [process.execPath, "--disable-warning=ExperimentalWarning", join(root, "dist", "src", "cli", "main.js")];
}

function hashOf(commit: string): string {
  try {
    return run(ROOT, "git", "rev-parse", "--short=8", "--verify", "--end-of-options", `${commit}^{commit}`).trim();
  } catch (error) {
    throw new Error(`--against: this clone has no commit '${commit}'`, { cause: error });
  }
}

function run(cwd: string, program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { cwd, encoding: "utf8", stdio: "pipe", timeout: BUILD_LIMIT_MS });
}
