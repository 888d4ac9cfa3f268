import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Row } from "../../src/consensus/node/state-machine.ts";
import type { Genesis } from "../../src/core/index.ts";
import type { HistoryEntry } from "../../src/model/history.ts";
import type { CoreInput, Stamp } from "../../src/model/inputs.ts";

/** What earlier releases have stored. README.md lists the files, and record.ts makes them. */

/** The oldest first. */
export const STORED_VERSIONS = ["0.5.0", "0.6.0"];
export const PREVIOUS = STORED_VERSIONS.at(-1)!;

export function storedPath(version: string, file: string): string {
  return join(import.meta.dirname, version, file);
}

export function unpack(version: string, archive: string, directory: string): void {
  mkdirSync(directory, { recursive: true });
  execFileSync("tar", ["--extract", "--file", storedPath(version, archive), "--directory", directory]);
}

export interface StoredLog {
  readonly genesis: Genesis & { readonly level: number };
  /** Every entry that n1 has handled, from the first view on. */
  readonly entries: readonly { readonly stamp: Stamp; readonly input: CoreInput }[];
  /** Its database after the last one. */
  readonly rows: readonly Row[];
}

/** Of the previous release. */
export function storedLog(): StoredLog {
  const directory = mkdtempSync(join(tmpdir(), "muster-stored-"));
  const query = (file: string, sql: string) => {
    using database = new DatabaseSync(join(directory, "nodes/n1", file));
    return database.prepare(sql).all();
  };
  try {
    unpack(PREVIOUS, "n1.tar.gz", directory);
    const { clusterId, clusterName, nodes, level } = JSON.parse(readFileSync(join(directory, "cluster.json"), "utf8"));
    return {
      genesis: { clusterId, clusterName, nodes, level },
      entries: query("history.sqlite", "SELECT body FROM entries ORDER BY number")
        .map(({ body }) => JSON.parse(body as string) as HistoryEntry)
        .map(({ stamp, input }) => ({ stamp, input: JSON.parse(input) })),
      rows: query("database.sqlite", 'SELECT table_name AS "table", key, value FROM rows').map(
        (row) => ({ ...row }) as unknown as Row,
      ),
    };
  } finally {
    rmSync(directory, { recursive: true });
  }
}
