import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import { IS_SAMPLE } from "../support/sample.ts";
import { BUGS } from "./model/bugs.ts";

/** A sample of the model's sequences. docs/testing.md has the commands of the full runs. */

async function runModel(...args: readonly string[]): Promise<void> {
  const { stdout } = await promisify(execFile)(process.execPath, [`${import.meta.dirname}/model/main.ts`, ...args]);
  console.log(stdout.trim());
}

test("roles and backups have the bytes that the model states", () => runModel("--sequences", "200"));

test("so they have with restic and QEMU", { skip: IS_SAMPLE }, () => runModel("--real", "--sequences", "2"));

for (const name of Object.keys(BUGS))
  test(`the model finds the bug ${name}`, { skip: IS_SAMPLE }, () => runModel("--bug", name));
