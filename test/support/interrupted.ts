/** What must be taken down although a signal kills this process: no `finally` runs then. */

const actions = new Set<() => unknown>();
let isWatching = false;

/**
 * Runs the action, and waits for it, before Ctrl-C kills this process. The test runner kills a file that takes too long
 * with SIGTERM.
 *
 * @returns what takes the action back
 */
export function whenInterrupted(action: () => unknown): () => void {
  if (!isWatching) for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.once(signal, end);
  isWatching = true;
  actions.add(action);
  return () => void actions.delete(action);
}

function end(signal: NodeJS.Signals): void {
  void Promise.allSettled([...actions].map(async (action) => action())).then(() => process.kill(process.pid, signal));
}
