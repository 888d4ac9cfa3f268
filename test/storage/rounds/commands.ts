import type { LabHost } from "../../../src/lab/lab.ts";
import { shWith } from "../../support/sh.ts";
import { untilWith } from "../../support/until.ts";

/** Waiting for slow hosts, and running commands on them. */

const WAIT_LIMIT_MS = 180_000;
/** Each question starts a program on a slow host. */
export const ASK_MS = 1_500;

export const until = untilWith({ limitMs: WAIT_LIMIT_MS, everyMs: 20 });
export const sh = shWith({ limitMs: WAIT_LIMIT_MS, stopsAtError: true, isVerbatim: true });

/** Reads from the API of a node, at a fraction of the cost of the command. @returns null when it does not answer */
export async function ask<View>(host: LabHost, path: string): Promise<View | null> {
  const socket = `/var/lib/muster/nodes/${host.name}/api.sock`;
  const args = ["curl", "--silent", "--fail", "--max-time", "10", "--unix-socket", socket, `http://localhost${path}`];
  const { code, stdout } = await host.run(args, { timeoutMs: WAIT_LIMIT_MS });
  return code === 0 ? (JSON.parse(stdout) as View) : null;
}
