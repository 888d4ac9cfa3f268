import type { Sampled } from "../../support/sample.ts";

/** Misconfigurations that validation must find, as shell commands for the hosts of a lab. */

export interface Mistake extends Sampled {
  readonly name: string;
  /** Default n3. */
  readonly on?: readonly string[];
  readonly plant: string;
  readonly undo: string;
  /** The check that must report it, and the expected message. */
  readonly finds: readonly [check: string, text: RegExp];
  /** Other checks that may report its consequences. */
  readonly also?: readonly string[];
  /** The host is not really like that: Muster's process is made to see it so. */
  readonly isSimulated?: true;
}

type Change = Pick<Mistake, "plant" | "undo">;

const firewall = (rule: string, hook = "input"): Change => ({
  plant:
    `nft 'add table inet filter; add chain inet filter ${hook} { type filter hook ${hook} priority 0; }; ` +
    `add rule inet filter ${hook} ${rule}'`,
  undo: "nft delete table inet filter",
});

/** Runs the script, and afterwards puts the files back as they were. */
const editing = (files: readonly string[], script: string): Change => ({
  plant: `tar -C / -cf /run/saved.tar --ignore-failed-read ${files.join(" ")} 2>/dev/null; ${script}`,
  undo: `rm -rf ${files.join(" ")}; tar -C / -xf /run/saved.tar`,
});
const writing = (file: string, text: string): Change =>
  editing([file], `mkdir -p $(dirname ${file}); rm -f ${file}; echo '${text}' > ${file}`);

const STATUS = "/var/lib/dpkg/status";
const installed = (name: string, state = "installed"): string =>
  `printf '\\nPackage: ${name}\\nStatus: install ok ${state}\\nMaintainer: x\\nArchitecture: all\\n` +
  `Version: 1\\nDescription: x\\n' >> ${STATUS}`;
const UPGRADES =
  `${installed("unattended-upgrades")}; ` +
  `echo 'APT::Periodic::Unattended-Upgrade "1";' > /etc/apt/apt.conf.d/20auto-upgrades`;
const REBOOTS = `echo 'Unattended-Upgrade::Automatic-Reboot "true";' > /etc/apt/apt.conf.d/50unattended-upgrades`;
const UPDATER_FILES = [STATUS, "/etc/apt/apt.conf.d", "/etc/needrestart"];
/** Everything that `--fix` repairs. */
export const ALL_UPDATERS = editing(UPDATER_FILES, `${UPGRADES}; ${REBOOTS}; ${installed("needrestart")}`);

const WANTS = "/etc/systemd/system/multi-user.target.wants";
const enable = (unit: string): string => `ln -s /lib/systemd/system/${unit} ${WANTS}/${unit}`;
const under = (prefix: string): Change => writing("/run/ssh/prefix", prefix);
const stateOn = (options: string): Change => ({
  plant: `mount -t tmpfs -o ${options} none /var/lib/muster`,
  undo: "umount /var/lib/muster",
});
const OWN = "10.78.0.3/24 dev eth1";
const readdress = (to: string): Change => ({
  plant: `ip address del ${OWN}; ip address add ${to} dev eth1`,
  undo: `ip address del ${to} dev eth1; ip address add ${OWN}`,
});

/** Gives each host the identities that a real machine has, and removes what this machine may have enabled. */
export const PREPARE = `
rm -f /etc/machine-id ${WANTS}/corosync.service ${WANTS}/pacemaker.service /etc/systemd/system/*.wants/nftables.service
mkdir -p /etc/iscsi /etc/nvme ${WANTS}
tr -d - < /proc/sys/kernel/random/uuid > /etc/machine-id
cat /proc/sys/kernel/random/uuid > /etc/nvme/hostid
echo nqn.2014-08.org.example:$(hostname) > /etc/nvme/hostnqn
echo InitiatorName=iqn.2026-01.org.example:$(hostname) > /etc/iscsi/initiatorname.iscsi
sed -i '/^Package: \\(needrestart\\|unattended-upgrades\\)$/,/^$/d' ${STATUS}
rm -rf /var/lib/dpkg/updates/*`;

