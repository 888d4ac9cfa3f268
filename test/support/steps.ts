import type { TestContext } from "node:test";

/**
 * Runs each step as a test with the name of its function, up to the first that fails. The runner kills a suite in
 * which no test has finished for ten minutes.
 */
export async function inSteps<Given>(
  context: TestContext,
  given: Given,
  steps: readonly ((given: Given) => Promise<unknown>)[],
): Promise<void> {
  for (const step of steps) {
    const running = step(given);
    await context.test(step.name, async () => void (await running));
    // A failed subtest does not throw.
    await running;
  }
}
