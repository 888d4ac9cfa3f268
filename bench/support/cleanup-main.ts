import { globSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../src/lab/commands.ts";
import { Lab } from "../../src/lab/lab.ts";
import { sendSignal } from "../../src/lab/processes.ts";
import { labPrefix } from "../../test/lab/support/with-lab.ts";
import { CANNOT, removeOf } from "../../test/unit/network/test-network.ts";
import { DISK, diskPrefix } from "./cleanup.ts";

/** Runs after a benchmark has exited (cleanup.ts): `cleanup-main.ts PROCESS_ID TMPDIR`. */

/** Nodes stop their roles in this time. */
const STOP_LIMIT_MS = 3_000;

const owner = Number(process.argv[2]);
const directory = process.argv[3]!;

if (CANNOT === false) {
  removeOf((processId) => processId === owner);
  for (const lab of await Lab.list()) if (lab.name.startsWith(labPrefix(owner))) await lab.down();
}
for (const signal of ["SIGINT", "SIGKILL"] as const) {
  for (const processId of descendants()) sendSignal(processId, signal);
  await until(() => descendants().length === 0, STOP_LIMIT_MS).catch(() => {});
}
for (const path of [directory, ...globSync(join(DISK, `${diskPrefix(owner)}*`))])
  rmSync(path, { recursive: true, force: true, maxRetries: 5 });

function descendants(): number[] {
  return readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name) && environmentOf(name).includes(`TMPDIR=${directory}`))
    .map(Number);
}

function environmentOf(processId: string): readonly string[] {
  try {
    return readFileSync(`/proc/${processId}/environ`, "utf8").split("\0");
  } catch {
    // The process has exited, or belongs to another user.
    return [];
  }
}