/** Planted before there is a cluster, because a running node would not survive them or has no need of them. */
export const ON_HOSTS: readonly Mistake[] = [
  {
    name: "ssh does not get through",
    ...firewall("tcp dport 22 reject with tcp reset"),
    finds: ["machines", /n3 could not be examined: ssh exited with 255/],
  },
  { name: "equal host names", plant: "hostname n2", undo: "hostname n3", finds: ["host-names", /n2, n3/] },
  {
    name: "TCP 3344 closed before the service listens",
    ...firewall("tcp dport 3344 reject"),
    finds: ["firewall", /TCP port 3344 of n3 .* from n1, n2/],
  },
  {
    name: "corosync's first port closed",
    ...firewall("udp dport 5405 drop"),
    finds: ["firewall", /UDP port 5405 of n3/],
  },
  {
    name: "an address in the wrong subnet",
    ...readdress("10.99.0.3/24"),
    finds: ["addresses", /n3 has no address in 10.78.0.0\/24/],
  },
  { name: "another mask", ...readdress("10.78.0.3/25"), finds: ["subnets", /\/24 on n1, n2; \/25 on n3/] },
  {
    name: "two machines with one address",
    ...readdress("10.78.0.2/24"),
    finds: ["duplicates", /10.78.0.2 of n3 is also used by 02:4d:4c:00:01:02/],
    also: ["links", "firewall", "link-quality", "mtu"],
  },
  {
    name: "equal hardware addresses",
    plant: "ip link set eth1 address 02:4d:4c:00:01:02",
    undo: "ip link set eth1 address 02:4d:4c:00:01:03",
    finds: ["duplicates", /n2, n3 have the same hardware address/],
    also: ["links", "firewall", "link-quality", "mtu"],
  },
  {
    name: "two adapters in one subnet",
    plant: "ip address add 10.77.0.33/24 dev eth1 noprefixroute",
    undo: "ip address del 10.77.0.33/24 dev eth1",
    finds: ["subnets", /eth0 and eth1 of n3/],
  },
  {
    name: "one network only",
    on: ["n1"],
    plant: "ip link set eth1 down",
    undo: "ip link set eth1 up",
    finds: ["redundancy", /Fewer than two/],
  },
  { name: "state in memory", ...stateOn("size=1g"), finds: ["state-directory", /n3 is on tmpfs/] },
  { name: "a nearly full state directory", ...stateOn("size=16m"), finds: ["state-directory", /n3 has 16 MiB free/] },
  {
    name: "no corosync",
    plant: "mount --bind /dev/null /usr/sbin/corosync",
    undo: "umount /usr/sbin/corosync",
    finds: ["programs", /n3 lacks the programs of corosync/],
  },
  {
    name: "another kernel",
    ...under("setarch --uname-2.6"),
    finds: ["operating-system", /kernel differs.*2\.6\..* on n3/],
    isSimulated: true,
  },
  {
    name: "another architecture",
    ...under("linux32"),
    finds: ["operating-system", /architecture differs/],
    isSimulated: true,
  },
  {
    name: "a slow disk",
    ...under("strace -f -o /dev/null --seccomp-bpf -e trace=fdatasync -e inject=fdatasync:delay_enter=200000"),
    finds: ["sync-latency", /write on n3 takes/],
    isSimulated: true,
  },
  {
    name: "a clock that is a minute ahead",
    ...under("env NODE_OPTIONS=--import=data:text/javascript,Date.now=(now=>()=>now()+60000)(Date.now)"),
    finds: ["clocks", /n3 is (59|60)\.\d s ahead/],
    isSimulated: true,
  },
];

