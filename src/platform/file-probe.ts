import { constants } from "node:fs";
import { access, open, stat, statfs } from "node:fs/promises";
import { withinMs } from "./clock.ts";

/**
 * Checks files that may be on a file system that hangs, such as an NFS mount without its server. The calls run in
 * Node's thread pool, one at a time, and at most two of its four threads are ever left hanging.
 */

const HUNG_AFTER_MS = 5_000;
const HUNG_MAX = 2;
/** The kernel reads no more of a script's first line. */
const HEAD_BYTES = 255;

export interface FileFacts {
  readonly kind: "file" | "directory" | "other";
  /** Whether anyone may execute it. */
  readonly isExecutable: boolean;
  /** Changes when the file does, or an entry of the directory. */
  readonly version: string;
}

/** A call did not return. */
export class FileSystemHangs extends Error {
  /** Whether it is the path that was asked for; otherwise that was not checked. */
  readonly isOwn: boolean;

  constructor(path: string, isOwn: boolean) {
    super(`the file system of ${path} does not respond`);
    this.isOwn = isOwn;
  }
}

const hung = new Set<string>();
let queue: Promise<unknown> = Promise.resolve();

/** @returns null if the call fails @throws FileSystemHangs */
function probe<Value>(path: string, call: () => Promise<Value>): Promise<Value | null> {
  const result = queue.then(async () => {
    if (hung.has(path)) throw new FileSystemHangs(path, true);
    if (hung.size >= HUNG_MAX) throw new FileSystemHangs([...hung][0]!, false);
    const pending = call().catch(() => null);
    const value = await withinMs(pending, HUNG_AFTER_MS, undefined);
    if (value !== undefined) return value;
    hung.add(path);
    void pending.then(() => hung.delete(path));
    throw new FileSystemHangs(path, true);
  });
  queue = result.catch(() => undefined);
  return result;
}

/** @returns null if there is no such file. Links are followed @throws FileSystemHangs */
export function probeFile(path: string): Promise<FileFacts | null> {
  return probe(path, async () => {
    const facts = await stat(path);
    return {
      kind: facts.isFile() ? "file" : facts.isDirectory() ? "directory" : "other",
      isExecutable: (facts.mode & 0o111) !== 0,
      version: `${facts.ino} ${facts.ctimeMs}`,
    };
  });
}

/** @returns null if it cannot be read @throws FileSystemHangs */
export function probeFirstLine(path: string): Promise<string | null> {
  return probe(path, async () => {
    const file = await open(path, "r");
    try {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0);
      return buffer.toString("latin1", 0, bytesRead).split("\n")[0]!;
    } finally {
      await file.close();
    }
  });
}

/** @returns bytes that any user may still write; null if the directory is read-only or has no size */
export function probeFreeBytes(directory: string): Promise<number | null> {
  return probe(directory, async () => {
    await access(directory, constants.W_OK);
    const { bavail, blocks, bsize } = await statfs(directory);
    return blocks === 0 ? null : bavail * bsize;
  });
}

/** Size, free and used space of the file system with this directory; null = there is no such directory. */
export function probeSpace(
  directory: string,
): Promise<{ freeBytes: number; usedBytes: number; sizeBytes: number } | null> {
  return probe(directory, async () => {
    const { bavail, bfree, blocks, bsize } = await statfs(directory);
    return { freeBytes: bavail * bsize, usedBytes: (blocks - bfree) * bsize, sizeBytes: blocks * bsize };
  });
}
