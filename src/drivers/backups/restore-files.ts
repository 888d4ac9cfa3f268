import { randomBytes } from "node:crypto";
import { dirname } from "node:path";
import type { BackupOrder } from "../../model/backups/contents.ts";
import { RESTORE_MARK } from "../../model/backups/replacements.ts";
import type { Replacement, RestoreStep } from "../../model/backups/replacements.ts";
import { JobFailure } from "../../model/job-failure.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../model/operations.ts";
import { hangSignal } from "../../platform/clock.ts";
import { whileAdvancing } from "../../platform/run.ts";
import { Pins } from "../qemu/pins.ts";
import { withoutLinks } from "../storage/mounts.ts";
import { applyFileDifference, CHANGED_PATHS, CHANGED_TREE, stageFileDifference } from "./file-difference.ts";
import { anyFileIn, mountAt, mountsBelow, OWN_FILES } from "./files.ts";
import type { PartReader } from "./part-reader.ts";
import { run, script } from "./programs.ts";
import type { Restoring } from "./restoring.ts";

/**
 * Restores files. They are staged in a directory at the top of their disk, so that only renames follow. Users may be
 * able to write around it, so it is pinned. Errors are clauses.
 */

/** The names that `rm -v` prints show its progress on any file system. */
const CLEANUP_LIMIT = { stallMs: 3_600_000, counts: "writes" } as const;

const FUNCTIONS = `shopt -s dotglob nullglob; moving=()
# Copies the owner, mode, ACLs and extended attributes of a directory.
attributes() {
  local options=(--numeric-owner --acls --xattrs --xattrs-include='*')
  # With 1, tar reports that the directory has changed. CephFS updates its size and times a while after a write.
  { tar --create "\${options[@]}" --warning=no-file-changed --no-recursion --directory="$1" . || [ $? = 1 ]; } |
    tar --extract "\${options[@]}" --directory="$2"
}
# Moves the contents of a directory, except the paths in $kept. $3 is its own relative path.
move() {
  local entry name path
  for entry in "$1"/*; do
    name=\${entry##*/}
    case $3$name in ${OWN_FILES.join(" | ")}) continue ;; esac
    for path in "\${kept[@]}"; do
      [ "$path" != "$3$name" ] || continue 2
      [[ $path == "$3$name"/* && -d $entry && ! -L $entry ]] || continue
      [ ! -L "$2/$name" ]; mkdir -p "$2/$name"
      move "$entry" "$2/$name" "$3$name/"
      continue 2
    done
    mv --no-target-directory "\${moving[@]}" -- "$entry" "$2/$name"
  done
  attributes "$1" "$2"
}
set -o pipefail`;

const REQUIRE_OWN = `[ -O . ] || { echo "${RESTORE_MARK} belongs to another user. Remove it" >&2; exit 1; }`;

/**
 * restic adds the ACLs of a backup to those that a file inherits, so the directory must have none
 * (findings/restic-restore-inherits-acl.sh).
 */
const PREPARE = `${FUNCTIONS}
cd "$1"
${REQUIRE_OWN}
plain=$(mktemp -d); attributes "$plain" .; rmdir "$plain"
rm -rf --one-file-system "$2${CHANGED_PATHS}" "$2${CHANGED_TREE}" "$2"; mkdir "$2"`;

/** A staged backup has one directory at its top. The data that an undo brings back have none. */
const NAMES = `${FUNCTIONS}
cd "$1"; ${REQUIRE_OWN}
live=$2 former=$3 staged=$4 undone=$5; shift 5; kept=("$@")
tops=("$staged"/*); new=\${undone:-\${tops[0]:-}}`;

/** The exchange, which can be repeated after an interruption at any point. */
const EXCHANGE = `[ -d "$new" ] || { echo "the new files of $live are gone" >&2; exit 1; }
  if [ ! -e "$former.complete" ]; then
    mkdir -p "$former"; attributes "$live" "$former"
    move "$live" "$former" ""; sync --file-system .
    touch "$former.complete"; sync --file-system .
  fi
  move "$new" "$live" ""; sync --file-system .`;

/** The list comes first: without it, nothing takes the rest for a difference. */
const DISCARD = `for suffix in ${CHANGED_PATHS} ${CHANGED_TREE} ""; do
    rm -rf --one-file-system "./$staged$suffix"
  done`;

const TIDY = `rmdir --ignore-fail-on-non-empty "$live/${RESTORE_MARK}"`;

const SCRIPTS: Readonly<Record<Exclude<RestoreStep, "check">, string>> = {
  // Prints the paths that stay in place although the new data have files there.
  stage: `[ -n "$new" ] || exit 0
    for path in "\${kept[@]}"; do
      [ ! -e "$new/$path" ] || [ -z "$(find "$new/$path" ! -type d -print -quit)" ] || echo "$live/$path"
    done`,
  commit: EXCHANGE,
  // The role may have run since, and created names that exist on the other side.
  resume: `moving=(--backup=numbered); ${EXCHANGE}`,
  revert: `[ -d "$former" ] || exit 0
    if [ -e "$former.complete" ]; then [ -d "$new" ]; move "$live" "$new" ""; rm "$former.complete"; fi
    move "$former" "$live" ""; sync --file-system .
    find "$former" -depth -type d -empty -delete; [ ! -e "$former" ]`,
  discard: `${DISCARD}; ${TIDY}`,
  finish: `${DISCARD}; rm -rf --one-file-system "./$former" "./$former.complete"; ${TIDY}`,
};

function stageOf(directory: string): string {
  return `${withoutLinks(directory)}/${RESTORE_MARK}`;
}

