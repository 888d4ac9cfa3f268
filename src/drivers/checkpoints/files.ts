import type { FollowedFile } from "../../model/checkpoints.ts";

/** The names and contents of files that follow a resource. */

/** Suffix of the backup of a local file that a checkpoint replaced. */
const KEPT = /\.muster-\d{8}-\d{6}(?:-\d+)?$/;
const UNFINISHED = /\.muster-new-[0-9a-f]+$/;

/** Files that Muster itself left beside others: they stay where they are. */
export function isOwnFile(path: string): boolean {
  return KEPT.test(path) || UNFINISHED.test(path);
}

export function unfinishedName(path: string, random: string): string {
  return `${path}.muster-new-${random}`;
}

/** In UTC, so that the names sort by time. */
export function keptName(path: string, at: Date): string {
  const [day = "", time = ""] = at.toISOString().replaceAll(/[-:]/g, "").split(/[T.]/);
  return `${path}.muster-${day}-${time}`;
}

/** A file's content for comparison, without its owner and permissions. */
export function contentOf(file: FollowedFile): string {
  if (file.kind === "directory") return "directory";
  return file.kind === "file" ? `file ${file.content}` : `link ${file.target}`;
}
