import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { BackupJob } from "../model/backups/records.ts";
import { outlasting } from "../platform/outlasting.ts";
import { inBackground } from "../platform/priority.ts";
import { TOOL_PATH } from "../platform/run.ts";

const LIMIT_S = 600;
const TIMED_OUT = "124";

/**
 * Runs the second command when its input is closed, and so also if the service dies. Each prints one line: its exit
 * status and the end of its output.
 */
const SCRIPT = `
run() {
  log=$(mktemp)
  timeout --kill-after=5 ${LIMIT_S} sh -c "$1" < /dev/null > "$log" 2>&1
  echo "$? $(tail -c 300 "$log" | tr '\\n' ' ')"
  rm -f "$log"
}
trap : PIPE
run "$1"
read -r _
run "$2"`;

/** The commands of a job around the backup of one role. Once the first has begun, the second runs in any case. */
export class Hooks {
  readonly #commands: Pick<BackupJob, "before" | "after">;
  readonly #environment: Readonly<Record<string, string>>;
  #child: ChildProcessWithoutNullStreams | null = null;
  #lines: AsyncIterator<string> | null = null;
  #after: Promise<void> | null = null;

  constructor(commands: Pick<BackupJob, "before" | "after">, environment: Readonly<Record<string, string>>) {
    this.#commands = commands;
    this.#environment = environment;
  }

  /** @throws Error, as a clause, if the command fails */
  async before(signal: AbortSignal): Promise<void> {
    const { before, after } = this.#commands;
    if (before === "" && after === "") return;
    signal.throwIfAborted();
    const [program, ...args] = outlasting(inBackground(["sh", "-c", SCRIPT, "sh", before, after]));
    const env = { PATH: TOOL_PATH, ...this.#environment };
    const child = spawn(program!, args, { cwd: "/", env, detached: true });
    await once(child, "spawn");
    child.stdin.on("error", () => undefined);
    child.stderr.resume();
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    await this.#outcome("--before");
  }

  /** Only the first call runs the command. @throws Error, as a clause, if it fails */
  after(): Promise<void> {
    this.#child?.stdin.end();
    return (this.#after ??= this.#child === null ? Promise.resolve() : this.#outcome("--after"));
  }

  async #outcome(option: string): Promise<void> {
    const { value: line = "" } = await this.#lines!.next();
    const [, code = "", output = ""] = /^(\d+) (.*)/.exec(line) ?? [];
    if (code === "0") return;
    const how = code === TIMED_OUT ? `took more than ${LIMIT_S} s` : code ? `exited with ${code}` : "was killed";
    throw new Error(`the command of ${option} ${how}${output.trim() && `: ${output.trim()}`}`);
  }
}
