import { execFile } from "node:child_process";
import { stat } from "node:fs/promises";
import { promisify } from "node:util";
import type { OutputLine } from "../../model/history.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import { tail } from "../../platform/file-tail.ts";
import { clusterPaths } from "../directory/cluster-files.ts";

const LINES_MAX = 500;
const BYTES_MAX = 128 * 1024;
const JOURNAL_LIMIT_MS = 5_000;

/** The last lines that the Cluster Service of this node has logged, also before it was last started. */
export async function readServiceLog(directory: string, node: string): Promise<OutputLine[]> {
  const path = clusterPaths.serviceLog(directory, node);
  const startedMs = Date.now() - process.uptime() * 1_000;
  // As a unit of systemd it logs to the journal, and the file is missing or old.
  const isInFile = ((await stat(path).catch(() => null))?.mtimeMs ?? 0) >= startedMs;
  const text = await (isInFile ? tail(path, BYTES_MAX).then(String) : journal()).catch((error: Error) => {
    return `${new Date().toISOString()} ${node} The log cannot be read: ${error.message}`;
  });
  return parseServiceLog(text.slice(-BYTES_MAX), node).slice(-LINES_MAX);
}

async function journal(): Promise<string> {
  const args = ["--no-pager", "--unit=muster.service", "--output=cat", `--lines=${LINES_MAX}`];
  const options = { env: { PATH: SYSTEM_PATH }, timeout: JOURNAL_LIMIT_MS, maxBuffer: 32 * BYTES_MAX };
  return (await promisify(execFile)("journalctl", args, options)).stdout;
}

/** A line without a time, such as one of a stack trace, has that of the line before. At the start, it is left out. */
export function parseServiceLog(text: string, node: string): OutputLine[] {
  const lines: OutputLine[] = [];
  for (const line of text.split("\n")) {
    const [, time = "", rest = line] = /^(\d{4}-\d\d-\d\dT[\d:.]+Z) \S+ (.*)$/.exec(line) ?? [];
    const atMs = Date.parse(time) || lines.at(-1)?.atMs;
    if (atMs !== undefined && rest !== "") lines.push({ atMs, node, resource: "Cluster Service", text: rest });
  }
  return lines;
}
