import { constants, open } from "node:fs/promises";
import { incrementName } from "../../model/backups/chains.ts";
import type { Increment } from "../../model/backups/chains.ts";
import type { BackupPart } from "../../model/backups/contents.ts";
import { JobFailure } from "../../model/job-failure.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { HEADER_BYTES, readImageHeader } from "../qemu/image-header.ts";
import { overlayOn } from "./increments.ts";
import { runWhileAdvancing } from "./programs.ts";
import type { Repository } from "./repository.ts";
import { spaceAt } from "./space.ts";

/** Applies the increments of a disk to its restored base. Errors are clauses. */

export interface ChainRestore {
  readonly repository: Repository;
  readonly snapshot: string;
  readonly part: BackupPart;
  /** QEMU's block node of the base. */
  readonly image: object;
  readonly damaged: (problem: string) => Error;
  /** Gets the bytes of the base and the increments that are applied. */
  readonly onWritten: (bytes: number) => void;
}

/** Each call of restic takes most of a second, so it fetches as many increments as the node has space for. */
export async function applyIncrements(restore: ChainRestore): Promise<void> {
  const { repository, snapshot, part, image, damaged, onWritten } = restore;
  const { signal } = repository;
  const { increments: all = [] } = part;
  if (all.some(({ name }, at) => name !== incrementName(part.name.replace(/\.raw$/, ""), at + 1) || name.includes("/")))
    throw damaged(`its manifest does not list the increments of ${part.name} in order`);
  let writtenBytes = part.sizeBytes;
  for (let done = 0; done < all.length;)
    await repository.withScratch(async (directory) => {
      const batch = await firstThatFit(all.slice(done), directory, signal);
      const skipped = [part, ...all.filter((one) => !batch.includes(one))].map(({ name }) => `/${name}`);
      await repository.restore(snapshot, `${directory}/chain`, null, skipped, {});
      for (const one of batch) {
        const path = `${directory}/chain/${one.name}`;
        const problem = await whyUnusable(path, one, part.sizeBytes);
        if (problem !== null) throw damaged(problem);
        const overlay = overlayOn(path, { ...image, discard: "unmap" });
        await runWhileAdvancing({ command: ["qemu-img", "commit", "-q", "-d", "-t", "writeback", overlay] }, signal);
        onWritten((writtenBytes += one.sizeBytes));
        done++;
      }
    });
}

async function firstThatFit(increments: readonly Increment[], directory: string, signal: AbortSignal) {
  const { freeBytes = 0 } = (await spaceAt(directory, signal)) ?? {};
  const [{ name, sizeBytes }] = increments as [Increment];
  if (sizeBytes > freeBytes)
    throw new JobFailure(
      "noSpace",
      `${name} needs ${roundedSize(sizeBytes)} in /var/lib/muster-backup, where only ${roundedSize(freeBytes)} are free`,
    );
  let bytes = 0;
  return increments.filter((one, at) => (bytes += one.sizeBytes) <= freeBytes / 2 || at === 0);
}

/** QEMU would read a data file that the header names, and grow the disk to the size in it. */
async function whyUnusable(path: string, { name, sizeBytes }: Increment, diskBytes: number): Promise<string | null> {
  await using file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  const status = await file.stat();
  if (!status.isFile() || status.size !== sizeBytes) return `${name} does not have the size that was backed up`;
  const header = readImageHeader(name, (await file.read(Buffer.alloc(HEADER_BYTES))).buffer, true);
  return header.format === "qcow2" && header.sizeBytes === diskBytes ? null : `${name} is no increment of its disk`;
}
