import { isUtf8 } from "node:buffer";
import type { BackupPart } from "../../model/backups/contents.ts";
import { findIn } from "./find.ts";
import type { Tree } from "./find.ts";
import { run, script } from "./programs.ts";

/**
 * Before 0.16, restic replaces the bytes of a link's target that are not UTF-8. So the manifest has these links, and a
 * restore corrects them. Errors are clauses.
 */

type Links = NonNullable<BackupPart["links"]>;

/** The manifest is sent between nodes. */
const CHARACTERS_MAX = 256 * 1024;
/** Keeps the command line short. */
const CORRECTED_AT_ONCE = 50;

/** As `printf %b` reads it. */
function escaped(latin1: string): string {
  return latin1.replaceAll(/[^ -[\]-~]/g, (one) => `\\x${one.codePointAt(0)!.toString(16).padStart(2, "0")}`);
}

/** @returns `lost`: the paths of those that do not fit into the manifest */
export async function findRawLinks(tree: Tree, signal: AbortSignal): Promise<{ links: Links; lost: string[] }> {
  const expression = ["-type", "l", "-lname", "*[! -~]*", "-printf", String.raw`%P\0%l\0`];
  const encoded = await findIn(tree, expression, "base64", signal);
  const fields = Buffer.from(encoded, "base64").toString("latin1").split("\0");
  const found = { links: [] as Links[number][], lost: [] as string[] };
  for (let at = 0, characters = 0; at + 1 < fields.length; at += 2) {
    const path = fields[at]!;
    const target = fields[at + 1]!;
    if (isUtf8(Buffer.from(target, "latin1"))) continue;
    const link = [escaped(path), escaped(target)] as const;
    characters += link[0].length + link[1].length;
    if (characters <= CHARACTERS_MAX) found.links.push(link);
    else found.lost.push(Buffer.from(path, "latin1").toString());
  }
  return found;
}

/** It follows no link that the backup has. One that was changed during the backup stays as restic has read it. */
const CORRECT = `[ -d "$1" ] || exit 0; cd -P "$1"; top=$PWD; shift
while [ $# -gt 0 ]; do
  printf -v path '%s/%b' "$top" "$1"; printf -v target %b "$2"; shift 2
  parent=\${path%/*} name=./\${path##*/}
  cd -P "$parent" 2> /dev/null && [ "$PWD" = "$parent" ] || continue
  [[ -L $name && $(readlink "$name") == *$'\\xef\\xbf\\xbd'* ]] || continue
  owner=$(stat -c %u:%g "$name") own_time=$(stat -c %y "$name") parent_time=$(stat -c %y .)
  ln -sfT -- "$target" "$name"; chown -h "$owner" "$name"; touch -h -d "$own_time" "$name"; touch -d "$parent_time" .
done`;

/** @param directory the staged part, which only root can reach. It need not have all of the links */
export async function correctLinks(directory: string, links: Links, signal: AbortSignal): Promise<void> {
  for (let at = 0; at < links.length; at += CORRECTED_AT_ONCE) {
    const some = links.slice(at, at + CORRECTED_AT_ONCE).flat();
    await run({ command: script(CORRECT, directory, ...some) }, signal);
  }
}
