import { spawn } from "node:child_process";
import { renameSync, writeFileSync } from "node:fs";
import { describe, test } from "node:test";
import { TestNetwork } from "../unit/network/test-network.ts";

/**
 * What a suite must not be: it makes a namespace and a process, and never exits. Not found by the suites;
 * run-suite.test.ts starts it.
 */

test("finishes at once", () => {});

describe("hangs", () => {
  test("with a namespace and a process", async () => {
    const { namespace } = new TestNetwork(1).host(1);
    const child = spawn("sleep", ["100000"], { detached: true, stdio: "ignore" });
    // Give the runner time to learn of this test before it is killed, even on a busy machine.
    await new Promise((resolve) => setTimeout(resolve, 2_000));
    // The file must not be seen while it is empty.
    const file = process.env["HANGS_FILE"]!;
    writeFileSync(`${file}.new`, JSON.stringify({ namespace, processId: child.pid }));
    renameSync(`${file}.new`, file);
    await new Promise((resolve) => setTimeout(resolve, 100_000_000));
  });
});
