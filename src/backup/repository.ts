import { homedir } from "node:os";
import { basename, dirname } from "node:path";
import { OWN_TAG, readCatalogue } from "../model/backups/catalogue.ts";
import type { CatalogueEntry, ResticSnapshot } from "../model/backups/catalogue.ts";
import { MANIFEST_FILE, MANIFEST_FORMAT } from "../model/backups/contents.ts";
import type { BackupManifest } from "../model/backups/contents.ts";
import type { BackupTarget } from "../model/backups/records.ts";
import { hangSignal } from "../platform/clock.ts";
import { firstNotDeleted, UNEXPLAINED_MAX } from "./deleted-files.ts";
import { pipe, ProgramFailure, run } from "./programs.ts";
import type { Program } from "./programs.ts";
import { watchForStall } from "./stalls.ts";

/** A repository of restic 0.14 or later. Errors are clauses. */

/** A small request must show sooner that the target is gone. */
const ANSWER_LIMIT_MS = 25_000;
/** restic tries for much longer to lock a read-only repository. */
const LOCK_LIMIT_MS = 4_000;
/** Keeps the command line short. */
const FORGOTTEN_AT_ONCE = 1_000;
const NO_REPOSITORY = /config file: .*(no such file|does not exist)/i;
const INCOMPLETE = 3;
const ENOENT = 2;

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
  /** Stops every call. */
  readonly signal: AbortSignal;
}

export interface SnapshotOptions {
  /** The same on all nodes, so that restic skips the files that have not changed since another node's backup. */
  readonly host: string;
  readonly tags: readonly string[];
  readonly onProgress?: (readBytes: number) => void;
}

export interface Stored {
  readonly sizeBytes: number;
  readonly addedBytes: number;
}

/** A file, directory or link in a snapshot. */
export interface SnapshotEntry {
  /** It begins with a slash and the name of its part. */
  readonly path: string;
  /** As restic names it: "file", "dir", "symlink" and others. */
  readonly type: string;
  readonly sizeBytes: number;
  readonly modifiedAtWallMs: number;
}

interface Call extends Pick<Program, "directory" | "onLine"> {
  readonly from?: Program;
  readonly to?: Program;
  readonly limitMs?: number;
  readonly onWritten?: ((bytes: number) => void) | undefined;
}

