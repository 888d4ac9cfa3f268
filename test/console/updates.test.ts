import { test } from "node:test";
import { runUpdate } from "./support/update-run.ts";

test("an update run is started in the browser, and followed node by node", () =>
  runUpdate((root) => root.accessible()));