/** Mounts below the directory stay in place, like the paths in `kept`. */
export async function replaceFiles(
  step: RestoreStep,
  { part, directory, kept }: Extract<Replacement, { kind: "files" }>,
  { reader, token, staged, undoes = "", signal, note, isDifference = false }: Restoring,
): Promise<void> {
  mountAt(directory);
  const staying = [...new Set([...kept, ...mountsBelow(directory)])];
  if (step === "check") {
    const name = await anyFileIn(
      directory,
      staying.map((path) => path.split("/")[0]!),
      signal,
    );
    if (name !== "") throw new JobFailure("exists", `${directory}/${name} exists already`);
    return;
  }
  await Pins.with(signal, async (pins) => {
    const stage = await pins.directory(stageOf(directory));
    const difference = { directory, staged: `${stage}/${staged}`, kept: staying };
    if (step === "stage") await run({ command: script(PREPARE, stage, staged) }, signal);
    const hasChanges = isDifference || (reader !== null && (await stageFileDifference(difference, part, reader)));
    const names = [stage, directory, token, hasChanges ? staged + CHANGED_TREE : staged, undoes];
    const take = (text: string): Promise<string> =>
      run({ command: script(`${NAMES}\n${text}`, ...names, ...staying) }, signal);
    if (!hasChanges) {
      await reader?.requireSpace(stage, directory, [part]);
      await reader?.restore(part, `${stage}/${staged}`, null);
    }
    const covered = step === "stage" || step === "commit" ? (await take(SCRIPTS.stage)).split("\n").slice(0, -1) : [];
    for (const path of covered) {
      const clause = `${path} stays as it is, because it is a mount or newer, or belongs to a guest or a database`;
      // Files that an undo leaves behind have no other copy, so an undo fails instead.
      if (undoes !== "") throw new Error(`the former data have files where ${clause}`);
      note(`${clause}. What the backup has there is not restored.`);
    }
    if (isDifference) await applyFileDifference(difference, signal);
    else if (step !== "stage") await take(SCRIPTS[step]);
  });
}

/**
 * A listing has U+FFFD for each byte that is not UTF-8, so a path is not the name of its file, and may stand for
 * several. restic has staged only what it stands for: `each` runs a function for all that is at its depth in a tree.
 */
const EACH = `set -o pipefail
each() {
  [ -d "$2" ] || return 0
  mapfile -d '' found < <(find "$2" -mindepth "$3" -maxdepth "$3" -printf '%P\\0'); wait $!
  for path in "\${found[@]}"; do ("$1" "$path"); done
}`;

/** Moves the restored files from the staged tree $1 to the directory $3. They are at the depth $2. */
const RELOCATE = `${EACH}
from=$1 into=$3; umask 022
relocate() { mkdir -p "$into"; mv --no-target-directory "$from/$1" "$into/\${1##*/}"; }
each relocate "$from" "$2"`;

/** Descends as far as the path exists, and follows no link. It prints where it has put the file. */
const PLACE = `${EACH}
from=$1 suffix=$3; cd -P "$2"; top=$PWD
place() {
  file=$from/$1 done=; mapfile -t -d / names < <(printf %s/ "$1"); set -- "\${names[@]}"
  # It may have come with the directory of another.
  [ -e "$file" ] || [ -L "$file" ] || exit 0
  while [ $# -gt 1 ] && [ -d "./$1" ] && [ ! -L "./$1" ]; do
    cd -P "./$1"; done=$done$1/; shift
    [ "$PWD/" = "$top/$done" ]
  done
  name=$1
  if [ -e "./$name" ] || [ -L "./$name" ]; then
    if [[ $1 == ?*.* && ! -d $from/$done$1 ]]; then name=\${1%.*}$suffix.\${1##*.}; else name=$1$suffix; fi
  fi
  mv --no-clobber --no-target-directory -- "$from/$done$1" "./$name"
  [ ! -e "$from/$done$1" ] || { echo "$done$name exists already" >&2; exit 1; }
  sync --file-system .
  shift; (IFS=/; printf '%s\\0' "$done$name\${*:+/$*}")
}
each place "$from" "$4"`;

const depthOf = (path: string): string => String(path.split("/").length);

/** As the order "extract". A file that exists keeps its name, and the restored one gets the backup's id in its own. */
export function extractPath(
  { backup, part, directory, path, newPath = path }: BackupOrder<"extract">,
  reader: PartReader,
) {
  const { parts, signal } = reader;
  const top = parts[part]!.name;
  const own = `extract-${randomBytes(4).toString("hex")}`;
  mountAt(directory);
  return Pins.with(hangSignal(OPERATION_STEP_LIMIT_MS, directory), async (pins) => {
    const stage = await pins.directory(stageOf(directory));
    await run({ command: script(PREPARE, stage, own) }, signal);
    try {
      await reader.restore(part, `${stage}/${own}`, `/${top}/${path}`);
      const staged = `${stage}/${own}/${top}`;
      const tree = newPath === path ? staged : `${staged}.moved`;
      if (newPath !== path)
        await run({ command: script(RELOCATE, staged, depthOf(path), `${tree}/${dirname(newPath)}`) }, signal);
      const command = script(PLACE, tree, directory, `.restored-${backup.id}`, depthOf(newPath));
      return (await run({ command }, signal)).split("\0")[0] || null;
    } finally {
      const remove = `rm -rfv --one-file-system "$1" > /dev/null
        rmdir --ignore-fail-on-non-empty "$2/${RESTORE_MARK}"`;
      const command = script(remove, `${stage}/${own}`, directory);
      await whileAdvancing(CLEANUP_LIMIT, `the cleanup of ${directory}`, (watch) =>
        run({ command, onStart: watch.add }, watch.signal),
      );
    }
  });
}
