import { isStillInKernel, mountOfVolume } from "../../drivers/storage/volumes/mount-point.ts";
import { VolumeProbe } from "../../drivers/storage/volumes/probe.ts";
import type { ProbeAnswer } from "../../drivers/storage/volumes/probe.ts";
import { RunningTime } from "../../model/running-time.ts";
import { volumePath } from "../../model/storage/volumes.ts";
import type { ServerReport } from "../../model/storage/volumes.ts";
import { monotonicMs } from "../../platform/clock.ts";

const PROBE_MS = 2_000;
/** A volume that takes longer to answer counts as paused. */
const PAUSED_MS = 5_000;
const ERRORS_MAX = 3;
/** After a lazy unmount, the programs that still use the volume get this long to exit. */
const DETACHED_MS = 45_000;
const SMALL_CHANGES_MS = 60_000;

type Space = ServerReport["space"];

/**
 * The space to report after a measurement. Each change is an entry of the log, so one within the same percent waits.
 *
 * @param ageMs of the space that is reported now
 */
export function spaceToReport(reported: Space, ageMs: number, sizeBytes: number, freeBytes: number): Space {
  // Ceph reports no size without a manager.
  if (sizeBytes === 0) return null;
  const freePercent = Math.floor((100 * freeBytes) / sizeBytes);
  const isClose = reported?.sizeBytes === sizeBytes && reported.freePercent === freePercent;
  return isClose && ageMs < SMALL_CHANGES_MS ? reported : { sizeBytes, freePercent, freeBytes };
}

/** Whether one mount of a shared volume is still there, and answers. */
export class MountWatch {
  readonly #name: string;
  readonly #number: string;
  readonly #onAnswer: () => void;
  readonly #probe: VolumeProbe;
  #answeredBy: string | null;
  /** Since the running probe began; null = none runs. */
  #waited: RunningTime | null = null;
  #waitedAlone = new RunningTime(0);
  #nextAtMs = 0;
  #errors = 0;
  #damage: string | null = null;
  #detachedAtMs: number | null = null;
  #isClosed = false;
  #spaceAtMs = 0;
  space: Space = null;

  /** @param number of the file system. @param start of the server that it was mounted from */
  constructor(name: string, number: string, start: string | null, onAnswer: () => void, probedDirectory?: string) {
    this.#name = name;
    this.#number = number;
    this.#answeredBy = start;
    this.#onAnswer = onAnswer;
    this.#probe = new VolumeProbe(volumePath(name), probedDirectory);
  }

  /** @param start of the server that requests reach now; null = not known */
  tick(start: string | null, worksElsewhere: boolean, nowMs: number): void {
    if (this.#waited === null || !worksElsewhere) this.#waitedAlone = new RunningTime(nowMs);
    const isNew = start !== null && start !== this.#answeredBy && this.#errors === 0;
    if (this.#isClosed || this.#waited !== null || (nowMs < this.#nextAtMs && !isNew)) return;
    // A mount that is put back by hand is replaced too: the node has reported that it is gone.
    if (this.isDetached || mountOfVolume(this.#name)?.number !== this.#number) return this.#noteDetached(nowMs);
    this.#waited = new RunningTime(nowMs);
    void this.#probe.ask().then((answer) => this.#isClosed || this.#note(answer, start));
  }

  /** Whether the mount was taken from its directory. Programs may still have its files open. */
  get isDetached(): boolean {
    return this.#detachedAtMs !== null;
  }

  /**
   * Only a forced unmount fails the requests of a mount, and a detached one has no path for that. If its client were
   * cut off now, a program with unsent writes could not exit for minutes, and its role could not start again.
   */
  #noteDetached(nowMs: number): void {
    this.#detachedAtMs ??= nowMs;
    if (!isStillInKernel(this.#number) || nowMs - this.#detachedAtMs >= DETACHED_MS)
      this.#damage = "it was unmounted by hand";
  }

  /** The start of the server that has answered last; null = an answer is overdue. */
  answeredBy(nowMs: number): string | null {
    return !this.isDetached && (this.#waited?.read(nowMs) ?? 0) < PAUSED_MS ? this.#answeredBy : null;
  }

  situation(nowMs: number): { isMounted: true; damage: string | null; waitedMs: number; waitedAloneMs: number } {
    const waitedMs = this.#waited?.read(nowMs) ?? 0;
    return { isMounted: true, damage: this.#damage, waitedMs, waitedAloneMs: this.#waitedAlone.read(nowMs) };
  }

  close(): void {
    this.#isClosed = true;
    this.#probe.close();
  }

  #note(answer: ProbeAnswer, start: string | null): void {
    this.#waited = null;
    this.#nextAtMs = monotonicMs() + PROBE_MS;
    if ("error" in answer) {
      if (++this.#errors >= ERRORS_MAX) this.#damage = `its mount is stale (${answer.error})`;
    } else {
      const space = spaceToReport(this.space, monotonicMs() - this.#spaceAtMs, answer.sizeBytes, answer.freeBytes);
      if (space !== this.space) {
        this.space = space;
        this.#spaceAtMs = monotonicMs();
      }
      this.#answeredBy = start ?? this.#answeredBy;
      this.#errors = 0;
    }
    this.#onAnswer();
  }
}
