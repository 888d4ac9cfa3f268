import { readFileSync } from "node:fs";
import { basename } from "node:path";
import koffi from "koffi";

/** The watchdog's control requests (linux/watchdog.h). */
export interface WatchdogControl {
  /** Whether closing the device cleanly stops it. Asked before it is opened, because that starts it. */
  canStop(device: string): boolean;
  /** @returns the seconds that the device took, or null when the file is not a watchdog */
  setTimeout(descriptor: number, seconds: number): number | null;
}

const WDIOC_GETSUPPORT = 0x80285700;
const WDIOC_SETTIMEOUT = 0xc0045706;
const WDIOC_GETTIMEOUT = 0x80045707;
/** struct watchdog_info: options, version, and a name of 32 bytes. */
const INFO_BYTES = 40;
/** The device without a number is the first one. */
const FIRST = "watchdog0";

type Ioctl = (descriptor: number, request: number, argument: Uint8Array) => number;
let loaded: Ioctl | null = null;

function ioctl(descriptor: number, request: number, argument: Uint8Array): boolean {
  loaded ??= koffi.load("libc.so.6").func("int ioctl(int descriptor, unsigned long request, void *argument)") as Ioctl;
  return loaded(descriptor, request, argument) === 0;
}

export const kernelWatchdog: WatchdogControl = {
  canStop(device) {
    const name = basename(device) === "watchdog" ? FIRST : basename(device);
    try {
      return readFileSync(`/sys/class/watchdog/${name}/nowayout`, "utf8").trim() !== "1";
    } catch {
      // If the kernel does not report it, assume the usual case: the device can be stopped.
      return true;
    }
  },
  setTimeout(descriptor, seconds) {
    if (!ioctl(descriptor, WDIOC_GETSUPPORT, Buffer.alloc(INFO_BYTES))) return null;
    const value = Buffer.alloc(4);
    value.writeInt32LE(seconds);
    // A device that knows other times only keeps its own.
    if (!ioctl(descriptor, WDIOC_SETTIMEOUT, value) && !ioctl(descriptor, WDIOC_GETTIMEOUT, value)) return null;
    return value.readInt32LE();
  },
};
