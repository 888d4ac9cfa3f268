import { withinMs } from "../../platform/clock.ts";
import { probeSpace } from "../../platform/file-probe.ts";

export interface Space {
  readonly usedBytes: number;
  readonly sizeBytes: number;
}

const WAIT_MS = 1_000;

/** How full file systems are, without waiting for one that hangs. */
export class Spaces {
  readonly #probe: (directory: string) => Promise<Space | null>;
  readonly #waitMs: number;
  #isProbing = false;

  constructor(probe: (directory: string) => Promise<Space | null> = probeSpace, waitMs = WAIT_MS) {
    this.#probe = probe;
    this.#waitMs = waitMs;
  }

  /** @returns those that answered in time, by directory. None while an earlier round still waits */
  async measure(directories: readonly string[]): Promise<ReadonlyMap<string, Space>> {
    const found = new Map<string, Space>();
    if (this.#isProbing) return found;
    this.#isProbing = true;
    let isLate = false;
    const round = async (): Promise<void> => {
      // One at a time: readiness checks wait in the same queue. A late probe could find a disk that is gone.
      for (const directory of directories) {
        const space = await this.#probe(directory).catch(() => null);
        if (isLate) break;
        if (space !== null) found.set(directory, space);
      }
      this.#isProbing = false;
    };
    await withinMs(round(), this.#waitMs, undefined);
    isLate = true;
    return found;
  }
}

/** @returns null unless all are known: a part would look like space that was freed */
export function totalOf(spaces: readonly (Space | undefined)[]): Space | null {
  if (spaces.length === 0 || !spaces.every((space) => space !== undefined)) return null;
  return spaces.reduce((sum, { usedBytes, sizeBytes }) => ({
    usedBytes: sum.usedBytes + usedBytes,
    sizeBytes: sum.sizeBytes + sizeBytes,
  }));
}
