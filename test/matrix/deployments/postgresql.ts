import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { REPLICATION_USER } from "../../../src/model/replicas/postgresql-sessions.ts";
import { POSTGRESQL_PORT } from "../../../src/model/replicas/postgresql.ts";
import { MONITOR } from "../../lab/support/faults.ts";
import { ADDRESS, PROGRAMS, READ_ADDRESS, ROLE } from "../../postgresql/support/site.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { mountDisk } from "../member-disk.ts";
import type { Deployment, Site, Workload } from "../site.ts";
import { cable, clusterDaemons, linkToOwner, monitor, node, program, switchPort } from "../victims.ts";
import type { Part, Position, Victim } from "../victims.ts";
import { startWitness, useWitness, WITNESS_VICTIMS } from "./witness.ts";

/** The two shapes of replicated PostgreSQL. The owner has the primary, and the standby a synchronous replica. */

const DISK = "/var/lib/postgresql/disk";
const DIRECTORY = `${DISK}/${ROLE}`;
const READERS = `${ROLE}-read`;
/** The default HangTimeout, and the interval of the probes. */
const HANG_MS = 20_000;

export const WRITING: Workload = {
  role: ROLE,
  protocol: "postgresql-busy",
  address: ADDRESS,
  startAllowanceMs: 5_000,
  followsReplicas: true,
};
const READING: Workload = { ...WRITING, role: READERS, protocol: "postgresql-reader", address: READ_ADDRESS };

/** At worst, its member fails. */
function ofMember(at: Position, name: string, title: string, part: Part): Victim {
  return {
    name: `${at}-${name}`,
    title: `The ${at}'s ${title}`,
    at,
    part,
    hypothesis: (node, roles) => {
      const instance = roles.find(({ name }) => name === ROLE)?.instances?.find((one) => one.node === node);
      // The first instance has the role's own resources.
      const suffix = instance?.name.slice(ROLE.length).replace(/^#1$/, "") ?? "";
      return { what: "resourceFails", resource: `${ROLE} database${suffix}` };
    },
    touches: at === "owner" ? [ROLE] : [],
    detectionMs: HANG_MS,
  };
}

const VICTIMS: readonly Victim[] = [
  ...(["owner", "standby"] as const).flatMap((at) => [
    node(at),
    cable(at, 0),
    cable(at, 1),
    ...clusterDaemons(at),
    {
      ...monitor(at),
      title: `The ${at}'s monitor of the replicas`,
      part: { kind: "daemon", pattern: new RegExp(`${MONITOR.source}.*"isCommon":false`) } as const,
    },
    ofMember(at, "postmaster", "postmaster", { kind: "daemon", pattern: /bin\/postgres -D/ }),
    ofMember(at, "replication", "replication port", { kind: "replication", tcpPort: POSTGRESQL_PORT }),
    { ...ofMember(at, "disk", "file system", { kind: "memberDisk", path: DISK }), states: { full: /is full/ } },
    ofMember(at, "data", "data directory", { kind: "dataDirectory", path: `${DIRECTORY}/data` }),
  ]),
  ofMember("owner", "sender", "WAL sender", { kind: "daemon", pattern: /postgres: .*walsender/ }),
  ofMember("standby", "receiver", "WAL receiver", { kind: "daemon", pattern: /postgres: .*walreceiver/ }),
  {
    name: "owner-role",
    title: "Muster's own role in the database",
    at: "owner",
    part: { kind: "databaseRole", name: REPLICATION_USER, psql: `${PROGRAMS}/psql -X -h ${ADDRESS} -U postgres` },
    touches: [],
  },
  linkToOwner("standby", 0),
  {
    name: "standby-links",
    title: "Each network between the owner and the standby",
    at: "standby",
    part: { kind: "link", to: "owner" },
    hypothesis: (node) => ({ what: "networkCut", nodes: [node] }),
    touches: [],
  },
  { ...switchPort("owner"), except: ["mtu"] },
  {
    ...program("address", "", `${ROLE} address`),
    title: "The role's address",
    part: { kind: "address", address: `${ADDRESS}/24` },
  },
];

export const COMMON = {
  needs: [...HOST_PROGRAMS, "python3", "mkfs.ext4", "pg_createcluster"],
  memberDisk: DISK,
  prepare: (host, site) => (host.name === "witness" ? startWitness(host, site) : mountDisk(host, DISK)),
} satisfies Partial<Deployment>;

export async function createRole(site: Site, more = "", programs = PROGRAMS): Promise<void> {
  const { client } = site.lab;
  const [, version] = /\) (\d+)/.exec(await sh(client, `${programs}/postgres --version`))!;
  // The primary is lost again and again on purpose.
  const settings = `FailoverThreshold=1000 Programs=${programs} Directory=${DIRECTORY}`;
  const rules = "'AccessRules=local all all peer,host all all samenet trust'";
  const shape = `--replicas ${site.nodes.length - 1} --address ${ADDRESS} ${more}`;
  await site.muster(`role create ${ROLE} --template postgresql-${version} ${shape} ${settings} ${rules}`);
  await sh(client, `${PROGRAMS}/psql -X -h ${ADDRESS} -U postgres -c 'create table ledger (id bigint primary key)'`);
}

const DESCRIPTION =
  `\`${ROLE}\` is replicated PostgreSQL, to which four sessions write. The owner has the primary, and the standby a ` +
  "synchronous replica. Each member has an ext4 that loses unflushed data with the power. " +
  "The clients use the first of two networks.";

export const threeReplicas: Deployment = {
  ...COMMON,
  name: "postgresql3",
  title: "Three nodes with replicated PostgreSQL",
  description: `${DESCRIPTION} \`${READERS}\` is the read address.`,
  lab: { hosts: 3 },
  workloads: [WRITING, READING],
  victims: VICTIMS,
  setUp: (site) => createRole(site, `--read-address ${READ_ADDRESS}`),
};

export const twoReplicas: Deployment = {
  ...COMMON,
  name: "postgresql2",
  title: "Two nodes and a witness, with replicated PostgreSQL",
  description: DESCRIPTION,
  lab: { hosts: ["n1", "n2", "witness"] },
  workloads: [WRITING],
  victims: [...VICTIMS, ...WITNESS_VICTIMS],
  async setUp(site) {
    await useWitness(site);
    await createRole(site);
  },
};
