import { copyFileSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { load } from "../../consensus/database/check.ts";
import { decodeEntry } from "../../consensus/log/codec.ts";
import { ACCEPTED_MEMBERS_KEY } from "../../consensus/node/recovery.ts";
import type { Member } from "../../model/identifiers.ts";
import { clusterPaths } from "./cluster-files.ts";

/** The data that a stopped node would use in a forced start. */
export interface OwnCopy {
  /** Version of the database, as `accepted:last`: the higher one of two is newer. */
  readonly version: readonly [accepted: number, last: number];
  /** When its newest change was made, wall time; null = it has had none, or came as a whole from another node. */
  readonly changedMs: number | null;
  /** Other nodes that were to be in the last view that it knows of, by name. */
  readonly lastWith: readonly string[];
}

/** Reads a copy of the files, as opening them changes them. null = there is none, or it cannot be read. */
export function readOwnCopy(directory: string, node: string): OwnCopy | null {
  const path = clusterPaths.database(directory, node);
  if (!existsSync(path)) return null;
  const place = mkdtempSync(join(tmpdir(), "muster-copy-"));
  try {
    const copy = join(place, "cluster.sqlite");
    for (const suffix of ["", "-wal"])
      if (existsSync(`${path}${suffix}`)) copyFileSync(`${path}${suffix}`, `${copy}${suffix}`);
    const database = new DatabaseSync(copy);
    try {
      return ownCopyOf(load(database, path).state, node);
    } finally {
      database.close();
    }
  } catch {
    return null;
  } finally {
    rmSync(place, { recursive: true, force: true });
  }
}

function ownCopyOf(
  { accepted, committed, entries, rows, metadata }: ReturnType<typeof load>["state"],
  node: string,
): OwnCopy {
  const last = entries.at(-1);
  const names = new Map(
    rows
      .filter(({ table }) => table === "nodes")
      .map(({ key, value }) => [key, (JSON.parse(value) as { readonly name: string }).name]),
  );
  const members = JSON.parse(metadata[ACCEPTED_MEMBERS_KEY] ?? "[]") as readonly Member[];
  return {
    version: [accepted, last?.sequence ?? committed],
    changedMs: last === undefined ? null : decodeEntry(last).wallTimeMs,
    lastWith: members
      .map((member) => names.get(String(member.node)) ?? `node ${member.node}`)
      .filter((name) => name !== node)
      .sort(),
  };
}
