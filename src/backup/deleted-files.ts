import { run, script } from "./programs.ts";

/** restic 0.14 gives no reason for some files that it could not read (findings/restic-error-without-reason.sh). */

/** Keeps the command line short. */
export const UNEXPLAINED_MAX = 400;

/** A file system that knows no times of birth reports 0. Any other error than ENOENT is no deletion. */
const FIND_KEPT = `since=$1; shift
for file; do
  if birth=$(stat --format=%.3W -- "$file" 2>&1); then [ "\${birth/./}" -le "$since" ] || continue
  elif [[ $birth == *': No such file or directory' ]]; then continue; fi
  echo "$file"; break
done`;

/**
 * The first of the files that was neither deleted nor created again since a backup began; null = there is none.
 *
 * @param files absolute, or relative to `directory`
 */
export async function firstNotDeleted(
  files: readonly string[],
  directory: string,
  sinceWallMs: number,
  signal: AbortSignal,
): Promise<string | null> {
  // A name that is not UTF-8 has lost bytes in restic's JSON, and would seem to be gone.
  const garbled = files.find((file) => file.includes("\uFFFD"));
  if (garbled !== undefined || files.length === 0) return garbled ?? null;
  const output = await run({ command: script(FIND_KEPT, String(sinceWallMs), ...files), directory }, signal);
  return output === "" ? null : output.slice(0, -1);
}
