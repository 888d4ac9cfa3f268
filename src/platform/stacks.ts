import { readFileSync } from "node:fs";
import { SourceMap } from "node:module";
import { dirname, join } from "node:path";
import { inspect } from "node:util";

const MAX_LENGTH = 4_000;
const MAX_LINE_LENGTH = 500;
/** A map takes up to 100 ms to parse. */
const MAX_MAPS = 4;
const BUNDLED_FRAME = /^(\s+at )(?:(.*) \()?(?:file:\/\/)?(\/.*\.js):(\d+):(\d+)\)?(?: \{)?$/;

/** The stack of a thrown value, with places in the sources. Reads the installed source maps, and never throws. */
export function readableStack(error: unknown): string {
  return mapStack(rawStack(error));
}

/** The stack of a thrown value and of its cause, cut to 4,000 characters. Reads no file, and never throws. */
export function rawStack(error: unknown): string {
  try {
    const cause = error instanceof Error && error.cause !== undefined ? `\nCaused by: ${stackOf(error.cause)}` : "";
    const lines = (stackOf(error) + cause).split("\n", 100).map((line) => line.slice(0, MAX_LINE_LENGTH));
    return lines.join("\n").slice(0, MAX_LENGTH);
  } catch {
    return "An error that cannot be printed";
  }
}

/** The stack with the frames of bundles translated. The maps are not kept, so an idle process does not pay for them. */
export function mapStack(stack: string): string {
  const maps = new Map<string, SourceMap | null>();
  const mapFrame = (frame: string): string => {
    const [, at, name, file, line, column] = BUNDLED_FRAME.exec(frame) ?? [];
    if (file === undefined) return frame;
    if (!maps.has(file) && maps.size < MAX_MAPS) maps.set(file, readMap(file));
    const entry = maps.get(file)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !("originalSource" in entry)) return frame;
    const source = join(dirname(file), entry.originalSource).slice(file.lastIndexOf("/dist/") + 1);
    const place = `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    // The names of classes and functions are minified, but not those of public methods.
    const method = /\.(\w+)$/.exec(name ?? "")?.[1];
    return method === undefined ? `${at}${place}` : `${at}${method} (${place})`;
  };
  return stack.split("\n").map(mapFrame).join("\n").slice(0, MAX_LENGTH);
}

/** An error's other properties are left out, because they may hold secrets. */
function stackOf(error: unknown): string {
  if (error instanceof Error) return String(error.stack ?? error);
  return typeof error === "string" ? error : inspect(error, { depth: 0 });
}

function readMap(file: string): SourceMap | null {
  try {
    return new SourceMap(JSON.parse(readFileSync(`${decodeURI(file)}.map`, "utf8")));
  } catch {
    return null;
  }
}
