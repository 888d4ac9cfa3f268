import { readFileSync } from "node:fs";

/** The kernel's table of mounts. Reading it touches no file system, so it never waits for a server. */

export interface Mount {
  /** "major:minor" of the device. */
  readonly number: string;
  readonly path: string;
  /** Of the file system: "ext4". */
  readonly type: string;
  /** The device, or what stands for it. */
  readonly source: string;
  /** The file system's options. */
  readonly options: string;
}

/** The mounts that a process sees, oldest first. Empty if it has exited. */
export function mountsOf(processId: number | "self"): Mount[] {
  try {
    return parseMounts(readFileSync(`/proc/${processId}/mountinfo`, "utf8"));
  } catch {
    return [];
  }
}

/** @param table as in /proc/self/mountinfo, where blanks are written \040 */
export function parseMounts(table: string): Mount[] {
  const unescaped = (path: string): string =>
    path.replace(/\\([0-7]{3})/g, (_, code: string) => String.fromCodePoint(Number.parseInt(code, 8)));
  return table.split("\n").flatMap((line) => {
    const [ofMount = "", ofFileSystem = ""] = line.split(" - ");
    const [, , number, , path] = ofMount.split(" ");
    const [type = "", source = "", options = ""] = ofFileSystem.split(" ");
    return number === undefined || path === undefined ? [] : [{ number, path: unescaped(path), type, source, options }];
  });
}
