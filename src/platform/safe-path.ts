import { closeSync, constants, fstat, open, statSync } from "node:fs";
import { mkdir, readlink } from "node:fs/promises";
import { promisify } from "node:util";
import { printable } from "../model/text/untrusted.ts";

/**
 * Root's way into directories that another user controls. It resolves a path one name at a time, so that no symbolic
 * link is followed unseen, even one that appears meanwhile. `safe-files.ts` has the usual operations on top of it.
 * A call occupies a thread while shared storage is paused: there, use `Pins` or {@link ENTER_SAFELY}.
 */

const openDescriptor = promisify(open);
const statusOf = promisify(fstat);

/**
 * The same for shell scripts. `enter /A/B [create]` changes to that path below the working directory, which was entered
 * with `cd -P`, and fails at a link. It sets `is_new` if it has created the last directory.
 */
export const ENTER_SAFELY = `enter() {
  local IFS=/ name expected -; set -f; is_new=
  for name in $1; do
    [ -n "$name" ] || continue
    expected=\${PWD%/}/$name is_new=
    # shellcheck disable=SC2034 # for the caller
    if [ $# = 2 ] && mkdir -- "./$name" 2>/dev/null; then is_new=1; fi
    cd -P -- "./$name" && [ "$PWD" = "$expected" ] || return 1
  done
}`;

/**
 * For scripts that keep a record in a directory of their own, below one that others can write to. `beside FILE` creates
 * and enters the directory, closes it to others, and sets `file` to the name in it. It exits if the directory, the file
 * or a FILE.SUFFIX is a link.
 */
export const ENTER_BESIDE = `beside() {
  local own="\${1%/*}" expected one
  mkdir -p -- "$own"; cd -P -- "\${own%/*}/"; expected=\${PWD%/}/\${own##*/}
  cd -P -- "$expected"
  [ "$PWD" = "$expected" ] || { echo "$own is a symbolic link" >&2; exit 1; }
  [ -O . ] || chown "$(id -u)" .
  case $(stat -c %A .) in ?????w* | ????????w*) chmod 700 .; esac
  file=./\${1##*/}
  for one in "$file" "$file".*; do [ ! -L "$one" ] || { echo "$own\${one#.} is a symbolic link" >&2; exit 1; }; done
}`;

/** open(2): the descriptor only refers to the file, so opening a device or a pipe has no effect. */
const O_PATH = 0o10_000_000;
/** As in the kernel. */
const LINKS_MAX = 40;
/** Debian keeps links to the newest kernel and initrd in these. */
const KERNEL_DIRECTORIES = ["", "/boot"];

export interface PathRequest {
  /** Absolute. */
  readonly path: string;
  readonly isDirectory?: boolean;
  /** Creates missing directories: with this mode, or for root alone. */
  readonly create?: boolean | number;
  /**
   * Which links are followed. "system", the default: those of the node's own system. "administrator":
   * those in any directory that only root can write to. "none" is for trees in which a lesser party acts as root.
   */
  readonly links?: "system" | "administrator" | "none";
  /** The path is used once and is not stored, so it may itself be a link that only this node's root can have made. */
  readonly mayBeLink?: boolean;
}

/** A directory on the way. */
interface Step {
  readonly descriptor: number;
  /** Without links; "" = the root. */
  readonly path: string;
  /** Whether it and all above it are on the root file system or /dev, and only root can change them. */
  readonly isProtected: boolean;
  /** Whether only root, or the user of this process, can change its entries. */
  readonly isClosed: boolean;
}

/** The path by which a descriptor of a process can be opened again, whatever has happened to the file's name. */
export function descriptorPath(descriptor: number, processId: number | "self" = "self"): string {
  return `/proc/${processId}/fd/${descriptor}`;
}

/**
 * By default, follows only links that belong to the node's own system: those to directories, such as /var/run, those
 * below /dev, and /vmlinuz. A file must be a regular one, or a block device in /dev.
 *
 * @returns an O_PATH descriptor; null = there is no such file
 * @throws Error, as a clause
 */
