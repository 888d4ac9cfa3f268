import { globSync } from "node:fs";
import { COUNTERPART_PROGRAMS } from "../../test/counterparts/programs.ts";
import { chosenCases } from "../../test/ocf/support/cases.ts";
import { ONE_PROCESS, ROOT } from "./run-suite.ts";

/** The suites, with the most informative failures first. */

export interface Suite {
  readonly name: string;
  /** Printed at the start of a run. */
  readonly covers: string;
  readonly command: readonly string[];
  /** Replaces the command in a plain `npm test`. */
  readonly quickCommand?: readonly string[];
  /** Programs it cannot do without. */
  readonly needs?: readonly string[];
  /** Of all its processes together; for suites that only compute, which a busy machine must not fail. */
  readonly processorSecondsMax?: number;
  /** It runs beside all others from the beginning, with the processor time that they leave. */
  readonly isComputing?: true;
  /** It does not race the clock, so it runs at the same time as other suites with this mark. */
  readonly isPooled?: true;
  /** It mostly waits and has no tight leases, so it runs beside one other suite with this mark. */
  readonly isPaired?: true;
  /** It runs a part of its generated cases, and none of its long tests (test/support/sample.ts). */
  readonly isShortened?: true;
  /** It judges times, so it runs after all others. */
  readonly isAlone?: true;
  /** It starts Muster as it is installed: from dist/. */
  readonly isBuilt?: true;
}

/** Tests that `npm test` has in suites of their own. */
const QUICK_FILES = ["test/lab/failover.test.ts", "test/nlb/service.test.ts", "test/endtoend/start.test.ts"];

/** The timing of real processes suffers when many files run at once. */
function nodeTest(concurrency: number, ...patterns: string[]): string[] {
  const files = patterns.flatMap((pattern) => globSync(pattern, { cwd: ROOT })).sort();
  const others = patterns.some((pattern) => QUICK_FILES.includes(pattern))
    ? files
    : files.filter((file) => !QUICK_FILES.includes(file));
  return ["node", "--disable-warning=ExperimentalWarning", "--test", `--test-concurrency=${concurrency}`, ...others];
}

/** Files that limit the time of their process, or change it permanently. */
const OWN_PROCESS = [
  "test/unit/core/scale.test.ts",
  "test/unit/core/networks.test.ts",
  "test/unit/quorum/survival.test.ts",
];

/** All files in one process, which loads the sources once. */
function oneProcess(...patterns: string[]): string[] {
  const files = globSync(patterns, { cwd: ROOT }).filter((file) => !OWN_PROCESS.includes(file));
  return ["node", "--disable-warning=ExperimentalWarning", ONE_PROCESS, ...files.sort()];
}

