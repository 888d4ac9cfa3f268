import { renameSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FILE_SERVER_PROGRAMS, REPLICATED_PROGRAMS } from "../../scripts/testing/suites.ts";
import { volumePath } from "../../src/model/storage/volumes.ts";
import { withPassword } from "../files/smb.ts";
import { SharedDisk } from "../lab/support/shared-disk.ts";
import { installUnit } from "../lab/support/units.ts";
import { ceph } from "../matrix/deployments/ceph.ts";
import { compose } from "../matrix/deployments/container.ts";
import { drbd } from "../matrix/deployments/drbd.ts";
import { threeReplicas } from "../matrix/deployments/postgresql.ts";
import { HIDE_LOGIN_SCRIPTS, ledger, ledgerCommand, ledgerOptions } from "../matrix/ledger.ts";
import type { Deployment, Site, Workload } from "../matrix/site.ts";
import { cable, clusterDaemons, monitor, node, program } from "../matrix/victims.ts";
import { sh } from "../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../storage/rounds/database.ts";

/** Deployments of the fault matrix with further roles. Together they have every kind that `role create` offers. */

const SCRIPT = ledger("script", "10.77.0.64", 5_000);
const AGENT = ledger("agent", "10.77.0.65", 5_000);
const ON_VOLUME = ledger("app", "10.77.0.60", 15_000);
const MARIADB: Workload = { role: "maria", protocol: "mariadb", address: "10.77.0.66", startAllowanceMs: 20_000 };
const FILES: Workload = { role: "files", protocol: "smb", address: "10.77.0.73", startAllowanceMs: 15_000 };
const PORTAL = "10.77.0.74";
const IQN = "iqn.2026-01.lab.muster:soak";
const ISCSI: Workload = { role: "san", protocol: "iscsi", address: `${PORTAL}/${IQN}`, startAllowanceMs: 15_000 };

async function createScriptAndAgent(site: Site): Promise<void> {
  const script = join(site.shared, "control");
  const text = `#!/bin/sh
    case $1 in
    online) ${ledgerCommand(site, SCRIPT, site.shared)} & echo $! > /run/script.pid ;;
    looksalive | isalive) kill -0 $(cat /run/script.pid) ;;
    esac`;
  writeFileSync(script, text, { mode: 0o755 });
  await site.muster(`role create ${SCRIPT.role} --address ${SCRIPT.address} --script ${script}`);
  const [, ...args] = ledgerCommand(site, AGENT, site.shared).split(" ");
  const parameters = `binfile=/usr/bin/python3 'cmdline_options=${args.join(" ")}' pidfile=/run/agent.pid`;
  await site.muster(`role create ${AGENT.role} --address ${AGENT.address} --agent anything ${parameters}`);
  await site.muster(
    `resource create minutely --role ${SCRIPT.role} --type 'Scheduled Task' 'Schedule=* * * * *' CommandLine=/bin/date`,
  );
}

async function createMariadb(site: Site): Promise<void> {
  await site.muster(`role create maria --template mariadb --disk maria-data:/srv/maria --address ${MARIADB.address}`);
  const { ownerNode } = (await site.ask<{ ownerNode: string }>("/groups/maria"))!;
  const sql = `create database shop; create table shop.ledger (id int primary key);
    create user ledger; grant all on shop.* to ledger`;
  await sh(site.lab.host(ownerNode), `mariadb --no-defaults --socket=/srv/maria/mariadb/mariadb.sock -e '${sql}'`);
}

/** Backups need the socket of QEMU that the matrix's observer of guests occupies. */
const withCeph: Deployment = {
  ...ceph,
  workloads: ceph.workloads.map((one) => (one.protocol === "guest" ? { ...one, runs: undefined } : one)),
  async setUp(site) {
    await ceph.setUp(site);
    for (const stopObserving of site.cleanups.splice(0)) stopObserving();
  },
};

const withReplicas: Deployment = {
  ...threeReplicas,
  needs: [...threeReplicas.needs, ...compose.needs, "ocf-tester"],
  workloads: [...threeReplicas.workloads, ...compose.workloads, SCRIPT, AGENT],
  prepare: (host, site) =>
    Promise.all([threeReplicas.prepare!(host, site), compose.prepare!(host, site), sh(host, HIDE_LOGIN_SCRIPTS)]),
  async setUp(site) {
    await threeReplicas.setUp(site);
    await compose.setUp(site);
    await createScriptAndAgent(site);
  },
};

