import { randomBytes } from "node:crypto";
import { RESTORE_MARK } from "../model/backups/contents.ts";
import type { BackupOrder, Replacement, RestoreStep } from "../model/backups/contents.ts";
import { hangSignal } from "../platform/clock.ts";
import { Pins } from "../qemu/pins.ts";
import { anyFileIn, mountAt, OWN_FILES } from "./files.ts";
import { run, script } from "./programs.ts";
import type { Restoring } from "./restoring.ts";

/**
 * Restores files. They are staged in a directory at the top of their disk, so that only renames follow. Users may be
 * able to write around it, so it is pinned. Errors are clauses.
 */

const CLEANUP_LIMIT_MS = 3_600_000;

const FUNCTIONS = `shopt -s dotglob nullglob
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
    case $3$name in ${OWN_FILES.join(" | ")} | *${RESTORE_MARK}*) continue ;; esac
    for path in "\${kept[@]}"; do
      [ "$path" != "$3$name" ] || continue 2
      [[ $path == "$3$name"/* && -d $entry && ! -L $entry ]] || continue
      [ ! -L "$2/$name" ]; mkdir -p "$2/$name"
      move "$entry" "$2/$name" "$3$name/"
      continue 2
    done
    mv --no-target-directory -- "$entry" "$2/$name"
  done
  attributes "$1" "$2"
}
set -o pipefail`;

/** restic adds the ACLs of a backup to those that a file inherits, so the directory must have none. */
const PREPARE = `${FUNCTIONS}
cd "$1"
[ -O . ] || { echo "${RESTORE_MARK} belongs to another user. Remove it" >&2; exit 1; }
plain=$(mktemp -d); attributes "$plain" .; rmdir "$plain"
rm -rf --one-file-system "$2"; mkdir "$2"`;

const EXCHANGE = `${FUNCTIONS}
cd "$1"; live=$2 new=new/$3 former=$4; shift 4; kept=("$@")`;

const SCRIPTS: Readonly<Record<Exclude<RestoreStep, "check" | "stage">, string>> = {
  commit: `${EXCHANGE}
    [ -d "$new" ]; mkdir "$former"; attributes "$live" "$former"
    move "$live" "$former" ""; sync --file-system .
    touch "$former.complete"
    move "$new" "$live" ""; sync --file-system .`,
  revert: `${EXCHANGE}
    [ -d "$former" ] || exit 0
    if [ -e "$former.complete" ]; then move "$live" "$new" ""; rm "$former.complete"; fi
    move "$former" "$live" ""; sync --file-system .
    find "$former" -depth -type d -empty -delete`,
  discard: `cd "$1"; rm -rf --one-file-system new; rmdir --ignore-fail-on-non-empty "$2/${RESTORE_MARK}"`,
  finish: `rm -rf --one-file-system "$2/${RESTORE_MARK}"`,
};

export async function replaceFiles(
  step: RestoreStep,
  { part, directory, kept }: Extract<Replacement, { kind: "files" }>,
  { parts, token, signal, requireSpace, restore }: Restoring,
): Promise<void> {
  mountAt(directory);
  if (step === "check") {
    const name = await anyFileIn(
      directory,
      kept.map((path) => path.split("/")[0]!),
      signal,
    );
    if (name !== "") throw new Error(`${directory}/${name} exists already`);
    return;
  }
  await Pins.with(signal, async (pins) => {
    const stage = await pins.directory(`${directory}/${RESTORE_MARK}`);
    if (step !== "stage")
      return run({ command: script(SCRIPTS[step], stage, directory, parts[part]!.name, token, ...kept) }, signal);
    await run({ command: script(PREPARE, stage, "new") }, signal);
    await requireSpace(stage, directory, [part]);
    return restore(part, `${stage}/new`, null);
  });
}

/** Descends as far as the path exists, and follows no link. It prints where it has put the file. */
const PLACE = `from=$1 suffix=$3; cd -P "$2"; top=$PWD; shift 3; done=
file=$from/$(IFS=/; echo "$*")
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
shift; (IFS=/; echo "$done$name\${*:+/$*}")`;

/** As the order "extract". A file that exists keeps its name, and the restored one gets the backup's id in its own. */
export function extractPath({ part, directory, path }: BackupOrder<"extract">, restoring: Restoring) {
  const { parts, token, signal } = restoring;
  const [top, own] = [parts[part]!.name, `extract-${randomBytes(4).toString("hex")}`];
  mountAt(directory);
  return Pins.with(hangSignal(24 * CLEANUP_LIMIT_MS, directory), async (pins) => {
    const stage = await pins.directory(`${directory}/${RESTORE_MARK}`);
    await run({ command: script(PREPARE, stage, own) }, signal);
    try {
      await restoring.restore(part, `${stage}/${own}`, `/${top}/${path}`);
      const command = script(PLACE, `${stage}/${own}/${top}`, directory, `.restored-${token}`, ...path.split("/"));
      return (await run({ command }, signal)).slice(0, -1) || null;
    } finally {
      const remove = `rm -rf --one-file-system "$1"; rmdir --ignore-fail-on-non-empty "$2/${RESTORE_MARK}"`;
      await run({ command: script(remove, `${stage}/${own}`, directory) }, hangSignal(CLEANUP_LIMIT_MS, directory));
    }
  });
}
