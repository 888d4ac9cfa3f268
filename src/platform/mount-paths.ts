import { lstatSync, readlinkSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { mountPointFor } from "../model/vms/guest-mounts.ts";
import { mountsOf } from "./mount-table.ts";
import type { Mount } from "./mount-table.ts";

/** Where a path leads, also through links, without waiting for a file server. */

/**
 * The file systems whose links are followed. A guest's files may have links only in the root file system
 * (platform/safe-path.ts), so no cluster disk is touched for them, which could hang.
 */
type LinksIn = "local" | "root";

/** File systems that answer without a server. */
const LOCAL = /^(ext[234]|xfs|btrfs|zfs|f2fs|tmpfs|overlay|rootfs|hostfs)$/;
/** As in the kernel. */
const LINKS_MAX = 40;

/**
 * A path as the mount table has it, which is without links. It follows only links in directories of root, so no user
 * can redirect it. It touches no mount point, and nothing on a file server, because those can hang.
 */
export function withoutLinks(path: string, mounts: readonly Mount[] = mountsOf("self")): string {
  return followLinks(path, mounts, "local") ?? path;
}

/** @returns null = it has too many links */
function followLinks(path: string, mounts: readonly Mount[], links: LinksIn): string | null {
  const targetOf = (entry: string): string | null => {
    const mount = innermostMount(entry, mounts);
    if (mount === undefined || mount.path === entry) return null;
    if (mount.path !== "/" && (links === "root" || !LOCAL.test(mount.type))) return null;
    try {
      const target = readlinkSync(entry);
      const { uid, mode } = lstatSync(dirname(entry));
      return [0, process.geteuid!()].includes(uid) && (mode & 0o022) === 0 ? target : null;
    } catch {
      return null;
    }
  };
  const names = path.split("/");
  let real = "/";
  for (let followed = 0; names.length > 0;) {
    real = resolve(real, names.shift()!);
    const target = targetOf(real);
    if (target === null) continue;
    if (++followed > LINKS_MAX) return null;
    real = target.startsWith("/") ? "/" : dirname(real);
    names.unshift(...target.split("/"));
  }
  return real;
}

/** The mount that a path leads into. The path need not exist. undefined = its links form a loop. */
export function mountOfPath(
  path: string,
  mounts: readonly Mount[] = mountsOf("self"),
  links: LinksIn = "local",
): Mount | undefined {
  const real = followLinks(path, mounts, links);
  return real === null ? undefined : innermostMount(real, mounts);
}

function innermostMount(real: string, mounts: readonly Mount[]): Mount | undefined {
  const points = mounts.map(({ path }) => path);
  const point = mountPointFor(real, points);
  return mounts.findLast(({ path }) => path === point);
}
