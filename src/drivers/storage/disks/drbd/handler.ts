import { chmodSync, closeSync, constants, existsSync, mkdirSync, openSync, readdirSync } from "node:fs";
import { readFileSync, renameSync, rmSync, watch, writeFileSync, writeSync } from "node:fs";
import type { FSWatcher } from "node:fs";
import { dirname, join } from "node:path";
import { RESOURCE_PREFIX } from "./status.ts";
import type { DrbdNames } from "./status.ts";

/**
 * DRBD's fence-peer handler. The kernel runs it when a Primary loses its peer, or a Secondary is promoted without it,
 * and freezes the device until it exits. It is a shell script that waits on a named pipe, so a question outlasts a
 * restart of the service.
 */

const RUN = "/run/muster-drbd";
/** /run is often mounted noexec. The kernel takes at most 79 characters. */
const SCRIPT = "/var/lib/muster/drbd-handler";
const PARAMETER = "/sys/module/drbd/parameters/usermode_helper";

/** With 4, DRBD also promotes a copy that is only Consistent, such as one whose device had failed. */
const EXIT = { granted: 5, proven: 4, refused: 1 };

/** The parameter is one for the whole machine, so the calls for other resources go to drbdadm as usual. */
const TEXT = `#!/bin/sh
# Written by Muster. The kernel runs it for the events of DRBD.
case "$2" in
  ${RESOURCE_PREFIX}*) ;;
  *) [ -e "${RUN}/$2" ] || exec drbdadm "$@" ;;
esac
[ "$1" != split-brain ] || : > "${RUN}/$2.split"
[ "$1" = fence-peer ] || exit 0
pipe="${RUN}/$2.$$"
mkfifo -m 600 "$pipe" && exec 3<> "$pipe" && mv "$pipe" "$pipe.ask" || exit ${EXIT.refused}
verdict=${EXIT.refused}
[ ! -e "${RUN}/$2.start" ] || read -r verdict <&3
[ ! -e "$pipe.ask" ] || rm -f "$pipe.ask"
exit "$verdict"
`;

/** Must come before the device is attached. The module must be loaded. */
export function installHandler({ minor }: DrbdNames): void {
  mkdirSync(RUN, { recursive: true, mode: 0o700 });
  mkdirSync(dirname(SCRIPT), { recursive: true });
  writeFileSync(join(RUN, `minor-${minor}`), "");
  writeFileSync(`${SCRIPT}.new`, TEXT);
  chmodSync(`${SCRIPT}.new`, 0o700);
  renameSync(`${SCRIPT}.new`, SCRIPT);
  writeFileSync(PARAMETER, SCRIPT);
}

/** Until {@link returnEvents}, no handler of this plain resource runs, and it cannot be promoted without its peer. */
export function takeEvents(names: DrbdNames): void {
  installHandler(names);
  writeFileSync(join(RUN, names.resource), "");
}

export function returnEvents(names: DrbdNames): void {
  forgetDevice(names);
  rmSync(join(RUN, names.resource), { force: true });
}

/** Gives the kernel its default handler again, unless a device still needs this one. */
export function uninstallHandler(): void {
  if (isHandlerInstalled() && !readdirSync(RUN).some((name) => name.startsWith("minor-")))
    writeFileSync(PARAMETER, "/sbin/drbdadm");
}

/** Another tool can set the parameter back, for example by loading the module again. */
export function isHandlerInstalled(): boolean {
  return existsSync(SCRIPT) && existsSync(PARAMETER) && readFileSync(PARAMETER, "utf8").trim() === SCRIPT;
}

/** The device is gone, and its minor number may be used by others. */
export function forgetDevice({ minor }: DrbdNames): void {
  for (const name of [`minor-${minor}`, `minor-${minor}.split`]) rmSync(join(RUN, name), { force: true });
}

/** The pipes of the handlers that wait for a verdict. */
export function requestPathsOf({ resource }: DrbdNames): string[] {
  const names = existsSync(RUN) ? readdirSync(RUN) : [];
  return names.filter((name) => name.startsWith(`${resource}.`) && name.endsWith(".ask")).map((one) => join(RUN, one));
}

/** Calls back when a handler begins to wait. @returns null = that cannot be watched now */
export function watchRequests(onRequest: () => void): FSWatcher | null {
  const isRequest = (name: string | null): boolean => name?.endsWith(".ask") === true && existsSync(join(RUN, name));
  try {
    const watcher = watch(RUN, { persistent: false }, (_, name) => isRequest(name) && onRequest());
    return watcher.on("error", () => undefined);
  } catch {
    return null;
  }
}

export function answer(request: string, verdict: keyof typeof EXIT): void {
  try {
    const pipe = openSync(request, constants.O_WRONLY | constants.O_NONBLOCK);
    writeSync(pipe, `${EXIT[verdict]}\n`);
    closeSync(pipe);
  } catch {
    // The handler was killed, or has its verdict already.
  }
  // Last: a service that is killed before it has answered must find the request again.
  rmSync(request, { force: true });
}

/** The generation of the start that has the disk on this node; null = none has. Then the handler refuses at once. */
export function startOf({ resource }: DrbdNames): number | null {
  const path = join(RUN, `${resource}.start`);
  return existsSync(path) ? Number(readFileSync(path, "utf8")) : null;
}

export function setStart({ resource }: DrbdNames, generation: number | null): void {
  const path = join(RUN, `${resource}.start`);
  if (generation === null) rmSync(path, { force: true });
  else writeFileSync(path, String(generation));
}

/** Whether DRBD has refused to connect the copies because both have changed. */
export function hasSplitBrain({ minor }: DrbdNames): boolean {
  return existsSync(join(RUN, `minor-${minor}.split`));
}

export function clearSplitBrain({ minor }: DrbdNames): void {
  rmSync(join(RUN, `minor-${minor}.split`), { force: true });
}
