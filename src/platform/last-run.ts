import { randomUUID } from "node:crypto";
import { appendFileSync, existsSync, lstatSync, readFileSync, rmSync } from "node:fs";
import { constants } from "node:os";
import { noteExit, setExitNotePath } from "./exit-note.ts";
import { bootMark, markedProcess, processMark } from "./marks.ts";
import { mapStack, rawStack } from "./stacks.ts";
import { writeWhole } from "./whole-file.ts";

/**
 * A service keeps a file `last-run` until it stops in good order, so that its next start can explain any other exit.
 * The first line is "PROCESS-MARK NOTE-ID". The supervisor appends "RESULT CODE STATUS" after the exit, in the terms of
 * systemd.exec(5). A reason that the process knows itself is in a note in memory (exit-note.ts).
 */

const NOTE_PREFIX = "/dev/shm/muster-exit-";
const FORMAT = /^(\S+) ([\da-f-]{36})\n(.*)/;
/** A shell reports a signal as this plus its number. */
const SIGNAL_BASE = 128;
const EVENT_LINES = 9;

const RESULTS: Readonly<Record<string, string>> = {
  watchdog: "systemd killed it, because its main loop had not responded within WatchdogSec",
  "oom-kill": "the kernel killed it, because memory had run out",
  timeout: "systemd killed it, because it did not start or stop in time",
};
const SIGNAL_HINTS: Readonly<Record<string, string>> = {
  SIGKILL: ", from another process or from the kernel when memory had run out",
  SIGABRT: ", which Node raises after a fatal error such as a full heap",
};

interface Run {
  readonly mark: string;
  readonly notePath: string;
  /** The supervisor's line, or empty. */
  readonly result: string;
}

/**
 * Records that this process is the service. Call it before any thread starts.
 *
 * @returns why the previous one exited, or null if it stopped in good order
 */
export function beginRun(path: string, log: (line: string) => void): string | null {
  const previous = readRun(path);
  if (previous !== null && markedProcess(previous.mark) !== null) return null;
  const hasRebooted = previous?.mark.endsWith(`.${bootMark()}`) === false;
  const reason = previous && (recordedExit(path) ?? unrecordedExit(hasRebooted));
  if (reason !== null) log(`the previous service exited unexpectedly: ${reason}`);
  process.on("uncaughtExceptionMonitor", noteException);
  try {
    const id = randomUUID();
    removeExitNote(path);
    writeWhole(path, `${processMark(process.pid)} ${id}\n`);
    setExitNotePath(NOTE_PREFIX + id);
  } catch (error) {
    log(`the reason of the next exit cannot be recorded: ${String(error)}`);
  }
  return reason && reason.split(/\s*\n\s*/, EVENT_LINES).join(" | ");
}

/** Records that this process stops in good order. */
export function finishRun(path: string): void {
  if (readRun(path)?.mark === processMark(process.pid)) rmSync(path, { force: true });
}

/** Records an exception as the reason of the exit. The next start maps its stack, because that reads the disk. */
export function noteException(error: unknown, origin = "uncaughtException"): void {
  noteExit(`${origin === "unhandledRejection" ? "unhandled rejection" : "exception"}: ${rawStack(error)}`);
}

/** Records how a child process has exited, unless it stopped in good order. Never throws. */
export function recordChildExit(path: string, code: number | null, signal: NodeJS.Signals | null): void {
  try {
    if (existsSync(path)) appendFileSync(path, signal ? `signal killed ${signal}\n` : `exit-code exited ${code}\n`);
  } catch {
    // The next start reports that no reason is recorded.
  }
}

/** The reason that the process or its supervisor has recorded, or null. @param root the root directory of its host */
export function recordedExit(path: string, root = ""): string | null {
  const run = readRun(path);
  if (run === null) return null;
  const note = readNote(root + run.notePath);
  return note ? mapStack(note) : describeResult(run.result);
}

/** Removes the note that the file names. */
export function removeExitNote(path: string): void {
  const run = readRun(path);
  if (run !== null && readNote(run.notePath) !== null) rmSync(run.notePath, { force: true });
}

function unrecordedExit(hasRebooted: boolean): string {
  return hasRebooted
    ? "the machine restarted without stopping it, for example after a power failure or a reset"
    : "it left no reason, and no supervisor recorded a signal";
}

function describeResult(line: string): string | null {
  const [result = "", code, status] = line.split(" ");
  if (Object.hasOwn(RESULTS, result)) return RESULTS[result]!;
  if (!status) return null;
  const signal =
    code === "exited"
      ? Object.entries(constants.signals).find(([, number]) => number + SIGNAL_BASE === Number(status))?.[0]
      : status.replace(/^(SIG)?/, "SIG");
  return signal === undefined ? `its exit code was ${status}` : `it got ${signal}${SIGNAL_HINTS[signal] ?? ""}`;
}

function readRun(path: string): Run | null {
  try {
    const [, mark, id, result = ""] = FORMAT.exec(readFileSync(path, "utf8")) ?? [];
    return mark === undefined ? null : { mark, notePath: NOTE_PREFIX + id, result };
  } catch {
    return null;
  }
}

/** Every user can create files beside the note, so only one of this user counts. */
function readNote(path: string): string | null {
  try {
    const found = lstatSync(path);
    return found.isFile() && found.uid === process.getuid?.() ? readFileSync(path, "utf8") : null;
  } catch {
    return null;
  }
}