export const HOST_PROGRAMS = ["corosync", "ip", "nft", "openssl", "ping", "wg", "wireguard-go"];
export const PATRONI_PROGRAMS = ["curl", "etcd", "patroni", "../lib/python3/dist-packages/etcd"];
/** For the kernel and the image of whole machines, and for their client. */
export const WHOLE_PROGRAMS = "apt-ftparchive bc cc curl ip make mkfs.ext4 mmdebstrap nft ping python3".split(" ");
export const FILE_SERVER_PROGRAMS = [
  "smbd",
  "smbclient",
  "ganesha.nfsd",
  "nfs-ls",
  "../lib/python3/dist-packages/impacket",
];
/** For the backup of a file server over SFTP. */
export const BACKUP_PROGRAMS = [
  ...HOST_PROGRAMS,
  ..."restic rsync setfacl setfattr ssh sshd smbd mkfs.ext4 systemctl dbus-daemon".split(" "),
];
/** From systemctl on, they are for services of systemd as roles. */
/** A domain controller, its members and a client. */
export const DOMAIN = [
  "samba",
  "smbd",
  "../share/samba/setup/provision.ldif",
  "winbindd",
  "kinit",
  "ldbsearch",
  "nsupdate",
  "smbclient",
];
const LAB_PROGRAMS = [
  ...DOMAIN,
  "ansible-playbook",
  "fence_dummy",
  "keepalived",
  "restic",
  "cc",
  "strace",
  "ssh",
  "sshd",
  "ceph-mon",
  "ceph-osd",
  "radosgw",
  "systemctl",
  "dbus-daemon",
  "pg_createcluster",
  "mkfs.xfs",
  "mariadb",
  "mariadb-install-db",
  "nginx",
  "redis-server",
  "cupsd",
  "lp",
  "kea-dhcp4",
  "busybox",
  "named",
  "nsupdate",
  "ocf-tester",
  "ceph-mds",
  "ceph-fuse",
  "ctdbd",
  "smbtorture",
  ...FILE_SERVER_PROGRAMS,
];
const PYTHON_MODULES = ["dracclient", "winrm"].map((name) => `../lib/python3/dist-packages/${name}`);
export const REPLICATED_PROGRAMS = [...HOST_PROGRAMS, "pg_createcluster", "mkfs.ext4", "systemctl", "dbus-daemon"];
export const WIRE = ["ip", "nft", "openssl", "ping"];
export const UPDATING = ["apt-ftparchive", "dbus-daemon", "ip", "python3", "systemctl"];
export const QEMU_PROGRAMS = [
  "qemu-system-x86_64",
  "qemu-img",
  "../lib/x86_64-linux-gnu/qemu/block-rbd.so",
  "swtpm",
  "../share/OVMF",
];
/** What the errands in the browser set up. */
const CONSOLE_PROGRAMS = [
  ...QEMU_PROGRAMS,
  ...FILE_SERVER_PROGRAMS,
  ...UPDATING,
  ..."nginx psql mkfs.ext4 ceph-mon ceph-osd ceph-mds ceph-fuse podman busybox docker-registry".split(" "),
  ..."curl genisoimage modprobe nbdcopy".split(" "),
];
/** Its hosts are namespaces, so it also runs where user-mode Linux does not. */
const MATRIX_SAMPLE = [
  ...["owner/power-off", "coordinator/pause", "bridge/recreate", "uplink/unplug"].map((cell) => `ceph/${cell}`),
  "postgresql2/owner/power-off",
];
/** Renames, data that could be left behind, a value that members share, and lists that an older file could empty. */
const CHANGES_SAMPLE = [
  ...["rename", "set-Directory", "port", "export-apply"].map((change) => `changes/servers/replicas/${change}`),
  "changes/servers/postgresql/bad-setting",
];
export const CHANGE_PROGRAMS = [...REPLICATED_PROGRAMS, "mkfs.xfs", "python3", "curl", "restic", "chromium"];
export const VM_PROGRAMS = [
  ...HOST_PROGRAMS,
  ...QEMU_PROGRAMS,
  ..."chromium genisoimage modprobe mkfs.ext4 curl ceph-mon ceph-osd ceph-mds ceph-fuse".split(" "),
];
const SIMULATION = "test/simulation";

/** @returns a command that runs so many seeds of each simulator */
function simulations(cluster: number, lease: number, nlb: number, replicas: number): string[] {
  const seeds = { main: cluster, "lease/main": lease, "nlb/main": nlb, "replicas/main": replicas };
  const commands = Object.entries(seeds).map(([file, count]) => `node ${SIMULATION}/${file}.ts --seeds ${count}`);
  return ["sh", "-ec", commands.join("; ")];
}

const UNIT = { processorSecondsMax: 600, isBuilt: true, isPooled: true } as const;
const PURE = { processorSecondsMax: 600, isComputing: true } as const;

export const BUILD: Suite = {
  name: "build",
  covers: "the published package, which later suites start",
  command: ["node", "scripts/build.ts"],
  quickCommand: ["node", "scripts/build.ts", "--quick"],
};

