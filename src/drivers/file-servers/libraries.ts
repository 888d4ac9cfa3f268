import { existsSync } from "node:fs";

const DIRECTORIES = ["/usr/lib/x86_64-linux-gnu", "/usr/lib/aarch64-linux-gnu", "/usr/lib64", "/usr/lib"];

/** Whether a module is installed that a server loads only when a client needs it. @param path below the libraries */
export function hasLibrary(path: string): boolean {
  return DIRECTORIES.some((directory) => existsSync(`${directory}/${path}`));
}
