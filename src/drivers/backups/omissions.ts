import type { BackupPart } from "../../model/backups/contents.ts";
import { countedPaths, LISTED_PATHS_MAX, pathInPart, shownPath } from "./path-lists.ts";
import type { Stored } from "./repository.ts";

/** Describes what a partial backup lacks. */

/** For the manifest. @param mounts relative paths */
export function omissionsOf({ unread, unreadCount }: Stored, mounts: readonly string[]): Pick<BackupPart, "omitted"> {
  if (unreadCount + mounts.length === 0) return {};
  const first = unread.slice(0, LISTED_PATHS_MAX).map((path) => shownPath(pathInPart(path)));
  return { omitted: { mounts, unread: first, unreadCount } };
}

/** One sentence for all parts, short enough for the cluster's record; null = they lack nothing. */
export function noteOnOmissions(parts: readonly BackupPart[]): string | null {
  const pathsOf = (kind: "mounts" | "unread"): string[] =>
    parts.flatMap(({ shownAt, omitted }) => omitted?.[kind].map((path) => `${shownAt}/${path}`) ?? []);
  const unreadCount = parts.reduce((sum, { omitted }) => sum + (omitted?.unreadCount ?? 0), 0);
  const lacks = [
    ...(pathsOf("mounts").length > 0 ? [countedPaths("mount", pathsOf("mounts"))] : []),
    ...(unreadCount > 0 ? [countedPaths("unreadable path", pathsOf("unread"), unreadCount)] : []),
  ];
  return lacks.length === 0 ? null : `It lacks ${lacks.join(" and ")}.`;
}
