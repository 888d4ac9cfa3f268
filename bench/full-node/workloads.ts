import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { QEMU_PROGRAMS } from "../../scripts/testing/suites.ts";
import { ClusterClient } from "../../src/client/cluster-client.ts";
import { CEPH_POOL } from "../../src/lab/kernel/ceph.ts";
import type { Lab, LabOptions } from "../../src/lab/lab.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import type { PoolView } from "../../src/model/pools/records.ts";
import { POSTGRESQL_PORT } from "../../src/model/replicas/postgresql.ts";
import type { ReplicaSetView } from "../../src/model/replicas/views.ts";
import type { VmView } from "../../src/model/vms/requests.ts";
import { vmSockets } from "../../src/model/vms/spec.ts";
import type { Site } from "../../test/matrix/site.ts";
import { createPool, GIB, isRedundant, POOL } from "../../test/matrix/stories/pool-site.ts";
import { startCephWithPool } from "../../test/vms/support/site.ts";
import { printNote } from "../support/options.ts";
import { untilRunning } from "../vms/watch.ts";
import { clientsOf } from "./clients.ts";
import type { Clients } from "./clients.ts";

/** What a full node runs. */

export const OWNER = "n1";
export const PORT = 8_080;
const FAILOVERS = "FailoverThreshold=1000";

export interface Role {
  readonly name: string;
  readonly address: string;
  /** Database servers share their nodes' addresses, so each has its own. */
  readonly databasePort: number;
}

export interface Workload {
  /** For `--only`, and in the report. */
  readonly name: string;
  readonly count: number;
  readonly createdTogether: number;
  readonly lab: LabOptions;
  readonly profile: Profile;
  readonly needs: readonly string[];
  /** Whether the goals for speed apply. */
  readonly hasGoals: boolean;
  prepare?(site: Site): Promise<unknown>;
  /** Creates the role on {@link OWNER}. */
  create(site: Site, role: Role): Promise<unknown>;
  /** Whether all copies of the data are complete. */
  isRedundant?(site: Site): Promise<boolean>;
  clients(site: Site, roles: readonly Role[]): Promise<Clients>;
}

/** The first is the single role, and later the one with high priority. Its name sorts last, which is no advantage. */
export function rolesOf(count: number): Role[] {
  return Array.from({ length: count }, (_, at) => ({
    name: at === 0 ? "watched" : `role${at}`,
    address: `10.77.0.${100 + at}`,
    databasePort: POSTGRESQL_PORT + at,
  }));
}

export function writePage(directory: string): void {
  writeFileSync(join(directory, "index.html"), "served\n");
}

export function httpd(address: string, directory: string): string[] {
  return ["busybox", "httpd", "-f", "-p", `${address}:${PORT}`, "-h", directory];
}

export function webClients(lab: Lab, roles: readonly Role[]): Clients {
  return clientsOf(
    lab,
    "http",
    roles.map(({ address }) => `${address}:${PORT}`),
  );
}

export const PROGRAMS: Workload = {
  name: "programs",
  count: 100,
  createdTogether: 10,
  lab: { hosts: 3 },
  profile: "standard",
  needs: ["busybox"],
  hasGoals: true,
  prepare: async ({ shared }) => writePage(shared),
  // The request of `role create`. A hundred commands would take minutes.
  create: ({ cluster, shared }, { name, address }) =>
    new ClusterClient({ socket: cluster.socket(OWNER) }).procedure("role create", {
      name,
      address,
      port: PORT,
      preferredOwners: [OWNER],
      program: httpd(address, shared),
      settings: [FAILOVERS],
    }),
  clients: async ({ lab }, roles) => webClients(lab, roles),
};

const DATABASES: Workload = {
  name: "databases",
  count: 10,
  createdTogether: 3,
  lab: { hosts: 3 },
  profile: "standard",
  needs: ["psql"],
  hasGoals: true,
  create: (site, { name, address, databasePort }) =>
    site.muster(
      `role create ${name} --template postgresql --replicas 2 --address ${address} --preferred-owners ${OWNER} ` +
        `${FAILOVERS} Port=${databasePort} 'AccessRules=local all all peer,host all all samenet trust'`,
    ),
  isRedundant: async (site) =>
    (await site.ask<ReplicaSetView[]>("/replicas"))?.every(({ members }) => members.every((one) => one.isComplete)) ===
    true,
  clients: async ({ lab }, roles) =>
    clientsOf(
      lab,
      "postgresql",
      roles.map(({ address, databasePort }) => `${address}:${databasePort}`),
    ),
};

const ON_POOL: Workload = {
  name: "pool",
  count: 8,
  createdTogether: 1,
  lab: { hosts: 3, kernel: { storage: "drbd", needsGate: true, disks: [4 * GIB], progress: printNote } },
  profile: "slow",
  needs: ["busybox"],
  hasGoals: false,
  prepare: (site) => (writePage(site.shared), createPool(site)),
  create: (site, { name, address }) =>
    site.muster(
      `role create ${name} --size 64M --address ${address} --port ${PORT} --preferred-owners ${OWNER} ${FAILOVERS} ` +
        `-- ${httpd(address, site.shared).join(" ")}`,
    ),
  async isRedundant(site) {
    const pool = await site.ask<PoolView>(`/pools/${POOL}`);
    return pool !== null && isRedundant(pool);
  },
  clients: PROGRAMS.clients,
};

const GUESTS: Workload = {
  name: "guests",
  count: 10,
  createdTogether: 3,
  lab: { hosts: 3 },
  profile: "standard",
  needs: [...QEMU_PROGRAMS, "ceph-mon", "ceph-osd", "ceph-mds"],
  hasGoals: false,
  // On storage without a fence, a guest would wait until its node is known to be off.
  prepare: (site) => startCephWithPool(site.lab),
  async create(site, { name }) {
    await site.muster(`vm create ${name} --rbd ${CEPH_POOL} --size 16M --memory 32M --preferred-owners ${OWNER}`);
    await site.muster(`role set ${name} ${FAILOVERS}`);
  },
  // A guest without a system has no client. It counts as back when QEMU runs it.
  async clients(site, roles) {
    const sockets: string[] = [];
    for (const { name } of roles)
      sockets.push(vmSockets((await site.ask<VmView>(`/machines/${name}`))!.hardware!.uuid).control);
    const running = (socket: string): Promise<number> =>
      untilRunning(
        site.lab.hosts.filter(({ isOn }) => isOn),
        socket,
      );
    return { served: () => Promise.all(sockets.map(running)), [Symbol.dispose]: () => undefined };
  },
};

export const WORKLOADS = [PROGRAMS, DATABASES, ON_POOL, GUESTS];
