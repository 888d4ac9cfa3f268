import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { chmodSync, chownSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import type { Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { machineSockets, savedStatePath, uefiVariablesPath } from "../../model/machines.ts";
import type { MachineSpec } from "../../model/machines.ts";
import { quoteWord } from "../../model/quote.ts";
import { describeExit } from "../../monitor/resource-type.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { SYSTEM_PATH } from "../../platform/executables.ts";
import type { SystemUser } from "../../platform/users.ts";
import { blockFilesOf, UEFI_VARIABLES_TEMPLATE } from "../../qemu/arguments.ts";
import { connectWithin } from "../../qemu/json-lines.ts";

/**
 * A machine's files: its saved state and its UEFI variables. They may be on a volume that is paused, so only other
 * processes touch them. Those that change what a later start finds belong to the role, and are killed with it.
 */

/** The metadata stored with the guest's memory. */
export interface SavedState {
  readonly spec: MachineSpec;
  /** The start generation of the copy that was saved. */
  readonly generation: number;
}

const CONNECT_LIMIT_MS = 10_000;
const ENVIRONMENT = { PATH: SYSTEM_PATH, LC_ALL: "C" };

/** @returns the script's output, of at most 8 KiB @throws Error that begins with `what` */
async function shell(context: ResourceContext, what: string, script: string, ...words: string[]): Promise<string> {
  const options = { main: false, capture: true, isBare: true, currentDirectory: "/", environment: ENVIRONMENT };
  const child = context.spawn("/bin/sh", ["-ec", `umask 077; ${script}`, "sh", ...words], options);
  const exit = await child.exited;
  if (exit.code !== 0)
    throw new Error(`${what}: ${(await child.lastLine()) ?? `sh ${describeExit(exit.code, exit.signal)}`}`);
  return child.output();
}

/** The machine's files that support O_DIRECT. @throws Error if a file is missing */
export async function directFilesOf(context: ResourceContext, spec: MachineSpec): Promise<string[]> {
  const files = blockFilesOf(spec);
  if (files.length === 0) return [];
  const script = `for file; do
    [ -e "$file" ] || { echo; echo "there is no file $file"; exit 1; }
    if dd if="$file" iflag=direct count=0 2>/dev/null; then printf y; else printf n; fi
  done`;
  const answers = await shell(context, "Disks", script, ...files);
  return files.filter((_file, at) => answers[at] === "y");
}

/** Gives a UEFI machine its variables, unless it has them. */
export async function createVariables(context: ResourceContext, spec: MachineSpec): Promise<void> {
  if (spec.firmware !== "uefi") return;
  const script = `[ ! -e "$2" ] || exit 0
    mkdir -p "$1"; cat "$3" > "$2.next"; sync "$2.next"; mv "$2.next" "$2"; sync "$1"`;
  const directory = spec.stateDirectory!;
  const words = [directory, uefiVariablesPath(directory), UEFI_VARIABLES_TEMPLATE];
  await shell(context, "the UEFI variables cannot be created", script, ...words);
}

/** The advice for a saved state that cannot be used. */
export function discardAdvice(directory: string): string {
  return `To discard the saved state and boot: rm -r ${quoteWord(savedStatePath(directory))}`;
}

/** @returns null if the machine is not saved @throws Error unless that is certain */
export async function readSavedState(context: ResourceContext, directory: string): Promise<SavedState | null> {
  const script = `error=$(stat "$1" 2>&1) || case $error in *"No such file"*) exit 0 ;; esac; cat "$1/machine.json"`;
  const text = await shell(context, "the saved state cannot be read", script, savedStatePath(directory));
  try {
    return text === "" ? null : (JSON.parse(text) as SavedState);
  } catch {
    throw new Error(`the saved state is damaged. ${discardAdvice(directory)}`);
  }
}

/** Returns when no later start can find the saved state, even after a power failure. */
export async function removeSavedState(context: ResourceContext, directory: string): Promise<void> {
  const script = `rm -rf "$2.used"; mv "$2" "$2.used"; sync "$1"; rm -rf "$2.used"`;
  await shell(context, "the saved state cannot be removed", script, directory, savedStatePath(directory));
}

/** The socket through which the guest's memory passes between QEMU and the file. */
export function memorySocket({ uuid }: MachineSpec): string {
  return `${machineSockets(uuid).directory}/memory`;
}

/** Sends the saved memory to a QEMU that listens on {@link memorySocket}. */
export async function readMemory(context: ResourceContext, spec: MachineSpec, directory: string): Promise<void> {
  const socket = await connectWithin(memorySocket(spec), CONNECT_LIMIT_MS);
  const child = copier(context, 'exec cat "$1/memory"', savedStatePath(directory));
  child.stdout!.on("data", () => context.progress());
  await Promise.all([succeeded(child), pipeline(child.stdout!, socket)]);
}

/**
 * Stores what QEMU sends to {@link memorySocket}. No start finds it before {@link publishSavedState}.
 *
 * @param send makes QEMU send its state
 */
export async function writeMemory(
  context: ResourceContext,
  { spec, user }: { readonly spec: MachineSpec; readonly user: SystemUser },
  send: () => Promise<unknown>,
): Promise<void> {
  const next = `${savedStatePath(spec.stateDirectory!)}.next`;
  const record = JSON.stringify({ spec, generation: context.startGeneration } satisfies SavedState);
  const prepare = 'rm -rf "$1"; mkdir -p "$1"; printf %s "$2" > "$1/machine.json"; sync "$1/machine.json"';
  await shell(context, "StateDirectory cannot be written", prepare, next, record);
  const path = memorySocket(spec);
  rmSync(path, { force: true });
  const server = createServer().listen(path);
  await once(server, "listening");
  chmodSync(path, 0o600);
  chownSync(path, user.userId, user.groupId);
  const child = copier(context, 'cat > "$1/memory" && sync "$1/memory" "$1" || { rm -rf "$1"; exit 1; }', next);
  const stored = succeeded(child);
  const copied = once(server, "connection").then(([socket]) => pipeline(socket as Socket, child.stdin!));
  try {
    await Promise.all([stored, copied, send()]);
  } catch (error) {
    child.stdin!.destroy();
    // A full disk reaches QEMU only as a closed connection.
    await stored;
    throw error;
  } finally {
    server.close();
  }
}

/** From here the guest must not run again, even if this fails: the next start may restore the state. */
export async function publishSavedState(context: ResourceContext, directory: string): Promise<void> {
  const script = 'mv -T "$2.next" "$2"; sync "$1"';
  await shell(context, "the saved state cannot be stored", script, directory, savedStatePath(directory));
}

/** The role's processes have no pipes. This one exits when its pipe closes. */
function copier({ signal }: ResourceContext, script: string, path: string): ChildProcess {
  const options = { cwd: "/", env: ENVIRONMENT, signal, killSignal: "SIGKILL" } as const;
  return spawn("/bin/sh", ["-c", `umask 077; ${script}`, "sh", path], options);
}

async function succeeded(child: ChildProcess): Promise<void> {
  let errors = "";
  child.stderr!.on("data", (text) => (errors += text));
  const [code] = await once(child, "close");
  if (code !== 0) throw new Error(errors.trim().split("\n")[0] || "the copy of the memory was interrupted");
}
