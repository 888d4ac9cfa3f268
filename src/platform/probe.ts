import { readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { probeFile, probeFirstLine, probeFreeBytes } from "./file-probe.ts";
import type { FileFacts } from "./file-probe.ts";
import { findUser } from "./users.ts";

const MIB = 1_048_576;
/** With less, a program cannot even write its PID file or a line of its log for long. */
const FREE_MIN_BYTES = MIB;

/**
 * What `whyNotHere` of a resource type asks about this machine. No method blocks the thread, and resources that are
 * checked together share the answers. Each `why…` method returns a clause, or null if there is no problem; it rejects
 * if a file system hangs.
 */
export class Probe {
  readonly #answers: Map<string, Promise<unknown>>;
  readonly #following: readonly string[];

  /** @param following paths that may exist only where the role runs: their absence is no problem */
  constructor(answers = new Map<string, Promise<unknown>>(), following: readonly string[] = []) {
    this.#answers = answers;
    this.#following = following;
  }

  /** Runs `find` once for all resources that are checked together and use the same key. */
  once<Value>(key: string, find: () => Promise<Value>): Promise<Value> {
    if (!this.#answers.has(key)) this.#answers.set(key, find());
    return this.#answers.get(key) as Promise<Value>;
  }

  /** @returns null if there is no such file */
  file(path: string): Promise<FileFacts | null> {
    return this.once(`file ${path}`, () => probeFile(path));
  }

  /** Whether the path, or something in it, may arrive together with the role. */
  follows(path: string): boolean {
    return this.#following.some((one) => isInside(path, one) || isInside(one, path));
  }

  async whyNoFile(path: string): Promise<string | null> {
    return this.follows(path) || (await this.file(path)) !== null ? null : `there is no file ${path}`;
  }

  async whyNoDirectory(path: string): Promise<string | null> {
    return this.follows(path) || (await this.file(path))?.kind === "directory" ? null : `there is no directory ${path}`;
  }

  async whyNoSpace(directory: string): Promise<string | null> {
    if (this.#following.some((one) => isInside(directory, one))) return null;
    const free = await this.once(`space ${directory}`, () => probeFreeBytes(directory));
    return free === null || free >= FREE_MIN_BYTES ? null : `the file system of ${directory} is full`;
  }

  /** @param user a name or a number */
  async whyNoUser(user: string): Promise<string | null> {
    // Most users are local, and asking the name service takes a process.
    const local = await this.once("passwd", async () => new Set(readFileSync("/etc/passwd", "utf8").match(/^[^:]+/gm)));
    const exists = local.has(user) || (await this.once(`user ${user}`, () => findUser(user))) !== null;
    return exists ? null : `there is no user '${user}'`;
  }

  /** Looks where execvp(3) would, and for the interpreter of a script. @param path the variable PATH */
  async whyNoProgram(command: string, directory: string, path: string | undefined): Promise<string | null> {
    if (command.includes("/") && this.follows(resolve(directory, command))) return null;
    const found = await this.#findProgram(command, directory, path);
    return found === null ? `there is no program '${command}'` : this.#whyNoInterpreter(found, path);
  }

  async #findProgram(command: string, directory: string, path = "/bin:/usr/bin"): Promise<string | null> {
    const places = command.includes("/") ? [""] : path.split(":");
    for (const candidate of places.map((place) => resolve(directory, join(place, command)))) {
      const file = await this.file(candidate);
      if (file?.kind === "file" && file.isExecutable) return candidate;
    }
    return null;
  }

  /** For a missing interpreter, the kernel itself only reports that there is no such file. */
  async #whyNoInterpreter(script: string, path: string | undefined): Promise<string | null> {
    const first = (await this.once(`line ${script}`, () => probeFirstLine(script))) ?? "";
    if (!first.startsWith("#!")) return null;
    if (first.includes("\r")) return `${script} has Windows line endings. Remove them: sed -i 's/\\r$//' ${script}`;
    const [program = "", ...args] = first.slice(2).trim().split(/\s+/);
    const missing = (name: string): string =>
      `${script} begins with '${first}', and there is no program '${name}'. Change its first line`;
    if ((await this.file(program)) === null) return missing(program);
    const called = basename(program) === "env" ? args.find((word) => !/^-|=/.test(word)) : undefined;
    if (called === undefined || (await this.#findProgram(called, "/", path)) !== null) return null;
    return `${missing(called)}, or install it`;
  }
}

function isInside(path: string, directory: string): boolean {
  return `${path}/`.startsWith(directory.replace(/\/*$/, "/"));
}
