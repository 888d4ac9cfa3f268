import { lstat, open } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import { incrementName } from "../../model/backups/chains.ts";
import type { Increment } from "../../model/backups/chains.ts";
import { JobFailure } from "../../model/job-failure.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { HEADER_BYTES, readImageHeader } from "../qemu/image-header.ts";
import { overlayOn } from "./increments.ts";
import type { FormatNode } from "./increments.ts";
import { totalsOf, whyNotWhole } from "./part-size.ts";
import { runWhileAdvancing } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { compareContents } from "./snapshot-changes.ts";
import type { PartPair, StoredAs } from "./snapshot-changes.ts";
import { spaceAt } from "./space.ts";

/** Applies the increments of a disk to its restored base. The caller puts error messages into a sentence. */

/** The fields of a qcow2 header that hold the offset and the length of the backing file's name. */
const BACKING_NAME = { offset: 8, bytes: 12 } as const;

interface ChainSource extends StoredAs {
  readonly repository: Repository;
  readonly damaged: (problem: string) => Error;
}

export interface ChainRestore extends ChainSource {
  /** QEMU's block node of the base. */
  readonly image: FormatNode;
  /** Gets the bytes of the base and the increments that are applied. */
  readonly onWritten: (bytes: number) => void;
}

export async function applyIncrements(restore: ChainRestore): Promise<void> {
  const { repository, part, image, onWritten } = restore;
  let writtenBytes = part.sizeBytes;
  await readIncrements(restore, part.increments ?? [], async (path, { sizeBytes }) => {
    await commitIncrement(path, image, repository.signal);
    onWritten((writtenBytes += sizeBytes));
  });
}

/** Writes an increment into an image, and leaves the increment as it is. */
export async function commitIncrement(path: string, image: FormatNode, signal: AbortSignal): Promise<void> {
  const overlay = overlayOn(path, { ...image, discard: "unmap" });
  await runWhileAdvancing({ command: ["qemu-img", "commit", "-q", "-d", "-t", "writeback", overlay] }, signal);
}

/**
 * Each call of restic takes most of a second, so it fetches as many increments as the node has space for.
 *
 * @param wanted some of those of the part
 * @param use gets each in order, as a checked file on the node
 */
export async function readIncrements(
  { repository, snapshot, part, damaged }: ChainSource,
  wanted: readonly Increment[],
  use: (path: string, increment: Increment) => Promise<void>,
): Promise<void> {
  const { increments: all = [] } = part;
  if (all.some(({ name }, at) => name !== incrementName(part.name.replace(/\.raw$/, ""), at + 1) || name.includes("/")))
    throw damaged(`its manifest does not list the increments of ${part.name} in order`);
  for (let done = 0; done < wanted.length;)
    await repository.withScratch(async (directory) => {
      const batch = await firstThatFit(wanted.slice(done), directory, repository.signal);
      const skipped = [part, ...all.filter((one) => !batch.includes(one))].map(({ name }) => `/${name}`);
      await repository.restore(snapshot, `${directory}/chain`, null, skipped, {});
      for (const one of batch) {
        const path = `${directory}/chain/${one.name}`;
        const problem = await detach(path, one, part.sizeBytes);
        if (problem !== null) throw damaged(problem);
        await use(path, one);
        done++;
      }
    });
}

/**
 * The increments that a disk has gained. Names and sizes do not prove that a chain is continued, so restic must find
 * that the base and the earlier increments have the same contents.
 *
 * @returns null = it is another chain, or the part is not as its manifest lists it
 */
export async function findNewIncrements(pair: PartPair): Promise<Increment[] | null> {
  const { repository, previous, next } = pair;
  const { increments: earlier = [] } = previous.part;
  const { increments: all = [] } = next.part;
  if (previous.part.sizeBytes !== next.part.sizeBytes || !isDeepStrictEqual(earlier, all.slice(0, earlier.length)))
    return null;
  const added = all.slice(earlier.length);
  const changes: string[] = [];
  if (!(await compareContents(pair, (path, modifier) => changes.push(modifier + path)))) return null;
  const expected = added.map(({ name }) => `+/${name}`);
  if (!isDeepStrictEqual(changes, expected)) return null;
  return whyNotWhole(next.part, await totalsOf(repository, next.snapshot)) === null ? added : null;
}

async function firstThatFit(increments: readonly Increment[], directory: string, signal: AbortSignal) {
  const { freeBytes = 0 } = (await spaceAt(directory, signal)) ?? {};
  const [{ name, sizeBytes }] = increments as [Increment];
  if (sizeBytes > freeBytes)
    throw new JobFailure(
      "noSpace",
      `${name} needs ${roundedSize(sizeBytes)} in /var/lib/muster-backup, which has ${roundedSize(freeBytes)} free`,
    );
  let bytes = 0;
  return increments.filter((one, at) => (bytes += one.sizeBytes) <= freeBytes / 2 || at === 0);
}

/**
 * Removes the name of the backing file from the header, so that QEMU never opens what a backup names. It would also
 * read an external data file, and grow the disk to the size in the header.
 *
 * @returns why the file is unusable; null = it is ready
 */
async function detach(path: string, { name, sizeBytes }: Increment, diskBytes: number): Promise<string | null> {
  const status = await lstat(path);
  if (!status.isFile() || status.size !== sizeBytes) return `${name} does not have the size that was backed up`;
  await using file = await open(path, "r+");
  await file.write(Buffer.alloc(BACKING_NAME.bytes), { position: BACKING_NAME.offset });
  const header = readImageHeader(name, (await file.read(Buffer.alloc(HEADER_BYTES), { position: 0 })).buffer);
  return header.format === "qcow2" && header.sizeBytes === diskBytes ? null : `${name} is no increment of its disk`;
}
