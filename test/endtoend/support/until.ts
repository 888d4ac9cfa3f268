import { untilWith } from "../../support/until.ts";

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** A request to a real node fails while that node starts or stops. */
export const until = untilWith({ everyMs: 40, ignoresErrors: true });
