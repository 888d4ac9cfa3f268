import { randomBytes } from "node:crypto";
import { chmod, lchown, mkdir, open, readdir, rename, rm, rmdir, symlink } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { isWithin } from "../../model/checkpoints.ts";
import { readAccounts } from "./accounts.ts";
import type { Accounts } from "./accounts.ts";
import { contentOf, isOwnFile, keptName, unfinishedName } from "./files.ts";
import type { FileSet, FollowedFile } from "./files.ts";
import { readFiles, statOf } from "./read.ts";

/** Local versions of one file that are kept beside it; the oldest goes first. */
const KEPT_MAX = 5;

export interface WriteOptions {
  /** Only these paths, even if others were saved. */
  readonly paths: readonly string[];
  /** Whether the file is as it was when this node last had the files, which means that it has no local changes. */
  readonly isKnown: (file: FollowedFile) => boolean;
  readonly now: () => Date;
}

/**
 * Makes the files of this machine those that were saved: content, permissions, owner, links, empty directories, and
 * what was deleted. Each is replaced as a whole. What was changed here meanwhile is kept beside it.
 *
 * @returns the names of what was kept @throws the error of the system, or CannotFollow; then it can be done again
 */
export async function writeFiles(saved: FileSet, { paths, isKnown, now }: WriteOptions): Promise<readonly string[]> {
  const accounts = await readAccounts();
  const isMeant = (path: string): boolean => paths.some((top) => saved.paths.includes(top) && isWithin(path, top));
  const wanted = saved.files.filter(({ path }) => isMeant(path));
  const here = await readFiles(paths.filter(isMeant), true);
  const local = new Map(here.files.map((file) => [file.path, file]));
  const names = new Set(wanted.map(({ path }) => path));
  const kept: string[] = [];
  const putAside = async (file: FollowedFile): Promise<void> => {
    if (isKnown(file)) await rm(file.path, { force: true });
    else kept.push(await keep(file.path, now()));
  };
  // A directory's contents are removed before the directory.
  for (const file of here.files.toReversed()) {
    if (names.has(file.path)) continue;
    if (file.kind === "directory") await removeEmpty(file.path);
    else await putAside(file);
  }
  for (const file of wanted) {
    const before = local.get(file.path);
    const isSameKind = before === undefined || before.kind === file.kind;
    if (!isSameKind && before.kind === "directory") kept.push(await keep(file.path, now()));
    else if (!isSameKind) await putAside(before);
    else if (before !== undefined && contentOf(before) !== contentOf(file) && !isKnown(before))
      kept.push(await keep(file.path, now()));
    const stays = isSameKind && before !== undefined && contentOf(before) === contentOf(file);
    if (!stays) await create(file, accounts);
    else if (before.mode !== file.mode || before.user !== file.user || before.group !== file.group)
      await giveTo(file.path, file, accounts);
  }
  await syncDirectories(wanted);
  return kept;
}

async function create(file: FollowedFile, accounts: Accounts): Promise<void> {
  if (file.kind === "directory") {
    await mkdir(file.path, { recursive: true, mode: 0o700 });
    return giveTo(file.path, file, accounts);
  }
  await mkdir(dirname(file.path), { recursive: true });
  const unfinished = unfinishedName(file.path, randomBytes(6).toString("hex"));
  try {
    if (file.kind === "link") await symlink(file.target, unfinished);
    else {
      // No other user may read the file before it has its final permissions.
      const handle = await open(unfinished, "wx", 0o600);
      try {
        await handle.writeFile(Buffer.from(file.content, "base64"));
        await handle.sync();
      } finally {
        await handle.close();
      }
    }
    await giveTo(unfinished, file, accounts);
    await rename(unfinished, file.path);
  } catch (error) {
    await rm(unfinished, { force: true });
    throw error;
  }
}

/** Owner first: changing it takes some permissions away. */
async function giveTo(path: string, { kind, mode, user, group }: FollowedFile, accounts: Accounts): Promise<void> {
  const userId = accounts.users.idOf(user);
  const groupId = accounts.groups.idOf(group);
  if (userId === null || groupId === null)
    throw new Error(`this machine has no ${userId === null ? `user '${user}'` : `group '${group}'`}`);
  const is = await statOf(path);
  if (is?.uid !== userId || is.gid !== groupId) await lchown(path, userId, groupId);
  if (kind !== "link") await chmod(path, mode);
}

/** @returns its new name */
async function keep(path: string, at: Date): Promise<string> {
  const name = keptName(path, at);
  let free = name;
  for (let number = 2; (await statOf(free)) !== null; number++) free = `${name}-${number}`;
  await rename(path, free);
  const former = (await readdir(dirname(path)))
    .filter((one) => one.startsWith(`${basename(path)}.muster-`) && isOwnFile(one))
    .sort();
  for (const old of former.slice(0, -KEPT_MAX)) await rm(join(dirname(path), old), { recursive: true, force: true });
  return free;
}

/** Removes empty directories. One that holds a backup or a socket stays. */
async function removeEmpty(path: string): Promise<void> {
  await rmdir(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOTEMPTY" && error.code !== "EEXIST") throw error;
  });
}

/** New names are on the disk before the resource relies on them. */
async function syncDirectories(files: readonly FollowedFile[]): Promise<void> {
  for (const path of new Set(files.map((file) => (file.kind === "directory" ? file.path : dirname(file.path))))) {
    const directory = await open(path, "r");
    try {
      await directory.sync();
    } finally {
      await directory.close();
    }
  }
}
