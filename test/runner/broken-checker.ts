import { BrokenInvariant, Checker } from "../simulation/checker.ts";

/** Preloaded by violations.test.ts: every seed of a simulated cluster breaks an invariant at its first start. */
Checker.prototype.onStart = () => {
  throw new BrokenInvariant("n1 and n2 serve web");
};
