import { test } from "node:test";

/** run-suite.test.ts starts it. */
test("exits", () => process.exit(0));
