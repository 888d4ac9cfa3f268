import type { Stats } from "node:fs";
import { lstat, readlink } from "node:fs/promises";
import { join } from "node:path";
import { CHECKPOINT_BYTES_MAX, CHECKPOINT_FILES_MAX } from "../../model/checkpoints.ts";
import type { FileSet, FollowedFile, Owned } from "../../model/checkpoints.ts";
import { writeSize } from "../../model/text/sizes.ts";
import { sleepMs } from "../../platform/clock.ts";
import { listDirectory, openFile, withEntry } from "../../platform/safe-files.ts";
import { readAccounts } from "./accounts.ts";
import type { Accounts } from "./accounts.ts";
import { isOwnFile } from "./files.ts";

/** Why files cannot follow: a sentence for people. */
export class CannotFollow extends Error {}

/** A file is not read in the middle of a change: it is left alone for a moment after each write. */
const SETTLED_MS = 100;
const ATTEMPTS_MAX = 40;
const ATTEMPT_PAUSE_MS = 50;
/** A file that is written continuously is accepted if it did not change while it was read. */
const SETTLED_ATTEMPTS = 20;
const PERMISSIONS = 0o7777;

/**
 * Reads everything below the paths.
 *
 * @param isOptional a path that is not there is left out, as on a node that never had it
 * @throws CannotFollow
 */
export async function readFiles(paths: readonly string[], isOptional = false): Promise<FileSet> {
  const accounts = await readAccounts();
  const files: FollowedFile[] = [];
  let bytes = 0;
  const add = async (path: string, isTop: boolean): Promise<void> => {
    const file = await readOne(path, accounts, CHECKPOINT_BYTES_MAX - bytes);
    if (file === null) {
      if (isTop && !isOptional) throw new CannotFollow(`There is no ${path}.`);
      return;
    }
    if (files.length >= CHECKPOINT_FILES_MAX)
      throw new CannotFollow(`There are more than ${CHECKPOINT_FILES_MAX} files. Checkpoint fewer files.`);
    files.push(file);
    bytes += file.kind === "file" ? Buffer.byteLength(file.content, "base64") : 0;
    if (file.kind !== "directory") return;
    for (const name of (await listDirectory(path)).sort()) if (!isOwnFile(name)) await add(join(path, name), false);
  };
  for (const path of paths) await withPathInError(path, add(path, true));
  return { paths, files: files.sort((one, other) => (one.path < other.path ? -1 : 1)) };
}

/** @returns null for what is not there, and for sockets and devices, which belong to a machine */
async function readOne(path: string, accounts: Accounts, bytesMax: number): Promise<FollowedFile | null> {
  for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
    if (attempt > 1) await sleepMs(ATTEMPT_PAUSE_MS);
    const before = await statOf(path);
    if (before === null) return null;
    const owned = ownedOf(before, accounts);
    if (before.isDirectory()) return { path, kind: "directory", ...owned };
    if (before.isSymbolicLink())
      return { path, kind: "link", target: await withEntry(path, (entry) => readlink(entry)), ...owned, mode: 0o777 };
    if (!before.isFile()) return null;
    if (before.size > bytesMax)
      throw new CannotFollow(
        `They are larger than ${writeSize(CHECKPOINT_BYTES_MAX)}, including ${path}. Checkpoint less data.`,
      );
    const content = await readWhole(path, bytesMax);
    const after = await statOf(path);
    const isSettled = attempt > SETTLED_ATTEMPTS || Math.abs(Date.now() - before.mtimeMs) > SETTLED_MS;
    if (isSettled && content !== null && after !== null && isSame(before, after) && content.length === before.size)
      return { path, kind: "file", content: content.toString("base64"), ...owned };
  }
  throw new CannotFollow(`${path} keeps changing.`);
}

/** @returns null when it is gone */
async function readWhole(path: string, bytesMax: number): Promise<Buffer | null> {
  // Neither a link nor a pipe that took its place meanwhile is waited for or followed.
  const file = await openFile(path).catch(ifGone);
  if (file === null) return null;
  try {
    const buffer = Buffer.alloc(Math.min((await file.stat()).size, bytesMax) + 1);
    let length = 0;
    for (;;) {
      const { bytesRead } = await file.read(buffer, length, buffer.length - length);
      length += bytesRead;
      if (bytesRead === 0 || length === buffer.length) return buffer.subarray(0, length);
    }
  } finally {
    await file.close();
  }
}

/** The status of the file; null = there is nothing. */
export async function statOf(path: string): Promise<Stats | null> {
  return withEntry(path, (entry) => lstat(entry)).catch(ifGone);
}

function ifGone(error: unknown): null {
  if (["ENOENT", "ENOTDIR", "ELOOP"].includes((error as NodeJS.ErrnoException).code ?? "")) return null;
  throw error;
}

function ownedOf({ mode, uid, gid }: Stats, { users, groups }: Accounts): Owned {
  return { mode: mode & PERMISSIONS, user: users.nameOf(uid), group: groups.nameOf(gid) };
}

function isSame(one: Stats, other: Stats): boolean {
  return (["ino", "size", "mtimeMs", "ctimeMs", "mode", "uid", "gid"] as const).every((key) => one[key] === other[key]);
}

async function withPathInError(path: string, reading: Promise<void>): Promise<void> {
  try {
    await reading;
  } catch (error) {
    if (error instanceof CannotFollow) throw error;
    throw new CannotFollow(`${path} cannot be read: ${(error as Error).message}.`, { cause: error });
  }
}
