import { closeSync, constants, fstatSync, openSync, readFileSync, readSync } from "node:fs";
import { descriptorPath, openSafely } from "../../platform/safe-path.ts";
import type { PinAnswer, PinRequest } from "./pins.ts";

/** The process behind `Pins`. It keeps what it has opened until its parent disconnects. */

async function pin(request: PinRequest): Promise<PinAnswer> {
  const descriptor = await openSafely(request);
  if (descriptor === null) return { found: null };
  const path = descriptorPath(descriptor, process.pid);
  const status = fstatSync(descriptor);
  const isDevice = status.isBlockDevice();
  const sizeBytes = status.size;
  const isDirect = !status.isDirectory() && supportsDirect(path);
  const checksCaller = status.isFile() && isOnNfs42(descriptor);
  return { found: { path, isDevice, isDirect, checksCaller, sizeBytes, head: headOf(path, request) } };
}

function isOnNfs42(descriptor: number): boolean {
  const id = /^mnt_id:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, "utf8"))![1];
  const mount = new RegExp(String.raw`^${id} .* - nfs4? \S+ \S*,vers=4\.[2-9]`, "m");
  return mount.test(readFileSync("/proc/self/mountinfo", "utf8"));
}

function supportsDirect(path: string): boolean {
  try {
    closeSync(openSync(path, constants.O_RDONLY | constants.O_DIRECT));
    return true;
  } catch {
    return false;
  }
}

function headOf(path: string, { headBytes: bytes = 0, offset = 0 }: PinRequest): Buffer {
  const buffer = Buffer.alloc(bytes);
  if (bytes === 0) return buffer;
  const descriptor = openSync(path, "r");
  try {
    return buffer.subarray(0, readSync(descriptor, buffer, 0, bytes, offset));
  } finally {
    closeSync(descriptor);
  }
}

// The answers must have the order of the requests.
let last: Promise<unknown> = Promise.resolve();
process.on("message", (request: PinRequest) => {
  last = last
    .then(() => pin(request))
    .catch((error: Error): PinAnswer => ({ problem: error.message }))
    .then((answer) => process.connected && process.send!(answer));
});
