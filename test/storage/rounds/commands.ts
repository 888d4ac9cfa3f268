import assert from "node:assert/strict";
import type { LabHost } from "../../../src/lab/lab.ts";
import { sleepMs } from "../../../src/platform/clock.ts";

/** Waiting for slow hosts, and running commands on them. */

const WAIT_LIMIT_MS = 180_000;
const LOOK_MS = 20;
/** Each question starts a program on a slow host. */
export const ASK_MS = 1_500;

export async function until(what: string, holds: () => boolean | Promise<boolean>, pauseMs = LOOK_MS): Promise<void> {
  const deadlineMs = Date.now() + WAIT_LIMIT_MS;
  while (!(await holds())) {
    assert.ok(Date.now() < deadlineMs, `not within ${WAIT_LIMIT_MS / 1_000} s: ${what}`);
    await sleepMs(pauseMs);
  }
}

/** @returns the output of the script, which must succeed */
export async function sh(host: LabHost, script: string, input?: string): Promise<string> {
  const { code, stdout, stderr } = await host.run(["sh", "-ec", script], { timeoutMs: WAIT_LIMIT_MS, input });
  assert.equal(code, 0, `${host.name}$ ${script}\n${stderr}`);
  return stdout;
}

/** Reads from the API of a node, at a fraction of the cost of the command. @returns null when it does not answer */
export async function ask<View>(host: LabHost, path: string): Promise<View | null> {
  const socket = `/var/lib/muster/nodes/${host.name}/api.sock`;
  const words = ["curl", "--silent", "--fail", "--max-time", "10", "--unix-socket", socket, `http://localhost${path}`];
  const { code, stdout } = await host.run(words, { timeoutMs: WAIT_LIMIT_MS });
  return code === 0 ? (JSON.parse(stdout) as View) : null;
}
