import { relative, resolve } from "node:path";
import { run, script } from "./programs.ts";

/**
 * Which errors of `restic backup` mean that a file is not in the snapshot. restic 0.14 gives no reason for some
 * (findings/restic-error-without-reason.sh).
 */

/** Further errors are only counted. */
const REMEMBERED_CHARACTERS_MAX = 32 * 1024 ** 2;
/** Keeps the command line short. */
const CHECKED_AT_ONCE = 200;
const ENOENT = 2;
/** The previous snapshot is damaged, so restic reads the file or directory again. */
const OF_PARENT = /storing the file again$|the repository could be damaged/;

/** A file system that knows no times of birth reports 0. Any other error than ENOENT is no deletion. */
const FIND_DELETED = `since=$1; shift
for file; do
  if birth=$(stat --format=%.3W -- "$file" 2>&1); then [ "\${birth/./}" -gt "$since" ] && echo yes || echo no
  else [[ $birth == *': No such file or directory' ]] && echo yes || echo no; fi
done`;

/** A name that is not UTF-8 has lost bytes in restic's JSON, and could be taken for another. */
const isGarbled = (path: string): boolean => path.includes("\uFFFD");

/**
 * The files that were neither deleted nor created again since a backup began.
 *
 * @param files relative to `directory`
 */
export async function notDeleted(
  files: readonly string[],
  directory: string,
  sinceWallMs: number,
  signal: () => AbortSignal,
): Promise<string[]> {
  const kept: string[] = [];
  for (let at = 0; at < files.length; at += CHECKED_AT_ONCE) {
    const some = files.slice(at, at + CHECKED_AT_ONCE);
    const command = script(FIND_DELETED, String(sinceWallMs), ...some);
    const answers = (await run({ command, directory }, signal())).split("\n");
    kept.push(...some.filter((file, position) => isGarbled(file) || answers[position] !== "yes"));
  }
  return kept;
}

/** As `restic backup --json` prints it. */
interface ErrorItem {
  readonly item?: string;
  readonly during?: string;
  readonly error?: { readonly Err?: unknown; readonly message?: string } | null;
}

/** Collects the errors of one call. Paths are relative to restic's working directory. */
export class UnreadFiles {
  readonly #directory: string;
  readonly #mayChange: boolean;
  readonly #startWallMs = Date.now();
  readonly #certain = new Set<string>();
  readonly #doubtful = new Set<string>();
  #characters = 0;
  #unnamedCount = 0;
  hasErrors = false;

  /** @param mayChange files that are deleted meanwhile are not missed */
  constructor(directory: string, mayChange: boolean) {
    this.#directory = directory;
    this.#mayChange = mayChange;
  }

  add({ item = "", during, error }: ErrorItem): void {
    this.hasErrors = true;
    const reason = error?.message ?? "";
    const isGone = error?.Err === ENOENT || reason.endsWith("no such file or directory");
    const isDoubtful = Object.keys(error ?? {}).length === 0 || OF_PARENT.test(reason);
    // The scan only estimates the size. "/" is the top of the previous snapshot.
    if (during === "scan" || (this.#mayChange && isGone) || (isDoubtful && item === "/")) return;
    const path = relative(this.#directory, resolve(this.#directory, item));
    if ((this.#characters += path.length) > REMEMBERED_CHARACTERS_MAX) this.#unnamedCount++;
    else (isDoubtful && (reason !== "" || !isGarbled(path)) ? this.#doubtful : this.#certain).add(path);
  }

  /** @param list reports each path of the new snapshot @param signal limits one request to the file system */
  async settle(list: (onPath: (path: string) => void) => Promise<void>, signal: () => AbortSignal) {
    if (this.#doubtful.size > 0) await list((path) => void this.#doubtful.delete(path.slice(1)));
    const absent = [...this.#doubtful];
    const lost = this.#mayChange ? await notDeleted(absent, this.#directory, this.#startWallMs, signal) : absent;
    const unread = [...new Set([...this.#certain, ...lost])].sort();
    return { unread, unreadCount: unread.length + this.#unnamedCount };
  }
}
