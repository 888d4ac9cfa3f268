import { basename, dirname } from "node:path";
import { Fingerprints } from "./fingerprints.ts";
import { addTo, whyNotWhole } from "./part-size.ts";
import type { Totals } from "./part-size.ts";
import { ARGUMENT_BYTES_MAX, bytesOfArguments, isCovered, isTooLong } from "./path-lists.ts";
import { patternsOf } from "./repository.ts";
import type { EntryStatus, Selection, SnapshotEntry } from "./repository.ts";
import { areIdentical, compareContents } from "./snapshot-changes.ts";
import type { PartPair } from "./snapshot-changes.ts";

/**
 * Finds what turns the directory tree of one backup into that of another (docs/proofs/backups.md, "Differences").
 * restic lists neither inodes nor ACLs and extended attributes, so the time of the last change stands for them.
 */

/** restic compares each of them with every entry of the directories that it enters. */
export const CHANGES_MAX = 10_000;

/** Paths in the snapshots. */
export interface TreeChanges extends Selection {
  readonly removed: readonly string[];
  /** Of what is selected. */
  readonly totals: Totals;
}

/**
 * @param directory where the changes will be staged
 * @returns null = the whole tree must be restored
 */
export async function findTreeChanges(pair: PartPair, directory: string): Promise<TreeChanges | null> {
  const [before, after] = [pair.previous, pair.next].map(({ part }) => JSON.stringify(part.excluded?.toSorted()));
  // A restore has left alone what its backup excluded, so neither snapshot shows what is there.
  if (before !== after) return null;
  if (await areIdentical(pair)) return { whole: [], alone: [], removed: [], totals: { sizeBytes: 0, fileCount: 0 } };
  return new TreeComparison(pair, directory).find();
}

/** The same for all names of a file, and whatever the time zone of the node that made the backup. */
function signatureOf({ type, sizeBytes, time }: SnapshotEntry, { mode, uid, gid, ctime }: EntryStatus): string {
  const times = [time, ctime].map((one) => `${Date.parse(one)}${/\.\d+/.exec(one)?.[0] ?? ""}`);
  return [type, sizeBytes, mode, uid, gid, ...times].join(" ");
}

class TreeComparison {
  readonly #pair: PartPair;
  readonly #directory: string;
  /** The signatures of the previous tree: with their paths, with their names, and those of files by themselves. */
  readonly #before = { paths: new Fingerprints(), names: new Fingerprints(), files: new Fingerprints() };
  /** The signatures of selected files that the previous tree has too. They may have names that are not selected. */
  readonly #linked = new Fingerprints();
  readonly #whole = new Set<string>();
  readonly #removed = new Set<string>();
  /** Those whose own attributes are restored. */
  readonly #directories = new Set<string>();
  /** Those that may have been renamed, which changes a directory and its parent, and nothing below it. */
  readonly #moved = new Set<string>();
  readonly #totals = { sizeBytes: 0, fileCount: 0 };
  #isUsable = true;

  constructor(pair: PartPair, directory: string) {
    this.#pair = pair;
    this.#directory = directory;
  }

  async find(): Promise<TreeChanges | null> {
    const { previous, next } = this.#pair;
    const isComplete = await compareContents(this.#pair, (path, modifier) => {
      if (!isCovered(path, this.#whole) && !isCovered(path, this.#removed))
        this.#note(modifier === "-" ? this.#removed : this.#whole, path);
    });
    this.#isUsable &&= isComplete;
    await this.#list(previous.snapshot, (entry, signature) => this.#remember(entry, signature));
    const found = { sizeBytes: 0, fileCount: 0 };
    await this.#list(next.snapshot, (entry, signature) => {
      addTo(found, entry);
      this.#compare(entry, signature);
    });
    // The full restore reports what is missing.
    this.#isUsable &&= whyNotWhole(next.part, found) === null;
    if (!this.#linked.isEmpty) await this.#list(next.snapshot, (entry, signature) => this.#addLink(entry, signature));
    return this.#isUsable ? this.#result() : null;
  }

  async #list(snapshot: string, onEntry: (entry: SnapshotEntry, signature: string) => void): Promise<void> {
    if (!this.#isUsable) return;
    await this.#pair.repository.list(snapshot, (entry, status) => onEntry(entry, signatureOf(entry, status)));
  }

  #note(paths: Set<string>, path: string): void {
    const count = this.#whole.size + this.#removed.size + this.#directories.size;
    // A listing has U+FFFD for each byte that is not UTF-8.
    if (count >= CHANGES_MAX || path.includes("\uFFFD") || isTooLong(this.#directory + path)) this.#isUsable = false;
    if (this.#isUsable) paths.add(path);
  }

  #remember({ path, type }: SnapshotEntry, signature: string): void {
    this.#before.paths.add(`${signature} ${path}`);
    this.#before.names.add(`${signature} ${basename(path)}`);
    if (type === "file") this.#before.files.add(signature);
  }

  #compare(entry: SnapshotEntry, signature: string): void {
    const { path, type } = entry;
    if (!isCovered(path, this.#whole)) {
      // The rename of a directory can put an entry in the place of another that was written in the same clock tick.
      const mayBeOther = isCovered(path, this.#moved) && this.#before.names.has(`${signature} ${basename(path)}`, 2);
      if (!mayBeOther && this.#before.paths.has(`${signature} ${path}`)) return;
      this.#note(type === "dir" ? this.#directories : this.#whole, path);
      if (type === "dir" && this.#directories.has(dirname(path))) this.#moved.add(path);
    }
    if (isTooLong(this.#directory + path)) this.#isUsable = false;
    addTo(this.#totals, entry);
    if (type === "file" && this.#before.files.has(signature)) this.#linked.add(signature);
  }

  /** restic links only the names that it restores together. */
  #addLink(entry: SnapshotEntry, signature: string): void {
    if (isCovered(entry.path, this.#whole) || !this.#linked.has(signature)) return;
    this.#note(this.#whole, entry.path);
    addTo(this.#totals, entry);
  }

  #result(): TreeChanges | null {
    const whole = [...this.#whole];
    const removed = [...this.#removed];
    const top = `/${this.#pair.next.part.name}`;
    if ([...whole, ...removed].some((path) => !path.startsWith(`${top}/`))) return null;
    const directories = this.#directories.union(new Set(removed.map((path) => dirname(path))));
    // restic restores the attributes of all directories above what is selected.
    const above = new Set<string>();
    for (const path of [...whole, ...directories])
      for (let parent = dirname(path); parent !== "/" && !above.has(parent); parent = dirname(parent))
        above.add(parent);
    const changes = { whole, alone: [...directories.difference(above)], removed, totals: this.#totals };
    return bytesOfArguments([...patternsOf(changes), ...removed]) <= ARGUMENT_BYTES_MAX ? changes : null;
  }
}
