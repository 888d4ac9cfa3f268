import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import type { Writable } from "node:stream";
import type { BackupJob } from "../../model/backups/records.ts";
import { outlasting } from "../../platform/outlasting.ts";
import { inBackground } from "../../platform/priority.ts";
import { Redaction } from "../../platform/redaction.ts";
import { TOOL_PATH, watchForStall } from "../../platform/run.ts";

/** A command that writes nothing and does not compute for this long is stopped. */
const STALL_S = 600;
/** More than a loop prints while it waits for something. The application may be paused meanwhile. */
const BYTES_MIN = 1024 ** 2;

/**
 * Runs the second command when its input is closed, and so also if the service dies. Each prints one line: its exit
 * status and the end of its output. A line on descriptor 3 stops the first, and one on 4 the second. Without the
 * service nothing watches their progress, so they get a fixed time from then on.
 */
const SCRIPT = `
run() {
  log=$(mktemp)
  timeout --kill-after=5 0 sh -c "$1" < /dev/null > "$log" 2>&1 3<&- 4<&- &
  command=$!
  {
    read -r _ <&"$2" || for _ in $(seq ${STALL_S / 10}); do sleep 10; done
    kill -ALRM "$command"
  } > /dev/null 2>&1 &
  guard=$!
  wait "$command"
  code=$?
  { kill "$guard"; wait "$guard"; } 2> /dev/null
  echo "$code $(tail -c 300 "$log" | tr '\\n' ' ')"
  rm -f "$log"
}
trap : PIPE
run "$1" 3
read -r _
run "$2" 4`;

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
    const [program, ...args] = outlasting(inBackground(["sh", "-c", SCRIPT, "sh", before, after]), "background");
    const env = { PATH: TOOL_PATH, ...this.#environment };
    const child = spawn(program!, args, {
      cwd: "/",
      env,
      detached: true,
      stdio: ["pipe", "pipe", "pipe", "pipe", "pipe"],
    });
    await once(child, "spawn");
    for (const stream of child.stdio) stream!.on("error", () => undefined);
    child.stderr.resume();
    this.#child = child;
    this.#lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
    await this.#outcome("--before", signal);
  }

  /** Only the first call runs the command. @throws Error, as a clause, if it fails */
  after(): Promise<void> {
    this.#child?.stdin.end();
    return (this.#after ??= this.#child === null ? Promise.resolve() : this.#outcome("--after"));
  }

  async #outcome(option: "--before" | "--after", signal?: AbortSignal): Promise<void> {
    const { pid, stdio } = this.#child!;
    const stop = (): void => void (stdio[option === "--before" ? 3 : 4] as Writable).write("\n");
    const watch = watchForStall(
      { stallMs: 1_000 * STALL_S, counts: "writes", bytesMin: BYTES_MIN },
      `the command of ${option}`,
    );
    watch.add(pid!);
    void watch.exceeded.then(stop);
    signal?.addEventListener("abort", stop);
    if (signal?.aborted === true) stop();
    const { value: line = "" } = await this.#lines!.next().finally(watch.stop);
    signal?.removeEventListener("abort", stop);
    const [, code = "", output = ""] = /^(\d+) (.*)/.exec(line) ?? [];
    if (code === "0") return;
    signal?.throwIfAborted();
    const how = code ? `exited with ${code}` : "was killed";
    const problem = watch.signal.aborted ? watch.signal.reason.message : `the command of ${option} ${how}`;
    const shown = new Redaction([], true).text(output.trim());
    throw new Error(`${problem}${shown && `: ${shown}`}`);
  }
}
