import type { DatabaseSync } from "node:sqlite";

/** The size of a file without its free pages. */
export function bytesUsed(database: DatabaseSync): number {
  const row = database
    .prepare(
      "SELECT (page_count - freelist_count) * page_size AS bytes " +
        "FROM pragma_page_count(), pragma_freelist_count(), pragma_page_size()",
    )
    .get() as { bytes: number };
  return row.bytes;
}
