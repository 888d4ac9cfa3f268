import { existsSync, readdirSync } from "node:fs";

/**
 * The versions of a program that has one directory for each, newest first.
 *
 * @param program its path below such a directory: "bin/postgres"
 */
export function installedVersions(root: string, program: string): string[] {
  return (existsSync(root) ? readdirSync(root) : [])
    .filter((version) => /^\d+$/.test(version) && existsSync(`${root}/${version}/${program}`))
    .sort((left, right) => Number(right) - Number(left));
}
