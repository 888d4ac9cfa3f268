import { lstat } from "node:fs/promises";
import { isPlainPath, volumeDirectory } from "../../model/containers/volumes.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { runTool } from "../../platform/run.ts";
import { createFile, exists, listDirectory, makeDirectory, moveEntry, openFile } from "../../platform/safe-files.ts";
import { readText, removeDirectory, removeFile, removeTree, syncDirectory } from "../../platform/safe-files.ts";
import { withPinned } from "../../platform/safe-files.ts";
import { createWhole, directoryInRoot, shiftIds } from "./root-files.ts";
import type { Run } from "./root-files.ts";
import { isApart } from "./unkept-data.ts";
import type { WrittenFile } from "./unkept-data.ts";

/**
 * The directories in which a container was found to keep data, although they are not among its volumes. A stop saves
 * them in a store, and later starts mount them (docs/design/containers.md). Errors are clauses.
 */

const LIMIT_MS = 600_000;
const LISTING_MAX = 268_435_456;
/** No volume can be mounted there. Its entry has only the names with data, which are copied at each start and stop. */
export const ROOT = "/";

export interface FoundDirectory {
  /** In the container. */
  readonly path: string;
  /** The entry of the store. It has `content`, and three records: `path`, `image` and `image-files`. */
  readonly entry: string;
}

export const contentOf = ({ entry }: FoundDirectory): string => `${entry}/content`;

/** The store of a container on its role's disk. */
export function storeOnDisk(dataDirectory: string, container: string): string {
  return `${dataDirectory}/${volumeDirectory(container, container).replace(/^volume/, "found")}`;
}

/** Whether a mount of a container has its source in a store. */
export function isFoundContent(source: string): boolean {
  return /\/(found-[^/]+|container-data\/[^/]+)\/volume-[0-9a-f]{16}\/content$/.test(source);
}

export async function readStore(store: string): Promise<FoundDirectory[]> {
  const found: FoundDirectory[] = [];
  for (const name of (await exists(store)) ? await listDirectory(store) : []) {
    if (!name.startsWith("volume-")) continue;
    const entry = `${store}/${name}`;
    await withPinned({ path: `${entry}/content`, isDirectory: true, links: "none" }, async () => undefined);
    const path = await readText(`${entry}/path`);
    if (path === ROOT || isPlainPath(path)) found.push({ path, entry });
  }
  return found;
}

/** The entries of a tree, each after those in it: "TYPE BYTES TIME PATH". A directory has neither size nor time. */
async function listingOf(tree: string): Promise<string[]> {
  const args = [tree, "-depth", "-mindepth", "1", "-type", "d", "-printf", "d 0 0 %P\\0"];
  const all = [...args, "-o", "-printf", "%y %s %Ts %P\\0"];
  const { code, output, errors } = await runTool("find", all, LIMIT_MS, { isBulk: true, outputMax: LISTING_MAX });
  if (code !== 0) throw new Error(`${tree} cannot be read: ${errors}`);
  return output.split("\0").slice(0, -1);
}

const pathOfLine = (line: string): string => line.replace(/^\S+ \S+ \S+ /, "");

/** A container that has exited, and is not removed yet. */
export interface ExitedContainer {
  /** Its mounted file system, and the writable layer of that. */
  readonly root: string;
  readonly layer: string;
  readonly image: string;
}

/** The listing of what a directory has from the image. */
async function unwrittenIn({ root, layer }: ExitedContainer, path: string): Promise<string[]> {
  const written = new Set(await listingOf(layer + path));
  return (await listingOf(root + path)).filter((line) => !written.has(line));
}

/**
 * What to save for the directories with data. A database is of no use without its small files, so each is widened to
 * the outermost directory in which the image has nothing.
 */
export async function placesToSave(container: ExitedContainer, directories: readonly string[]): Promise<string[]> {
  const places = new Set<string>();
  for (const directory of directories) {
    const names = directory.split("/");
    const around = names.map((_, at) => names.slice(0, at + 1).join("/")).filter(isPlainPath);
    let place = around.at(-1) ?? ROOT;
    for (const wider of around.slice(0, -1).toReversed()) {
      if (isApart(wider) || (await unwrittenIn(container, wider)).some((line) => !line.startsWith("d "))) break;
      place = wider;
    }
    places.add(place);
  }
  const isInside = (one: string, other: string): boolean => other !== one && other !== ROOT && isAtOrBelow(one, other);
  return [...places].filter((one) => ![...places].some((other) => isInside(one, other)));
}

/** The names in the root directory that no volume can take: written files, and directories with unusual names. */
export function namesInRoot(files: readonly WrittenFile[]): string[] {
  const tops = files.map(({ path }) => ({ path, name: path.split("/")[1]! }));
  return tops.flatMap(({ path, name }) => (path === `/${name}` || !isPlainPath(`/${name}`) ? name : []));
}

