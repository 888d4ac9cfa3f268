import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { KernelHost } from "../../../src/lab/kernel/host.ts";
import { Lab } from "../../../src/lab/lab.ts";
import type { LabHost, LabOptions } from "../../../src/lab/lab.ts";
import { processState } from "../../../src/lab/processes.ts";
import { whenInterrupted } from "../../support/interrupted.ts";
import { checkExits, watchExits } from "./exits.ts";

export interface WithLabOptions extends Omit<LabOptions, "name"> {
  /**
   * Files in the hosts whose last lines are printed when the body throws; `*` as in a shell: "/var/lib/muster/log/*".
   */
  readonly logs?: readonly string[];
  readonly logLines?: number;
  /** A directory that gets these files whole when the body throws; default: `LAB_LOGS` of the environment. */
  readonly logsTo?: string;
}

const LOG_LINES = 30;
const NAME_PREFIX = "test-";

let made = 0;

/**
 * Runs the body with a lab of its own, and takes that down whatever happens. When the body throws, prints on stderr how
 * the hosts were.
 *
 * @throws SafetyViolation if a Cluster Service has exited unasked (exits.ts), also in place of an error of the body
 */
export async function withLab<Value>(options: WithLabOptions, body: (lab: Lab) => Promise<Value>): Promise<Value> {
  await removeOrphans();
  const { logs = [], logLines = LOG_LINES, logsTo = process.env["LAB_LOGS"], ...labOptions } = options;
  const lab = await Lab.up({ ...labOptions, name: uniqueLabName() });
  const forget = whenInterrupted(() => lab.down());
  const stopWatching = watchExits(lab);
  try {
    try {
      return await body(lab);
    } finally {
      stopWatching();
      checkExits(lab);
    }
  } catch (error) {
    process.stderr.write(`${await describe(lab, logs, logLines)}\n`);
    if (logsTo !== undefined) keepLogs(lab, logs, logsTo);
    throw error;
  } finally {
    await lab.down();
    forget();
  }
}

/** A unique name that identifies the owning test process. */
export function uniqueLabName(): string {
  made++;
  return `${labPrefix(process.pid)}${made}`;
}

/** The start of the names of the labs that a process creates. */
export function labPrefix(processId: number): string {
  return `${NAME_PREFIX}${processId}-`;
}

/** Removes labs whose test process was killed. */
async function removeOrphans(): Promise<void> {
  for (const lab of await Lab.list()) {
    const owner = new RegExp(`^${NAME_PREFIX}(\\d+)-`).exec(lab.name)?.[1];
    if (owner !== undefined && processState(Number(owner)) === null) await lab.down();
  }
}

async function describe(lab: Lab, logs: readonly string[], lines: number): Promise<string> {
  const damage = await lab.damage().then(JSON.stringify, String);
  const hosts = lab.everyHost.flatMap((host) => {
    const state = host.isPaused ? "paused" : host.isOn ? "on" : "off";
    const processes = host
      .processTable()
      .map((found) => `  ${found.processId} ${found.state} ${found.commandLine.slice(0, 160)}`);
    return [`host ${host.name}: ${state}`, ...processes, ...logs.flatMap((pattern) => tail(host, pattern, lines))];
  });
  return [`--- the lab '${lab.name}' when the test failed ---`, `cuts and cables: ${damage}`, ...hosts, "---"].join(
    "\n",
  );
}

/** Each file under the name of its host and its own. */
function keepLogs(lab: Lab, patterns: readonly string[], directory: string): void {
  mkdirSync(directory, { recursive: true });
  for (const host of lab.hosts) {
    if (host instanceof KernelHost) writeFileSync(join(directory, `${host.name}-console.log`), host.consoleOfAllBoots);
    for (const pattern of patterns) {
      const root = outside(host, pattern);
      for (const file of root === null ? [] : globSync(root))
        cpSync(file, join(directory, `${host.name}-${basename(file)}`));
    }
  }
}

/** Reads from outside, so that it also works for a host that is paused or off. */
function tail(host: LabHost, pattern: string, lines: number): readonly string[] {
  try {
    const root = outside(host, pattern);
    if (root === null) return [];
    return globSync(root)
      .sort()
      .flatMap((file) => [
        `  ${host.name}:${file}`,
        ...readFileSync(file, "utf8")
          .trimEnd()
          .split("\n")
          .slice(-lines)
          .map((line) => `    ${line}`),
      ]);
  } catch (error) {
    return [`  ${host.name}: ${pattern}: ${(error as Error).message}`];
  }
}

function outside(host: LabHost, path: string): string | null {
  if (path.startsWith("/var/lib/muster/")) return join(host.stateDirectory, path.slice("/var/lib/muster/".length));
  if (path.startsWith("/etc/muster/")) return join(host.configurationDirectory, path.slice("/etc/muster/".length));
  return host.isOn ? join(`/proc/${host.initProcessId}/root`, path) : null;
}
