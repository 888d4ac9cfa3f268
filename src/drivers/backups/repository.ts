import { chmod, mkdir, mkdtemp, rm } from "node:fs/promises";
import { homedir } from "node:os";
import { basename, dirname } from "node:path";
import { MANIFEST_FILE, MANIFEST_FORMATS } from "../../model/backup-manifest.ts";
import type { BackupManifest } from "../../model/backup-manifest.ts";
import { readCatalogue } from "../../model/backups/catalogue.ts";
import type { CatalogueEntry, ResticSnapshot } from "../../model/backups/catalogue.ts";
import type { BackupTarget } from "../../model/backups/records.ts";
import { variablesOf } from "../../model/backups/variables.ts";
import { JobFailure } from "../../model/job-failure.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { hangSignal } from "../../platform/clock.ts";
import { proxyVariables } from "../../platform/outside.ts";
import { bytesOfProcess } from "../../platform/progress.ts";
import { watchForStall } from "../../platform/run.ts";
import { counted } from "./path-lists.ts";
import { pipe, ProgramFailure, run } from "./programs.ts";
import type { Program } from "./programs.ts";
import { UnreadFiles } from "./unread-files.ts";

/** A repository of restic 0.14 or later. Errors are clauses. */

/** These limit the time without progress. restic has no timeouts of its own before 0.17. */
const STALL_MS = 120_000;
/** A small request must show sooner that the target is gone. */
const ANSWER_LIMIT_MS = 25_000;
/** restic tries for much longer to lock a read-only repository. */
const LOCK_LIMIT_MS = 4_000;
/** Keeps the command line short. */
const FORGOTTEN_AT_ONCE = 1_000;
const NO_REPOSITORY = /config file: .*(no such file|does not exist)/i;
const NO_MANIFEST = /not found in snapshot/;
const INCOMPLETE = 3;
/** Without it, restic stores all directories again whenever the number of their device has changed. */
const STABLE_TREES = "device-id-for-hardlinks";
/** How the versions of restic and its backends report data that are wrong or gone. */
export const DAMAGE = new RegExp(
  [
    "ciphertext verification failed|(invalid|wrong) data returned|returned invalid hash|decompressing blob",
    "ReadFull.*EOF|file is too short|circuit breaker open|loading .* from \\d+ packs failed|nonce is invalid",
    "Unknown blob|not found in (the )?(repository|index)|(data/|StreamPack).*(no such file|does not exist)",
    "size does not match|packs from index missing|index is not complete|Integrity check failed",
  ].join("|"),
);

/** Data of the repository are wrong or gone. */
export class RepositoryDamaged extends Error {
  constructor(cause?: unknown) {
    super("the repository is damaged", { cause });
  }
}

/** Another program has a lock that is not stale yet. */
export class RepositoryLocked extends Error {
  constructor(holder: string) {
    super(`the repository is locked by ${holder}. The lock of a node that was lost expires after 30 minutes`);
  }
}

export interface RepositoryOptions {
  /** With its secrets in clear text. */
  readonly target: BackupTarget;
  readonly cacheDirectory: string;
  /** The beginning of the paths of temporary directories. Default: in the cache. */
  readonly scratchPrefix?: string | undefined;
  /** Stops every call. */
  readonly signal: AbortSignal;
}

export interface SnapshotOptions {
  /** The name of the cluster. */
  readonly host: string;
  readonly tags: readonly string[];
  readonly onProgress?: (readBytes: number) => void;
}

/** The snapshot whose files are not read again if they seem unchanged; null = everything is read. */
export type Comparison = { readonly parent: string; readonly ignoresInodes: boolean } | null;

export interface PathOptions extends SnapshotOptions {
  /** Default: null. */
  readonly comparison?: Comparison;
  /** It has no mounts. On an overlay, its files have another device number than it, and restic would leave them out. */
  readonly isCopy?: true | undefined;
}

export interface Stored {
  readonly sizeBytes: number;
  readonly addedBytes: number;
  /** restic 0.14 reports only the beginning of its id. */
  readonly snapshot: string;
  /** Of regular files. */
  readonly fileCount: number;
  /** How many of these files restic has taken from the parent without reading them; absent = none. */
  readonly unchangedCount?: number;
  /** The first of the `unreadCount` paths that it lacks. They begin with the name of the part. */
  readonly unread: readonly string[];
  readonly unreadCount: number;
}

