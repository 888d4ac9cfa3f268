import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { collect } from "../commands.ts";
import { LabError } from "../errors.ts";
import { SYSTEM_PATH } from "../requirements.ts";

/**
 * The cache of kernels, tools and images. Each part is a directory that is built under a lock, appears by one rename,
 * and never changes afterwards.
 */

const DEFAULT_CACHE = "/var/cache/muster-lab";
const STEP_LIMIT_MS = 20 * 60_000;

/** Called with a line for each step that takes long. */
export type Progress = (text: string) => void;

interface Part {
  readonly name: string;
  readonly what: string;
  /** Runs in an empty directory, and fills $OUT. */
  readonly script: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** /var/cache/muster-lab, or the directory in MUSTER_LAB_CACHE. */
export function cacheDirectory(): string {
  return resolve(process.env["MUSTER_LAB_CACHE"] ?? DEFAULT_CACHE);
}

/** For the name of a part, so that other contents get another directory. */
export function digestOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 12);
}

/**
 * Builds a part unless it is cached. Several processes may call it at once, and it may be interrupted.
 *
 * @returns the directory of the part
 * @throws LabError when the script fails; MusterError MUSTER_TIMEOUT after 20 minutes
 */
export async function part({ name, what, script, variables }: Part, progress?: Progress): Promise<string> {
  const cache = cacheDirectory();
  const directory = join(cache, name);
  if (existsSync(directory)) return directory;
  progress?.(`${what}…`);
  mkdirSync(cache, { recursive: true });
  const whole = `
    set -euo pipefail
    umask 022
    [ ! -d "$PART" ] || exit 0
    rm -rf --one-file-system "$PART.new"
    trap 'rm -rf --one-file-system "$PART.new"' EXIT
    OUT="$PART.new/out"
    mkdir -p "$OUT"
    cd "$PART.new"
    ${script}
    sync -f "$OUT"
    mv "$OUT" "$PART"`;
  const child = spawn("flock", [`${directory}.lock`, "bash", "-c", whole], {
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
    env: { ...process.env, PATH: SYSTEM_PATH, ...variables, PART: directory },
  });
  const { code, stderr } = await collect(child, { timeoutMs: STEP_LIMIT_MS });
  if (code === 0) return directory;
  const problem = stderr.trim().split("\n").slice(-8).join("\n");
  throw new LabError(
    "MUSTER_INTERNAL",
    `${what} failed: ${problem}`,
    "Hosts with their own kernel need Debian on amd64 and access to its packages. Run this, then try again: " +
      "apt-get update && apt-get install gcc libc6-dev make bc xz-utils",
    { problem },
  );
}
