import { readlinkSync, realpathSync } from "node:fs";
import { basename } from "node:path";
import { parseCommandLine } from "../model/parsing/command-line.ts";
import type { ProcessCopy } from "../model/unmanaged-copies.ts";
import { hasRoleToken } from "../monitor/processes/role-processes.ts";
import type { ResourceContext } from "../monitor/resource-type.ts";
import { findExecutable } from "../platform/executables.ts";
import { readKernelFile } from "../platform/kernel-file.ts";
import { listeningSockets, openSockets } from "../platform/listening-ports.ts";
import { hasEnded, ownLineage, readProcesses } from "../platform/process-table.ts";
import { placeOf, text } from "./application-place.ts";
import { parseHealthCheckUrl } from "./health-check.ts";

const ADDRESS_IN_USE = /address (already )?in use|EADDRINUSE/i;

/**
 * Finds the copy, started without the cluster, whose port made the program of a resource exit. If a different program
 * has the port, that is a problem of this node, and a failover helps.
 *
 * @returns null unless the program wrote "address in use", and a process outside all roles either listens and has the
 *   same command line, or listens on the port of HealthCheckUrl and runs the same executable
 */
export function findApplicationCopy(context: ResourceContext): ProcessCopy | null {
  if (context.lastOutputLine(ADDRESS_IN_USE) === null) return null;
  const [command = "", ...args] = parseCommandLine(text(context.values, "CommandLine"));
  const { currentDirectory = "/", environment } = placeOf(context, null);
  const path = findExecutable(command, currentDirectory, environment?.["PATH"] ?? process.env["PATH"]);
  const executable = path === null ? null : attempt(() => realpathSync(path));
  const port = healthPort(text(context.values, "HealthCheckUrl"));
  const lineage = ownLineage();
  const copies = readProcesses().filter((entry) => {
    const { processId } = entry;
    if (hasEnded(entry) || lineage.has(processId)) return false;
    const isSameLine = hasCommandLine(processId, command, args);
    const isSameProgram = executable !== null && attempt(() => readlinkSync(`/proc/${processId}/exe`)) === executable;
    if ((!isSameLine && !isSameProgram) || hasRoleToken(processId)) return false;
    // openSockets leaves out other network namespaces.
    return openSockets(listeningSockets([processId])).some((socket) => isSameLine || socket.port === port);
  });
  const first = copies.find(({ parent }) => !copies.some(({ processId }) => processId === parent));
  return first === undefined ? null : { processId: first.processId, startTicks: first.startTicks };
}

/** A script has its interpreter in front. */
function hasCommandLine(processId: number, command: string, args: readonly string[]): boolean {
  const line = attempt(() => Buffer.from(readKernelFile(`/proc/${processId}/cmdline`), "latin1").toString()) ?? "";
  const [program = "", ...rest] = line.split("\0").slice(-args.length - 2, -1);
  return basename(program) === basename(command) && rest.join("\0") === args.join("\0");
}

function healthPort(url: string): number | null {
  if (url === "") return null;
  const { port, protocol } = parseHealthCheckUrl(url);
  return port === "" ? (protocol === "https:" ? 443 : 80) : Number(port);
}

/** @returns null if the process has exited, or belongs to another user */
function attempt(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
