import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import type { GroupView } from "../../../src/model/views.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../../storage/rounds/database.ts";
import { until } from "../../support/until.ts";
import type { Deployment } from "../site.ts";
import {
  cable,
  clusterDaemons,
  linkToOwner,
  localStorage,
  monitor,
  mount,
  node,
  program,
  switchPort,
} from "../victims.ts";
import type { Position, Victim } from "../victims.ts";
import { startWitness, useWitness, WITNESS_VICTIMS } from "./witness.ts";

const DISK_BYTES = 512 * 1024 ** 2;
/** The device of the pool. Its table makes the faults of the disk. The offset hides its label on the disk below. */
const COPY = { kind: "device", mapping: "copy", table: `0 ${DISK_BYTES / 512 - 2048} linear /dev/ubdb 2048` } as const;

const RENAME_FILE = "/var/lib/muster/other-devices";

function disk(at: Position): Victim {
  const states = { errors: /The copy on \S+ is .*its device has failed/ };
  return { ...localStorage("data"), name: `${at}-disk`, title: `The ${at}'s disk`, at, part: COPY, states };
}

function pool(at: Position): Victim {
  const states = { full: /Pool 'main' on \S+ is full/, late: /The copy on \S+ is .*not attached/ };
  const part = { kind: "pool", disk: "data" } as const;
  return { ...localStorage("data"), name: `${at}-pool`, title: `The ${at}'s part of the pool`, at, part, states };
}

export const drbd: Deployment = {
  name: "drbd",
  title: "Two nodes and a witness, with PostgreSQL on DRBD",
  description:
    "`db` is PostgreSQL on a replicated disk of a pool. The clients and the witness use the first of two networks.",
  lab: { hosts: ["n1", "n2", "witness"], kernel: { storage: "drbd", disks: [DISK_BYTES], needsGate: true } },
  needs: [...HOST_PROGRAMS, "curl", "python3", "mkfs.ext4", "pg_createcluster"],
  workloads: [{ role: "db", protocol: "postgresql", address: ADDRESS, startAllowanceMs: 15_000 }],
  victims: [
    ...(["owner", "standby"] as const).flatMap((at) => [
      { ...node(at), states: { "power-off": /The copy on \S+ is outdated \(complete until .*is down/ } },
      cable(at, 0),
      cable(at, 1),
      ...clusterDaemons(at),
      disk(at),
      pool(at),
    ]),
    {
      ...node("owner"),
      name: "owner-devices",
      title: "The owner",
      part: { kind: "deviceNames", file: RENAME_FILE },
    },
    ...WITNESS_VICTIMS,
    linkToOwner("standby", 0),
    {
      name: "standby-links",
      title: "Each network between the two nodes",
      at: "standby",
      part: { kind: "link", to: "owner" },
      hypothesis: (node) => ({ what: "networkCut", nodes: [node] }),
      touches: [],
    },
    {
      ...linkToOwner("standby", 0),
      name: "standby-tunnels",
      title: "The standby's tunnels",
      part: { kind: "tunnels" },
    },
    { name: "owner-rules", title: "The owner's nftables rules", at: "owner", part: { kind: "ruleSet" }, touches: [] },
    monitor("owner"),
    program("postgres", /bin\/postgres /, "db database"),
    {
      ...disk("owner"),
      name: "file-system",
      title: "The database's file system",
      part: { kind: "fileSystem", path: "/srv/data" },
      hypothesis: () => ({ what: "storageLost", storage: "data" }),
      states: { full: /98 % full/ },
    },
    {
      ...disk("owner"),
      name: "ext4",
      title: "The database's ext4",
      part: { kind: "ext4", path: "/srv/data" },
      states: { corrupt: /has recorded errors/ },
    },
    {
      ...mount("data", "/srv/data"),
      name: "held-mount",
      part: { kind: "heldMount", path: "/srv/data", role: "db" },
      waiting: ["db"],
      states: { busy: /stop makes no progress: process \d+ \(dd\)/ },
    },
    {
      ...linkToOwner("standby", 0),
      name: "standby-copy",
      title: "The standby's copy",
      part: { kind: "replica", disk: "data", tcpPort: 7800 },
      states: { disconnect: /outdated .*its link is down/, rebuild: /is partly copied \(\d+ %\)/ },
    },
    mount("data", "/srv/data"),
    switchPort("owner"),
    {
      ...program("address", "", "db address"),
      title: "The role's address",
      part: { kind: "address", address: `${ADDRESS}/24` },
    },
    {
      ...program("firewall", "", "db database"),
      part: { kind: "firewall", tcpPort: 5432 },
      hypothesis: () => ({ what: "clientsBlocked", role: "db" }),
      cause: /can no longer connect to \S+:5432/,
    },
  ],

  prepare(host, site) {
    if (host.name === "witness") return startWitness(host, site);
    return sh(
      host,
      `modprobe dm-mod; export DM_DISABLE_UDEV=1
      # Other devices take the first numbers.
      for name in $(cat ${RENAME_FILE} 2> /dev/null); do dmsetup create $name --table '0 2048 error'; done
      dmsetup create ${COPY.mapping} --table '${COPY.table}'`,
    );
  },

  async setUp(site) {
    await useWitness(site);
    const devices = site.nodes.map((name) => `--device ${name}:/dev/mapper/${COPY.mapping}`);
    await site.muster(`pool create main ${devices.join(" ")}`);
    await site.muster("disk create data --size 256M");
    await site.muster(`role create db --template postgresql --disk data --address ${ADDRESS}`);
    await createTable(site.lab, (await site.placement()).hosts.owner);
    // An earlier build has no such check, or only reports by default.
    if ((await site.ask<GroupView>("/groups/db"))?.clientCheck) await site.muster("role set db ClientCheck=failover");
  },

  // Only a port that has worked raises an alarm.
  async beforeFault(site) {
    await until("db is reached", async () => {
      const role = await site.ask<GroupView>("/groups/db");
      return role !== null && (role.clientCheck?.state ?? "reachable") === "reachable";
    });
  },
};
