import { FileWatch } from "../../drivers/checkpoints/watch.ts";
import type { FileSet } from "../../model/checkpoints.ts";
import type { Generation } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { monotonicMs, withinMs } from "../../platform/clock.ts";
import type { ResourceFiles } from "./resource-files.ts";

/** A program that writes several files writes them together. */
const GATHER_MS = 300;
/** Between two that were saved. It grows while files change all the time: a few changes by hand are saved at once. */
const PAUSE_MIN_MS = 1_000;
const PAUSE_GROWTH = 1.25;
const PAUSE_MAX_MS = 60_000;
/** Poll this often, whether or not the system reports changes. */
const POLL_EVERY_MS = 60_000;
const RETRY_MS = 10_000;
/** A resource that has stayed online for so long works with the files that it started with. */
const WORKS_AFTER_MS = 10_000;

type Saver = Pick<ResourceFiles, "save" | "noteWorked">;

/** Saves the files of one resource that is online here whenever they change. */
export class FileFollower {
  readonly generation: Generation;
  readonly files: Saver;
  readonly #watch = new FileWatch(() => this.#soon(GATHER_MS));
  #resource: ResourceRecord;
  #timer: NodeJS.Timeout | null = null;
  #dueMs = Infinity;
  #savedMs = -Infinity;
  #pauseMs = PAUSE_MIN_MS;
  #saving: Promise<void> | null = null;
  #isOver = false;
  #hasJustStarted: boolean;

  /** @param hasJustStarted the resource has come online with the files as they are now */
  constructor(resource: ResourceRecord, generation: Generation, files: Saver, hasJustStarted = false) {
    this.#hasJustStarted = hasJustStarted;
    this.#resource = resource;
    this.generation = generation;
    this.files = files;
    this.#soon(0);
  }

  /** Takes the changed record of the resource, whose checkpoint paths may be different now. */
  update(resource: ResourceRecord): void {
    const isNews = String(resource.checkpoints) !== String(this.#resource.checkpoints);
    this.#resource = resource;
    if (isNews) this.#soon(0);
  }

  /** The resource has stopped: what it wrote last is saved, but the wait for that is bounded. */
  async finish(limitMs: number): Promise<void> {
    this.close();
    const last = (this.#saving ?? Promise.resolve()).then(() => this.files.save(this.#resource, this.generation));
    await withinMs(
      last.then(
        () => undefined,
        () => undefined,
      ),
      limitMs,
      undefined,
    );
  }

  close(): void {
    this.#isOver = true;
    this.#watch.close();
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }

  #soon(delayMs: number): void {
    if (this.#isOver) return;
    const nowMs = monotonicMs();
    // A file that is written all the time is saved now and then, not never.
    const dueMs = Math.max(nowMs + delayMs, this.#savedMs + this.#pauseMs);
    if (this.#timer !== null && this.#dueMs <= dueMs) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#dueMs = dueMs;
    this.#timer = setTimeout(() => this.#turn(), dueMs - nowMs);
    this.#timer.unref();
  }

  #turn(): void {
    this.#timer = null;
    // A save is still running. The next check finds the files that change while it reads them.
    if (this.#saving !== null) return this.#soon(GATHER_MS);
    this.#saving = this.#save().finally(() => (this.#saving = null));
  }

  #noteWorked(files: FileSet): void {
    if (!this.#isOver) this.files.noteWorked(this.#resource, this.generation, files).catch(() => undefined);
  }

  async #save(): Promise<void> {
    const { what, files } = await this.files
      .save(this.#resource, this.generation)
      .catch(() => ({ what: "failed", files: null }) as const);
    if (what === "over") return this.close();
    if (this.#isOver) return;
    if (this.#hasJustStarted && files !== null) setTimeout(() => this.#noteWorked(files), WORKS_AFTER_MS).unref();
    this.#hasJustStarted = false;
    if (what === "saved") {
      const nowMs = monotonicMs();
      const isRestless = nowMs - this.#savedMs < 2 * this.#pauseMs;
      this.#pauseMs = isRestless ? Math.min(PAUSE_GROWTH * this.#pauseMs, PAUSE_MAX_MS) : PAUSE_MIN_MS;
      this.#savedMs = nowMs;
    }
    this.#watch.follow(this.#resource.checkpoints ?? [], directoriesOf(files));
    this.#soon(what === "failed" ? RETRY_MS : POLL_EVERY_MS);
  }
}

function directoriesOf(files: FileSet | null): string[] {
  return files?.files.flatMap(({ kind, path }) => (kind === "directory" ? [path] : [])) ?? [];
}
