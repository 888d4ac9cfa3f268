import { join } from "node:path";
import type { BackupPart } from "../../model/backups/contents.ts";
import { countedPaths, LISTED_PATHS_MAX, pathInPart, shownPath } from "./path-lists.ts";
import type { StoredPart } from "./reading.ts";

/** Describes what a partial backup lacks. */

/** For the manifest. @param mounts relative paths */
export function omissionsOf(stored: StoredPart, mounts: readonly string[]): Pick<BackupPart, "omitted" | "torn"> {
  const { unread, unreadCount, torn = [] } = stored;
  const ofTorn = torn.length > 0 && { torn };
  if (unreadCount + mounts.length === 0) return { ...ofTorn };
  const first = unread.slice(0, LISTED_PATHS_MAX).map((path) => shownPath(pathInPart(path)));
  return { omitted: { mounts, unread: first, unreadCount }, ...ofTorn };
}

/** Sentences for all parts, short enough for the cluster's record; null = they lack nothing. */
export function noteOnOmissions(parts: readonly BackupPart[]): string | null {
  const pathsOf = (kind: "mounts" | "unread"): string[] =>
    parts.flatMap(({ shownAt, omitted }) => omitted?.[kind].map((path) => `${shownAt}/${path}`) ?? []);
  const unreadCount = parts.reduce((sum, { omitted }) => sum + (omitted?.unreadCount ?? 0), 0);
  const lacks = [
    ...(pathsOf("mounts").length > 0 ? [countedPaths("mount", pathsOf("mounts"))] : []),
    ...(unreadCount > 0 ? [countedPaths("unreadable path", pathsOf("unread"), unreadCount)] : []),
  ];
  const named = parts.flatMap(({ shownAt, torn: paths = [] }) => paths.map((path) => join(shownAt!, path)));
  const torn = [...new Set(named)];
  const sentences = [
    ...(torn.length > 0 ? [`It may have torn ${countedPaths("database", torn)}, which changed during the read.`] : []),
    ...(lacks.length > 0 ? [`It lacks ${lacks.join(" and ")}.`] : []),
  ];
  return sentences.join(" ") || null;
}
