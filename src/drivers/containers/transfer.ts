import { spawn } from "node:child_process";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { lstat } from "node:fs/promises";
import { basename, dirname } from "node:path";
import type { UnpackOrder } from "../../model/containers/orders.ts";
import { COPIED_FILE } from "../../model/containers/volumes.ts";
import { runTool, TOOL_PATH } from "../../platform/run.ts";
import {
  exists,
  listDirectory,
  makeDirectory,
  moveEntry,
  removeTree,
  syncDirectory,
  withPinned,
} from "../../platform/safe-files.ts";

/**
 * Copies the files beside a compose file to the role's disk, which may be on another node. That node asks for the
 * archive part by part, because only the answer to a call can be large. Errors are clauses.
 */

const PART_BYTES = 2_097_152;
const SYNC_LIMIT = { stallMs: 600_000 } as const;
/** The directories of read-only mounts begin with this. Their content has another name after each change. */
export const READ_ONLY_PREFIX = "files-";

const open = new Map<string, Archive>();
/** The data directories that get a copy now. Each has one place for unfinished copies. */
const filling = new Set<string>();

function startTar(args: readonly string[], cwd = "/") {
  const child = spawn("tar", ["--numeric-owner", ...args], { cwd, env: { PATH: TOOL_PATH, LC_ALL: "C" } });
  let errors = "";
  child.stderr.on("data", (text) => (errors = `${errors}${text}`.slice(0, 400)));
  child.stdin.on("error", () => undefined);
  const problem = once(child, "close").then(
    ([code]) => (code === 0 ? null : errors.trim().split("\n")[0] || "tar was killed"),
    (error: Error) => error.message,
  );
  return { child, problem };
}

/** Links are stored as links, so nothing outside of the path is read. @param path without links */
async function pack(path: string, ...more: string[]) {
  const isDirectory = (await lstat(path)).isDirectory();
  const what = isDirectory ? ["."] : [`--transform=s/.*/${COPIED_FILE}/`, `./${basename(path)}`];
  // The owner of the directory could replace a part of the path by a link since it was checked.
  const directory = { path: isDirectory ? path : dirname(path), isDirectory: true } as const;
  return withPinned(directory, async (pinned) => startTar(["--create", "--sort=name", ...more, ...what], pinned));
}

/** A digest of the names, modes, owners and contents of a file or a tree. */
export async function digestOfFiles(path: string): Promise<string> {
  const { child, problem } = await pack(path, "--mtime=@0", "--format=gnu");
  const hash = createHash("sha256");
  for await (const bytes of child.stdout) hash.update(bytes as Buffer);
  const text = await problem;
  if (text !== null) throw new Error(text);
  return hash.digest("hex").slice(0, 16);
}

/** A file or a tree of this node that another one may read, until it is disposed of. */
export class Archive implements Disposable {
  readonly id = randomBytes(16).toString("hex");
  readonly #path: string;
  #tar: ReturnType<typeof startTar> | null = null;
  #parts: AsyncIterator<unknown> | null = null;

  constructor(path: string) {
    this.#path = path;
    open.set(this.id, this);
  }

  /** The next part of an open archive, in base64; "" = it is complete. */
  static async readPart(id: string): Promise<string> {
    const archive = open.get(id);
    if (archive === undefined) throw new Error("the command that offered the files has stopped");
    const { child, problem } = (archive.#tar ??= await pack(archive.#path));
    const parts = (archive.#parts ??= child.stdout.iterator());
    const read: Buffer[] = [];
    for (let bytes = 0; bytes < PART_BYTES; bytes += read.at(-1)!.length) {
      const next = await parts.next();
      if (next.done === true) break;
      read.push(next.value as Buffer);
    }
    // tar also fails if a file has changed while it was read, as that of a database which still runs.
    const text = read.length === 0 ? await problem : null;
    if (text !== null) throw new Error(text);
    return Buffer.concat(read).toString("base64");
  }

  [Symbol.dispose](): void {
    open.delete(this.id);
    this.#tar?.child.kill("SIGKILL");
    this.#tar?.child.stdout.destroy();
  }
}

type Destination = Pick<UnpackOrder, "dataDirectory" | "source">;

/** Creates the directory from an archive, unless it exists. @returns whether it did */
export async function unpack(order: Destination, signal: AbortSignal, nextPart: () => Promise<string>) {
  if (filling.has(order.dataDirectory)) throw new Error("another command is copying files to this disk");
  filling.add(order.dataDirectory);
  try {
    return await unpackAlone(order, signal, nextPart);
  } finally {
    filling.delete(order.dataDirectory);
  }
}

async function unpackAlone(order: Destination, signal: AbortSignal, nextPart: () => Promise<string>) {
  const { dataDirectory, source } = order;
  if (!(await exists(dataDirectory))) await makeDirectory(dataDirectory, { mode: 0o700 });
  if ((await listDirectory(dataDirectory)).includes(source)) return false;
  const staging = `${dataDirectory}/.muster-copy`;
  await removeTree(staging);
  await makeDirectory(staging, { mode: 0o700 });
  await makeDirectory(`${staging}/volume`, { mode: 0o755 });
  const { child, problem } = startTar(["--extract", "--same-permissions", "--directory", `${staging}/volume`]);
  try {
    for (let part = await nextPart(); part !== "" && child.exitCode === null; part = await nextPart()) {
      signal.throwIfAborted();
      await new Promise((resolve) => child.stdin.write(Buffer.from(part, "base64"), resolve));
    }
    child.stdin.end();
    const text = await problem;
    if (text !== null) throw new Error(text);
    const { code, errors } = await runTool("sync", ["--file-system", staging], SYNC_LIMIT);
    if (code !== 0) throw new Error(errors);
    await moveEntry(`${staging}/volume`, `${dataDirectory}/${source}`);
    await syncDirectory(dataDirectory);
    return true;
  } finally {
    child.kill("SIGKILL");
    await problem;
    await removeTree(staging);
  }
}

/** Removes the copies of read-only mounts, except these. Nothing else has ever written to them. */
export async function removeReadOnlyCopies(dataDirectory: string, kept: readonly string[]): Promise<void> {
  for (const name of await listDirectory(dataDirectory))
    if (new RegExp(`^${READ_ONLY_PREFIX}[0-9a-f]{16}$`).test(name) && !kept.includes(name))
      await removeTree(`${dataDirectory}/${name}`);
}
