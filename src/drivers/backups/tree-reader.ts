import { dirname } from "node:path";
import type { BackupPart } from "../../model/backups/contents.ts";
import { check, findAffected } from "./check.ts";
import { correctLinks } from "./link-targets.ts";
import { addTo, totalsOf, whyNotWhole } from "./part-size.ts";
import type { Totals } from "./part-size.ts";
import { ARGUMENT_BYTES_MAX, bytesOfArguments, countedPaths, IN_FULL } from "./path-lists.ts";
import { isCovered, isTooLong, pathInPart } from "./path-lists.ts";
import { run, script } from "./programs.ts";
import type { ProgramFailure } from "./programs.ts";
import { DAMAGE } from "./repository.ts";
import type { Repository, SnapshotEntry } from "./repository.ts";
import type { TreeChanges } from "./tree-changes.ts";

/**
 * Stages a directory tree. After an error restic leaves files with the right size and wrong contents, and does not name
 * them all (findings/restic-damaged-hard-link.sh). So only the result of a run without errors is used.
 */

export interface TreeRequest {
  readonly repository: Repository;
  readonly snapshot: string;
  readonly part: BackupPart;
  /** The directory that gets the part under its name. */
  readonly directory: string;
  /** A path in the snapshot; null = everything. */
  readonly only: string | null;
  /** Takes the place of `only`. The search for them has compared the part with its manifest. */
  readonly changes?: TreeChanges | undefined;
  readonly skipsDamage: boolean;
  /** Gets the size of what will be restored, and may refuse. */
  readonly onSize: (bytes: number) => Promise<void>;
  readonly onWritten: (bytes: number) => void;
  /** @param problem a clause */
  readonly damaged: (problem: string) => Error;
}

const RUNS_MAX = 4;
const ERRORS_MAX = 50_000;
const LINKS_MAX = 1_000_000;
const ERROR_PREFIX = "ignoring error for ";
/** Prints each file as a line. Line breaks and per cent signs in its path are encoded. */
const WALK = String.raw`set -o pipefail; cd "$1"; [ -e "./$2" ] || exit 0
find "./$2" -type f -printf '%s %n %i %p\0' | sed -z 's/%/%25/g; s/\n/%0A/g; s/\r/%0D/g' | tr '\0' '\n'`;

export class TreeReader {
  readonly #request: TreeRequest;
  /** Paths in the snapshot that are left out, with everything below them. */
  #tooLong = new Set<string>();
  readonly #damaged = new Set<string>();
  /** The paths that are wanted, with everything below them; null = all. */
  readonly #selected: ReadonlySet<string> | null;
  #skipsDirectories = false;

  constructor(request: TreeRequest) {
    const { only, changes } = request;
    this.#request = request;
    this.#selected = changes === undefined && only === null ? null : new Set(changes?.whole ?? [only!]);
  }

