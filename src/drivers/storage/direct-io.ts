import { spawn } from "node:child_process";
import type { FileHandle } from "node:fs/promises";
import { HangTimer } from "../../platform/clock.ts";
import { TOOL_PATH } from "../../platform/run.ts";

/**
 * Reads and writes a block device past the page cache. The I/O is done by `dd`, so a disk that hangs blocks no thread.
 * Offsets and lengths are multiples of {@link BLOCK_BYTES}.
 */

/** The largest sector size that is in use. */
export const BLOCK_BYTES = 4_096;
/** dm-multipath and iSCSI take 15 s to give up a silent path. */
const LIMIT_MS = 25_000;
const ERRORS_MAX = 400;
/** Where a child process finds the device that it has inherited. */
const INHERITED = 3;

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
 * Returns when the data are durable. The writing process shares `device`, so a lock or an exclusive open lasts for as
 * long as the write is under way, even if this process exits.
 *
 * @throws Error with a clause
 */
export async function writeDirect(device: FileHandle, offset: number, data: Buffer): Promise<void> {
  const args = [`of=/dev/fd/${INHERITED}`, "iflag=fullblock", "oflag=direct,seek_bytes", `seek=${offset}`];
  await runForBytes(
    "dd",
    [...args, "bs=1M", "conv=notrunc,nocreat,fsync", "status=none"],
    "a write failed",
    device,
    data,
  );
}

/** Takes the BSD lock of the device. It lasts until `device` is closed and all writes through it are over. */
export async function lockDevice(device: FileHandle, waitSeconds: number): Promise<void> {
  const args = ["--exclusive", `--wait=${waitSeconds}`, String(INHERITED)];
  await runForBytes("flock", args, "an earlier write of this node is still under way", device);
}

/**
 * Runs a program whose output is binary.
 *
 * @param failure the clause for an exit code other than 0
 */
export function runForBytes(
  program: string,
  args: string[],
  failure: string,
  device?: FileHandle,
  input?: Buffer,
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const env = { PATH: TOOL_PATH, LC_ALL: "C" };
    const child = spawn(program, args, { cwd: "/", env, stdio: ["pipe", "pipe", "pipe", device?.fd ?? "ignore"] });
    const chunks: Buffer[] = [];
    let errors = "";
    child.stdout!.on("data", (chunk: Buffer) => chunks.push(chunk));
    child.stderr!.on("data", (chunk: Buffer) => (errors = (errors + String(chunk)).slice(-ERRORS_MAX)));
    // If the program exits early, its exit code has the reason.
    child.stdin!.on("error", () => undefined).end(input);
    const timer = new HangTimer(() => {
      child.kill("SIGKILL");
      reject(new NoAnswerError(`the disk has not answered for ${LIMIT_MS / 1_000} s`));
    }, LIMIT_MS);
    child.once("error", (error) => {
      timer.stop();
      reject(new NoAnswerError(`${program} cannot be started: ${error.message}`));
    });
    child.once("close", (code) => {
      timer.stop();
      const reason = errors.trim().split("\n")[0]!.replace(/.*: /, "");
      if (code === 0) resolve(Buffer.concat(chunks));
      else reject(new Error(reason === "" ? failure : `${failure} (${reason})`));
    });
  });
}