const SERVERS = [...drbd.workloads, MARIADB, FILES];
const SHARED_DISKS = ["data", "maria-data", "files-data"];
const sharedDisks = new Map<string, SharedDisk>();

function sharedDisk(site: Site, name: string): SharedDisk {
  if (!sharedDisks.has(name)) {
    const disk = new SharedDisk(join(site.shared, `${name}.disk`));
    truncateSync(disk.file, 1024 ** 3);
    site.cleanups.push(() => disk.close());
    sharedDisks.set(name, disk);
  }
  return sharedDisks.get(name)!;
}

/** The agents report the real power of the hosts. They cannot switch it, so no fault lasts until they would try. */
async function useFenceAgents(site: Site): Promise<void> {
  for (const host of site.lab.hosts) {
    const file = join(site.shared, `${host.name}.power`);
    const report = (): void => {
      writeFileSync(`${file}.new`, host.isOn ? "on" : "off");
      renameSync(`${file}.new`, file);
    };
    report();
    const timer = setInterval(report, 1_000);
    site.cleanups.push(() => clearInterval(timer));
    await site.muster(
      `node set ${host.name} FenceAgent=fence_dummy FenceParameters=status_file=${file} FenceDelay=10m`,
    );
  }
}

const withSharedDisks: Deployment = {
  name: "disks",
  title: "Three nodes with shared disks",
  description: "PostgreSQL, MariaDB and a file server. They wait until a lost owner is off, or is back.",
  lab: { hosts: 3, hasSystemd: true },
  needs: [...REPLICATED_PROGRAMS, ...FILE_SERVER_PROGRAMS, "fence_dummy", "mariadbd-safe", "mariadb-backup"],
  workloads: SERVERS,
  victims: [
    ...[node("owner"), ...clusterDaemons("owner")].map((victim) => ({
      ...victim,
      waiting: SERVERS.map(({ role }) => role),
    })),
    node("standby"),
    cable("owner", 0),
    cable("owner", 1),
    monitor("owner"),
    program("postgres", /bin\/postgres /, "db database"),
    program("mariadbd", /^\S*mariadbd /, "maria database"),
    program("smbd", /^\S*smbd /, "files server"),
  ],
  async prepare(host, site) {
    installUnit(host, site.build.root);
    // The hosts share the machine's /srv, in which the mount points would stay.
    await sh(host, "mount -t tmpfs -o mode=0755 srv /srv");
    for (const name of SHARED_DISKS) await sharedDisk(site, name).attach(host);
  },
  async setUp(site) {
    await useFenceAgents(site);
    for (const name of SHARED_DISKS) await site.muster(`disk add ${name} ${sharedDisk(site, name).id}`);
    await site.muster(`role create db --template postgresql --disk data --address ${ADDRESS}`);
    await createTable(site.lab, (await site.placement()).hosts.owner);
    await createMariadb(site);
    await site.muster(`role create files --template file-server --disk files-data --address ${FILES.address}`);
    await withPassword(site.cluster, ["share", "user", "add", "alice"]);
    await site.muster("share add docs --write everyone");
  },
};

const KERNEL = drbd.lab.kernel!;

/** New processes are slow in user-mode Linux, so MariaDB and Samba, which start many, are in `disks`. */
const withPool: Deployment = {
  ...drbd,
  lab: { ...drbd.lab, kernel: { ...KERNEL, disks: [...KERNEL.disks!, 3 * 1024 ** 3], memoryMb: 2_048 } },
  needs: [...drbd.needs, "qemu-img"],
  workloads: [...drbd.workloads, ON_VOLUME, ISCSI],
  volumeRole: "shared volume",
  async setUp(site) {
    await drbd.setUp(site);
    await site.muster(`pool create more ${site.nodes.map((name) => `--device ${name}:/dev/ubdc`).join(" ")}`);
    await site.muster("volume add shared --size 200M --pool more");
    await site.muster(
      `role create ${ledgerOptions(ON_VOLUME)} -- ${ledgerCommand(site, ON_VOLUME, volumePath("shared"))}`,
    );
    await site.muster(`role create san --template iscsi-target --size 200M --pool more --address ${PORTAL}`);
    await site.muster(`iscsi target add soak --iqn ${IQN} --initiators iqn.2026-01.lab.muster:client --no-chap`);
    await site.muster("iscsi disk add lun --target soak --size 64M");
  },
};

export const SOAKED: readonly Deployment[] = [withCeph, withReplicas, withSharedDisks, withPool];