/** For restic's --exclude and --include. */
export function literalPattern(path: string): string {
  return path.replaceAll(/[\\*?[]/g, "\\$&");
}

export class Repository {
  readonly #options: RepositoryOptions;
  #lockOptions: readonly string[] | null = null;

  constructor(options: RepositoryOptions) {
    this.#options = options;
  }

  /** @returns the id of the repository; null = there is none */
  async id(): Promise<string | null> {
    try {
      return JSON.parse(await this.#restic(["cat", "config", "--no-lock"], { limitMs: ANSWER_LIMIT_MS })).id;
    } catch (error) {
      if (NO_REPOSITORY.test((error as ProgramFailure).errors ?? "")) return null;
      throw error;
    }
  }

  async create(): Promise<void> {
    await this.#restic(["init"]);
  }

  /** Fails unless a backup could begin now. @throws RepositoryLocked */
  async probe(limitMs = ANSWER_LIMIT_MS): Promise<void> {
    await this.#withLock(() => this.#restic(["cat", "config"], { limitMs })).catch((error: unknown) => {
      if (!NO_REPOSITORY.test((error as ProgramFailure).errors ?? "")) throw error;
      throw new Error(
        `there is no repository in ${this.#options.target.repository}. Check that its storage is mounted`,
      );
    });
  }

  async catalogue(): Promise<CatalogueEntry[]> {
    const text = await this.#restic(["snapshots", "--json", "--no-lock", `--tag=${OWN_TAG}`], {
      limitMs: ANSWER_LIMIT_MS,
    });
    return readCatalogue(this.#options.target.name, (JSON.parse(text) as ResticSnapshot[] | null) ?? []);
  }

  /** @param entry of a complete backup */
  async manifest({ id, snapshots }: CatalogueEntry): Promise<BackupManifest> {
    const manifest = JSON.parse(await this.#restic(["dump", "--no-lock", snapshots.at(-1)!, `/${MANIFEST_FILE}`]));
    if (manifest?.format !== MANIFEST_FORMAT) throw new Error(`backup ${id} was made by a newer release of Muster`);
    return manifest;
  }

  /** @param directory only it and its own entries are listed; default: everything, at any depth */
  async list(snapshot: string, onEntry: (entry: SnapshotEntry) => void, directory?: string): Promise<void> {
    const onLine = (line: string): boolean => {
      if (!line.startsWith('{"name"') || !line.endsWith("}")) return false;
      const { path, type, size = 0, mtime } = JSON.parse(line);
      onEntry({ path, type, sizeBytes: size, modifiedAtWallMs: Date.parse(mtime) });
      return true;
    };
    await this.#restic(["ls", "--json", "--no-lock", snapshot, ...(directory === undefined ? [] : [directory])], {
      onLine,
    });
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
  storePath(path: string, options: SnapshotOptions, excluded: readonly string[] = [], mayChange = false) {
    const args = ["--one-file-system", ...excluded.map((one) => `--exclude=${one}`), "--", basename(path)];
    return this.#backup(args, options, { directory: dirname(path) }, mayChange);
  }

  async #backup(args: readonly string[], options: SnapshotOptions, call: Call, mayChange = false): Promise<Stored> {
    const seen = { stored: null as Stored | null, unread: null as string | null };
    const unexplained: string[] = [];
    const startWallMs = Date.now();
    const onLine = (line: string): boolean => {
      if (!line.startsWith('{"message_type"')) return false;
      const message = JSON.parse(line);
      const { message_type: type, total_bytes_processed: sizeBytes, data_added: addedBytes } = message;
      if (type === "status") options.onProgress?.(message.bytes_done ?? 0);
      if (type === "summary") seen.stored = { sizeBytes, addedBytes };
      const isGone = message.error?.Err === ENOENT || /no such file/.test(message.error?.message ?? "");
      if (type !== "error" || (mayChange && isGone)) return type !== "exit_error";
      const hasNoReason = Object.keys(message.error ?? {}).length === 0 && Boolean(message.item);
      if (mayChange && hasNoReason && unexplained.length < UNEXPLAINED_MAX) unexplained.push(message.item);
      else seen.unread ??= String(message.item);
      return true;
    };
    const tags = options.tags.map((tag) => `--tag=${tag}`);
    await this.#restic(["backup", "--json", `--host=${options.host}`, ...tags, ...args], { ...call, onLine }).catch(
      (error: unknown) => {
        if (!(error instanceof ProgramFailure) || error.code !== INCOMPLETE || seen.stored === null) throw error;
        if (seen.unread === null && !mayChange) throw error;
      },
    );
    const signal = AbortSignal.any([this.#options.signal, hangSignal(ANSWER_LIMIT_MS, "the file system")]);
    seen.unread ??= await firstNotDeleted(unexplained, call.directory ?? "/", startWallMs, signal);
    if (seen.unread !== null) throw new Error(`restic could not read ${seen.unread}`);
    if (seen.stored === null) throw new Error("restic has not reported a snapshot");
    return seen.stored;
  }

  /** Writes a file of a snapshot to a program. */
  async dump(snapshot: string, name: string, consumer: Program, onWritten?: Call["onWritten"]): Promise<void> {
    await this.#reading((lock) => this.#restic(["dump", ...lock, snapshot, `/${name}`], { to: consumer, onWritten }));
  }

  /** Before 0.15, restic fills the holes of sparse files. */
  async restoresHoles(): Promise<boolean> {
    return (await this.#restic(["restore", "--help"])).includes("--sparse");
  }

  /** @param only a path in the snapshot; null = everything */
  async restore(snapshot: string, directory: string, only: string | null, onWritten?: Call["onWritten"]) {
    const hasSparse = await this.restoresHoles();
    const options = [...(hasSparse ? ["--sparse"] : []), ...(only ? [`--include=${literalPattern(only)}`] : [])];
    await this.#reading((lock) =>
      this.#restic(["restore", ...lock, ...options, `--target=${directory}`, snapshot], { onWritten }),
    );
  }

  /** Removes snapshots, and frees the space of all data that none has. @throws RepositoryLocked */
  async prune(snapshots: readonly string[]): Promise<void> {
    for (let at = 0; at < snapshots.length; at += FORGOTTEN_AT_ONCE)
      await this.#withLock(() => this.#restic(["forget", "--quiet", ...snapshots.slice(at, at + FORGOTTEN_AT_ONCE)]));
    await this.#withLock(() => this.#restic(["prune", "--quiet"])).catch((error: unknown) => {
      if (!/no space left|quota/i.test((error as ProgramFailure).errors ?? "")) throw error;
      // This only deletes the files that are not used at all.
      return this.#restic(["prune", "--quiet", "--max-repack-size=0"]);
    });
  }

  /** Reads everything back. With its usual lock, no backup could be made meanwhile. */
  async verify(): Promise<void> {
    const { bandwidth } = this.#options.target;
    await this.#restic(["check", "--read-data", "--no-lock", "--quiet", `--limit-download=${1_024 * bandwidth}`]);
  }

  /** Removes the locks that restic takes for stale: those of dead processes on this machine, and very old ones. */
  async unlock(): Promise<void> {
    await this.#restic(["unlock"], { limitMs: ANSWER_LIMIT_MS });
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
    await call(this.#lockOptions);
  }

  async #restic(args: readonly string[], call: Call = {}): Promise<string> {
    const { target, cacheDirectory } = this.#options;
    const variables = (target.environment ?? "").split("\n").flatMap((line) => {
      const [, name, value] =
        /^\s*(?:export\s+)?(\w+)=(?:"(.*)"|'(.*)'|(.*?))\s*$/.exec(line)?.filter((one) => one !== undefined) ?? [];
      return name === undefined ? [] : [[name, value!] as const];
    });
    const watch = watchForStall(call.limitMs, call.onWritten);
    const restic: Program = {
      ...call,
      command: ["restic", `--limit-upload=${1_024 * target.bandwidth}`, ...args],
      environment: {
        HOME: homedir(),
        ...Object.fromEntries(variables),
        RESTIC_REPOSITORY: target.repository,
        RESTIC_PASSWORD: target.password,
        RESTIC_CACHE_DIR: cacheDirectory,
        RESTIC_PROGRESS_FPS: "0.5",
      },
      onStart: watch.onStart,
    };
    const signal = AbortSignal.any([this.#options.signal, watch.signal]);
    try {
      if (call.from !== undefined) return await pipe(call.from, restic, signal);
      return await (call.to === undefined ? run(restic, signal) : pipe(restic, call.to, signal));
    } catch (error) {
      const holder = /already locked (?:exclusively )?by (PID \d+ on \S+)/.exec((error as ProgramFailure).errors ?? "");
      throw holder === null ? error : new RepositoryLocked(holder[1]!);
    } finally {
      watch.stop();
    }
  }
}
