import type { Share } from "../../model/file-servers/settings.ts";
import { parseSubnet } from "../../model/networks/subnets.ts";

/** The configuration of nfs-ganesha, as text. Pure. */

export const NFS_PORT = 2049;
/**
 * The grace period is lifted earlier when all clients have reclaimed their state. It must not be shorter than the
 * lease.
 */
const LEASE_S = 30;
const GRACE_S = 60;

export interface GaneshaSite {
  /** The same on every node. A client reclaims its locks only from a server with the same owner and scope. */
  readonly owner: string;
  readonly address: string;
  /** Records which clients may reclaim. */
  readonly recoveryRoot: string;
}

/**
 * Without Allow_Set_Io_Flusher_Fail, version 6 exits where root lacks CAP_SYS_RESOURCE, as in a container. Version 4
 * logs that it does not know the option, and continues.
 */
export function ganeshaConf({ owner, address, recoveryRoot }: GaneshaSite, shares: readonly Share[]): string {
  const general = `NFS_CORE_PARAM {
  Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Enable_UDP = false; Bind_addr = ${address};
  Allow_Set_Io_Flusher_Fail = true;
}
NFSv4 {
  Lease_Lifetime = ${LEASE_S}; Grace_Period = ${GRACE_S}; Only_Numeric_Owners = true;
  Server_Owner = "${owner}"; RecoveryRoot = "${recoveryRoot}";
}
NFS_KRB5 { Active_krb5 = false; }
`;
  return [general, ...shares.map((share) => exportOf(share, address))].join("");
}

/**
 * The first CLIENT block that matches counts, so a client in both lists may write. The last one is for the probe. Every
 * user of the node can connect from the server's address, but only root from a privileged port.
 */
function exportOf({ id, name, path, write, read, rootAccess, privilegedPort }: Share, ownAddress: string): string {
  const clients = (list: readonly string[], access: string, isPrivileged = privilegedPort): string =>
    list.length === 0
      ? ""
      : `  CLIENT { Clients = ${list.map(clientOf).join(", ")}; Protocols = 4; ` +
        `Access_Type = ${access}; PrivilegedPort = ${isPrivileged}; }\n`;
  return `EXPORT {
  Export_Id = ${id}; Path = "${path}"; Pseudo = "/${name}"; Protocols = 4; SecType = sys;
  Access_Type = None; Squash = ${rootAccess ? "No_Root_Squash" : "Root_Squash"};
  Anonymous_uid = 65534; Anonymous_gid = 65534; FSAL { Name = VFS; }
${clients(write, "RW")}${clients(read, "RO")}${clients([ownAddress], "MDONLY_RO", true)}}
`;
}

/** The server reads only the prefix lengths 1 to 99 (findings/ganesha-client-prefix.sh). */
function clientOf(text: string): string {
  const subnet = parseSubnet(text);
  if (subnet === null) return text;
  if (subnet.length === 0) return subnet.version === 4 ? "0.0.0.0/1, 128.0.0.0/1" : "::/1, 8000::/1";
  return subnet.length === 128 ? subnet.address : subnet.prefix;
}
