import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { createInterface } from "node:readline";
import { TOOL_PATH } from "../../../platform/run.ts";

/** One line for each line of its input. */
const SCRIPT = `while read -r _; do
  # shellcheck disable=SC2046 # an error of several lines becomes one
  echo $({ [ -z "$1" ] || ls -f -- "$0/$1" > /dev/null && stat --file-system --format='%b %a %S' -- "$0"; } 2>&1)
done`;

export type ProbeAnswer = { readonly sizeBytes: number; readonly freeBytes: number } | { readonly error: string };

/**
 * Asks a mounted volume for its size, which takes a request to its server. A small process does that, because a call of
 * this one could not be interrupted while the volume is paused.
 */
export class VolumeProbe {
  readonly #path: string;
  readonly #directory: string;
  #child: ChildProcessWithoutNullStreams | null = null;
  #answer: ((line: string) => void) | null = null;

  /** @param directory below `path`, which is listed too */
  constructor(path: string, directory = "") {
    this.#path = path;
    this.#directory = directory;
  }

  /** One at a time. It waits for as long as the volume is paused. */
  async ask(): Promise<ProbeAnswer> {
    const line = await new Promise<string>((resolve) => {
      this.#answer = resolve;
      (this.#child ??= this.#start()).stdin.write("\n");
    });
    if (!/^\d+ \d+ \d+$/.test(line)) return { error: line };
    const [blocks = 0, free = 0, size = 0] = line.split(" ").map(Number);
    return { sizeBytes: blocks * size, freeBytes: free * size };
  }

  close(): void {
    const child = this.#child;
    this.#child = null;
    if (child?.pid !== undefined && child.exitCode === null && child.signalCode === null)
      process.kill(-child.pid, "SIGKILL");
  }

  #start(): ChildProcessWithoutNullStreams {
    const env = { PATH: TOOL_PATH, LC_ALL: "C" };
    const child = spawn("sh", ["-c", SCRIPT, this.#path, this.#directory], { cwd: "/", env, detached: true });
    const onExit = (): void => {
      if (this.#child === child) this.#child = null;
      this.#answer?.("its probe has exited");
    };
    child.once("error", onExit).once("exit", onExit);
    child.stdin.on("error", () => undefined);
    createInterface(child.stdout).on("line", (line) => this.#answer?.(line));
    return child;
  }
}
