/**
 * Parses the files in which the kernel accounts for processors, memory and disks. null = the text does not have the
 * value.
 */

const SECTOR_BYTES = 512;
/** Whole disks. Partitions, and devices on top of disks (dm, md, DRBD, loop), would count the same bytes again. */
const DISK = /^((sd|vd|xvd|hd|ubd|dasd)[a-z]+|nvme\d+n\d+|(mmcblk|rbd|nbd|pmem)\d+)$/;

/** The number after a name at the start of a line. */
function numberOf(text: string, name: string): number | null {
  const found = new RegExp(`^${name}:?\\s+(\\d+)`, "m").exec(text);
  return found === null ? null : Number(found[1]);
}

/** /proc/stat. Waiting for disks and time that a hypervisor took are not busy. */
export function parseProcessors(text: string): { readonly busyTicks: number; readonly count: number } | null {
  const found = /^cpu +(\d+) (\d+) (\d+) \d+ \d+ (\d+) (\d+)/.exec(text);
  if (found === null) return null;
  const busyTicks = found.slice(1).reduce((sum, ticks) => sum + Number(ticks), 0);
  return { busyTicks, count: text.match(/^cpu\d/gm)?.length ?? 1 };
}

/** /proc/diskstats. @returns bytes read and written, by "major:minor" */
export function parseDiskTraffic(text: string): Map<string, number> {
  const rows = text.split("\n").map((line) => line.trim().split(/\s+/));
  return new Map(
    rows
      .filter((row) => DISK.test(row[2] ?? ""))
      .map((row) => [`${row[0]}:${row[1]}`, (Number(row[5]) + Number(row[9])) * SECTOR_BYTES]),
  );
}

/** /proc/PID/status, without mapped files. Other processes may have the same shared memory. */
export function parseProcessMemory(text: string): { readonly ownBytes: number; readonly sharedBytes: number } | null {
  const ownKib = numberOf(text, "RssAnon");
  const sharedKib = (numberOf(text, "RssShmem") ?? 0) + (numberOf(text, "HugetlbPages") ?? 0);
  return ownKib === null ? null : { ownBytes: ownKib * 1024, sharedBytes: sharedKib * 1024 };
}

/** /proc/PID/io. @returns bytes read and written, also by the children that it has waited for */
export function parseProcessTraffic(text: string): number | null {
  const read = numberOf(text, "read_bytes");
  return read === null ? null : read + (numberOf(text, "write_bytes") ?? 0);
}

/** cpu.stat of cgroup v2. */
export function parseGroupBusyMs(text: string): number | null {
  const microseconds = numberOf(text, "usage_usec");
  return microseconds === null ? null : microseconds / 1_000;
}

/** memory.stat of cgroup v2. @returns bytes, without the page cache */
export function parseGroupMemory(text: string): number | null {
  const anonymous = numberOf(text, "anon");
  return anonymous === null ? null : anonymous + (numberOf(text, "shmem") ?? 0) + (numberOf(text, "hugetlb") ?? 0);
}

/** io.stat of cgroup v2. @returns bytes read from and written to the disks that {@link parseDiskTraffic} lists */
export function parseGroupTraffic(text: string, disks: ReadonlyMap<string, unknown>): number {
  return [...text.matchAll(/(\d+:\d+) rbytes=(\d+) wbytes=(\d+)/g)]
    .filter(([, number]) => disks.has(number!))
    .reduce((sum, [, , read, written]) => sum + Number(read) + Number(written), 0);
}
