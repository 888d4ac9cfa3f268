import { join } from "node:path";
import { entriesOf } from "./inspection.ts";
import type { Control } from "./inspection.ts";
import { segmentOf } from "./rules/log.ts";

/**
 * A replica archives the log only from its own copy on, so a former primary may have the only copy of a segment. A
 * rewind or a fresh copy would delete it. Such segments wait beside the data, and are then given to the archiver again.
 */

/** The part of a member's directory that this needs. */
interface Directory {
  readonly path: string;
  readonly data: string;
  control(): Promise<Control>;
  shell(script: string, args: readonly string[], signal?: AbortSignal): Promise<string>;
}

export const UNARCHIVED = "unarchived";

const KEEP = `cd "$1/pg_wal" 2> /dev/null || exit 0
for request in archive_status/${"?".repeat(24)}.ready; do
  name=$(basename "$request" .ready)
  [ -f "$name" ] && [ ! -e "$2/$name" ] || continue
  mkdir -p "$2"
  rm -f "$2/next"
  { [ "$3" = link ] && ln "$name" "$2/next"; } || cp --reflink=auto "$name" "$2/next"
  sync "$2/next"
  mv -T "$2/next" "$2/$name"
done
[ ! -d "$2" ] || sync "$2" "$2/.."`;

/** A segment that is marked as done would be removed, and a request without its segment too. */
const RETURN = `cd "$1/pg_wal"; from=$2; shift 2
for name; do
  rm -f "archive_status/$name.done"
  mv -fT "$from/$name" "$name"
  : > "archive_status/$name.ready"
done
rm -f "$from/next"
rmdir --ignore-fail-on-non-empty "$from"`;
const RETURNED_MAX = 64;

/** Before the data change. @param how a rewind overwrites the files themselves, so a link would not do for it */
export async function keepUnarchived(directory: Directory, how: "copy" | "link", signal?: AbortSignal): Promise<void> {
  await directory.shell(KEEP, [directory.data, join(directory.path, UNARCHIVED), how], signal);
}

/** While its server runs. Later segments wait for a later checkpoint: a recovery must never find one that diverged. */
export async function returnUnarchived(directory: Directory): Promise<void> {
  const from = join(directory.path, UNARCHIVED);
  const kept = await entriesOf(from);
  if (kept.length === 0) return;
  const { redo, segmentBytes } = await directory.control();
  const earlier = kept.filter((name) => (segmentOf(name, segmentBytes) ?? Infinity) < Math.floor(redo / segmentBytes));
  if (earlier.length > 0) await directory.shell(RETURN, [directory.data, from, ...earlier.slice(0, RETURNED_MAX)]);
}
