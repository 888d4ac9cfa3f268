import { relative } from "node:path";
import type { FailedTest } from "./progress.ts";
import { ROOT } from "./run-suite.ts";

/** The only failures that get a second attempt. Add one when its cause is known, and remove it with the fix. */

export interface FlakyTest {
  /** Matches `FILE › NAME`. */
  readonly test: RegExp;
  /** Matches the error. Any other failure of the same test is final. */
  readonly failure: RegExp;
  readonly cause: string;
}

export const FLAKY_TESTS: readonly FlakyTest[] = [
  {
    test: /^test\/lab\/(carrier|disasters|disks|five-nodes|heartbeat|hold|network-faults|node-faults|quorum)\.test\.ts/,
    failure: /^this machine stalled for \d+ ms/,
    cause: "the test measured a stall of the whole machine, which the nodes cannot distinguish from a second fault",
  },
];

/** `FILE › NAME`, with the path from the top of the repository. */
export function titleOf({ file, name }: FailedTest): string {
  return `${relative(ROOT, file)} › ${name}`;
}

/** @returns undefined if the failure is not listed */
export function causeOf(failed: FailedTest, listed: readonly FlakyTest[]): string | undefined {
  return listed.find(({ test, failure }) => test.test(titleOf(failed)) && failure.test(failed.message))?.cause;
}