/** `tree` is the id of its top directory. */
type ListedSnapshot = ResticSnapshot & { readonly original?: string; readonly tree?: string };

/** A file, directory or link in a snapshot. */
export interface SnapshotEntry {
  /** The path, which begins with a slash and the name of its part. */
  readonly path: string;
  /** As restic names it: "file", "dir", "symlink" and others. */
  readonly type: string;
  readonly sizeBytes: number;
  readonly modifiedAtWallMs: number;
  /** The same with nanoseconds, in RFC 3339. */
  readonly time: string;
}

/** The further attributes of an entry, as restic lists them. */
export interface EntryStatus {
  readonly mode?: number;
  readonly uid: number;
  readonly gid: number;
  /** The time of the last change of its inode, in RFC 3339. */
  readonly ctime: string;
}

/** Paths in a snapshot, of which none is below another. */
export interface Selection {
  /** With everything below them. */
  readonly whole: readonly string[];
  /** Directories without their entries. */
  readonly alone: readonly string[];
}

interface Call extends Pick<Program, "directory" | "onLine"> {
  readonly from?: Program;
  readonly to?: Program;
  /** A command that runs restic. */
  readonly wrapper?: Program["command"];
  readonly limitMs?: number;
  /** Feature flags for restic. The flags in the environment of the target take precedence. */
  readonly features?: string;
  /** For a second repository. Those of the target take precedence. */
  readonly variables?: Readonly<Record<string, string>>;
  readonly onWritten?: ((bytes: number) => void) | undefined;
}

/**
 * Watches a run of restic for a stall. The bytes that restic writes do not count as progress, because they include its
 * own messages.
 */
function watchRestic({ limitMs: stallMs = STALL_MS, onWritten }: Call) {
  let processId = 0;
  let answers = 0;
  const onProgress = (): void => {
    const bytes = bytesOfProcess(processId, "wchar");
    if (bytes > 0) onWritten?.(bytes);
  };
  const watch = watchForStall(
    { stallMs, totalMs: Infinity, counts: "ownReads", figure: () => answers, onProgress },
    "restic",
  );
  const stalled = new AbortController();
  void watch.exceeded.then(() =>
    stalled.abort(new Error(`${watch.signal.reason.message}. Check that the target answers`)),
  );
  return {
    signal: stalled.signal,
    stop: watch.stop,
    onStart: (id: number) => watch.add((processId = id)),
    /** The target has answered, although without data. */
    onAnswer: () => void answers++,
    /** The other end of a pipe can wait for a processor too. */
    beside: (program: Program): Program => ({
      ...program,
      onStart(id) {
        watch.add(id, false);
        program.onStart?.(id);
      },
    }),
  };
}

