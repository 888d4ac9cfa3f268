import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { FILE_SERVER_PROGRAMS } from "../../scripts/testing/suites.ts";
import { volumePath } from "../../src/model/volumes.ts";
import { withPassword } from "../files/smb.ts";
import { ceph } from "../matrix/deployments/ceph.ts";
import { container } from "../matrix/deployments/container.ts";
import { drbd } from "../matrix/deployments/drbd.ts";
import { threeReplicas } from "../matrix/deployments/postgresql.ts";
import { ledger, ledgerCommand, ledgerOptions } from "../matrix/ledger.ts";
import type { Deployment, Site, Workload } from "../matrix/site.ts";
import { sh } from "../storage/rounds/commands.ts";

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
  await site.muster(`role create maria --template mariadb --size 500M --pool more --address ${MARIADB.address}`);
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

/** The agent starts its program with `su -`, which would run the login scripts of whoever runs the soak. */
const HIDE_LOGIN_SCRIPTS = `for file in /root/.profile /root/.bash_profile; do
  [ ! -e $file ] || mount --bind /dev/null $file; done`;

const withReplicas: Deployment = {
  ...threeReplicas,
  needs: [...threeReplicas.needs, ...container.needs, "ocf-tester"],
  workloads: [...threeReplicas.workloads, ...container.workloads, SCRIPT, AGENT],
  prepare: (host, site) =>
    Promise.all([threeReplicas.prepare!(host, site), container.prepare!(host, site), sh(host, HIDE_LOGIN_SCRIPTS)]),
  async setUp(site) {
    await threeReplicas.setUp(site);
    await container.setUp(site);
    await createScriptAndAgent(site);
  },
};

/** MariaDB reserves 8 TiB of addresses by default, and a process in user-mode Linux has fewer. */
const WRAP_MARIADB = `cd /usr/sbin; [ ! -e mariadbd.real ] || exit 0; mv mariadbd mariadbd.real
  printf '#!/bin/sh\\nexec $0.real "$@" --loose-innodb-buffer-pool-size-max=128M\\n' > mariadbd
  chmod +x mariadbd; sync`;
const KERNEL = drbd.lab.kernel!;
const withPool: Deployment = {
  ...drbd,
  lab: { ...drbd.lab, kernel: { ...KERNEL, disks: [...KERNEL.disks!, 3 * 1024 ** 3], memoryMb: 3_072 } },
  needs: [...drbd.needs, ...FILE_SERVER_PROGRAMS, "mariadb", "mariadb-install-db", "mariadb-backup"],
  workloads: [...drbd.workloads, ON_VOLUME, FILES, ISCSI, MARIADB],
  volumeRole: "shared volume",
  prepare: (host, site) => Promise.all([drbd.prepare!(host, site), sh(host, WRAP_MARIADB)]),
  async setUp(site) {
    await drbd.setUp(site);
    await site.muster(`pool create more ${site.nodes.map((node) => `--device ${node}:/dev/ubdc`).join(" ")}`);
    await site.muster("volume add shared --size 200M --pool more");
    await site.muster(
      `role create ${ledgerOptions(ON_VOLUME)} -- ${ledgerCommand(site, ON_VOLUME, volumePath("shared"))}`,
    );
    await site.muster(`role create files --template file-server --size 200M --pool more --address ${FILES.address}`);
    await withPassword(site.cluster, ["share", "user", "add", "alice"]);
    await site.muster("share add docs");
    await site.muster(`role create san --template iscsi-target --size 200M --pool more --address ${PORTAL}`);
    await site.muster(`iscsi target add soak --iqn ${IQN} --initiators iqn.2026-01.lab.muster:client`);
    await site.muster("iscsi disk add lun --target soak --size 64M");
    await createMariadb(site);
  },
};

export const SOAKED: readonly Deployment[] = [withCeph, withReplicas, withPool];
