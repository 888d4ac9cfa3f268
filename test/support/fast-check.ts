import { configureGlobal } from "fast-check";
import { SEED } from "./seed.ts";

/** fast-check with a fixed seed. By default it takes one from the clock. */
configureGlobal({ seed: SEED });

export * from "fast-check";
