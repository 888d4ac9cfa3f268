import { spawn } from "node:child_process";
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { constants } from "node:fs";
import { createInterface } from "node:readline";
import { HangTimer, withinMs } from "../../platform/clock.ts";
import { killGroup, TOOL_PATH } from "../../platform/run.ts";

/**
 * Reads and writes a block device past the page cache. Other processes open it and do the I/O, so a disk that hangs
 * blocks no thread, which would keep this process from exiting. Offsets and lengths are multiples of
 * {@link BLOCK_BYTES}.
 */

/** The largest sector size that is in use. */
export const BLOCK_BYTES = 4_096;
/** dm-multipath and iSCSI take 15 s to give up a silent path. */
const LIMIT_MS = 25_000;
const ERRORS_MAX = 400;
const PLACE = { cwd: "/", env: { PATH: TOOL_PATH, LC_ALL: "C" } };

/** Opens a device as descriptor 3, which no shell can do with flags, and becomes {@link HOLDER}. */
const OPENER = `#!/usr/bin/perl
use POSIX ();
my $opened = POSIX::open($ARGV[0], $ARGV[1]);
defined $opened && defined POSIX::dup2($opened, 3) or print("$!\\n"), exit;
exec "sh", "-c", $ARGV[2]`;
/**
 * Answers the opening and each order with a line, which is empty or the error. The data of a write follow their order.
 * After a failure, what is left of them must not be read as orders.
 */
const HOLDER = `echo
while read -r order first second; do
  problem=$(exec 2>&1; case $order in
    lock) flock --exclusive --wait="$first" 3 ;;
    write) dd of=/dev/fd/3 iflag=fullblock,count_bytes count="$second" oflag=direct,seek_bytes seek="$first" \\
      bs=1M conv=notrunc,nocreat,fsync status=none ;;
  esac) || { echo "\${problem:-: }"; exec cat > /dev/null; }
  echo
done`;

/** The disk has not answered. A write may still take effect. */
export class NoAnswerError extends Error {}

/** @throws Error with a clause */
export async function readDirect(device: string, offset: number, length: number): Promise<Buffer> {
  const args = [`if=${device}`, "iflag=direct,skip_bytes,count_bytes", `skip=${offset}`, `count=${length}`];
  const data = await runForBytes("dd", [...args, "bs=1M", "status=none"], `${device} cannot be read`);
  if (data.length !== length) throw new Error(`${device} is too small`);
  return data;
}

/**
 * Keeps a device open while `body` runs. A writing process shares that open file, so a lock or an exclusive open lasts
 * for as long as a write is under way, even if this process exits.
 *
 * @param flags of open(2), besides O_RDONLY
 * @throws Error with a clause
 */
export async function withDevice<Value>(
  path: string,
  flags: number,
  body: (device: Pick<HeldDevice, "lock" | "write">) => Promise<Value>,
): Promise<Value> {
  await using device = new HeldDevice(path, constants.O_RDONLY | flags);
  await device.answer(`${path} cannot be opened`);
  return await body(device);
}

/** Takes one order at a time, and none after a failure. */
class HeldDevice {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #lines: AsyncIterator<string, undefined>;
  readonly #exited: Promise<unknown>;
  #failure: Error | null = null;

  constructor(path: string, flags: number) {
    const child = spawn("perl", ["-e", OPENER, "--", path, String(flags), HOLDER], { ...PLACE, detached: true });
    this.#child = child;
    this.#lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    child.stderr.resume();
    // If it exits early, its answer is missing.
    child.stdin.on("error", () => undefined);
    this.#exited = new Promise((resolve) => child.once("exit", resolve).once("error", resolve));
  }

  /** Takes the BSD lock of the device. It lasts until the device is closed and all writes through it are over. */
  lock(waitSeconds: number): Promise<void> {
    return this.#order("an earlier write of this node is still under way", `lock ${waitSeconds}\n`);
  }

  /** Returns when the data are durable. */
  write(offset: number, data: Buffer): Promise<void> {
    return this.#order("a write failed", `write ${offset} ${data.length}\n`, data);
  }

  async #order(failure: string, ...parts: (string | Buffer)[]): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    for (const part of parts) this.#child.stdin.write(part);
    await this.answer(failure);
  }

  async answer(failure: string): Promise<void> {
    const next = await withinMs(this.#lines.next(), LIMIT_MS, null);
    if (next?.value === "") return;
    if (next === null) this.#failure = noAnswer();
    else if (next.value === undefined) this.#failure = new NoAnswerError(`${failure} (perl is missing, or was killed)`);
    else this.#failure = errorOf(failure, next.value);
    throw this.#failure;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const child = this.#child;
    child.stdin.end();
    if (!(this.#failure instanceof NoAnswerError)) await withinMs(this.#exited, LIMIT_MS, null);
    if (child.pid !== undefined && child.exitCode === null && child.signalCode === null) killGroup(child.pid);
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
    child.unref();
  }
}

function noAnswer(): NoAnswerError {
  return new NoAnswerError(`the disk has not answered for ${LIMIT_MS / 1_000} s`);
}

/** @param errors what a tool has printed */
function errorOf(failure: string, errors: string): Error {
  const reason = errors.trimStart().split("\n")[0]!.replace(/.*: /, "");
  return new Error(reason === "" ? failure : `${failure} (${reason})`);
}

/**
 * Runs a program whose output is binary.
 *
 * @param failure the clause for an exit code other than 0
 */
export function runForBytes(program: string, args: string[], failure: string): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { ...PLACE, stdio: ["ignore", "pipe", "pipe"] });
    const chunks: Buffer[] = [];
    let errors = "";
    child.stdout.on("data", (chunk: Buffer) => chunks.push(chunk));
    child.stderr.on("data", (chunk: Buffer) => (errors = (errors + String(chunk)).slice(-ERRORS_MAX)));
    const timer = new HangTimer(() => {
      child.kill("SIGKILL");
      reject(noAnswer());
    }, LIMIT_MS);
    child.once("error", (error) => {
      timer.stop();
      reject(new NoAnswerError(`${program} cannot be started: ${error.message}`));
    });
    child.once("close", (code) => {
      timer.stop();
      if (code === 0) resolve(Buffer.concat(chunks));
      else reject(errorOf(failure, errors));
    });
  });
}
