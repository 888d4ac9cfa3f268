import { closeSync, constants, fstatSync, mkdirSync, openSync, readlinkSync, statSync } from "node:fs";
import { printable } from "../../model/text/untrusted.ts";

/**
 * Resolves a path one name at a time, so that no symbolic link is followed unseen, even one that appears meanwhile.
 * The calls block while shared storage is paused: only `pin-main.ts` makes them.
 */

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
  /** Creates missing directories, for root alone. */
  readonly create?: boolean;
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
}

/** The path by which a descriptor of a process can be opened again, whatever has happened to the file's name. */
export function descriptorPath(descriptor: number, processId: number | "self" = "self"): string {
  return `/proc/${processId}/fd/${descriptor}`;
}

/**
 * Follows only links that belong to the node's own system: those to directories, such as /var/run, those below /dev,
 * and /vmlinuz. A file must be a regular one, or a block device in /dev.
 *
 * @returns an O_PATH descriptor; null = there is no such file
 * @throws Error, as a clause
 */
export function openSafely({ path, isDirectory = false, create = false, mayBeLink = false }: PathRequest) {
  const steps: Step[] = [{ descriptor: openSync("/", O_PATH), path: "", isProtected: true }];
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
      const found = lookUp(parent, name, isFile, create);
      if (found === null) return null;
      if (typeof found === "number") {
        steps.push(stepOf(parent, name, found));
        continue;
      }
      const isSystemLink = !isFile || mayBeLink || isInDev(parent) || KERNEL_DIRECTORIES.includes(parent.path);
      const isTrusted = parent.isProtected && isSystemLink && ++links <= LINKS_MAX;
      if (!isTrusted)
        throw new Error(`${parent.path}/${name} is a symbolic link to ${printable(found)}. Use the real path`);
      if (found.startsWith("/")) leaveAbove(1);
      names.unshift(...namesOf(found));
    }
    if (!isDirectory) requireFile(path, steps);
    return steps.pop()!.descriptor;
  } finally {
    leaveAbove(0);
  }
}

function namesOf(path: string): string[] {
  return path.split("/").filter((name) => name !== "" && name !== ".");
}

/** @returns a descriptor, the target of a link, or null if the name does not exist */
function lookUp(parent: Step, name: string, isFile: boolean, create: boolean): number | string | null {
  const path = `${descriptorPath(parent.descriptor)}/${name}`;
  try {
    // O_DIRECTORY also triggers an automount.
    const descriptor = openSync(path, O_PATH | constants.O_NOFOLLOW | (isFile ? 0 : constants.O_DIRECTORY));
    if (!fstatSync(descriptor).isSymbolicLink()) return descriptor;
    closeSync(descriptor);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" && !create) return null;
    if (code !== "ENOENT" && code !== "ENOTDIR" && code !== "ELOOP")
      throw new Error(`${parent.path}/${name} cannot be opened (${code})`, { cause: error });
    if (code === "ENOENT") {
      createDirectory(path, `${parent.path}/${name}`);
      return lookUp(parent, name, isFile, false);
    }
  }
  try {
    return readlinkSync(path);
  } catch (error) {
    throw new Error(`${parent.path}/${name} is not a directory`, { cause: error });
  }
}

function createDirectory(path: string, shownPath: string): void {
  try {
    mkdirSync(path, 0o700);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== "EEXIST")
      throw new Error(`${shownPath} cannot be created (${message.split(",")[0]})`, { cause: error });
  }
}

function stepOf(parent: Step, name: string, descriptor: number): Step {
  const { uid, mode, dev } = fstatSync(descriptor);
  const path = `${parent.path}/${name}`;
  const isLocal = KERNEL_DIRECTORIES.includes(path) || ["/", "/dev"].some((top) => statSync(top).dev === dev);
  return { descriptor, path, isProtected: parent.isProtected && isLocal && uid === 0 && (mode & 0o022) === 0 };
}

function isInDev({ path }: Step): boolean {
  return `${path}/`.startsWith("/dev/");
}

function requireFile(path: string, steps: readonly Step[]): void {
  const status = fstatSync(steps.at(-1)!.descriptor);
  const parent = steps.at(-2);
  if (status.isFile() || (status.isBlockDevice() && parent !== undefined && parent.isProtected && isInDev(parent)))
    return;
  throw new Error(`${path} is neither a regular file nor a block device in /dev`);
}
