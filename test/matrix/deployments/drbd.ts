import { HOST_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { sh } from "../../storage/rounds/commands.ts";
import { ADDRESS, createTable } from "../../storage/rounds/database.ts";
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

const DISK_BYTES = 256 * 1024 ** 2;
/** Like a logical volume. Its table makes the faults of the disk. */
const COPY = { kind: "device", mapping: "copy", table: `0 ${DISK_BYTES / 512} linear /dev/ubdb 0` } as const;

function disk(at: Position): Victim {
  const states = { errors: /The copy on \S+ is .*its device has failed/ };
  return { ...localStorage("data"), name: `${at}-disk`, title: `The ${at}'s disk`, at, part: COPY, states };
}

export const drbd: Deployment = {
  name: "drbd",
  title: "Two nodes and a witness, with PostgreSQL on DRBD",
  description: "`db` is PostgreSQL on a replicated disk. The clients and the witness use the first of two networks.",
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
    ]),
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
      part: { kind: "replica", disk: "data", device: "LVM-HOST", tcpPort: 7800 },
      states: { disconnect: /outdated .*its link is down/, rebuild: /is partly copied \(\d+ %\)/ },
    },
    mount("data", "/srv/data"),
    switchPort("owner"),
    {
      ...program("address", "", "db address"),
      title: "The role's address",
      part: { kind: "address", address: `${ADDRESS}/24` },
    },
    { ...program("firewall", "", "db database"), part: { kind: "firewall", tcpPort: 5432 } },
  ],

  prepare(host, site) {
    if (host.name === "witness") return startWitness(host, site);
    const create = `dmsetup create ${COPY.mapping} --uuid LVM-${host.name} --table '${COPY.table}'`;
    return sh(host, `modprobe dm-mod; DM_DISABLE_UDEV=1 ${create}`);
  },

  async setUp(site) {
    await useWitness(site);
    const copies = site.nodes.map((name) => `--copy ${name}:LVM-${name}`);
    await site.muster(`disk create data ${copies.join(" ")}`);
    await site.muster(`role create db --template postgresql --disk data --address ${ADDRESS}`);
    await createTable(site.lab, (await site.placement()).hosts.owner);
  },
};
