import type { Lab } from "../../src/lab/lab.ts";
import { PROFILES } from "../../src/model/heartbeat.ts";
import { until } from "../../test/support/until.ts";
import { ETCD_STORE } from "../database/stores.ts";
import { Keepalived } from "../failover/keepalived.ts";
import { formCluster, muster, viewOf } from "../failover/muster.ts";
import { Pacemaker } from "../failover/pacemaker.ts";
import { ADDRESS, PORT, SERVER } from "../failover/role.ts";
import { THIS_BUILD, commandOf } from "../support/builds.ts";
import type { Build } from "../support/builds.ts";
import { startCorosync } from "./corosync.ts";

/** What is compared when nothing happens: each on three hosts with two links, as installed. */
export interface IdleKind {
  readonly name: string;
  readonly setup: string;
  /** Default 3. */
  readonly hosts?: number;
  start(lab: Lab): Promise<void>;
  /** Called after the measurement, because a node that has stopped looks cheap. @throws Error if one has */
  check?(lab: Lab): Promise<void>;
}

const LIMIT_MS = 60_000;
const TOKEN_MS = PROFILES.standard;

const PROGRAM = [process.execPath, SERVER, String(PORT)];
const DETACHED = { detached: true, stdio: "ignore" } as const;

export const IDLE_KINDS: readonly IdleKind[] = [
  {
    name: "corosync alone",
    setup: "corosync with the configuration that Muster writes for the profile standard, and no clients",
    start: (lab) => startCorosync(lab, TOKEN_MS),
  },
  musterKind(THIS_BUILD),
  {
    name: "muster with a role",
    setup: "the same with one role: an address and a program",
    start: async (lab) => {
      await formCluster(lab, "standard");
      await muster(lab, "n1", "role", "create", "web", "--address", ADDRESS, "--", ...PROGRAM);
    },
    check: checkNodesUp,
  },
  embeddedKind(THIS_BUILD),
  {
    name: "pacemaker",
    setup: "Pacemaker on corosync with the same token and link timers, without encryption and resources",
    start: (lab) => new Pacemaker(lab, { tokenMs: TOKEN_MS, monitorSeconds: 1, resources: "" }).start(),
  },
  {
    name: "keepalived",
    setup: "keepalived with one address on one link, an advertisement every second, and a program to monitor",
    start: async (lab) => {
      const keepalived = new Keepalived(lab, { advertisementSeconds: 1 });
      await keepalived.start();
      await until("one host has the address", () => keepalived.isWhole(), { limitMs: LIMIT_MS, everyMs: 200 });
    },
  },
  {
    name: "etcd",
    setup: "etcd as Debian has it, with its defaults, on one link",
    start: async (lab) => void (await ETCD_STORE.start(lab)),
  },
];

/** A cluster of this build, or of an earlier one. */
export function musterKind(build: Build): IdleKind {
  return {
    name: build.name,
    setup: `Muster, profile standard (token ${TOKEN_MS} ms), without roles`,
    start: (lab) => formCluster(lab, "standard", build),
    check: checkNodesUp,
  };
}

/** One node on the embedded engine, of this build or of an earlier one. */
export function embeddedKind(build: Build): IdleKind {
  return {
    name: `${build.name} embedded`,
    setup: "one node of `muster try` with its role",
    hosts: 1,
    start: (lab) => startEmbedded(lab, build),
  };
}

async function checkNodesUp(lab: Lab): Promise<void> {
  for (const { name } of lab.hosts)
    if ((await viewOf(lab, name))?.nodesUp !== lab.hosts.length)
      throw new Error(`${name} does not report all nodes as up, so the figures are discarded`);
}

async function startEmbedded(lab: Lab, build: Build): Promise<void> {
  const host = lab.hosts[0]!;
  host.spawn([...commandOf(build), "try", "--nodes", "1", "--", ...PROGRAM], DETACHED).unref();
  await until("the role runs", async () => host.processId(/^\S+ \S+server\.mjs/) !== null, {
    limitMs: LIMIT_MS,
    everyMs: 200,
  });
}
