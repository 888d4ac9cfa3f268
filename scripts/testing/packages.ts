import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** Programs that suites need, and the Debian packages that bring them. */

const PACKAGES: Readonly<Record<string, string>> = {
  // Modules of Python have no program; they are found from the directories of programs.
  "../lib/python3/dist-packages/dracclient": "python3-dracclient",
  "../lib/python3/dist-packages/etcd": "python3-etcd",
  "../lib/python3/dist-packages/impacket": "python3-impacket",
  "../lib/python3/dist-packages/winrm": "python3-winrm",
  "../lib/x86_64-linux-gnu/qemu/block-rbd.so": "qemu-block-extra",
  "../share/OVMF": "ovmf",
  "../share/samba/setup/provision.ldif": "samba-ad-provision samba-dsdb-modules",
  "ansible-playbook": "ansible-core",
  "apt-ftparchive": "apt-utils",
  brctl: "bridge-utils",
  busybox: "busybox-static",
  cc: "gcc libc6-dev",
  chattr: "e2fsprogs",
  createrepo_c: "createrepo-c",
  clang: "clang libbpf-dev",
  ctdbd: "ctdb",
  wg: "wireguard-tools",
  cupsd: "cups",
  "dbus-daemon": "dbus",
  crm_attribute: "pacemaker-cli-utils",
  dhcpd: "isc-dhcp-server",
  etcd: "etcd-server",
  fence_dummy: "fence-agents",
  fence_virsh: "fence-agents",
  fuser: "psmisc",
  "ganesha.nfsd": "nfs-ganesha nfs-ganesha-vfs",
  host: "bind9-host",
  ip: "iproute2",
  ipmi_sim: "openipmi",
  "kea-dhcp4": "kea-dhcp4-server",
  kinit: "krb5-user",
  ldbsearch: "ldb-tools",
  libvirtd: "libvirt-daemon libvirt-daemon-driver-qemu",
  lp: "cups-client",
  ldapsearch: "ldap-utils",
  "llvm-strip": "llvm",
  man: "man-db",
  mariadb: "mariadb-client-core",
  "mariadb-install-db": "mariadb-server-core",
  "mariadbd-safe": "mariadb-server",
  pacemakerd: "pacemaker",
  mformat: "mtools",
  "mkfs.ext4": "e2fsprogs",
  "mkfs.xfs": "xfsprogs",
  modprobe: "kmod",
  named: "bind9",
  nbdcopy: "libnbd-bin",
  nft: "nftables",
  "nfs-ls": "libnfs-utils",
  nginx: "nginx-light",
  nsupdate: "bind9-dnsutils",
  "ocf-tester": "resource-agents",
  pg_createcluster: "postgresql",
  ping: "iputils-ping",
  podman: "podman crun catatonit dnsmasq-base skopeo",
  promtool: "prometheus",
  psql: "postgresql",
  "qemu-img": "qemu-utils",
  "qemu-system-x86_64": "qemu-system-x86",
  rpmbuild: "rpm",
  samba: "samba-ad-dc",
  script: "bsdutils",
  setfacl: "acl",
  setfattr: "attr",
  smbd: "samba samba-vfs-modules",
  smbtorture: "samba-testsuite",
  ssh: "openssh-client",
  sshd: "openssh-server",
  systemctl: "systemd",
  swtpm_setup: "swtpm-tools",
  "syslog-ng": "syslog-ng-core",
  tc: "iproute2",
  tinyproxy: "tinyproxy-bin",
  unshare: "util-linux",
  uuidgen: "uuid-runtime",
  virsh: "libvirt-clients",
  wbemcli: "sblim-wbemcli",
  winbindd: "winbind libnss-winbind",
  wslenum: "wsl",
  xmllint: "libxml2-utils",
  zbarimg: "zbar-tools",
};

const INSTALL_LIMIT_MS = 900_000;
/** A machine of CI is thrown away, so dpkg need not sync each file there. */
const WITHOUT_SYNC = (process.env["CI"] ?? "") === "" ? [] : ["--option", "Dpkg::Options::=--force-unsafe-io"];

if (import.meta.main) install(process.argv.slice(2));

export function isThere(program: string): boolean {
  const directories = [...(process.env["PATH"] ?? "").split(":"), "/usr/sbin", "/sbin"];
  return directories.some((directory) => directory !== "" && existsSync(join(directory, program)));
}

/** Installs what is missing when this is root on Debian; otherwise it reports what is missing. */
export function install(programs: readonly string[]): void {
  const missing = programs.filter((program) => !isThere(program));
  if (missing.length === 0) return;
  if (process.getuid?.() !== 0 || !isThere("apt-get")) {
    process.stderr.write(`Not installed and not root: ${missing.join(", ")}\n`);
    return;
  }
  const packages = [...new Set(missing.flatMap((program) => (PACKAGES[program] ?? program).split(" ")))];
  process.stderr.write(`Installing ${packages.join(", ")}\n`);
  withoutServices(() => {
    const args = ["install", "--yes", "--no-install-recommends", ...WITHOUT_SYNC, ...packages];
    if (apt(args, "ignore") === 0) return;
    apt(["update"], "inherit");
    apt(args, "inherit");
  });
}

/** Does what {@link install} does in another process, so that work which needs no package can begin. */
export async function installInBackground(programs: readonly string[]): Promise<void> {
  if (programs.every(isThere)) return;
  await once(spawn(process.execPath, [import.meta.filename, ...programs], { stdio: "inherit" }), "exit");
}

function apt(args: readonly string[], errors: "ignore" | "inherit"): number | null {
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive" };
  return spawnSync("apt-get", args, { stdio: ["ignore", "ignore", errors], env, timeout: INSTALL_LIMIT_MS }).status;
}

/** Packages are there for the tests only: none of their services is to be started. */
function withoutServices(action: () => void): void {
  const policy = "/usr/sbin/policy-rc.d";
  const isOurs = !existsSync(policy);
  if (isOurs) {
    writeFileSync(policy, "#!/bin/sh\nexit 101\n");
    chmodSync(policy, 0o755);
  }
  try {
    action();
  } finally {
    if (isOurs) rmSync(policy, { force: true });
  }
}
