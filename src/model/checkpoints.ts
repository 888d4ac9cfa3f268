import type { Generation, NodeId } from "./identifiers.ts";

/** Files and directories that follow a resource from node to node (Windows: checkpoints). */

/** Paths of one resource. */
export const CHECKPOINT_PATHS_MAX = 16;
export const CHECKPOINT_PATH_LENGTH_MAX = 1_024;
/** The total size of one resource's files. */
export const CHECKPOINT_BYTES_MAX = 4 * 1024 * 1024;
/** Files, directories and links of one resource. */
export const CHECKPOINT_FILES_MAX = 2_000;
/** The total size of all checkpointed files in a cluster: every node has them on its disk. */
export const CHECKPOINTS_BYTES_MAX = 512 * 1024 * 1024;
/** The number of kept files that are reported by name. */
export const CHECKPOINT_KEPT_MAX = 20;

/** Earlier versions that are kept: the newest ones, and beside them the newest with which the resource worked. */
export const CHECKPOINT_VERSIONS = { newest: 5, worked: 2 } as const;

/** The cluster's record of the files of one resource. The files themselves are stored on the disks of the nodes. */
export interface CheckpointRecord {
  /** The role's generation when a node last took the files. Reports of earlier generations are rejected. */
  readonly generation: Generation;
  /** The node on which the files are as the resource left them; null = none has had them yet. */
  readonly holder: NodeId | null;
  /** The saved files; null = nothing was saved yet. */
  readonly saved: SavedFiles | null;
  /** Why the newest files are not saved: a sentence; null = they are. */
  readonly problem: string | null;
  /** Newest first; absent = none. */
  readonly earlier?: readonly SavedFiles[];
  /** `saved` comes from a rollback, and no node has written those files yet. Until then nothing is saved. */
  readonly isRolledBack?: true;
}

export interface SavedFiles {
  /** Identifies the contents without revealing them. */
  readonly digest: string;
  /** The node that saved them. */
  readonly node: NodeId;
  readonly atWallMs: number;
  /** Files, directories and links. */
  readonly files: number;
  readonly bytes: number;
  /** Counts the saves of the resource; absent = 1, in data of earlier releases. */
  readonly version?: number;
  /** The resource has started with these files and stayed online. */
  readonly hasWorked?: true;
}

export interface VersionView {
  readonly version: number;
  readonly node: string;
  readonly atWallMs: number;
  readonly files: number;
  readonly bytes: number;
  readonly hasWorked: boolean;
}

/** The files of one resource, as people see them. */
export interface CheckpointsView {
  readonly paths: readonly string[];
  /** The saved version; null = not yet. */
  readonly saved: VersionView | null;
  /** The versions that `muster resource rollback` can go back to, newest first. */
  readonly earlier: readonly VersionView[];
  /** Why the newest are not saved; null = they are, or will be in a moment. */
  readonly problem: string | null;
}

/** Directories that belong to the machine, and are too broad to checkpoint. */
const WHOLE_DIRECTORIES: readonly string[] = [
  "/",
  "/bin",
  "/boot",
  "/etc",
  "/home",
  "/lib",
  "/lib64",
  "/opt",
  "/root",
  "/run",
  "/sbin",
  "/srv",
  "/tmp",
  "/usr",
  "/var",
  "/var/lib",
  "/var/log",
];
/** Nothing in them is a file that can be copied, or it is what makes a machine a node. */
const NEVER: readonly string[] = ["/dev", "/proc", "/sys", "/var/lib/muster", "/etc/muster"];

/** @returns what is wrong with a path that is to follow a resource; null = nothing */
export function pathProblem(path: string): string | null {
  if (path.length > CHECKPOINT_PATH_LENGTH_MAX) return `a path has at most ${CHECKPOINT_PATH_LENGTH_MAX} characters`;
  if (!path.startsWith("/")) return `'${path}' does not begin with /`;
  if (WHOLE_DIRECTORIES.includes(path))
    return `${path} holds more than the files of one resource. Name a file or directory inside it`;
  const isPlain = path
    .slice(1)
    .split("/")
    .every((part) => !["", ".", ".."].includes(part));
  if (!isPlain || /\p{Cc}/u.test(path)) return `'${path}' is not a plain path: write it without //, . and ..`;
  const own = NEVER.find((directory) => isWithin(path, directory));
  return own === undefined ? null : `nothing in ${own} can be checkpointed`;
}

/** Whether a path is a directory or lies in it. */
export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === "/" ? "/" : `${directory}/`);
}

/** Whether one of two paths lies in the other. */
export function overlap(one: string, other: string): boolean {
  return isWithin(one, other) || isWithin(other, one);
}

/** Files as they follow a resource. */
export interface FileSet {
  /** The paths that were read. Nothing is known about any other path. */
  readonly paths: readonly string[];
  /** Sorted by path, so that a directory stands before what is in it. */
  readonly files: readonly FollowedFile[];
}

export type FollowedFile = Owned & {
  readonly path: string;
} & (
    | { readonly kind: "directory" }
    | {
        readonly kind: "file";
        /** Base64. */
        readonly content: string;
      }
    | { readonly kind: "link"; readonly target: string }
  );

export interface Owned {
  /** Permissions alone. */
  readonly mode: number;
  /** Names, because numbers differ from machine to machine; a number where there is no name. */
  readonly user: string;
  readonly group: string;
}
