import { chmod, lchown, lstat, mkdir, readdir, readlink } from "node:fs/promises";
import { basename, dirname } from "node:path";
import { runTool } from "../../platform/run.ts";
import { exists, makeDirectory, moveEntry, readText, removeTree } from "../../platform/safe-files.ts";
import { syncDirectory, withPinned } from "../../platform/safe-files.ts";
import { FIRST_USER_ID, USER_IDS_COUNT } from "./network-rules.ts";

/** The files of a container that does not run. They come from an image, so their links must not lead to the node. */

/** As in the kernel. */
const LINKS_MAX = 40;
const SYNC_LIMIT = { stallMs: 600_000 } as const;

/** Runs a program that writes to the role's disk, and may take long. @throws Error */
export type Run = (command: readonly [string, ...string[]]) => Promise<void>;

/** Where a path of the container is on the node, with its links followed as inside. @returns null if it is missing */
export async function pathInRoot(root: string, path: string): Promise<string | null> {
  const reached: string[] = [];
  const names = path.split("/");
  for (let links = 0; names.length > 0;) {
    const name = names.shift()!;
    if (name === "..") reached.pop();
    if (["", ".", ".."].includes(name)) continue;
    const next = [root, ...reached, name].join("/");
    const found = await lstat(next).catch(() => null);
    if (found === null || links > LINKS_MAX) return null;
    if (!found.isSymbolicLink()) {
      reached.push(name);
      continue;
    }
    links++;
    const target = await readlink(next);
    if (target.startsWith("/")) reached.length = 0;
    names.unshift(...target.split("/"));
  }
  return [root, ...reached].join("/");
}

/** The ids of USER or USER:GROUP in the container. A name that it lacks counts as root. */
export async function idsInRoot(root: string, user: string): Promise<{ userId: number; groupId: number }> {
  const lookUp = async (file: string, name: string): Promise<readonly string[]> => {
    const path = await pathInRoot(root, file);
    const rows = (path === null ? "" : await readText(path).catch(() => "")).split("\n").map((line) => line.split(":"));
    return rows.find((row) => row[0] === name || row[2] === name) ?? ["", "", name];
  };
  const idOf = (text = ""): number => (/^\d+$/.test(text) && Number(text) < USER_IDS_COUNT ? Number(text) : 0);
  const [name = "", group] = user.split(":");
  const [, , userId, groupId] = await lookUp("/etc/passwd", name);
  return {
    userId: idOf(userId),
    groupId: idOf(group === undefined ? groupId : (await lookUp("/etc/group", group))[2]),
  };
}

export async function directoryInRoot(root: string, path: string): Promise<string | null> {
  const found = await pathInRoot(root, path);
  return found !== null && (await lstat(found)).isDirectory() ? found : null;
}

/** Creates a directory and those above it, for the container's root. */
export async function makeDirectoryInRoot(root: string, path: string, firstUserId: number): Promise<void> {
  if ((await pathInRoot(root, path)) !== null) return;
  await makeDirectoryInRoot(root, dirname(path), firstUserId);
  const missing = `${await pathInRoot(root, dirname(path))}/${basename(path)}`;
  if ((await lstat(missing).catch(() => null)) !== null) throw new Error(`${path} is a link that leads nowhere`);
  await mkdir(missing, 0o755);
  await lchown(missing, firstUserId, firstUserId);
}

/**
 * Moves the ids of a container's files from the range of any role into this one. Only root may be able to reach them.
 *
 * @param firstUserId 0 = the ids that they have inside
 */
export async function shiftIds(path: string | Buffer, firstUserId: number): Promise<void> {
  const found = await lstat(path);
  const shifted = (id: number): number =>
    id < USER_IDS_COUNT || id >= FIRST_USER_ID ? firstUserId + (id % USER_IDS_COUNT) : id;
  if (shifted(found.uid) !== found.uid || shifted(found.gid) !== found.gid) {
    await lchown(path, shifted(found.uid), shifted(found.gid));
    // A new owner takes the set-id bits away.
    if (found.isFile() && (found.mode & 0o6000) !== 0) await chmod(path, found.mode);
  }
  if (!found.isDirectory()) return;
  for (const name of await readdir(path, "buffer"))
    await shiftIds(Buffer.concat([Buffer.from(path), Buffer.from("/"), name]), firstUserId);
}

/**
 * Creates or replaces a directory. It is filled under another name, so that an interruption leaves no half of it.
 *
 * @param top a directory on the same file system, in which nothing else is created meanwhile
 */
export async function createWhole(top: string, path: string, fill: (fresh: string) => Promise<unknown>): Promise<void> {
  const staging = `${top}/.muster-new`;
  await removeTree(staging);
  await makeDirectory(staging, { mode: 0o700 });
  try {
    await fill(`${staging}/volume`);
    await withPinned({ path: dirname(path), isDirectory: true, create: 0o755, links: "none" }, async () => undefined);
    const { code, errors } = await runTool("sync", ["--file-system", staging], SYNC_LIMIT);
    if (code !== 0) throw new Error(`${path} cannot be written: ${errors}`);
    if (await exists(path)) await moveEntry(path, `${staging}/former`);
    await moveEntry(`${staging}/volume`, path);
    await syncDirectory(dirname(path));
  } finally {
    await removeTree(staging);
  }
}
