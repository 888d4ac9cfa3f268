import { GUEST_MOUNTS_MAX, mountPointFor, NO_FILE_SERVER } from "../../model/vms/guest-mounts.ts";
import type { GuestMounts } from "../../model/vms/guest-mounts.ts";
import { mountsOf } from "./mounts.ts";
import type { Mount } from "./mounts.ts";

/**
 * Which mounts of the user's own file servers let a guest migrate live (docs/safety.md, "On a file server"). Options
 * for attribute caches and for the locks of NFS do not matter: QEMU bypasses the caches, and nothing relies on its
 * locks.
 */

/** An option as the kernel lists it, whether it must be there, and the harm otherwise. */
type Rule = readonly [option: string, isNeeded: boolean, harm: string];

const COMMON: readonly Rule[] = [
  ["rw", true, "the guest could not write"],
  ["hard", true, "a write that has timed out could still arrive"],
];
const SMB: readonly Rule[] = [
  ...COMMON,
  ["nobrl", true, "QEMU's locks would make its own writes fail"],
  ["serverino", true, "files cannot be compared between nodes"],
  ["cache=loose", false, "a node could use old data"],
  ["cache=singleclient", false, "a node could use old data"],
  ["cache=ro", false, "a node could use old data"],
  ["nostrictsync", false, "a flush would not reach the server"],
];
const RULES: Readonly<Record<string, readonly Rule[]>> = { nfs: COMMON, nfs4: COMMON, cifs: SMB, smb3: SMB };

function problemOf({ type, options }: Mount): string {
  const given = options.split(",");
  const broken = RULES[type]?.filter(([option, isNeeded]) => given.includes(option) !== isNeeded);
  if (broken === undefined) return NO_FILE_SERVER;
  const clauses = broken.map(([option, isNeeded, harm]) => `${isNeeded ? "without" : "with"} '${option}' (${harm})`);
  return clauses.length === 0 ? "" : `it is mounted ${clauses.join(" and ")}`;
}

/** The mounts that contain these paths. It does not touch them, so it never waits for a server. */
export function guestMountsOf(paths: readonly string[], mounts: readonly Mount[] = mountsOf("self")): GuestMounts {
  const all = mounts.map(({ path }) => path);
  const used = [...new Set(paths.flatMap((path) => mountPointFor(path, all) ?? []))].sort().slice(0, GUEST_MOUNTS_MAX);
  return Object.fromEntries(used.map((point) => [point, problemOf(mounts.findLast(({ path }) => path === point)!)]));
}

/** Why a guest with these files could not migrate live to or from this node, as a clause; null = it could. */
export function whyUnfit(paths: readonly string[]): string | null {
  const mounts = mountsOf("self");
  for (const path of paths) {
    const [problem = NO_FILE_SERVER] = Object.values(guestMountsOf([path], mounts));
    if (problem !== "") return `${path} is on storage that Muster cannot fence, and ${problem}`;
  }
  return null;
}
