import { accessSync, constants, statSync } from "node:fs";
import { join, resolve } from "node:path";

/** The PATH that systemd gives to services. */
export const SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Where execvp(3) would find the program; null = nowhere. */
export function findExecutable(command: string, currentDirectory: string, path: string | undefined): string | null {
  if (command === "") return null;
  const candidates = command.includes("/")
    ? [resolve(currentDirectory, command)]
    : (path ?? "/bin:/usr/bin").split(":").map((directory) => join(resolve(currentDirectory, directory), command));
  return candidates.find(isExecutable) ?? null;
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
