import { globSync } from "node:fs";
import { checkResult } from "./commands.ts";
import { LabError } from "./errors.ts";
import { LabHost } from "./host.ts";

/** The Active Directory domain of a lab. Nothing leaves a lab, so its one password is no secret. */
export const LAB_DOMAIN = { name: "lab.test", workgroup: "LAB", password: "Lab-Passw0rd" } as const;

/** A file of each Debian package that the controller needs. */
const PACKAGES: Readonly<Record<string, string>> = {
  "samba-ad-dc": "/usr/sbin/samba",
  "samba-ad-provision": "/usr/share/samba/setup/provision.ldif",
  "samba-dsdb-modules": "/usr/lib/*/samba/ldb/samba_dsdb.so",
  "samba-vfs-modules": "/usr/lib/*/samba/vfs/acl_xattr.so",
  winbind: "/usr/sbin/winbindd",
};
const DATA = "/var/lib/samba-dc";
const START_LIMIT_MS = 300_000;

/** @throws LabError naming the packages that are missing */
export function checkDomainPackages(): void {
  const missing = Object.keys(PACKAGES).filter((name) => globSync(PACKAGES[name]!).length === 0);
  if (missing.length > 0)
    throw new LabError(
      "MUSTER_COMMAND_NOT_FOUND",
      "--domain: Samba's domain controller is not installed.",
      `On Debian: apt install ${missing.join(" ")}`,
      { command: "samba" },
    );
}

/**
 * The configuration is the host's /etc/samba/smb.conf, so that samba-tool needs no option. Without samba_spnupdate the
 * controller has no `ldap/` name for Kerberos. Its ports open before it can serve, so the last line logs on.
 */
function script(address: string): string {
  const { name, workgroup, password } = LAB_DOMAIN;
  return `set -eu
mkdir -p /run/samba /var/log/samba /etc/samba
if [ ! -e ${DATA}/ready ]; then
  rm -rf ${DATA} /etc/samba/smb.conf
  samba-tool domain provision --realm=${name.toUpperCase()} --domain=${workgroup} --adminpass=${password} \\
    --host-name=dc --host-ip=${address} --targetdir=${DATA} --option='interfaces=127.0.0.1 ${address}' \\
    --option='bind interfaces only=yes' --option='server services=-dnsupdate -nbt'
  # It took its forwarder from resolv.conf, and would pass queries for other zones to itself without end.
  grep -v 'dns forwarder' ${DATA}/etc/smb.conf > /etc/samba/smb.conf
  samba_spnupdate
  for user in alice bob; do samba-tool user create $user ${password}; done
  samba-tool group add staff
  samba-tool group addmembers staff alice
  touch ${DATA}/ready
fi
setsid --fork samba --foreground --no-process-group --model=single < /dev/null >> /var/log/samba/output.log 2>&1
until PASSWD=${password} net rpc info -S dc.${name} -U alice --use-kerberos=required; do sleep 0.5; done`;
}

/** Samba as the controller and name server of the domain. Its database survives a power-off. */
export class ControllerHost extends LabHost {
  protected override async boot(): Promise<void> {
    await super.boot();
    const args = ["sh", "-c", script(this.addresses[0]!.ipv4)];
    checkResult("Starting the domain controller", await this.run(args, { timeoutMs: START_LIMIT_MS }));
  }
}
