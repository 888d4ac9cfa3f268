import { readFileSync } from "node:fs";
import type { ResourceId } from "../../model/identifiers.ts";
import { readProcesses, readVariable } from "../../platform/process-table.ts";
import { ROLE_TOKEN_VARIABLE, parseRoleToken } from "./token.ts";

/** Where programs and libraries are installed: what is deleted elsewhere was made to be. */
const INSTALLED = /^\/(usr|lib\w*|bin|sbin|opt)\//;

/**
 * Programs of roles that still run code of before an update: their file, or one of their libraries, was replaced. No
 * tool of the system restarts them, so that no role is ended by an update of its machine.
 *
 * @returns by resource, one of the files
 */
export function outdatedCode(clusterId: string): ReadonlyMap<ResourceId, string> {
  const found = new Map<ResourceId, string>();
  for (const { processId } of readProcesses()) {
    const token = parseRoleToken(readVariable(processId, ROLE_TOKEN_VARIABLE) ?? "");
    if (token === null || token.clusterId !== clusterId || found.has(token.resource)) continue;
    const file = replacedFile(processId);
    if (file !== null) found.set(token.resource, file);
  }
  return found;
}

function replacedFile(processId: number): string | null {
  let maps: string;
  try {
    maps = readFileSync(`/proc/${processId}/maps`, "utf8");
  } catch {
    // It has ended, or belongs to somebody else.
    return null;
  }
  for (const [, file = ""] of maps.matchAll(/^\S+ ..x. \S+ \S+ \d+ +(\/.*) \(deleted\)$/gm))
    if (INSTALLED.test(file)) return file;
  return null;
}
