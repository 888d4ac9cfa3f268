import { ProgramFailure } from "./programs.ts";
import type { Repository } from "./repository.ts";

/** Reads the output of `restic check`, and finds the files that its findings affect. Errors are clauses. */

/** Ids of files and pieces of the repository. restic 0.14 shortens some. */
export interface Findings {
  /** Data files that the index names, and that do not exist. */
  readonly missingPacks: Set<string>;
  /** Data files with wrong contents. */
  readonly badPacks: Set<string>;
  readonly badSnapshots: Set<string>;
  /** Pieces of files that the index lacks. */
  readonly missingBlobs: Set<string>;
  readonly badTrees: Set<string>;
  readonly badIndexes: Set<string>;
}

const PATTERNS: readonly (readonly [keyof Findings, RegExp])[] = [
  ["missingPacks", /^pack ([\da-f]{8,}): does not exist/],
  ["badPacks", /^pack ([\da-f]{8,})(?:: unexpected file size| contains \d+ errors| failed .*input\/output error)/],
  ["badPacks", /^Pack ID does not match, want ([\da-f]{8,})/i],
  ["badPacks", /^restic repair packs ([\da-f ]+)$/],
  ["badSnapshots", /^error: .*?snapshot[ /]([\da-f]{8,}).*(?:invalid data|verification failed|too short)/],
  ["missingBlobs", /^ +tree .* blob ([\da-f]{64}) not found in index$/],
  ["badTrees", /^error for tree ([\da-f]{8,})/],
  ["badIndexes", /^error: .*?index[ /]([\da-f]{8,}).*(?:invalid data|verification failed|too short)/],
];
/** About 2 TiB of large files. */
const BLOBS_MAX = 2_000_000;
/** Keeps the command line short. */
const BLOBS_AT_ONCE = 12_000;
const NO_BLOB = "0".repeat(64);

/**
 * With its usual lock, no backup could be made meanwhile.
 *
 * @returns null if the repository is sound
 * @throws Error if the check has failed for another reason than damage; RepositoryLocked
 */
export async function check(repository: Repository, readsData: boolean): Promise<Findings | null> {
  const findings = Object.fromEntries(PATTERNS.map(([name]) => [name, new Set()])) as unknown as Findings;
  const onLine = (line: string): boolean => {
    for (const [name, pattern] of PATTERNS)
      for (const id of pattern.exec(line)?.[1]!.split(" ") ?? [])
        if (findings[name].size <= BLOBS_MAX) findings[name].add(id);
    return false;
  };
  const options = [`--limit-download=${1_024 * repository.target.bandwidth}`, ...(readsData ? ["--read-data"] : [])];
  try {
    await repository.restic(["check", "--no-lock", "--quiet", ...options], { onLine });
    return null;
  } catch (error) {
    if (!(error instanceof ProgramFailure) || PATTERNS.every(([name]) => findings[name].size === 0)) throw error;
    await repository.requireSteady();
    for (const id of findings.missingPacks) findings.badPacks.delete(id);
    return findings;
  }
}

/** `restic find --pack` cannot do this: it reads the damaged file. */
async function lostBlobsOf(repository: Repository, findings: Findings): Promise<string[]> {
  const wanted = new Set([...findings.missingPacks, ...findings.badPacks]);
  const blobs = new Set(findings.missingBlobs);
  for (const index of wanted.size === 0 ? [] : await repository.idsOf("index")) {
    const { packs } = JSON.parse(await repository.restic(["cat", "index", "--no-lock", index])) as {
      packs: { id: string; blobs: { id: string }[] }[] | null;
    };
    for (const pack of packs ?? [])
      if ([pack.id, pack.id.slice(0, 8)].filter((id) => wanted.delete(id)).length > 0)
        for (const { id } of pack.blobs) blobs.add(id);
    if (wanted.size === 0 || blobs.size > BLOBS_MAX) break;
  }
  if (blobs.size > BLOBS_MAX) throw new Error("the repository is damaged too much for a repair. Add another target");
  return [...blobs];
}

/**
 * Reports each file that has a piece in damaged or missing data, perhaps several times.
 *
 * @param onFile its path is null for a directory that cannot be read
 * @param only a snapshot; default: all
 */
export async function findAffected(
  repository: Repository,
  findings: Findings,
  onFile: (snapshot: string, path: string | null) => void,
  only?: string,
): Promise<void> {
  const onLine = (line: string): boolean => {
    const [, path, snapshot] = /^"blob",.*?"path":("(?:[^"\\]|\\.)*").*"snapshot":"(\w+)"/s.exec(line) ?? [];
    if (path !== undefined) onFile(snapshot!, JSON.parse(path));
    const unreadable = /^ \.\.\. which belongs to snapshot (\w+)/.exec(line)?.[1];
    if (unreadable !== undefined) onFile(unreadable, null);
    return (path ?? unreadable) !== undefined;
  };
  // restic prints all matches as one line.
  const to = { command: ["awk", "-v", 'RS="object_type":', "1"], onLine } as const;
  const blobs = [NO_BLOB, ...(await lostBlobsOf(repository, findings))];
  const args = ["find", "--json", "--no-lock", "--blob", ...(only === undefined ? [] : [`--snapshot=${only}`])];
  // The node's cache may have directories that the target has lost.
  await repository.withScratch(async (cache) => {
    for (let at = 0; at < blobs.length; at += BLOBS_AT_ONCE)
      await repository.restic([...args, `--cache-dir=${cache}`, ...blobs.slice(at, at + BLOBS_AT_ONCE)], {
        to,
        onLine,
      });
  });
}
