import { invalid } from "../errors.ts";
import { isPlainPath } from "./volumes.ts";

/**
 * The items of a container's property `Files`: "PATH=BASE64". An item has a limited length, so a longer file continues
 * in "PATH#2=BASE64" and so on.
 */

export const FILES = "Files";
/** The sum for one container. All its properties must fit into one command, also when they are encrypted. */
export const FILES_BYTES_MAX = 16_384;
const PART_CHARACTERS = 2_400;
/** An empty value would not be a secret, and could not be distinguished from a missing one. */
const EMPTY = "-";

export interface SecretFile {
  readonly path: string;
  readonly base64: string;
}

export function writeFiles(files: readonly SecretFile[]): string[] {
  return files.flatMap(({ path, base64 }) =>
    (base64.match(new RegExp(`.{1,${PART_CHARACTERS}}`, "g")) ?? [EMPTY]).map(
      (part, at) => `${path}${at === 0 ? "" : `#${at + 1}`}=${part}`,
    ),
  );
}

/** The inverse of {@link writeFiles}. @throws MusterError MUSTER_INVALID_ARGUMENT, which quotes no content */
export function readFiles(items: readonly string[]): SecretFile[] {
  const files = new Map<string, string>();
  for (const item of items) {
    const [, path = "", part = ""] = /^([^=#]*)(?:#\d+)?=(-|[\w+/=]+)$/.exec(item) ?? [];
    if (!isPlainPath(path)) throw invalid(FILES, "each item must be like /run/secrets/NAME=CONTENT, in base64");
    files.set(path, (files.get(path) ?? "") + (part === EMPTY ? "" : part));
  }
  return [...files].map(([path, base64]) => ({ path, base64 }));
}