export async function openSafely(request: PathRequest): Promise<number | null> {
  const { path, isDirectory = false, create = false } = request;
  const steps: Step[] = [
    { descriptor: await openDescriptor("/", O_PATH), path: "", isProtected: true, isClosed: true },
  ];
  const leaveAbove = (count: number): void => steps.splice(count).forEach(({ descriptor }) => closeSync(descriptor));
  const names = namesOf(path);
  try {
    for (let links = 0; names.length > 0;) {
      const name = names.shift()!;
      const parent = steps.at(-1)!;
      const isFile = names.length === 0 && !isDirectory;
      if (name === "..") {
        leaveAbove(Math.max(1, steps.length - 1));
        continue;
      }
      const found = await lookUp(parent, name, isFile, create);
      if (found === null) return null;
      if (typeof found === "number") {
        steps.push(await stepOf(parent, name, found));
        continue;
      }
      if (!isTrusted(request, parent, isFile) || ++links > LINKS_MAX)
        throw new Error(`${parent.path}/${name} is a symbolic link to ${printable(found)}. Use the real path`);
      if (found.startsWith("/")) leaveAbove(1);
      names.unshift(...namesOf(found));
    }
    if (!isDirectory) await requireFile(path, steps);
    return steps.pop()!.descriptor;
  } finally {
    leaveAbove(0);
  }
}

function isTrusted({ links, mayBeLink = false }: PathRequest, parent: Step, isFile: boolean): boolean {
  if (links === "none") return false;
  if (links === "administrator") return parent.isClosed;
  return parent.isProtected && (!isFile || mayBeLink || isInDev(parent) || KERNEL_DIRECTORIES.includes(parent.path));
}

function namesOf(path: string): string[] {
  return path.split("/").filter((name) => name !== "" && name !== ".");
}

/** @returns a descriptor, the target of a link, or null if the name does not exist */
async function lookUp(
  parent: Step,
  name: string,
  isFile: boolean,
  create: boolean | number,
): Promise<number | string | null> {
  const path = `${descriptorPath(parent.descriptor)}/${name}`;
  try {
    // O_DIRECTORY also triggers an automount.
    const descriptor = await openDescriptor(path, O_PATH | constants.O_NOFOLLOW | (isFile ? 0 : constants.O_DIRECTORY));
    if (!isFile || !(await statusOf(descriptor)).isSymbolicLink()) return descriptor;
    closeSync(descriptor);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" && !create) return null;
    if (code !== "ENOENT" && code !== "ENOTDIR" && code !== "ELOOP")
      throw Object.assign(new Error(`${parent.path}/${name} cannot be opened (${code})`, { cause: error }), { code });
    if (code === "ENOENT") {
      await createDirectory(path, `${parent.path}/${name}`, typeof create === "number" ? create : 0o700);
      return lookUp(parent, name, isFile, false);
    }
  }
  try {
    return await readlink(path);
  } catch (error) {
    throw Object.assign(new Error(`${parent.path}/${name} is not a directory`, { cause: error }), { code: "ENOTDIR" });
  }
}

async function createDirectory(path: string, shownPath: string, mode: number): Promise<void> {
  try {
    await mkdir(path, mode);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== "EEXIST")
      throw new Error(`${shownPath} cannot be created (${message.split(",")[0]})`, { cause: error });
  }
}

async function stepOf(parent: Step, name: string, descriptor: number): Promise<Step> {
  const { uid, mode, dev } = await statusOf(descriptor).catch((error: unknown) => {
    closeSync(descriptor);
    throw error;
  });
  const path = `${parent.path}/${name}`;
  const isLocal = KERNEL_DIRECTORIES.includes(path) || ["/", "/dev"].some((top) => statSync(top).dev === dev);
  const isClosed = (uid === 0 || uid === process.geteuid!()) && (mode & 0o022) === 0;
  return { descriptor, path, isClosed, isProtected: parent.isProtected && isLocal && uid === 0 && isClosed };
}

function isInDev({ path }: Step): boolean {
  return `${path}/`.startsWith("/dev/");
}

async function requireFile(path: string, steps: readonly Step[]): Promise<void> {
  const status = await statusOf(steps.at(-1)!.descriptor);
  const parent = steps.at(-2);
  if (status.isFile() || (status.isBlockDevice() && parent !== undefined && parent.isProtected && isInDev(parent)))
    return;
  throw new Error(`${path} is neither a regular file nor a block device in /dev`);
}
