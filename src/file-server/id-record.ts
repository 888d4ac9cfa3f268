import { constants, readFile, writeFile } from "node:fs/promises";
import { ID_MAX } from "../model/file-servers.ts";

/**
 * The highest number that a user, group or share has had on a disk. Files keep the numbers of their owners when the
 * role is deleted, so a later file server on that disk must continue after it.
 */
export class IdRecord {
  readonly #file: string;
  #recorded: number | null = null;

  constructor(file: string) {
    this.#file = file;
  }

  /** @returns the highest number, including this one @throws Error if the disk does not answer */
  async raise(id: number): Promise<number> {
    this.#recorded ??= await this.#read();
    if (id <= this.#recorded) return this.#recorded;
    // It is overwritten in place, which works on a full disk.
    const options = { flag: constants.O_WRONLY | constants.O_CREAT, flush: true };
    await writeFile(this.#file, `${id}\n`, options).then(
      () => (this.#recorded = id),
      (error: NodeJS.ErrnoException) => {
        // The first write needs space. The server must start without it, and the next check tries again.
        if (error.code !== "ENOSPC") throw error;
      },
    );
    return id;
  }

  async #read(): Promise<number> {
    const text = await readFile(this.#file, "utf8").catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return "";
      throw error;
    });
    return Math.min(Number(/^\d+/.exec(text)?.[0] ?? 0), ID_MAX);
  }
}
