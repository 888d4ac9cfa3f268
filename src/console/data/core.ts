/** The parts of the core that simulations need in the browser. Loaded on the first what-if. */
export { restoreShared, whatIf } from "../../core/index.ts";
