import { SHARE_GROUP_ID } from "../../model/file-servers/settings.ts";
import type { Share } from "../../model/file-servers/settings.ts";
import { runTool } from "../../platform/run.ts";
import { mountOfPath, mountsOf } from "../storage/mounts.ts";
import type { Layout } from "./layout.ts";

/**
 * The Windows permissions of a new SMB share's directory. Samba reads a mode as Full control, with which every writer
 * can delete the restricted folders in it.
 */

const LIMIT_MS = 60_000;
const FULL_CONTROL = "0x001f01ff";
const MODIFY = "0x001301bf";
/** Samba's SIDs for Unix ids. Every user of a file server is in that group, also those of a domain. */
const ROOT = "S-1-22-1-0";
const USERS = `S-1-22-2-${SHARE_GROUP_ID}`;
const PERMISSIONS =
  `O:${ROOT}G:${USERS}D:PARAI` +
  `(A;;${FULL_CONTROL};;;${ROOT})(A;OICIIO;${FULL_CONTROL};;;CO)(A;OICI;${MODIFY};;;${USERS})`;

/**
 * Only smbd writes these permissions. The role's own may not run yet, and has no account that may set them. So this one
 * serves a guest as root, in a network namespace that nothing else can reach.
 */
const SCRIPT = `own=$1; shift; rm -rf "$own"; mkdir -m 700 "$own"; trap 'rm -rf "$own"' EXIT
{
  printf '%s\\n' '[global]' 'map to guest = bad user' 'guest account = root' 'guest ok = yes' 'read only = no' \\
    'vfs objects = acl_xattr' 'load printers = no' 'smb ports = 445' 'interfaces = 127.0.0.1' "log file = $own/log"
  for place in 'private dir' 'ncalrpc dir' 'lock directory' 'state directory' 'cache directory' 'pid directory'; do
    echo "$place = $own/\${place% *}"; mkdir -m 755 "$own/\${place% *}"
  done
  count=0; for path; do printf '[%s]\\npath = %s\\n' $((count += 1)) "$path"; done
} > "$own/smb.conf"
ip link set lo up
setsid smbd --foreground --no-process-group --configfile "$own/smb.conf" < /dev/null >&2 &
until ss -Htl | grep -q .; do kill -0 $!; sleep 0.05; done
for share in $(seq $#); do
  smbcacls --configfile "$own/smb.conf" --user % "//127.0.0.1/$share" / --domain-sid S-1-5-21-0-0-0 \\
    --sddl --set '${PERMISSIONS}' >&2
done`;

/** Gives the users Modify, and each of them Full control of what they create. @throws Error if Samba fails */
export async function restrictRoots({ run }: Layout, shares: readonly Share[], signal: AbortSignal): Promise<void> {
  if (shares.length === 0) return;
  const mounts = mountsOf("self");
  const paths = shares.map(({ path }) => path).filter((path) => keepsPermissions(path, mounts));
  if (paths.length === 0) return;
  const args = ["--net", "--pid", "--fork", "--kill-child", "sh", "-ec", SCRIPT, "sh", `${run}/roots`, ...paths];
  const { code, errors } = await runTool("unshare", args, LIMIT_MS, { signal });
  if (code !== 0) throw new Error(errors || "Samba did not answer");
}

/** NFS carries neither POSIX ACLs nor the extended attribute in which Samba stores those of Windows. */
export function keepsPermissions(path: string, mounts: ReturnType<typeof mountsOf>): boolean {
  return mountOfPath(path, mounts)?.type !== "nfs4";
}