/** `npm test`. The pooled suites start in this order, so the long ones come first. */
export const QUICK: readonly Suite[] = [
  BUILD,
  {
    name: "unit: service",
    covers: "the parts of the service, of storage and of virtual machines",
    command: oneProcess(
      "test/unit/{service,history,host,security,bench,checkpoints,containers}/*.test.ts",
      "test/unit/{platform,qemu,storage,support,validation}/*.test.ts",
      "test/unit/witness/witness.test.ts",
    ),
    ...UNIT,
  },
  {
    name: "unit: command line",
    covers: "the command line; its agreement with forms and scripts",
    command: oneProcess("test/unit/cli/*.test.ts", "test/unit/interfaces/!(file-*).test.ts"),
    ...UNIT,
  },
  {
    name: "unit: cluster file",
    covers: "export, diff and apply on simulated nodes",
    command: oneProcess("test/unit/interfaces/file-*.test.ts", "test/unit/import/*.test.ts"),
    ...UNIT,
  },
  {
    name: "unit: API",
    covers: "API, client, console forms, CIM",
    command: oneProcess("test/unit/{api,client,console,cim}/*.test.ts"),
    ...UNIT,
  },
  { name: "types", covers: "the compiler", command: ["npm", "run", "--silent", "check"], ...PURE },
  {
    name: "lint",
    covers: "oxlint, the direction of imports, purity, banned words",
    command: ["npm", "run", "--silent", "lint:code"],
    ...PURE,
  },
  {
    name: "lint of shell scripts",
    covers: "ShellCheck, also for the scripts in strings",
    command: ["node", "scripts/check-shell.ts"],
    needs: ["shellcheck"],
    ...PURE,
  },
  {
    name: "unit: decisions",
    covers: "core, quorum, log, lease, load balancing; the log of the previous release",
    command: oneProcess(
      "test/unit/{quorum,core,log,lease,nlb,model,postgresql}/*.test.ts",
      "test/{conformance,matrix,recorded,soak}/*.test.ts",
    ),
    ...PURE,
    isBuilt: true,
  },
  {
    name: "unit: own process",
    covers: "the files that cannot share a process",
    command: nodeTest(1, ...OWN_PROCESS),
    ...UNIT,
  },
  {
    name: "automation",
    covers: "scripts in JavaScript and Python, as docs/how-to/automation.md has them",
    command: oneProcess("test/automation/*.test.ts"),
    needs: ["python3"],
    processorSecondsMax: 300,
    isPooled: true,
  },
  {
    name: "docs",
    covers: "the reference follows the code; links and paths exist",
    command: ["node", "scripts/generate-docs.ts", "--check"],
    ...PURE,
  },
  {
    name: "stories",
    covers: "inputs and golden logs of the core",
    command: nodeTest(2, "test/stories/*.test.ts"),
    processorSecondsMax: 120,
    isComputing: true,
  },
  {
    name: "scenarios",
    covers: "fixed scenarios in the simulators; the hunt itself",
    command: oneProcess(`${SIMULATION}/**/*.test.ts`),
    processorSecondsMax: 300,
    isComputing: true,
  },
  {
    name: "short simulations",
    covers: "some seeds of whole clusters, of the lease, of load balancing and of replicas",
    command: simulations(20, 50, 200, 200),
    quickCommand: simulations(8, 20, 80, 80),
    processorSecondsMax: 300,
    isComputing: true,
  },
  {
    name: "runner",
    covers: "the test runner: hangs, leftovers, second attempts, safety violations",
    command: nodeTest(1, "test/runner/*.test.ts"),
    quickCommand: oneProcess("test/runner/{changed,how-to-sections,rotation,structure,suites,words}.test.ts"),
    needs: ["ip", "shellcheck"],
  },
  {
    name: "failover",
    covers: "three machines with corosync; one loses power",
    command: nodeTest(1, "test/lab/failover.test.ts"),
    needs: HOST_PROGRAMS,
    isBuilt: true,
  },
  {
    name: "balanced service",
    covers: "three hosts answer many clients; one dies",
    command: nodeTest(1, "test/nlb/service.test.ts"),
    needs: WIRE,
    isBuilt: true,
  },
  {
    name: "tour",
    covers: "`npm start`, and how it stops",
    command: nodeTest(1, "test/endtoend/start.test.ts"),
    isBuilt: true,
    // Three nodes compile the sources, which takes half a minute of processor time, and each must start within 60 s.
    isAlone: true,
  },
];

/** A suite of `QUICK` as a plain `npm test` runs it. */
export function shortened(suite: Suite): Suite {
  return { ...suite, command: suite.quickCommand ?? suite.command, isShortened: true };
}

/** @returns a command that runs the suites in a user namespace, with another user id and without capabilities */
function asOrdinaryUser(suites: readonly Suite[]): string[] {
  const script = suites.map(({ command }) => `(${command.join(" ")})`).join(" && ");
  return ["unshare", "--user", "--map-user=1000", "--map-group=1000", "sh", "-ec", script];
}

