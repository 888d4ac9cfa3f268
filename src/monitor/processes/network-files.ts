import { lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { VOLUMES_ROOT } from "../../model/storage/volumes.ts";
import { mountPointFor } from "../../model/vms/guest-mounts.ts";
import { mountsOf } from "../../platform/mount-table.ts";
import type { Mount } from "../../platform/mount-table.ts";

/**
 * Which file servers a process writes to (docs/safety.md, "Programs that write to a file server"). It reads only /proc,
 * so it never waits for a server.
 */

const NETWORK = /^(nfs4?|cifs|smb3|ceph|fuse\.(glusterfs|ceph-fuse|sshfs))$/;
const OWNER_WRITES = 0o200;

/** The writable mounts of file servers that Muster cannot fence. */
export function unfencedMounts(): Mount[] {
  const all = mountsOf("self").filter(({ type, options }) => NETWORK.test(type) && options.split(",").includes("rw"));
  const volumes = all.filter(({ path }) => path.startsWith(`${VOLUMES_ROOT}/`)).map(({ number }) => number);
  return all.filter(({ number }) => !volumes.includes(number));
}

/** By device number: the bytes that all processes have written to each mount. Only NFS counts them. */
export function bytesWritten(mounts: readonly Mount[]): Map<string, number> {
  const sections = textOf("self", "mountstats").split(/^(?=device )/m);
  const counts = mounts.map(({ number, path }) => {
    const section = sections.findLast((one) => one.includes(` mounted on ${path.replaceAll(" ", "\\040")} with `));
    const [, cached = "0", direct = "0"] = /^\s*bytes:\s*\d+ (\d+) \d+ (\d+)/m.exec(section ?? "") ?? [];
    return [number, Number(cached) + Number(direct)] as const;
  });
  return new Map(counts);
}

/**
 * Those of the mounts on which the process has a file open or mapped for writing. A file that is closed at once is
 * seldom seen, so it also counts if the process is given a path on a mount that has just been written.
 *
 * @param written the device numbers of those mounts
 */
export function mountsWrittenBy(processId: number, mounts: readonly Mount[], written: readonly string[]): Mount[] {
  // A container has other paths.
  const own = mountsOf(processId);
  const points = own.map(({ path }) => path);
  const numberOf = (file: string): string | undefined => {
    const point = file.startsWith("/") ? mountPointFor(file, points) : undefined;
    return own.findLast(({ path }) => path === point)?.number;
  };
  const named = pathsGivenTo(processId).map(numberOf);
  const used = new Set([
    ...filesOpenForWriting(processId).map(numberOf),
    ...filesMappedForWriting(processId).map(numberOf),
    ...written.filter((number) => named.includes(number)),
  ]);
  return mounts.filter(({ number }) => used.has(number));
}

function filesOpenForWriting(processId: number): string[] {
  const directory = `/proc/${processId}/fd`;
  return attempt(() => readdirSync(directory), []).flatMap((name) =>
    attempt(() => {
      const target = readlinkSync(`${directory}/${name}`);
      // The mode of the link is that of the descriptor.
      return target.startsWith("/") && (lstatSync(`${directory}/${name}`).mode & OWNER_WRITES) !== 0 ? [target] : [];
    }, []),
  );
}

function filesMappedForWriting(processId: number): string[] {
  return [...textOf(processId, "maps").matchAll(/^\S+ .w.s [^/\n]*(\/.*)$/gm)].map(([, path]) => path!);
}

/** Its working directory, arguments and variables, also as `--name=PATH`. Not its program, and not its user's home. */
function pathsGivenTo(processId: number): string[] {
  const args = textOf(processId, "cmdline").split("\0").slice(1);
  const variables = textOf(processId, "environ")
    .split("\0")
    .filter((one) => !/^(HOME|\w*PATH|_|OLDPWD)=/.test(one));
  const values = [...args, ...variables].map((one) => one.replace(/^[^/=]*=/, ""));
  return [attempt(() => readlinkSync(`/proc/${processId}/cwd`), ""), ...values];
}

function textOf(processId: number | "self", file: string): string {
  return attempt(() => readFileSync(`/proc/${processId}/${file}`, "utf8"), "");
}

/** Processes and their descriptors come and go. */
function attempt<Value>(action: () => Value, otherwise: Value): Value {
  try {
    return action();
  } catch {
    return otherwise;
  }
}
