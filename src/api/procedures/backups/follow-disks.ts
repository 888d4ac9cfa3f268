import { describeResource, describeRole, siteOfFiles } from "../../../core/index.ts";
import { PHYSICAL_DISK } from "../../../model/storage/disks.ts";
import { muster } from "../../../model/text/quote.ts";
import type { Work } from "../work.ts";
import { failed } from "./nodes.ts";
import { mountStorage } from "./role-control.ts";
import { documentOf } from "./role-documents.ts";

/**
 * A backup may take hours to read, so the role can be moved or stopped meanwhile, or fail over. Its disks are then
 * unmounted under the reader, which begins again where they are mounted next.
 */

/** A role that keeps failing would otherwise keep its restore running for ever. */
const READS_MAX = 4;

/** @param isObsolete true = it should stop, because its result is of no use */
export type Read = (isObsolete: () => boolean) => Promise<void>;

/** @returns a function that stops again the disks that had to be started for it @throws MusterError */
export async function readOntoDisks(work: Work, name: string, read: Read): Promise<() => Promise<void>> {
  const role = documentOf(work, name)!;
  const resources = Object.entries(role.resources ?? {});
  const disks = resources.filter(([, { type }]) => type === PHYSICAL_DISK).map(([disk]) => disk);
  // At level 7, a disk can be renamed or removed meanwhile.
  const exists = (disk: string): boolean => work.state.resourceIdNamed(disk) !== undefined;
  const sites = (): string => disks.map((disk) => exists(disk) && siteOfFiles(work.state, disk)).join();
  const times = (): string => disks.map((disk) => describeResource(work.state, disk).reason.sinceMs).join();
  const unmounts: (() => Promise<void>)[] = [];
  const unmount = async (): Promise<void> => {
    for (const one of unmounts) await one();
  };
  for (let reads = 1; ; reads++) {
    const before = { sites: sites(), times: times() };
    let hasLeft = false;
    try {
      await read(() => (hasLeft ||= sites() !== before.sites));
      return unmount;
    } catch (error) {
      await work.refresh();
      if (work.state.groupIdNamed(name) === undefined || !disks.every(exists)) throw error;
      // A restart can begin and end between two calls of `isObsolete`.
      if (!hasLeft && sites() === before.sites && times() === before.times) throw error;
    }
    work.throwIfCancelled();
    if (reads === READS_MAX)
      throw failed(
        `The disks of '${name}' were unmounted ${READS_MAX} times while the backup was read.`,
        `Nothing was replaced. To restore it while it is stopped, begin with: ${muster`role stop ${name}`}`,
      );
    work.warn(`'${name}' was moved or stopped while the backup was read, so the backup was read again.`);
    const names = resources.map(([resource]) => resource);
    await work.until(() => describeRole(work.state, name).state !== "Pending", names);
    unmounts.push(await mountStorage(work, role));
  }
}
