import { spawnSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { invalid, MusterError } from "../../model/errors.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import { isPartName } from "./parts.ts";
import type { Part } from "./parts.ts";

/** The receiving end: parts become files, an index, and an archive. */

export type IndexedPart = Omit<Part, "text"> & { readonly bytes: number };

export interface IndexedNode {
  readonly node: string;
  /** Why the node sent nothing, or not everything that it announced. */
  readonly problem: string | null;
  readonly parts: readonly IndexedPart[];
}

const NODE_LENGTH_MAX = 128 * 1024 * 1024;
const TAR_LIMIT_MS = 600_000;

/**
 * Reads the lines of a node. What arrived before a failure is kept.
 *
 * @param place the directory for its files; null = write nothing, and expect only the announcement
 * @param explain gives the reason for a failure
 */
export async function receive(
  node: string,
  lines: AsyncIterable<string>,
  place: string | null,
  explain: (error: unknown) => string,
): Promise<IndexedNode> {
  const parts = new Map<string, IndexedPart>();
  let problem: string | null = "its collector exited early";
  try {
    for await (const line of wholeLines(lines)) {
      if (line === "") {
        problem = null;
        break;
      }
      const { text = "", ...part } = JSON.parse(line) as Part;
      if (!isPartName(part.name)) throw new Error("it sent a part with an invalid name");
      if (place !== null && (text !== "" || part.status === "collected")) save(join(place, part.name), text);
      parts.set(part.name, { ...part, bytes: Buffer.byteLength(text) });
    }
  } catch (error) {
    problem = explain(error);
  }
  const settled = (part: IndexedPart): IndexedPart =>
    part.status === "planned" && problem !== null ? { ...part, status: "failed", reason: problem } : part;
  return { node, problem, parts: [...parts.values()].map(settled) };
}

async function* wholeLines(chunks: AsyncIterable<string>): AsyncGenerator<string> {
  let rest = "";
  let length = 0;
  for await (const chunk of chunks) {
    length += chunk.length;
    if (length > NODE_LENGTH_MAX) throw new Error(`it sent more than ${NODE_LENGTH_MAX} characters`);
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop()!;
    yield* lines;
  }
}

/** Writes a file that only its owner can read. */
export function save(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, text, { mode: 0o600 });
}

/** Packs a directory into an open file. @throws MusterError */
export function pack(directory: string, descriptor: number, file: string): void {
  const { error, status, stderr } = spawnSync("tar", ["-czf", "-", basename(directory)], {
    cwd: dirname(directory),
    // Without TAR_OPTIONS and GZIP of the caller.
    env: { PATH: SYSTEM_PATH },
    stdio: ["ignore", descriptor, "pipe"],
    timeout: TAR_LIMIT_MS,
  });
  if ((error as NodeJS.ErrnoException | undefined)?.code === "ENOENT")
    throw new MusterError("MUSTER_PROGRAM_MISSING", { program: "tar", package: "tar" });
  if (status !== 0) throw invalid(file, `it cannot be written: ${error?.message ?? String(stderr).trim()}`);
}
