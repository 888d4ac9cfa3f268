import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { checkOut, isInHistory, nodeOf, recordedReleases } from "../../../scripts/releases.ts";
import { PROTOCOL_VERSION, releaseOfLevel } from "../../../src/model/version.ts";
import type { RecordedRelease } from "../../../src/model/version.ts";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
const SOURCES = ["bin", "scripts", "src", "package.json", "package-lock.json", "releases.json", "tsconfig.json"];

/** The directories of two built releases. */
export interface Releases {
  /** By default the last one in releases.json, or this tree if none is recorded. */
  readonly old: string;
  /** This tree, one level above `old`, with {@link CHANGES}. */
  readonly next: string;
  /** Of `old`. */
  readonly level: number;
}

/** A changed rule (a paused node can be paused again), a new table that counts pauses, and a new command to read it. */
const HANDLERS = `
  "node.pause": (configuring, command) => {
    const { nodes, pauses } = configuring.state.tables;
    pauses.put(command.node, { count: (pauses.get(command.node)?.count ?? 0) + 1 });
    const isPaused = nodes.keys().some((id) => nodes.get(id).name === command.node && nodes.get(id).paused);
    return isPaused && command.drain !== true ? () => null : nodesHandlers["node.pause"](configuring, command);
  },
  "cluster.pauses": ({ state: { tables: { pauses } } }) => () =>
    pauses.keys().map((name) => name + "=" + pauses.get(name).count).join(" "),
`;
const COMMAND = `"cluster.pauses": command({
  names: [{ name: "cluster pauses", doneMessage: "" }], api: "POST /cluster/pauses", description: "Count pauses",
  fields: {} }),`;
const ROW_UPGRADE = `if (table === "nodes")
  row = { ...row, properties: { ...row.properties, Description: "upgraded" } };`;

/** A file, a place in it, and what is inserted after that place. */
const CHANGES: readonly (readonly [file: string, after: RegExp, text: string])[] = [
  ["src/core/commands/configure.ts", /const handlers: Handlers = \{[^}]*/, HANDLERS],
  ["src/core/state/tables.ts", /export const tableKinds.*\n/, 'pauses: "durable",'],
  ["src/model/commands/cluster.ts", /export const clusterCommands.*\n/, COMMAND],
  ["src/core/state/level.ts", /export function upgradeRow.*\n/, ROW_UPGRADE],
];

/** A shallow clone lacks the commit. While the level is the same, this tree can stand in for it. */
function lastRelease(): RecordedRelease | undefined {
  const last = recordedReleases(ROOT).at(-1);
  if (last?.level !== PROTOCOL_VERSION) return last;
  if (isInHistory(ROOT, last)) return last;
  process.stderr.write(`Release ${last.version} is not in this clone, so the upgrade starts from this tree.\n`);
  return undefined;
}

/** The last release of the level below this tree's, which is the one that its users upgrade from. */
export function releaseBelow(): RecordedRelease {
  return releaseOfLevel(PROTOCOL_VERSION - 1)!;
}

/** Builds both in `directory`. @param recorded the old one */
export async function buildReleases(directory: string, recorded = lastRelease()): Promise<Releases> {
  const [old, next] = [join(directory, "old"), join(directory, "next")];
  const level = recorded?.level ?? PROTOCOL_VERSION;
  if (recorded === undefined) copyTree(old);
  else checkOut(ROOT, recorded, old);
  // It need not carry its own predecessor, which it could not find outside of a clone.
  writeFileSync(join(old, "releases.json"), "[]");
  copyTree(next);
  edit(join(next, "src/model/version.ts"), /(?<=PROTOCOL_VERSION = )\d+/, () => String(level + 1));
  for (const [file, after, text] of CHANGES) edit(join(next, file), after, (found) => found + text);
  await Promise.all([build(old), build(next, "--previous", old)]);
  return { old, next, level };
}

function copyTree(to: string): void {
  for (const name of SOURCES) cpSync(join(ROOT, name), join(to, name), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(to, "node_modules"));
}

function edit(path: string, place: RegExp, replace: (found: string) => string): void {
  const text = readFileSync(path, "utf8");
  assert.match(text, place, `${path} has changed: adapt test/lab/support/releases.ts`);
  writeFileSync(path, text.replace(place, replace));
}

function build(tree: string, ...args: string[]): Promise<unknown> {
  return promisify(execFile)(nodeOf(tree), [join(tree, "scripts/build.ts"), "--quick", ...args]);
}