/** For restic's --exclude and --include. */
export function literalPattern(path: string): string {
  // In brackets, the replacement character also matches the bytes that it stands for.
  return path.replaceAll(/[\\*?[]/g, "\\$&").replaceAll("\uFFFD", "[$&]");
}

/** For restic's --include. */
export function patternsOf({ whole, alone }: Selection): string[] {
  return [...whole.map(literalPattern), ...alone.map(literalPattern).flatMap((one) => [one, `!${one}/*`])];
}

/** Before 0.16.1, restic takes the login of a REST server only as a part of its address. */
export function withLogin(repository: string, variables: Readonly<Record<string, string>>): string {
  const { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password = "" } = variables;
  // restic would print an address that it cannot parse.
  const url = repository.startsWith("rest:") && !repository.includes("%") ? URL.parse(repository.slice(5)) : null;
  if (url === null || user === undefined) return repository;
  url.username = encodeURIComponent(user);
  url.password = encodeURIComponent(password);
  return `rest:${url.href}`;
}

export class Repository {
  readonly #options: RepositoryOptions;
  #lockOptions: readonly string[] | null = null;
  #features: Promise<string> | null = null;

  constructor(options: RepositoryOptions) {
    this.#options = options;
  }

  get target(): BackupTarget {
    return this.#options.target;
  }

  get signal(): AbortSignal {
    return this.#options.signal;
  }

  /** @returns the id of the repository; null = there is none */
  async id(): Promise<string | null> {
    const id = await this.#readId();
    if (id !== null || !this.target.repository.startsWith("/")) return id;
    // An NFS client remembers that a name was missing, until it sees that the directory has changed.
    const parts = this.target.repository.split("/");
    const directories = parts.map((_, depth) => `${parts.slice(0, depth + 1).join("/")}/`);
    const limited = AbortSignal.any([this.signal, hangSignal(ANSWER_LIMIT_MS)]);
    // It fails for those that are really missing.
    await run({ command: ["stat", "--cached=never", "--", ...directories] }, limited).catch(() => undefined);
    return this.#readId();
  }

  async #readId(): Promise<string | null> {
    try {
      return JSON.parse(await this.restic(["cat", "config", "--no-lock"], { limitMs: ANSWER_LIMIT_MS })).id;
    } catch (error) {
      if (NO_REPOSITORY.test((error as ProgramFailure).errors ?? "")) return null;
      throw error;
    }
  }

  async create(): Promise<void> {
    await this.restic(["init"]);
  }

  /** Fails unless a backup could begin now. @throws RepositoryLocked */
  async probe(limitMs = ANSWER_LIMIT_MS): Promise<void> {
    await this.#withLock(() => this.restic(["cat", "config"], { limitMs })).catch((error: unknown) => {
      if (!NO_REPOSITORY.test((error as ProgramFailure).errors ?? "")) throw error;
      throw new Error(
        `there is no repository in ${this.#options.target.repository}. Check that its storage is mounted`,
      );
    });
  }

  /** Data also seem lost if the target has gone away, or if a cleanup moves them. @throws Error; RepositoryLocked */
  async requireSteady(): Promise<void> {
    await this.probe(LOCK_LIMIT_MS).catch(async (error: unknown) => {
      if (error instanceof RepositoryLocked || (await this.id()) === null) throw error;
    });
  }

  /** Whether damage has caused the failure of a call. @throws as {@link requireSteady} */
  async isDamage(error: unknown): Promise<boolean> {
    if (!(error instanceof ProgramFailure) || !DAMAGE.test(error.errors)) return false;
    await this.requireSteady();
    return true;
  }

  /**
   * Lists the snapshots. A snapshot that restic has copied or rewritten has an `original`.
   *
   * @param filters arguments of `restic snapshots`
   */
  async snapshots(...filters: readonly string[]): Promise<ListedSnapshot[]> {
    return (await this.#snapshots(filters)).snapshots;
  }

  async #snapshots(filters: readonly string[]) {
    let hasWarned = false;
    const onLine = (line: string): false => ((hasWarned ||= !/^(\[|null$|$)/.test(line)), false);
    const text = await this.restic(["snapshots", "--json", "--no-lock", ...filters], {
      limitMs: ANSWER_LIMIT_MS,
      onLine,
    });
    return { snapshots: (JSON.parse(text) ?? []) as ResticSnapshot[], hasWarned };
  }

  /**
   * restic only warns of a snapshot that it cannot read, and of a listing that has failed, and exits with 0.
   *
   * @returns `unreadable`: the full ids of those snapshots
   */
  async contents(): Promise<{ readonly catalogue: CatalogueEntry[]; readonly unreadable: string[] }> {
    const { snapshots, hasWarned } = await this.#snapshots([]);
    const read = new Set(snapshots.map(({ id }) => id));
    const unreadable = hasWarned ? (await this.idsOf("snapshots")).filter((id) => !read.has(id)) : [];
    return { catalogue: readCatalogue(this.target.name, snapshots), unreadable };
  }

  async catalogue(): Promise<CatalogueEntry[]> {
    return (await this.contents()).catalogue;
  }

  /** The full ids of all files of a kind. */
  async idsOf(kind: "snapshots" | "index"): Promise<string[]> {
    return (await this.restic(["list", kind, "--no-lock"])).match(/^[\da-f]{64}$/gm) ?? [];
  }

  /** @param entry of a complete backup */
  async manifest(entry: CatalogueEntry): Promise<BackupManifest> {
    const manifest = await this.manifestIfSound(entry);
    if (manifest === null)
      throw new JobFailure("damaged", `backup ${entry.id} is damaged: its manifest cannot be read`);
    if (!Object.values(MANIFEST_FORMATS).includes(manifest.format))
      throw new Error(`backup ${entry.id} was made by a newer release of Muster`);
    return manifest;
  }

  /** Of any format, and with any fields; null = it is damaged. */
  async manifestIfSound({ snapshots }: CatalogueEntry): Promise<BackupManifest | null> {
    try {
      const manifest = JSON.parse(await this.restic(["dump", "--no-lock", snapshots.at(-1)!, `/${MANIFEST_FILE}`]));
      return typeof manifest === "object" ? manifest : null;
    } catch (error) {
      if (
        error instanceof SyntaxError ||
        NO_MANIFEST.test((error as ProgramFailure).errors ?? "") ||
        (await this.isDamage(error))
      )
        return null;
      throw error;
    }
  }

  /** @param directory only it and its own entries, unless `isRecursive`; default: everything, at any depth */
  async list(
    snapshot: string,
    onEntry: (entry: SnapshotEntry, status: EntryStatus) => void,
    directory?: string,
    isRecursive = false,
  ): Promise<void> {
    // restic compares the directory by its bytes, which its own listing has lost. So the search begins above them.
    const readable = directory?.replace(/\/[^/]*\uFFFD[^]*/, "/");
    const isWanted = (path: string): boolean =>
      readable === directory ||
      path === directory ||
      (isRecursive ? isAtOrBelow(path, directory!) : dirname(path) === directory);
    const onLine = (line: string): boolean => {
      if (!line.startsWith('{"name"') || !line.endsWith("}")) return false;
      const listed = JSON.parse(line);
      const { path, type, size: sizeBytes = 0, mtime: time } = listed;
      if (isWanted(path)) onEntry({ path, type, sizeBytes, modifiedAtWallMs: Date.parse(time), time }, listed);
      return true;
    };
    const scope =
      readable === undefined ? [] : [readable, ...(isRecursive || readable !== directory ? ["--recursive"] : [])];
    await this.restic(["ls", "--json", "--no-lock", snapshot, ...scope], { onLine });
  }

  /** Stores the output of a program as one file. */
  storeStream(producer: Program, name: string, options: SnapshotOptions): Promise<Stored> {
    return this.#backup(["--stdin", `--stdin-filename=${name}`], options, { from: producer });
  }

  /**
   * Stores a file or a directory tree, without the directories above it.
   *
   * @param excluded patterns of restic
   * @param mayChange files that are deleted meanwhile are no error
   */
  async storePath(path: string, options: PathOptions, excluded: readonly string[] = [], mayChange = false) {
    const { comparison = null, isCopy } = options;
    const args = [
      ...(isCopy ? [] : ["--one-file-system"]),
      ...excluded.map((one) => `--exclude=${one}`),
      "--",
      basename(path),
    ];
    const call = { directory: dirname(path), features: await this.#usedFeatures() };
    const store = (...how: string[]) => this.#backup([...how, ...args], options, call, mayChange);
    if (comparison === null) return store("--force");
    const { parent, ignoresInodes } = comparison;
    return store(`--parent=${parent}`, ...(ignoresInodes ? ["--ignore-inode"] : [])).catch(async (error: unknown) => {
      // Each version of restic has other words for a parent that is damaged.
      if (!(error instanceof ProgramFailure) || (await this.#canLoad(parent))) throw error;
      return store("--force");
    });
  }

  async #canLoad(snapshot: string): Promise<boolean> {
    try {
      await this.restic(["cat", "snapshot", "--no-lock", snapshot]);
      return true;
    } catch (error) {
      if (!(error instanceof ProgramFailure)) throw error;
      await this.probe();
      return false;
    }
  }

  /** restic fails if it does not know a feature. Before 0.17 it has none, and not the command that lists them. */
  #usedFeatures(): Promise<string> {
    return (this.#features ??= this.restic(["features"]).then(
      (text) => (text.includes(STABLE_TREES) ? STABLE_TREES : ""),
      () => "",
    ));
  }

  /** Stores files of a directory. Those with the size and time that they have in the parent are not read. */
  storeBeside(parent: string, { names, ...call }: Call & { names: readonly string[] }, options: SnapshotOptions) {
    return this.#backup([`--parent=${parent}`, "--ignore-inode", "--ignore-ctime", "--", ...names], options, call);
  }

  async #backup(args: readonly string[], options: SnapshotOptions, call: Call, mayChange = false): Promise<Stored> {
    const seen = { stored: null as Omit<Stored, "unread" | "unreadCount"> | null };
    const errors = new UnreadFiles(call.directory ?? "/", mayChange);
    const onLine = (line: string): boolean => {
      if (!line.startsWith('{"message_type"') || !line.endsWith("}")) return false;
      const message = JSON.parse(line);
      const { message_type: type, total_bytes_processed: sizeBytes, data_added: addedBytes } = message;
      const { snapshot_id: snapshot, total_files_processed: fileCount, bytes_done: readBytes = 0 } = message;
      const { files_unmodified: unchangedCount } = message;
      if (type === "status") options.onProgress?.(readBytes);
      if (type === "summary") seen.stored = { sizeBytes, addedBytes, snapshot, fileCount, unchangedCount };
      if (type === "error") errors.add(message);
      return type !== "exit_error";
    };
    const tags = options.tags.map((tag) => `--tag=${tag}`);
    await this.restic(["backup", "--json", `--host=${options.host}`, ...tags, ...args], { ...call, onLine }).catch(
      (error: unknown) => {
        const isIncomplete = error instanceof ProgramFailure && error.code === INCOMPLETE;
        if (!isIncomplete || seen.stored === null || !errors.hasErrors) throw error;
      },
    );
    const { stored } = seen;
    if (stored === null) throw new Error("restic has not reported a snapshot");
    const unread = await errors.settle(
      (onPath) => this.list(stored.snapshot, ({ path }) => onPath(path)),
      () => AbortSignal.any([this.signal, hangSignal(ANSWER_LIMIT_MS, "the file system")]),
    );
    return { ...stored, ...unread };
  }

  /** Writes a file of a snapshot to a program. */
  async dump(snapshot: string, name: string, consumer: Program, onWritten?: Call["onWritten"]): Promise<void> {
    await this.#reading((lock) => this.restic(["dump", ...lock, snapshot, `/${name}`], { to: consumer, onWritten }));
  }

  /** Whether restic is at least 0.`minor`. */
  async hasVersion(minor: number): Promise<boolean> {
    return Number(/^restic 0\.(\d+)/.exec(await this.restic(["version"]))?.[1] ?? Infinity) >= minor;
  }

  /** Before 0.16, restic changes the targets of links that are not UTF-8. */
  keepsRawLinks(): Promise<boolean> {
    return this.hasVersion(16);
  }

  /** Before 0.15, restic fills the holes of sparse files. */
  restoresHoles(): Promise<boolean> {
    return this.hasVersion(15);
  }

  /** @param only paths in the snapshot; null = everything @param skipped paths that are left out */
  async restore(
    snapshot: string,
    directory: string,
    only: string | Selection | null,
    skipped: readonly string[],
    call: Call,
  ) {
    const selection = typeof only === "string" ? { whole: [only], alone: [] } : only;
    const options = [
      ...((await this.restoresHoles()) ? ["--sparse"] : []),
      ...(selection === null ? [] : patternsOf(selection).map((pattern) => `--include=${pattern}`)),
      // restic refuses --exclude together with --include.
      ...skipped.map((path) => (only === null ? "--exclude=" : "--include=!") + literalPattern(path)),
    ];
    await this.#reading((lock) =>
      this.restic(["restore", ...lock, ...options, `--target=${directory}`, snapshot], call),
    );
  }

  /** Removes snapshots, and leaves their data. @throws RepositoryLocked */
  async forget(snapshots: readonly string[]): Promise<void> {
    if (snapshots.length === 0) return;
    for (let at = 0; at < snapshots.length; at += FORGOTTEN_AT_ONCE)
      await this.exclusively(["forget", "--quiet", ...snapshots.slice(at, at + FORGOTTEN_AT_ONCE)]);
    // restic 0.18 exits with 0 if the target refuses.
    const present = new Set(await this.idsOf("snapshots"));
    const left = snapshots.filter((id) => present.has(id)).length;
    if (left > 0)
      throw new Error(`the target has refused to delete ${counted(left, "snapshot")}. It may be append-only`);
  }

  /** Removes snapshots, and frees the space of all data that none has. @throws RepositoryLocked, RepositoryDamaged */
  async prune(snapshots: readonly string[]): Promise<void> {
    await this.forget(snapshots);
    await this.exclusively(["prune", "--quiet"]).catch(async (error: unknown) => {
      if (!/no space left|quota/i.test((error as ProgramFailure).errors ?? ""))
        throw (await this.isDamage(error)) ? new RepositoryDamaged(error) : error;
      // This only deletes the files that are not used at all.
      return this.restic(["prune", "--quiet", "--max-repack-size=0"]);
    });
  }

  /** Runs a command that needs the only lock. @throws RepositoryLocked */
  exclusively(args: readonly string[], call: Call = {}): Promise<string> {
    return this.#withLock(() => this.restic(args, call));
  }

  /** Runs `work` with an empty directory of the node. */
  async withScratch<Result>(work: (directory: string) => Promise<Result>): Promise<Result> {
    const { cacheDirectory, scratchPrefix } = this.#options;
    if (scratchPrefix === undefined) await mkdir(cacheDirectory, { recursive: true, mode: 0o700 });
    // The users of databases have directories there too.
    else if (await mkdir(dirname(scratchPrefix), { recursive: true })) await chmod(dirname(scratchPrefix), 0o755);
    const directory = await mkdtemp(scratchPrefix ?? `${cacheDirectory}/scratch-`);
    return work(directory).finally(() => rm(directory, { recursive: true, force: true }));
  }

  /** Removes the locks that restic takes for stale: those of dead processes on this machine, and very old ones. */
  async unlock(): Promise<void> {
    await this.restic(["unlock"], { limitMs: ANSWER_LIMIT_MS });
  }

  /** Only restic's own rule removes locks: a node that has left the cluster may still be pruning. */
  async #withLock<Result>(call: () => Promise<Result>): Promise<Result> {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof RepositoryLocked)) throw error;
      await this.unlock();
      return call();
    }
  }

  /** A lock keeps a cleanup from moving the data. A restore must also work without: the target may be read-only. */
  async #reading(call: (lock: readonly string[]) => Promise<unknown>): Promise<void> {
    this.#lockOptions ??= await this.probe(LOCK_LIMIT_MS).then(
      () => [],
      () => ["--no-lock"],
    );
    await call(this.#lockOptions).catch((error: unknown) => {
      // A cleanup has begun since the probe. restic takes its lock before it writes anything.
      if (!(error instanceof RepositoryLocked)) throw error;
      return call((this.#lockOptions = ["--no-lock"]));
    });
  }

  /** Runs any command of restic. @returns its output @throws ProgramFailure, RepositoryLocked */
  async restic(args: readonly string[], call: Call = {}): Promise<string> {
    const { target, cacheDirectory } = this.#options;
    const variables = variablesOf(target.environment ?? "");
    const watch = watchRestic(call);
    const command = ["restic", `--limit-upload=${1_024 * target.bandwidth}`, ...args] as const;
    const restic: Program = {
      ...call,
      command: call.wrapper === undefined ? command : [...call.wrapper, ...command],
      environment: {
        HOME: homedir(),
        ...proxyVariables(),
        ...(call.features && { RESTIC_FEATURES: call.features }),
        ...call.variables,
        ...variables,
        RESTIC_REPOSITORY: withLogin(target.repository, variables),
        RESTIC_PASSWORD: target.password,
        RESTIC_CACHE_DIR: cacheDirectory,
        RESTIC_PROGRESS_FPS: "0.5",
      },
      onStart: watch.onStart,
      onLine: (line) => {
        // restic 0.14 tries for 45 s to read each damaged file.
        if (line.startsWith("Load(") && DAMAGE.test(line)) watch.onAnswer();
        return call.onLine?.(line) ?? false;
      },
    };
    const signal = AbortSignal.any([this.#options.signal, watch.signal]);
    try {
      if (call.from !== undefined) return await pipe(watch.beside(call.from), restic, signal);
      return await (call.to === undefined ? run(restic, signal) : pipe(restic, watch.beside(call.to), signal));
    } catch (error) {
      const holder = /already locked (?:exclusively )?by (PID \d+ on \S+)/.exec((error as ProgramFailure).errors ?? "");
      throw holder === null ? error : new RepositoryLocked(holder[1]!);
    } finally {
      watch.stop();
    }
  }
}
