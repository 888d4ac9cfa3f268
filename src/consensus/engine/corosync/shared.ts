/**
 * Words that the engine and its thread share, so that either can observe the other without waiting for it. Counters of
 * bytes wrap at 2^32; only their differences are used.
 */

export const Word = {
  /** Messages of the engine that the thread has done with. */
  beat: 0,
  /** The thread's wait state: see {@link Waits}. */
  waits: 1,
  /** Descriptors of its connections, -1 without one. */
  groupDescriptor: 2,
  statisticsDescriptor: 3,
  /** Bytes of the engine's messages that the thread has done with. */
  sent: 4,
  /** Bytes of the thread's batches that the engine has done with. */
  taken: 5,
  /** 1 when the thread has closed everything. */
  closed: 6,
} as const;

const WORDS = 7;
export const DESCRIPTORS = [Word.groupDescriptor, Word.statisticsDescriptor] as const;

/** Calls that wait for corosync's answer. */
export const Waits = { nothing: 0, connecting: 1, leaving: 2, readingLinks: 3 } as const;

export function createWords(): Int32Array {
  const words = new Int32Array(new SharedArrayBuffer(WORDS * Int32Array.BYTES_PER_ELEMENT));
  for (const word of DESCRIPTORS) words[word] = -1;
  return words;
}

/** Bytes by which `ahead` is ahead of a counter that goes round. */
export function distance(ahead: number, words: Int32Array, word: number): number {
  return (ahead - Atomics.load(words, word)) >>> 0;
}
