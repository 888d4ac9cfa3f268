/** A node runs this many procedures for one client. More would only wait for its processors. */
const AT_ONCE = 16;

/** Runs the tasks, a few at a time. They must not throw. */
export async function sideBySide(tasks: readonly (() => Promise<unknown>)[]): Promise<void> {
  const waiting = tasks.values();
  const runAll = async (): Promise<void> => {
    for (const task of waiting) await task();
  };
  await Promise.all(Array.from({ length: AT_ONCE }, runAll));
}
