import { copyFile, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { load } from "../../consensus/database/check.ts";
import type { DurableState } from "../../consensus/database/contract.ts";
import { secretCatalogue } from "../../model/secret-catalogue.ts";
import type { SecretFileForm } from "../../model/secret-catalogue.ts";
import { mapSealed } from "../../model/secrets.ts";
import { Secrets } from "../../platform/security/secrets.ts";
import { clusterPaths } from "../../service/directory/cluster-files.ts";

/** Reads a node's private files for the collector. Their content never enters a bundle unchanged. */

const COPY_ATTEMPTS = 3;

/** The node's copy of the Cluster Database. Works whether or not its service runs. */
export function readDatabase(directory: string, node: string): Promise<DurableState> {
  const path = clusterPaths.database(directory, node);
  return readCopy(path, (database) => load(database, path).state);
}

/** The service locks its files, and opening them changes them. A copy made while the service writes may be torn. */
async function readCopy<Result>(
  path: string,
  read: (database: DatabaseSync) => Result,
  attempts = COPY_ATTEMPTS,
): Promise<Result> {
  const place = await mkdtemp(join(tmpdir(), "muster-copy-"));
  try {
    const copy = join(place, "copy");
    await copyFile(path, copy);
    await copyFile(`${path}-wal`, `${copy}-wal`).catch(ignoreMissing);
    const database = new DatabaseSync(copy);
    try {
      return read(database);
    } finally {
      database.close();
    }
  } catch (error) {
    if (attempts <= 1) throw error;
    return await readCopy(path, read, attempts - 1);
  } finally {
    await rm(place, { recursive: true, force: true });
  }
}

/** The node's keys and tokens. Unlike the service, this accepts damaged files. */
export async function readKeys(directory: string): Promise<{ texts: string[]; clusterKeys: Buffer[] }> {
  const texts: string[] = [];
  const clusterKeys: Buffer[] = [];
  const addBytes = (key: Buffer): void =>
    void texts.push(key.toString("hex"), key.toString("base64").replace(/=+$/, ""));
  const addKeys = (text = ""): void =>
    void clusterKeys.push(...(text.match(/[0-9a-f]{64}/gi) ?? []).map((one) => Buffer.from(one, "hex")));
  const readers: Record<SecretFileForm, (content: Buffer) => unknown> = {
    text: (content) => texts.push(String(content)),
    bytes: addBytes,
    clusterKeys: (content) => addKeys(String(content)),
    formerKeys: (content) => addKeys(/"formerKeys":[^\]]*/.exec(String(content))?.[0]),
    keySet: (content) =>
      texts.push(
        ...(String(content)
          .replaceAll("\\n", " ")
          .match(/[\w+/-]{32,}/g) ?? []),
      ),
  };
  for (const [name, form] of secretCatalogue.flatMap(({ files = {} }) => Object.entries(files)))
    readers[form]((await readFile(join(directory, name)).catch(ignoreMissing)) ?? Buffer.alloc(0));
  clusterKeys.forEach(addBytes);
  return { texts, clusterKeys };
}

/** The clear text of every secret in a database, including former values that its log still has. */
export function secretsIn({ rows, entries }: DurableState, clusterKeys: Buffer[], clusterId: string): string[] {
  const sealed = new Set<string>();
  for (const text of [...rows.map(({ value }) => value), ...entries.map(({ payload }) => payload)])
    mapSealed(text, (one) => (sealed.add(one), one));
  const secrets = new Secrets(() => clusterKeys, clusterId);
  return [...sealed].flatMap((one) => secrets.open(one) ?? []);
}

/** The newest events that the node has recorded, oldest first. Works whether or not its service runs. */
export function readEvents(directory: string, node: string, sinceMs: number, limit: number): Promise<unknown[]> {
  return readCopy(clusterPaths.events(directory, node), (database) =>
    database
      .prepare(
        "SELECT body FROM events WHERE wall >= ? ORDER BY wall DESC, epoch DESC, place DESC, number DESC LIMIT ?",
      )
      .all(sinceMs, limit)
      .map(({ body }) => JSON.parse(body as string) as unknown)
      .reverse(),
  );
}

/** For `catch`: a file that does not exist is no error. */
export function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== "ENOENT") throw error;
  return undefined;
}
