import type { JobReply, NamedJob } from "../../../src/service/peers/jobs.ts";

/** The guests' disks and the repository of one sequence: in memory, or real. A disk is filled with one byte value. */
export interface Storage {
  /** The repository is `repository` in it. */
  readonly root: string;
  /** @returns the path */
  directory(name: string): string;
  fill(disk: string, value: number): void;
  /** @returns null if it does not exist */
  read(disk: string): number | null;
  /** From the repository itself. @param disk its name */
  readBackup(id: string, disk: string): number;
  /** The names of the snapshots in it. */
  keptIn(disk: string): string[];
  /** The paths of all files of guests. */
  files(): string[];
  /** The ids of restic's snapshots. */
  snapshots(): string[];
  /** As a cleanup rule of the target's server would. */
  removeSnapshot(id: string): void;
  doVmJob(job: NamedJob): Promise<JobReply>;
  close(): void;
}

export const DISK_BYTES = 1024 ** 2;
export const PASSWORD = "open sesame";