/** Planted on the hosts of a running cluster. Its role `web` runs /etc/web.sh. */
export const ON_NODES: readonly Mistake[] = [
  {
    name: "a cloned machine id",
    on: ["n2", "n3"],
    ...writing("/etc/machine-id", "0123456789abcdef0123456789abcdef"),
    finds: ["machine-ids", /n2, n3/],
  },
  { name: "the API's port closed", ...firewall("tcp dport 3343 drop"), finds: ["firewall", /TCP port 3343 of n3/] },
  {
    name: "the transfer port closed on one link",
    ...firewall("iifname eth1 tcp dport 3344 reject"),
    finds: ["firewall", /TCP port 3344 of n3 .* on 10.78/],
  },
  {
    name: "the heartbeat port closed on one link",
    ...firewall("iifname eth1 udp dport 3343 drop"),
    finds: ["firewall", /UDP port 3343 of n3/],
    also: ["redundancy"],
  },
  { name: "the datagram port closed", ...firewall("udp dport 3344 drop"), finds: ["firewall", /UDP port 3344 of n3/] },
  {
    name: "the lease port closed",
    ...firewall("udp dport 3345 drop"),
    finds: ["firewall", /UDP port 3345 of n3 .* from n1, n2/],
    isSampled: true,
  },
  {
    name: "corosync's second port closed for one peer",
    ...firewall("ip saddr 10.78.0.2 udp dport 5406 drop"),
    finds: ["firewall", /UDP port 5406 of n3 is not reachable from n2 on/],
  },
  {
    name: "an outgoing rule",
    ...firewall("udp dport 3345 drop", "output"),
    finds: ["firewall", /UDP port 3345 of n1 is not reachable from n3 on/],
  },
  {
    name: "a link that works in one direction",
    ...firewall("ip saddr 10.78.0.1 drop"),
    finds: ["links", /^Nothing from n1 reaches n3 on 10.78/],
    also: ["redundancy"],
  },
  {
    name: "a wrong route",
    plant: "ip route add blackhole 10.78.0.2",
    undo: "ip route del blackhole 10.78.0.2",
    finds: ["links", /from n3 reaches n2/],
    also: ["redundancy"],
  },
  {
    name: "an adapter that is down",
    plant: "ip link set eth1 down",
    undo: "ip link set eth1 up",
    finds: ["addresses", /eth1 of n3 is down/],
    also: ["links", "redundancy"],
  },
  {
    name: "a smaller MTU",
    plant: "ip link set eth1 mtu 1400",
    undo: "ip link set eth1 mtu 1500",
    finds: ["mtu", /1500 on n1, n2; 1400 on n3/],
  },
  {
    name: "jumbo frames that the switch drops",
    on: ["n1", "n2", "n3"],
    plant: "ip link set eth1 mtu 9000",
    undo: "ip link set eth1 mtu 1500",
    finds: ["mtu", /Packets of 9000 bytes from n1, n2 do not reach n3/],
    isSampled: true,
  },
  {
    name: "packet loss",
    ...firewall("iifname eth1 udp dport 3343-5412 numgen inc mod 3 == 0 drop"),
    finds: ["link-quality", /to n3 on 10.78.*% of the packets are lost/],
    also: ["mtu", "firewall"],
  },
  {
    name: "a stranger with a node's address",
    on: ["client"],
    plant: "ip address add 10.77.0.3/32 dev eth0",
    undo: "ip address del 10.77.0.3/32 dev eth0",
    finds: ["duplicates", /10.77.0.3 of n3 is also used by 02:4d:4c:00:00:fa/],
    also: ["links", "firewall", "link-quality", "mtu"],
  },
  {
    name: "an address that expires",
    plant: `ip address change ${OWN} valid_lft 3600 preferred_lft 3600`,
    undo: `ip address change ${OWN} valid_lft forever preferred_lft forever`,
    finds: ["static-addresses", /10.78.0.3 of n3/],
  },
  {
    name: "a firewall that flushes all tables",
    ...editing(
      [WANTS, "/etc/nftables.conf"],
      `${enable("nftables.service")}; echo 'flush ruleset' > /etc/nftables.conf`,
    ),
    finds: ["firewall-reload", /of n3/],
  },
  {
    name: "equal iSCSI initiator names",
    on: ["n1", "n3"],
    ...writing("/etc/iscsi/initiatorname.iscsi", "InitiatorName=iqn.1993-08.org.debian:01:1"),
    finds: ["initiators", /n1, n3 have the same iSCSI/],
  },
  {
    name: "equal NVMe host NQNs",
    on: ["n1", "n3"],
    ...writing("/etc/nvme/hostnqn", "nqn.2014-08.org.example:1"),
    finds: ["initiators", /same NVMe host NQN/],
  },
  {
    name: "equal NVMe host ids",
    on: ["n1", "n3"],
    ...writing("/etc/nvme/hostid", "1"),
    finds: ["initiators", /same NVMe host id/],
  },
  {
    name: "another release",
    ...writing("/etc/os-release", 'PRETTY_NAME="Debian 11"'),
    finds: ["operating-system", /Debian 11 on n3/],
    also: ["distribution"],
  },
  {
    name: "an untested distribution",
    ...writing("/etc/os-release", 'PRETTY_NAME="Ubuntu 24.04.1 LTS"'),
    finds: ["distribution", /n3 runs Ubuntu 24.04.1 LTS, on which Muster was never tested/],
    also: ["operating-system"],
  },
  {
    name: "another version of corosync",
    ...editing([STATUS], `sed -i '/^Package: corosync$/,/^$/s/^Version: .*/Version: 3.0.1/' ${STATUS}`),
    finds: ["packages", /corosync \(.* on n1, n2; 3.0.1 on n3\)/],
  },
  {
    name: "a half-configured package",
    ...editing([STATUS], installed("shop", "half-configured")),
    finds: ["package-state", /shop is half-configured/],
  },
  {
    name: "an interrupted dpkg",
    ...editing(["/var/lib/dpkg/updates"], "touch /var/lib/dpkg/updates/0000"),
    finds: ["package-state", /n3: it is running or was interrupted/],
  },
  { name: "a pending reboot", ...writing("/run/reboot-required", ""), finds: ["reboot", /n3 needs a reboot/] },
  {
    name: "a kernel without its modules",
    plant:
      "mount -t tmpfs none /boot; touch /boot/vmlinuz-99; test ! -d /lib/modules || mount -t tmpfs none /lib/modules",
    undo: "umount /boot; test ! -d /lib/modules || umount /lib/modules",
    finds: ["reboot", /no longer installed/],
  },
  { name: "unattended upgrades", ...editing(UPDATER_FILES, UPGRADES), finds: ["updaters", /installs updates on n3/] },
  {
    name: "unattended reboots",
    ...editing(UPDATER_FILES, `${UPGRADES}; ${REBOOTS}`),
    finds: ["updaters", /reboots n3/],
  },
  {
    name: "needrestart without an exception",
    ...editing(UPDATER_FILES, `rm -rf /etc/needrestart; ${installed("needrestart")}`),
    finds: ["updaters", /needrestart may restart/],
  },
  {
    name: "Debian's corosync enabled",
    ...editing([WANTS], enable("corosync.service")),
    finds: ["other-cluster", /corosync.service .* n3/],
  },
  {
    name: "Pacemaker enabled",
    ...editing([WANTS], enable("pacemaker.service")),
    finds: ["other-cluster", /pacemaker.service .* n3/],
  },
  {
    name: "a watchdog that does not exist",
    plant: "muster node set n3 Watchdog=/dev/watchdog7",
    undo: "muster node set n3 Watchdog=",
    finds: ["watchdog", /watchdog7 of n3/],
  },
  {
    name: "a role's program missing on a standby",
    ...editing(["/etc/web.sh"], "rm /etc/web.sh"),
    finds: ["roles", /n3 could not start .* of role 'web'/],
    also: ["node-loss"],
  },
  {
    name: "a role with one possible owner",
    plant: "muster resource set 'web program' --possible-owners n2",
    undo: "muster resource set 'web program' --possible-owners all",
    finds: ["node-loss", /If n2 is lost, 'web' has no other node/],
  },
  {
    name: "a backup target on a node",
    plant:
      "curl -sf --unix-socket /var/lib/muster/nodes/n3/api.sock http://localhost/v1/backup-targets " +
      "-H 'content-type: application/json' " +
      `-d '{"name":"own","repository":"sftp:n2:/own","password":"x","verifyDays":0}'`,
    undo: "muster backup target remove own",
    finds: ["backups", /'own' is on the node n2/],
  },
  {
    name: "a node left paused",
    plant: "muster node pause n3",
    undo: "muster node resume n3",
    finds: ["health", /n3 is Paused/],
  },
  {
    name: "one link only",
    plant: "muster network unlink 'Network 2'",
    undo: "muster network link 'Network 2'",
    finds: ["redundancy", /only through 'Network 1'/],
  },
  {
    name: "a single vote",
    plant: "muster node set n2 NodeWeight=0; muster node set n3 NodeWeight=0",
    undo: "muster node set n2 NodeWeight=1; muster node set n3 NodeWeight=1",
    finds: ["quorum", /If n1 is lost, the cluster stops/],
  },
  {
    name: "a witness that is not shared",
    on: ["n1", "n2", "n3"],
    plant:
      "mkdir -p /var/lib/witness; test $(hostname) != n3 || muster witness set fileShare SharePath=/var/lib/witness",
    undo: "test $(hostname) != n3 || muster witness remove",
    finds: ["health", /does not see what other nodes wrote/],
    also: ["quorum"],
  },
  {
    name: "a stopped node",
    plant: "muster node stop",
    undo: "muster node start",
    finds: ["machines", /n3 could not be examined/],
    also: ["quorum", "redundancy"],
  },
];
