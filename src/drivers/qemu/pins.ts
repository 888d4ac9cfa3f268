import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { JobFailure } from "../../model/job-failure.ts";
import { programPath } from "../../platform/programs.ts";
import type { PathRequest } from "../../platform/safe-path.ts";

/**
 * Pins the files of a VM before a program uses them as root. A user who can write to its storage can replace
 * a file by a link at any time, so the program gets the descriptor of the file that was checked, and not its name.
 *
 * Another process holds the descriptors, because a call waits for as long as a volume is paused.
 */

export interface PinRequest extends PathRequest {
  /** How much of the file to read. Default: nothing. */
  readonly headBytes?: number;
  /** Where to read them. Default: 0. */
  readonly offset?: number;
}

export interface Pinned {
  /** Leads to this very file or directory until {@link Pins.with} returns. Only root can open it. */
  readonly path: string;
  readonly isDevice: boolean;
  /** Whether it can be opened with O_DIRECT. */
  readonly isDirect: boolean;
  /** Whether it is on NFS 4.2, where `fallocate` and SEEK_HOLE need the rights of the caller, even on an open file. */
  readonly checksCaller: boolean;
  /** 0 for a device. */
  readonly sizeBytes: number;
  readonly head: Buffer;
}

export type PinAnswer = { readonly found: Pinned | null } | { readonly problem: string };

/** Every method throws an Error that is a clause, for a symbolic link among others. */
export class Pins {
  /** Aborted when the storage is given up on. */
  readonly signal: AbortSignal;
  readonly #waiting: ((answer: PinAnswer) => void)[] = [];
  readonly #names = new Map<string, string>();
  #child: ChildProcess | null = null;
  #isClosed = false;

  private constructor(signal: AbortSignal) {
    this.signal = signal;
  }

  /**
   * @param signal gives up on storage that does not answer
   * @throws what `work` throws, with the files' own names in the message
   */
  static async with<Result>(signal: AbortSignal, work: (pins: Pins) => Promise<Result>): Promise<Result> {
    const pins = new Pins(signal);
    try {
      return await work(pins);
    } catch (error) {
      if (error instanceof Error && pins.withNames(error.message) !== error.message)
        error.message = pins.withNames(error.message);
      throw error;
    } finally {
      pins.#isClosed = true;
      pins.#child?.kill("SIGKILL");
    }
  }

  /** @returns null if it does not exist */
  async find(request: PinRequest): Promise<Pinned | null> {
    const answer = await new Promise<PinAnswer>((resolve) => {
      if (this.#isClosed) return resolve({ problem: "" });
      this.#waiting.push(resolve);
      (this.#child ??= this.#start()).send(request);
    });
    if ("problem" in answer) throw new Error(answer.problem || `${request.path} cannot be read: it does not answer`);
    if (answer.found !== null) this.#names.set(answer.found.path, request.path);
    return answer.found;
  }

  /** A file that must exist. */
  async file(path: string, options: Pick<PinRequest, "headBytes" | "offset" | "mayBeLink"> = {}): Promise<Pinned> {
    const found = await this.find({ path, ...options });
    if (found === null) throw new Error(`there is no file ${path}`);
    return found;
  }

  /** Creates the directory unless it exists. Names inside it can still be links. @returns {@link Pinned.path} */
  async directory(path: string): Promise<string> {
    const found = await this.find({ path, isDirectory: true, create: true });
    if (found === null) throw new JobFailure("noDirectory", `there is no directory ${path}`);
    return found.path;
  }

  /** Puts the files' own names into a program's message. */
  withNames(text: string): string {
    return text.replaceAll(/\/proc\/\d+\/fd\/\d+/g, (path) => this.#names.get(path) ?? path);
  }

  #start(): ChildProcess {
    const child = spawn(process.execPath, [programPath("filePinner")], {
      cwd: "/",
      env: {},
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      serialization: "advanced",
      signal: this.signal,
      killSignal: "SIGKILL",
    });
    const onGone = (): void => {
      this.#isClosed = true;
      for (const settle of this.#waiting.splice(0)) settle({ problem: "" });
    };
    child.on("message", (answer: PinAnswer) => this.#waiting.shift()?.(answer));
    return child.on("error", onGone).on("exit", onGone);
  }
}
