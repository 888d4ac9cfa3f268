import { chmod, lchown, lstat, readdir, readlink } from "node:fs/promises";
import { readText } from "../../platform/safe-files.ts";
import { USER_IDS_COUNT } from "./network-rules.ts";

/** The files of a container that does not run. They come from an image, so their links must not lead to the node. */

/** As in the kernel. */
const LINKS_MAX = 40;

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

/** Gives a copy of a container's files the ids that they had inside. Only root may be able to reach the tree. */
export async function unshiftIds(path: Buffer, firstUserId: number): Promise<void> {
  const found = await lstat(path);
  const inside = (id: number): number =>
    id >= firstUserId && id < firstUserId + USER_IDS_COUNT ? id - firstUserId : id;
  await lchown(path, inside(found.uid), inside(found.gid));
  // A new owner takes the set-id bits away.
  if (found.isFile() && (found.mode & 0o6000) !== 0) await chmod(path, found.mode);
  if (!found.isDirectory()) return;
  for (const name of await readdir(path, "buffer"))
    await unshiftIds(Buffer.concat([path, Buffer.from("/"), name]), firstUserId);
}
