import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { processState } from "../../../src/lab/processes.ts";
import { until } from "../../support/until.ts";
import { CANNOT, run } from "./test-network.ts";

/** A lab with a program that would outlive it; it prints the number of that process when it runs in the lab. */
// Not for ShellCheck: JavaScript.
const OWNER = `
  import { TestNetwork } from ${JSON.stringify(import.meta.resolve("./test-network.ts"))};
  console.log(new TestNetwork(1).on(1, ["sh", "-c", "setsid sleep 600 >/dev/null 2>&1 & echo $!"]).trim());
  setInterval(() => undefined, 1000);`;

test("a benchmark or test that is interrupted leaves no namespace and no process", { skip: CANNOT }, async () => {
  const owner = spawn(process.execPath, ["--input-type=module", "-e", OWNER], { stdio: ["ignore", "pipe", "inherit"] });
  const program = Number(String(await once(owner.stdout, "data")));
  owner.kill("SIGINT");
  assert.deepEqual(await once(owner, "exit"), [null, "SIGINT"]);
  assert.doesNotMatch(run(["ip", "netns", "list"]), new RegExp(`^mt${owner.pid}x`, "m"));
  await until("the program has ended", () => [null, "Z"].includes(processState(program)));
});
