import { SHARE_GROUP_ID } from "../../model/file-servers/settings.ts";
import { runScript } from "../../platform/run.ts";
import { ENTER_BESIDE } from "../../platform/safe-path.ts";
import { SHARE_GROUP, WINDOWS_GROUPS } from "./accounts.ts";
import { inNamespace } from "./namespace.ts";
import type { SambaOptions, SambaSite } from "./smb-conf.ts";

/** The permissions of files name accounts by their SIDs. This gives those the same meaning at every start. */

const LIMIT_MS = 20_000;
/** The cache is created again at each start, and the entry must last until then. */
const CACHE_WEEKS = 520;
/** By Samba's formula for groups, so that no user has it. */
const ridOf = (groupId: number): number => 2 * groupId + 1_001;
const { authenticated, users } = WINDOWS_GROUPS;

/**
 * The SID of a local user begins with that of the server. Samba makes up a new one when the server is renamed, or when
 * CTDB's databases are gone, so it is recorded beside the files.
 *
 * The kernel checks permissions too, and knows only groups that have a number. In a domain, winbindd assigns those.
 * Without one, Samba accepts a mapping for Authenticated Users and never reads it, so that number goes into its cache.
 *
 * In a domain, all users become members of the group that owns the shares (see {@link MEMBER_DEFAULTS}), and of the one
 * that stood for Authenticated Users before the server joined.
 *
 * The instances of a Scale-Out File Server share the record, and so need the lock. It is a script because a paused
 * volume would block the monitor.
 */
const SCRIPT = `${ENTER_BESIDE}
conf=$1 role=$3; umask 077; beside "$2"; record=$file
net() { command net --configfile "$conf" "$@"; }
exec 9<> "$record"; flock --verbose --wait ${LIMIT_MS / 1_000} 9
now=$(net getlocalsid); now=\${now##* }; recorded=$(head -c 100 "$record")
case $recorded in
  "$now") ;;
  S-1-5-21-*) net setlocalsid "$recorded" ;;
  *) echo "$now" | dd of="$record" oflag=nofollow conv=fsync status=none ;;
esac
mapped=$(net groupmap list)
for_all_users() {
  case $mapped in *"($1)"*) return; esac
  net groupmap add sid="$1" unixgroup="$2" ntgroup="$3" type="$4"
  net groupmap addmem "$1" ${authenticated.sid}
}
if [ "$role" = member ]; then
  own=$(head -c 100 "$record")
  for_all_users "$own-${ridOf(SHARE_GROUP_ID)}" ${SHARE_GROUP} ${SHARE_GROUP} local
  for_all_users "$own-${ridOf(authenticated.id)}" ${authenticated.name} ${authenticated.name} local
else
  net cache add IDMAP/SID2XID/${authenticated.sid} ${authenticated.id}:G +${CACHE_WEEKS}w
  for_all_users ${users.sid} ${users.name} Users builtin
fi`;

/** A forced group replaces a user's primary group, so that entries for Domain Users would neither allow nor deny. */
export const MEMBER_DEFAULTS: SambaOptions = { "force group": "" };

/** Needs the smb.conf, and comes before the daemons. @throws Error if the disk or Samba's databases fail */
export async function prepareSecurityIds({ layout, sidRecord }: SambaSite, isInDomain: boolean): Promise<void> {
  const command = ["sh", "-ec", SCRIPT, "sh", layout.smbConf, sidRecord, isInDomain ? "member" : "standalone"];
  await runScript("its SIDs cannot be set up", 'exec "$@"', inNamespace(layout, command).flat(), LIMIT_MS);
}
