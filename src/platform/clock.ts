/** The one clock of durations: settings of the time of day move none of them. */

const NS_PER_US = 1_000;
const US_PER_SECOND = 1_000_000;

/** CLOCK_MONOTONIC in nanoseconds, as the kernel and programs in it read it. */
export function monotonicNs(): bigint {
  return process.hrtime.bigint();
}

/**
 * CLOCK_MONOTONIC in milliseconds, with a fraction. All processes of a machine share it, so a moment taken in one means
 * the same in another.
 */
export function monotonicMs(): number {
  // Read several times for each entry of the log: big integers would be garbage each time.
  const time = process.hrtime();
  return (time[0] * US_PER_SECOND + Math.floor(time[1] / NS_PER_US)) / 1_000;
}

/** How far local time is from UTC now, in minutes, east positive. */
export function utcOffsetMinutes(): number {
  return -new Date().getTimezoneOffset();
}

/** Longest delay a timer of Node takes; more would fire at once. */
export const TIMER_MAX_MS = 2 ** 31 - 1;

export function clampTimerMs(delayMs: number): number {
  return Math.min(Math.max(delayMs, 0), TIMER_MAX_MS);
}

let lastTurn: Promise<void> = Promise.resolve();

/**
 * Resolves for one caller after the other, and between two of them this thread handles other events. For what holds it
 * up for a moment, such as starting a process, when hundreds want to at once.
 */
export function ownTurn(): Promise<void> {
  lastTurn = lastTurn.then(() => new Promise((resolve) => setImmediate(resolve)));
  return lastTurn;
}

/** Resolves after `delayMs`; earlier, and silently, when `signal` is aborted. */
export function sleepMs(delayMs: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const finish = (): void => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", finish);
      resolve();
    };
    const timer = setTimeout(finish, clampTimerMs(delayMs));
    signal?.addEventListener("abort", finish, { once: true });
  });
}

/** The promise's value, or `onTimeout` when it takes longer. What the promise does later is ignored. */
export function withinMs<T, U>(promise: Promise<T>, limitMs: number, onTimeout: U): Promise<T | U> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(onTimeout), clampTimerMs(limitMs));
    promise.then(
      (value) => {
        clearTimeout(timer);
        resolve(value);
      },
      (error: unknown) => {
        clearTimeout(timer);
        reject(error);
      },
    );
  });
}