/** `npm run test:all`. CI runs a part of them (sample.ts), and all take turns (rotation.ts). */
export const SUITES: readonly Suite[] = [
  ...QUICK,
  {
    name: "fuzz",
    covers: "thousands of commands, requests and inputs of outsiders, right and nonsense",
    command: nodeTest(2, "test/fuzz/*.test.ts"),
    processorSecondsMax: 300,
    isComputing: true,
  },
  {
    name: "limits",
    covers: "each limit is reached and exceeded, with 1.5 GiB of memory",
    command: ["prlimit", `--data=${1.5 * 1024 ** 3}`, ...oneProcess("test/limits/*.test.ts")],
    processorSecondsMax: 240,
    isComputing: true,
  },
  {
    name: "ordinary user",
    covers: "the unit tests of the service, the command line, the cluster file and the API pass without root",
    command: asOrdinaryUser(QUICK.filter(({ name }) => /^unit: (service|command line|cluster file|API)$/.test(name))),
    needs: ["unshare"],
    ...UNIT,
    isShortened: true,
  },
  {
    name: "simulation of the lease",
    covers: "1000 seeds, and deliberate bugs that must be found",
    command: ["node", `${SIMULATION}/lease/main.ts`, "--seeds", "1000", "--bugs", "4000"],
    processorSecondsMax: 2_000,
    isComputing: true,
  },
  {
    name: "simulation of load balancing",
    covers: "5000 seeds, and deliberate bugs that must be found",
    command: ["node", `${SIMULATION}/nlb/main.ts`, "--seeds", "5000", "--bugs", "1500"],
    processorSecondsMax: 2_000,
    isComputing: true,
  },
  {
    name: "simulation of replicas",
    covers: "5000 seeds, and deliberate bugs that must be found",
    command: ["node", `${SIMULATION}/replicas/main.ts`, "--seeds", "5000", "--bugs", "5000"],
    processorSecondsMax: 2_000,
    isComputing: true,
  },
  {
    name: "models",
    covers: "log, lease and load-balancing map in every order of steps",
    command: ["node", "test/models/check.ts", "--all"],
    needs: ["spin", "cc"],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "simulation of pools",
    covers: "2000 seeds of whole clusters with the controllers of pools, backups and operations",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "pools", "--seeds", "2000", "--from", "1"],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "simulation of updates",
    covers: "2000 seeds of whole clusters with update runs",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "updates", "--seeds", "2000", "--from", "1"],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "simulation of machines",
    covers: "5000 seeds of whole clusters with virtual machines that migrate",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "machines", "--seeds", "5000", "--from", "1"],
    processorSecondsMax: 5_000,
    isComputing: true,
  },
  {
    name: "simulation",
    covers: "whole clusters, 1500 seeds",
    command: ["node", `${SIMULATION}/main.ts`, "--seeds", "1500", "--from", "21"],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "simulation of the log",
    covers: "1000 seeds",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "log", "--seeds", "1000", "--from", "1"],
    processorSecondsMax: 2_000,
    isComputing: true,
  },
  {
    name: "simulation of disks",
    covers: "5000 seeds of whole clusters with shared and replicated disks",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "disks", "--seeds", "5000", "--from", "1"],
    processorSecondsMax: 4_000,
    isComputing: true,
  },
  {
    name: "simulation of volumes",
    covers: "2000 seeds of whole clusters with shared volumes",
    command: ["node", `${SIMULATION}/main.ts`, "--kind", "volumes", "--seeds", "2000", "--from", "1"],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "bugs of pools",
    covers: "the simulation of pools finds a planted bug for each of its checks",
    command: ["node", `${SIMULATION}/pools/bugs.ts`],
    processorSecondsMax: 3_000,
    isComputing: true,
  },
  {
    name: "lab",
    covers: "clusters of machines that are cut, killed and switched off",
    command: nodeTest(2, "test/lab/*.test.ts"),
    needs: [...HOST_PROGRAMS, ...LAB_PROGRAMS, ...WHOLE_PROGRAMS, "podman", "qemu-system-x86_64", "qemu-img"],
    isBuilt: true,
  },
  {
    name: "database",
    covers: "durability, damage, full disks",
    command: nodeTest(1, "test/unit/database/*.test.ts"),
    needs: ["strace"],
  },
  {
    name: "engine",
    covers: "the embedded engine with real processes",
    command: nodeTest(1, "test/unit/engine/*.test.ts"),
  },
  {
    name: "object store",
    covers: "the cloud witness with a real S3-compatible server",
    command: nodeTest(1, "test/unit/witness/cloud.test.ts"),
    needs: ["ceph-mon", "ceph-osd", "radosgw", "openssl"],
  },
  {
    name: "corosync",
    covers: "the engine for many machines with real corosync",
    command: nodeTest(1, "test/unit/engine/corosync/*.test.ts"),
    needs: ["corosync", "ip", "nft", "openssl"],
  },
  {
    name: "network",
    covers: "the gate in the kernel, lease workers, addresses",
    command: nodeTest(2, "test/unit/{network,leasing}/*.test.ts"),
    needs: ["ip", "nft", "ping", "python3"],
  },
  {
    name: "load balancing",
    covers: "the filter in nftables and in XDP on the kernel",
    command: nodeTest(2, "test/unit/{nlb-filter,nlb-host}/*.test.ts"),
    needs: [...WIRE, "clang", "llvm-strip", "tc"],
  },
  {
    name: "load balancing on a wire",
    covers: "hosts, rules and changes with the real command",
    command: nodeTest(2, "test/nlb/*.test.ts"),
    needs: [...WIRE, "curl"],
    isBuilt: true,
  },
  {
    name: "monitor",
    covers: "monitors, roles, leftovers with real processes",
    command: nodeTest(1, "test/unit/monitor/*.test.ts", "test/unit/resources/!(network-name)*.test.ts"),
  },
  {
    name: "agents",
    covers: "OCF agents, those that lie, and real ones",
    command: nodeTest(1, "test/ocf/*.test.ts"),
    needs: ["ocf-tester", "ip", ...chosenCases(false).flatMap(({ needs }) => needs)],
  },
  {
    name: "shells",
    covers: "the tab key in real shells, and the manual pages",
    command: nodeTest(1, "test/shells/*.test.ts"),
    needs: ["bash", "zsh", "fish", "script", "man", "mandoc"],
  },
  {
    name: "metrics",
    covers: "a real Prometheus reads the nodes, and judges the alert rules and the dashboard of the package",
    command: nodeTest(1, "test/prometheus/*.test.ts"),
    needs: [...HOST_PROGRAMS, "curl", "prometheus", "promtool"],
  },
  {
    name: "containers",
    covers: "roles that run containers, with Debian's Podman and a real registry",
    command: nodeTest(1, "test/containers/*.test.ts"),
    needs: [
      ...HOST_PROGRAMS,
      "systemctl",
      "dbus-daemon",
      "mkfs.ext4",
      "podman",
      "busybox",
      "docker-registry",
      "conntrack",
      "restic",
      "python3",
    ],
    isBuilt: true,
  },
  {
    name: "PowerShell",
    covers: "scripts for Windows' cmdlets, with a real PowerShell from conda-forge",
    command: nodeTest(1, "test/powershell/*.test.ts"),
    needs: [...HOST_PROGRAMS, ...UPDATING, "mkfs.ext4"],
    isBuilt: true,
  },
  {
    name: "names",
    covers: "names with a real name server",
    command: nodeTest(1, "test/unit/resources/network-name*.test.ts"),
    needs: ["named", "nsupdate", "ip"],
  },
  {
    name: "management tools",
    covers: "CIM-XML and WS-Management with tools that others wrote",
    command: nodeTest(2, "test/tools/*.test.ts"),
    needs: ["wbemcli", "wslenum", "xmllint", "uuidgen", "curl", "openssl", ...PYTHON_MODULES],
  },
  {
    name: "console",
    covers: "the pages in a real browser, at a real cluster",
    command: nodeTest(2, "test/console/*.test.ts"),
    needs: ["chromium", ...HOST_PROGRAMS, ...CONSOLE_PROGRAMS, ...DOMAIN, "slapd", "restic", "oathtool", "zbarimg"],
    isBuilt: true,
  },
  {
    name: "packaging",
    covers: "the packages and their apt repository on fresh Debian 12 and 13",
    command: nodeTest(1, "test/packaging/*.test.ts"),
    needs: ["mmdebstrap", "ip", "apt-ftparchive", "gpg", "gpg-agent", "nginx"],
    isBuilt: true,
  },
  {
    name: "updating",
    covers: "the update plug-ins with real apt, dnf, systemd and Ceph, on an overlay of the root",
    command: nodeTest(2, "test/updates/*.test.ts"),
    needs: [...UPDATING, "chattr", "dnf", "rpmbuild", "createrepo_c", "ceph", "ceph-mon", "ceph-osd", "ceph-mgr"],
  },
  {
    name: "end to end",
    covers: "whole clusters that are started, killed and stopped",
    command: nodeTest(2, "test/endtoend/*.test.ts"),
    needs: ["ansible-playbook", "python3", "nginx", "named", "nsupdate", "slapd", "oathtool"],
    isBuilt: true,
  },
  {
    name: "tutorials",
    covers: "the console examples of the tutorials and the everyday how-to pages, on real clusters",
    command: nodeTest(1, "test/tutorials/*.test.ts"),
    needs: [
      ...HOST_PROGRAMS,
      "systemctl",
      "dbus-daemon",
      "curl",
      "python3",
      "mkfs.ext4",
      "pg_createcluster",
      "smbd",
      "smbclient",
      "restic",
      "redis-server",
      "ocf-tester",
      "oathtool",
      ..."podman busybox docker-registry".split(" "),
    ],
    isBuilt: true,
  },
  {
    name: "replicated PostgreSQL",
    covers: "real servers on lab hosts: failovers, the traps of replication, full and hung disks, administration",
    command: nodeTest(1, "test/postgresql/*.test.ts"),
    needs: [...REPLICATED_PROGRAMS, ...PATRONI_PROGRAMS, "pgbackrest"],
    isBuilt: true,
  },
  {
    name: "backups",
    covers: "real restic with a directory, SFTP and S3: files, databases and guests are restored; faults on the way",
    command: nodeTest(1, "test/backups/*.test.ts"),
    needs: [
      ...BACKUP_PROGRAMS,
      ...QEMU_PROGRAMS,
      ..."rclone podman busybox conntrack curl smbclient".split(" "),
      ..."nbdcopy modprobe pg_createcluster mariadbd-safe mariadb-backup".split(" "),
      ..."ceph-mon ceph-osd ceph-mds ceph-fuse radosgw".split(" "),
    ],
    isBuilt: true,
  },
  {
    name: "machines",
    covers: "virtual machines on real QEMU and Ceph: migration, fencing, saving, the health of guests",
    command: nodeTest(1, "test/vms/*.test.ts"),
    needs: [
      ...VM_PROGRAMS,
      ..."mmdebstrap systemctl busybox ssh sshd restic nbdcopy libvirtd virsh swtpm_setup fence_virsh".split(" "),
    ],
    isBuilt: true,
  },
  {
    name: "changes",
    covers: "some cells of the change matrix; `npm run matrix -- changes` runs all",
    command: ["node", "--disable-warning=ExperimentalWarning", "test/matrix/main.ts", ...CHANGES_SAMPLE],
    needs: CHANGE_PROGRAMS,
    isBuilt: true,
  },
  {
    name: "storage",
    covers: "the drivers of cluster disks with their real engines, in user-mode Linux; shared volumes",
    command: nodeTest(1, "test/storage/*.test.ts"),
    needs: [
      ...HOST_PROGRAMS,
      "mkfs.ext4",
      "mkfs.xfs",
      "curl",
      "python3",
      "ceph-mon",
      "ceph-osd",
      "ceph-mds",
      "ceph-fuse",
    ],
    isBuilt: true,
  },
  {
    name: "matrix",
    covers: "some cells of the fault matrix; `npm run matrix` runs all",
    command: ["node", "--disable-warning=ExperimentalWarning", "test/matrix/main.ts", ...MATRIX_SAMPLE],
    needs: HOST_PROGRAMS,
    isBuilt: true,
    isAlone: true,
  },
  {
    name: "counterparts",
    covers: "the real programs for which other suites have stand-ins",
    command: nodeTest(1, "test/counterparts/*.test.ts"),
    needs: COUNTERPART_PROGRAMS,
    isBuilt: true,
  },
];