async function createEntry(store: string, path: string, fill: (entry: string) => Promise<void>) {
  const entry = `${store}/${volumeDirectory(path)}`;
  await makeDirectory(store, { mode: 0o700 });
  await createWhole(store, entry, fill);
  return { path, entry };
}

/**
 * Adds a directory to a store, or replaces it there.
 *
 * @param names of {@link ROOT}, those to save
 */
export function saveDirectory(
  store: string,
  container: ExitedContainer,
  path: string,
  names: readonly string[],
  run: Run,
): Promise<FoundDirectory> {
  const { root, image } = container;
  return createEntry(store, path, async (entry) => {
    const content = `${entry}/content`;
    await makeDirectory(entry, { mode: 0o700 });
    if (path === ROOT) await makeDirectory(content);
    else await run(["cp", "-aT", "--one-file-system", root + path, content]);
    for (const name of path === ROOT ? new Set(names) : [])
      if (await lstat(`${root}/${name}`).catch(() => null))
        await run(["cp", "-aT", `${root}/${name}`, `${content}/${name}`]);
    await shiftIds(content, 0);
    await createFile(`${entry}/path`, path);
    await writeImageRecords(entry, image, path === ROOT ? [] : await unwrittenIn(container, path));
  });
}

/** Moves a directory into another store, which may be on another file system. */
export async function moveToStore(store: string, found: FoundDirectory, run: Run): Promise<FoundDirectory> {
  const moved = await createEntry(store, found.path, async (entry) => {
    await run(["cp", "-aT", found.entry, entry]);
    await shiftIds(`${entry}/content`, 0);
  });
  await removeFound(found);
  return moved;
}

/** Under another name first, so that an interruption leaves no half of it in the store. */
export async function removeFound({ entry }: FoundDirectory): Promise<void> {
  const doomed = entry.replace(/[^/]*$/, ".muster-old");
  await removeTree(doomed);
  await moveEntry(entry, doomed);
  await removeTree(doomed);
}

/** `image` comes last, because it marks the entry as up to date. */
async function writeImageRecords(entry: string, image: string, listing: readonly string[]): Promise<void> {
  for (const [name, text] of Object.entries({ "image-files": listing.join("\0"), image })) {
    await removeFile(`${entry}/next`);
    await createFile(`${entry}/next`, text);
    await moveEntry(`${entry}/next`, `${entry}/${name}`);
  }
}

/**
 * A mount hides what the image has at its path, which may be the program. So after a change of the image, the files
 * that came from the former one and are unchanged make way for those of the new one.
 *
 * @param imageRoot mounts the image
 */
export async function followImage(found: FoundDirectory, image: string, imageRoot: () => Promise<string>, run: Run) {
  const { entry, path } = found;
  if (path === ROOT || (await readText(`${entry}/image`)) === image) return;
  const content = contentOf(found);
  await using file = await openFile(`${entry}/image-files`);
  const former = new Set((await file.readFile("utf8")).split("\0"));
  for (const line of (await listingOf(content)).filter((one) => former.has(one))) {
    const unchanged = `${content}/${pathOfLine(line)}`;
    // A directory stays if the container has written to it.
    await (line.startsWith("d ") ? removeDirectory(unchanged).catch(() => undefined) : removeFile(unchanged));
  }
  const from = await directoryInRoot(await imageRoot(), path);
  const fresh = `${entry}/fresh`;
  await removeTree(fresh);
  if (from !== null) {
    await run(["cp", "-aT", "--one-file-system", from, fresh]);
    await run(["sync", "--file-system", fresh]);
    await addMissing(fresh, content);
    await removeTree(fresh);
  }
  await writeImageRecords(entry, image, from === null ? [] : await listingOf(from));
  await syncDirectory(entry);
}

/** Moves what `to` lacks. It follows no link. */
async function addMissing(from: string, to: string): Promise<void> {
  for (const name of await listDirectory(from)) {
    const source = `${from}/${name}`;
    const target = `${to}/${name}`;
    const present = await lstat(target).catch(() => null);
    if (present === null) await moveEntry(source, target);
    else if (present.isDirectory() && (await lstat(source)).isDirectory()) await addMissing(source, target);
  }
}

/** Copies the entry of {@link ROOT} into a container that is created, and does not run yet. */
export async function restoreInRoot(found: FoundDirectory, root: string, firstUserId: number, run: Run): Promise<void> {
  for (const name of await listDirectory(contentOf(found))) {
    await removeTree(`${root}/${name}`);
    await run(["cp", "-aT", `${contentOf(found)}/${name}`, `${root}/${name}`]);
    await shiftIds(`${root}/${name}`, firstUserId);
  }
}
