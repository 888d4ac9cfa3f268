import { dirname } from "node:path";
import { isInstalled } from "../../platform/run.ts";
import { ENTER_SAFELY } from "../../platform/safe-path.ts";
import { OWN_FILES } from "./files.ts";
import type { PartReader } from "./part-reader.ts";
import { isCovered } from "./path-lists.ts";
import { run, script } from "./programs.ts";

/**
 * Restores only the changes of a directory tree (docs/proofs/backups.md, "Differences"). They are staged as a tree with
 * what is new, beside a list of the paths that are removed or replaced. The list is written last, and shows that the
 * difference is complete. Errors are clauses.
 */

/** The suffixes that the tree and the list add to the id under which a backup is staged. */
export const CHANGED_TREE = ".changes";
export const CHANGED_PATHS = ".paths";

export interface FileDifference {
  /** The mounted directory. */
  readonly directory: string;
  /** The empty directory for a full restore, below the pinned one. */
  readonly staged: string;
  /** The relative paths that stay in place. */
  readonly kept: readonly string[];
}

/** Prints the first of the directories that is missing, or behind a link. */
const FIND_MISSING = `${ENTER_SAFELY}
cd -P "$1"; top=$PWD; shift
for path; do cd -P "$top"; enter "$path" 2> /dev/null || { echo "/$path"; exit; }; done`;

/** The commit removes present files, so their replacements must be on the disk before. */
const SEAL = `list=$1 spare=$2; shift 2
for path; do printf '%s\\0' "$path"; done > "$spare/list"
sync --file-system "$spare"; mv --no-target-directory "$spare/list" "$list"; sync --file-system "$list"`;

/** @returns false = a difference cannot be used, and nothing is staged */
export async function stageFileDifference(
  { directory, staged, kept }: FileDifference,
  part: number,
  reader: PartReader,
): Promise<boolean> {
  const { signal } = reader;
  const tree = staged + CHANGED_TREE;
  const changes = isInstalled("rsync") ? await reader.changesOfTree(part, tree) : null;
  if (changes === null) return false;
  const relative = (path: string): string => path.slice(reader.parts[part]!.name.length + 2);
  const replaced = new Set(changes.whole.map(relative));
  // A file cannot take the place of the directory above a path that stays, and only a full restore can be reverted.
  if (kept.some((path) => isCovered(dirname(path), replaced))) return false;
  const cleared = [...changes.removed.map(relative), ...replaced];
  const staying = new Set(kept);
  const parents = new Set([...cleared.map((path) => dirname(path)), ...changes.alone.map(relative)]);
  const entered = [...parents].filter((path) => path !== "." && !isCovered(path, staying));
  if ((await run({ command: script(FIND_MISSING, directory, ...entered) }, signal)) !== "") return false;
  await run({ command: ["mkdir", tree] }, signal);
  await reader.restoreChanges(part, tree, changes, directory);
  await run({ command: script(SEAL, staged + CHANGED_PATHS, staged, ...cleared) }, signal);
  return true;
}

/**
 * It only reads what is staged, so it can be repeated after an interruption at any point. rsync makes hard links to the
 * staged files, and gives directories exactly their attributes: `cp` and `tar` would remove no extended attribute.
 */
const APPLY = `${ENTER_SAFELY}
shopt -s dotglob nullglob
[[ -O $2 && -O $3 && ! -L $2 && ! -L $3 ]] || { echo "the staged changes of $1 are gone" >&2; exit 1; }
tree=$2 list=$3 spare=$4 count=$5; cd -P "$1"; top=$PWD; shift 5; kept=("\${@:1:count}"); shift "$count"
# Removes a relative path, except those in $kept.
remove() {
  local path entry is_above=false name=./\${1##*/}
  for path in "\${kept[@]}"; do
    [[ $1/ != "$path"/* ]] || return 0
    [[ $path != "$1"/* ]] || is_above=true
  done
  cd -P "$top"
  [[ $1 != */* ]] || enter "\${1%/*}" 2> /dev/null || return 0
  if $is_above && [[ -d $name && ! -L $name ]]; then
    for entry in "$name"/*; do remove "$1/\${entry##*/}"; done
  elif [[ -e $name || -L $name ]]; then rm -rf --one-file-system "$name"
  fi
}
while IFS= read -rd '' next; do remove "$next"; done < "$list"
cd -P "$top"
for new in "$tree"/*/; do
  rsync --archive --hard-links --acls --xattrs --filter='-x system.posix_acl_*' --numeric-ids --modify-window=-1 \\
    --temp-dir="$spare" --link-dest="$new" "$@" "$new" .
done
sync --file-system .`;

/** rsync takes a backslash literally in a pattern without wildcards. */
function exclusionOf(path: string): string {
  return `--exclude=/${/[*?[]/.test(path) ? path.replaceAll(/[\\*?[]/g, "\\$&") : path}`;
}

export async function applyFileDifference({ directory, staged, kept }: FileDifference, signal: AbortSignal) {
  const staying = [...OWN_FILES, ...kept];
  const places = [directory, staged + CHANGED_TREE, staged + CHANGED_PATHS, staged];
  const command = script(APPLY, ...places, String(staying.length), ...staying, ...staying.map(exclusionOf));
  await run({ command }, signal);
}
