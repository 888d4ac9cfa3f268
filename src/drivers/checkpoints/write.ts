import { randomBytes } from "node:crypto";
import { basename, dirname, join } from "node:path";
import { isWithin } from "../../model/checkpoints.ts";
import type { FileSet, FollowedFile } from "../../model/checkpoints.ts";
import {
  createFile,
  createLink,
  listDirectory,
  makeDirectory,
  moveEntry,
  removeDirectory,
  removeFile,
  removeTree,
  setAccess,
  syncDirectory,
} from "../../platform/safe-files.ts";
import type { FileAccess } from "../../platform/safe-files.ts";
import { readAccounts } from "./accounts.ts";
import type { Accounts } from "./accounts.ts";
import { contentOf, isOwnFile, keptName, unfinishedName } from "./files.ts";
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
    if (isKnown(file)) await removeFile(file.path);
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
      await setAccess(file.path, file.kind, accessOf(file, accounts));
  }
  await syncDirectories(wanted);
  return kept;
}

async function create(file: FollowedFile, accounts: Accounts): Promise<void> {
  const access = accessOf(file, accounts);
  if (file.kind === "directory") return makeDirectory(file.path, access);
  await makeDirectory(dirname(file.path));
  const unfinished = unfinishedName(file.path, randomBytes(6).toString("hex"));
  try {
    if (file.kind === "link") {
      await createLink(file.target, unfinished);
      await setAccess(unfinished, "link", access);
    } else await createFile(unfinished, Buffer.from(file.content, "base64"), access);
    await moveEntry(unfinished, file.path);
  } catch (error) {
    await removeFile(unfinished);
    throw error;
  }
}

function accessOf({ mode, user, group }: FollowedFile, accounts: Accounts): FileAccess {
  const userId = accounts.users.idOf(user);
  const groupId = accounts.groups.idOf(group);
  if (userId === null || groupId === null)
    throw new Error(`this machine has no ${userId === null ? `user '${user}'` : `group '${group}'`}`);
  return { owner: { userId, groupId }, mode };
}

/** @returns its new name */
async function keep(path: string, at: Date): Promise<string> {
  const name = keptName(path, at);
  let free = name;
  for (let number = 2; (await statOf(free)) !== null; number++) free = `${name}-${number}`;
  await moveEntry(path, free);
  const former = (await listDirectory(dirname(path)))
    .filter((one) => one.startsWith(`${basename(path)}.muster-`) && isOwnFile(one))
    .sort();
  for (const old of former.slice(0, -KEPT_MAX)) await removeTree(join(dirname(path), old));
  return free;
}

/** Removes empty directories. One that holds a backup or a socket stays. */
async function removeEmpty(path: string): Promise<void> {
  await removeDirectory(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== "ENOTEMPTY" && error.code !== "EEXIST") throw error;
  });
}

/** New names are on the disk before the resource relies on them. */
async function syncDirectories(files: readonly FollowedFile[]): Promise<void> {
  for (const path of new Set(files.map((file) => (file.kind === "directory" ? file.path : dirname(file.path)))))
    await syncDirectory(path);
}