  /** @returns sentences about what was left out @throws Error, as a clause */
  async read(): Promise<string[]> {
    const { repository, directory, part, skipsDamage, damaged, onSize, changes } = this.#request;
    const wanted = changes?.totals ?? (await this.#measure());
    if (this.#skipsDirectories && !skipsDamage)
      throw new Error(
        `${this.#place} has many overlong paths in ${described("place", this.#tooLong)}. ` +
          "To restore everything else, add --allow-incomplete",
      );
    await onSize((wanted ?? part).sizeBytes);
    for (let runs = 1; ; runs++) {
      const before = this.#damaged.size;
      if (await this.#restore()) break;
      const isFinal = this.#damaged.size === before || this.#damaged.has(`/${part.name}`) || runs === RUNS_MAX;
      if (!skipsDamage || isFinal) throw damaged(this.#loss());
    }
    if (wanted !== null) await this.#prove(wanted);
    await correctLinks(`${directory}/${part.name}`, part.links ?? [], repository.signal);
    const note = (paths: ReadonlySet<string>, noun: string): string[] =>
      paths.size === 0 ? [] : [`Not restored in ${this.#place}: ${described(noun, paths, IN_FULL)}.`];
    return [...note(this.#damaged, "damaged path"), ...note(this.#tooLong, "overlong path")];
  }

  get #place(): string {
    return this.#request.part.shownAt ?? this.#request.part.name;
  }

  #loss(): string {
    const which = this.#damaged.size === 0 ? "" : `${described("path", this.#damaged)} in `;
    return `the target has lost data of ${which}${this.#place}`;
  }

  #isWanted(path: string): boolean {
    if (this.#selected !== null && !isCovered(path, this.#selected)) return false;
    return !isCovered(path, this.#tooLong) && !isCovered(path, this.#damaged);
  }

  /** Compares the part with its manifest. @returns what is to be restored; null = some directories are lost */
  async #measure(): Promise<Totals | null> {
    const { repository, snapshot, part, directory, skipsDamage, damaged } = this.#request;
    const wanted = { sizeBytes: 0, fileCount: 0 };
    const onEntry = (entry: SnapshotEntry): void => {
      if (!this.#isWanted(entry.path)) return;
      // restic uses whole paths, and these are longer than they were in the backup.
      if (isTooLong(directory + entry.path)) this.#noteTooLong(entry.path);
      else addTo(wanted, entry);
    };
    const found = await totalsOf(repository, snapshot, onEntry).catch(async (error: unknown) => {
      if (!(await repository.isDamage(error))) throw error;
      if (skipsDamage && (await repository.snapshots(snapshot))[0]?.original === undefined) return null;
      throw damaged(`the target has lost directories of ${this.#place}`);
    });
    const problem = found && whyNotWhole(part, found);
    if (problem !== null) throw damaged(`${problem}, and it is not known which files are still sound`);
    return found && wanted;
  }

  /** Any user of a share can create more of them than restic can be given. Their directories then stand for them. */
  #noteTooLong(path: string): void {
    this.#tooLong.add(path);
    while (bytesOfArguments([...this.#tooLong]) > ARGUMENT_BYTES_MAX / 2) {
      const longest = Math.max(...[...this.#tooLong].map((one) => dirname(one).length));
      this.#tooLong = new Set([...this.#tooLong].map((one) => (dirname(one).length === longest ? dirname(one) : one)));
      this.#skipsDirectories = true;
    }
  }

  /** @returns whether it has succeeded. If not, it has noted the damaged paths, and removed everything */
  async #restore(): Promise<boolean> {
    const { repository, snapshot, part, directory, only, changes, onWritten, damaged } = this.#request;
    const skipped = [...this.#tooLong, ...this.#damaged];
    if (bytesOfArguments(skipped) > ARGUMENT_BYTES_MAX)
      throw damaged(`${this.#loss()}, too many to leave out. Restore other directories with --path`);
    const errors: string[] = [];
    const onLine = (line: string): false => {
      const isDamage = line.startsWith(ERROR_PREFIX) && DAMAGE.test(line);
      if (isDamage && errors.length < ERRORS_MAX) errors.push(line.slice(ERROR_PREFIX.length));
      return false;
    };
    try {
      await repository.restore(snapshot, directory, changes ?? only, skipped, { onWritten, onLine });
      return true;
    } catch (error) {
      repository.signal.throwIfAborted();
      if (errors.length > 0) await repository.requireSteady();
      else if (!(await repository.isDamage(error))) throw error;
      await this.#noteNamed(errors);
      // For a piece that the index lacks, restic gives up without a name. One with a line break cannot be parsed.
      const isUnindexed = /^(Fatal: )?Unknown blob/m.test((error as ProgramFailure).errors ?? "");
      if (isUnindexed || (errors.length === 0 && this.#request.skipsDamage)) await this.#search(!isUnindexed);
      await run({ command: ["rm", "-rf", "--one-file-system", `${directory}/${part.name}`] }, repository.signal);
      return false;
    }
  }

  /** @param errors each is a path, a colon and a reason. Both can have further colons */
  async #noteNamed(errors: readonly string[]): Promise<void> {
    if (errors.length === 0) return;
    const { repository, snapshot } = this.#request;
    const candidates = errors.map((text) => [...text.matchAll(/: /g)].map(({ index }) => text.slice(0, index)));
    const unseen = new Set(candidates.flat());
    await repository.list(snapshot, ({ path }) => void unseen.delete(path)).catch(() => undefined);
    for (const paths of candidates.filter(({ length }) => length > 0))
      this.#damaged.add(paths.findLast((path) => !unseen.has(path)) ?? paths[0]!);
    const { links } = await this.#walk();
    const inodes = new Set([...this.#damaged].map((path) => links.get(path)?.inode));
    for (const [path, { inode }] of links) if (inodes.has(inode)) this.#damaged.add(path);
  }

  async #search(readsData: boolean): Promise<void> {
    const { repository, snapshot } = this.#request;
    const findings = await check(repository, readsData);
    const onFile = (_snapshot: string, path: string | null): void => {
      if (path !== null && this.#isWanted(path) && this.#damaged.size < ERRORS_MAX) this.#damaged.add(path);
    };
    if (findings !== null) await findAffected(repository, findings, onFile, snapshot);
  }

  /** @param measured what was wanted before any damage was known */
  async #prove(measured: Totals): Promise<void> {
    const { repository, snapshot, part, damaged } = this.#request;
    const { totals, links } = await this.#walk();
    if (whyNotWhole({ ...part, ...measured }, totals) === null) return;
    const wanted = { sizeBytes: 0, fileCount: 0 };
    await repository.list(snapshot, (entry) => {
      // A file that grew during the backup has another size under each of its names.
      if (this.#isWanted(entry.path)) addTo(wanted, { ...entry, ...links.get(entry.path) });
    });
    const problem = whyNotWhole({ ...part, ...wanted }, totals);
    if (problem !== null) throw damaged(`as restic has restored it, ${problem}`);
  }

  /** Measures what is staged. `links` has the files with several names. */
  async #walk() {
    const { repository, directory, part } = this.#request;
    const totals = { sizeBytes: 0, fileCount: 0 };
    const links = new Map<string, { readonly inode: string; readonly sizeBytes: number }>();
    const onLine = (line: string): boolean => {
      const [, size, names, inode = "", path] = /^(\d+) (\d+) (\d+) \.(.*)/s.exec(line) ?? [];
      if (path === undefined) return false;
      const sizeBytes = Number(size);
      addTo(totals, { type: "file", sizeBytes });
      if (names !== "1" && links.size < LINKS_MAX) links.set(decodeURIComponent(path), { inode, sizeBytes });
      return true;
    };
    await run({ command: script(WALK, directory, part.name), onLine }, repository.signal);
    return { totals, links };
  }
}

function described(noun: string, paths: ReadonlySet<string>, limits?: typeof IN_FULL): string {
  return countedPaths(noun, [...paths].map(pathInPart).sort(), paths.size, limits);
}
