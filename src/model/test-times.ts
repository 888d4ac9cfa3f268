/** Bounds the test of a program's configuration, if it advances all the time. */
export const CONFIGURATION_TEST_MAX_MS = 120_000;

/** The longest time for which a node runs such tests before it accepts a command. PostgreSQL has two. */
export function testsBeforeMs(verb: string): number {
  return /^(group\.(restart|move)|resource\.restart|node\.pause)$/.test(verb) ? 2 * CONFIGURATION_TEST_MAX_MS : 0;
}
