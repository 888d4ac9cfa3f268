import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { CTDB_LIMIT_MS } from "../../model/fault-times.ts";
import { CTDB_PORT } from "../../model/file-servers/scale-out.ts";
import type { ScaleOutPlan } from "../../model/file-servers/scale-out.ts";
import type { ResourceContext } from "../../monitor/resource-type.ts";
import { monotonicMs, sleepMs } from "../../platform/clock.ts";
import { isListenedOn } from "../../platform/listening-ports.ts";
import { runTool } from "../../platform/run.ts";
import type { ToolResult } from "../../platform/run.ts";
import { LEADER_FILE, NODES_FILE, readPlan } from "./ctdb-files.ts";
import { Daemon } from "./daemon.ts";
import type { Layout } from "./layout.ts";
import { inNamespace } from "./namespace.ts";
import type { SambaOptions } from "./smb-conf.ts";

const ASK_EVERY_MS = 250;
const ALLOW_PORT = `Allow TCP port ${CTDB_PORT} between the nodes, also in their tunnels`;
const PEER_LIMIT_S = 5;
/** A node that is lost is out of the view sooner, and its port is not to blame. */
const APART_WARNING_MS = 20_000;
/** Long before TCP gives up a connection, after about 15 minutes. CTDB would then recover without fencing. */
const APART_LIMIT_MS = 60_000;
/** The node with the lock checks this often that it leads. An ordinary election can cause a single miss. */
const LEADER_CHECK_S = 5;
const LEADER_MISSES_MAX = 2;
/** A leader announces itself every second. */
const LEADER_WAIT_S = 3;

/** These keep data in a node's own databases, or bypass the mount that fences a lost node. */
export const UNCLUSTERED_MODULE = /ceph(?!_snapshots)|gluster|tdb|streams_depot/;

/** With these, each share also gets the module fileid. */
export const CLUSTERED_SAMBA: SambaOptions = {
  clustering: "yes",
  // Device numbers differ between nodes. Without fileid, two nodes both grant an exclusive open of one file.
  "fileid:algorithm": "fsname",
  // Durable handles need this. Programs on the nodes then do not see the byte-range locks of clients.
  "posix locking": "no",
};

/** Muster is the only failure detector: CTDB neither gives up on a silent node nor bans one. */
const TUNABLES = "KeepaliveLimit=1000000\nEnableBans=0\nRerecoveryTimeout=1\nMonitorInterval=2\n";

/**
 * CTDB's protocol for a lock program: print 0 and stay while the lock is held, or print 1. A second program on the
 * holder's node must be refused too. Its command line must be the same on all nodes, or ctdbd exits.
 *
 * A leader that loses the lock stays the leader, and every later recovery fails. So the program makes it resign.
 *
 * The reverse happens when a frozen leader resumes for a moment. Its successor hears it and gives way, but keeps the
 * lock, and a node that has the lock never stands for election. So it is made to resign too, which frees the lock.
 */
const LOCK_SCRIPT = `exec 9> "$0.held"
if [ ! -e ${LEADER_FILE} ] || ! flock --nonblock 9; then printf 1; exit 0; fi
printf 0
leads() { [ "$(ctdb -t ${LEADER_WAIT_S} leader)" = "$(ctdb pnn)" ]; }
resign() {
  ctdb setleaderrole off
  while { kill -0 $$ || leads; } && kill -0 $PPID; do sleep 1; done
  ctdb setleaderrole on
}
{
  missed=0
  while [ $missed -lt ${LEADER_MISSES_MAX} ] && sleep ${LEADER_CHECK_S} && kill -0 $$; do
    if leads; then missed=0; else missed=$((missed + 1)); fi
  done
  ! kill -0 $$ || resign
} 9>&- > /dev/null 2>&1 &
while [ -e ${LEADER_FILE} ] && kill -0 $PPID; do sleep 1 9>&- > /dev/null; done
kill -0 $PPID || exit 0
resign 9>&- > /dev/null 2>&1 &
`;

/** @param persistent the directory of the databases that hold the server's identity */
function ctdbConf({ run }: Layout, address: string, persistent: string): string {
  return `[logging]
log level = WARNING
[cluster]
node address = ${address}
cluster lock = !/bin/sh /etc/ctdb/cluster-lock
leader timeout = 2
[database]
volatile database directory = ${run}/ctdb/volatile
state database directory = ${run}/ctdb/state
persistent database directory = ${persistent}
[failover]
disabled = true
[legacy]
realtime scheduling = false
`;
}

/** The ctdbd of one instance of a Scale-Out File Server. */
export class Ctdb {
  readonly #context: ResourceContext;
  readonly #layout: Layout;
  #daemon: Daemon | null = null;
  #nodes = "";
  /** Since when each node that serves has not answered, by its position. */
  #silent = new Map<number, number>();

  constructor(context: ResourceContext, layout: Layout) {
    this.#context = context;
    this.#layout = layout;
  }

  /** Returns when it has recovered the databases together with all instances that serve. */
  async start(plan: ScaleOutPlan, persistent: string): Promise<void> {
    const { etc, run } = this.#layout;
    for (const path of [`${etc}/ctdb/events/legacy`, `${run}/ctdb/volatile`, `${run}/ctdb/state`, persistent])
      mkdirSync(path, { recursive: true, mode: 0o700 });
    writeFileSync(`${etc}/ctdb/ctdb.conf`, ctdbConf(this.#layout, plan.nodes[plan.self]!, persistent));
    writeFileSync(`${etc}/ctdb/ctdb.tunables`, TUNABLES);
    writeFileSync(`${etc}/ctdb/cluster-lock`, LOCK_SCRIPT);
    symlinkSync(NODES_FILE, `${etc}/ctdb/nodes`);
    symlinkSync("/bin/true", `${etc}/ctdb/notify.sh`);
    this.#nodes = String(plan.nodes);
    await this.#untilPortIsFree();
    this.#daemon = new Daemon(this.#context, "ctdbd", inNamespace(this.#layout, ["ctdbd", "--interactive"]));
    await this.#daemon.untilReady(() => this.#whyNotJoined(), ASK_EVERY_MS);
  }

  /** A clause; null = it answers. */
  async problem(): Promise<string | null> {
    const { code, errors } = await this.#ask("pnn");
    return code === 0 ? null : `ctdbd does not answer (${errors})`;
  }

  /** CTDB itself does not notice a silent node. @returns whether all other nodes that serve have answered */
  async pingPeers(): Promise<boolean> {
    const plan = readPlan();
    const nowMs = monotonicMs();
    const peers = plan?.serving.filter((node) => node !== plan.self) ?? [];
    const answers = await Promise.all(peers.map((node) => this.#ask("-t", `${PEER_LIMIT_S}`, "-n", `${node}`, "ping")));
    const silent = peers.filter((_node, at) => answers[at]!.code !== 0);
    this.#silent = new Map(silent.map((node) => [node, this.#silent.get(node) ?? nowMs]));
    return silent.length === 0;
  }

  /** The result of {@link pingPeers}; null = nothing to report. `isFinal` = this instance must stop serving. */
  whyApart(): { readonly reason: string; readonly isFinal: boolean } | null {
    const plan = readPlan();
    const silentMs = (node: number): number => monotonicMs() - (this.#silent.get(node) ?? Infinity);
    const apart = plan?.serving.filter((node) => silentMs(node) > APART_WARNING_MS) ?? [];
    if (plan === null || apart.length === 0) return null;
    return {
      reason: `CTDB does not reach ${apart.map((node) => plan.nodes[node]).join(", ")}, so clients wait. ${ALLOW_PORT}`,
      isFinal: apart.some((node) => node === plan.leader && silentMs(node) > APART_LIMIT_MS),
    };
  }

  /** Has CTDB read the list of nodes again if it has changed. @returns why that has failed, as a clause */
  async followNodes(): Promise<string | null> {
    const nodes = String(readPlan()?.nodes ?? this.#nodes);
    if (nodes === this.#nodes) return null;
    const { code, errors } = await this.#ask("reloadnodes");
    if (code !== 0) return `CTDB has not taken the new list of nodes (${errors}). Stop the role and start it again`;
    this.#nodes = nodes;
    return null;
  }

  async stop(): Promise<void> {
    await this.#daemon?.stop(CTDB_LIMIT_MS, "leader");
  }

  /** A role is deleted before its programs have stopped. */
  async #untilPortIsFree(): Promise<void> {
    for (; isListenedOn(CTDB_PORT); await sleepMs(ASK_EVERY_MS)) {
      this.#context.signal.throwIfAborted();
      this.#context.stillWaiting(
        `TCP port ${CTDB_PORT} is in use. Unless a deleted server is still stopping, run: systemctl disable --now ctdb`,
      );
    }
  }

  #ask(...args: readonly string[]): Promise<ToolResult> {
    return runTool(...inNamespace(this.#layout, ["ctdb", ...args]), CTDB_LIMIT_MS);
  }

  async #whyNotJoined(): Promise<string | null> {
    const { output } = await this.#ask("-X", "nodestatus", "all");
    const plan = readPlan();
    if (plan === null) return "the service has not listed the nodes";
    const rows = output.split("\n").map((line) => line.split("|"));
    const isSet = (node: number, flag: string): boolean =>
      rows.find((row) => row[1] === String(node))?.[rows[0]!.indexOf(flag)] !== "0";
    if (isSet(plan.self, "Disconnected")) return "ctdbd is starting";
    // A node may be added while this one starts.
    await this.followNodes();
    const apart = plan.serving.find((node) => isSet(node, "Disconnected"));
    if (apart !== undefined) return `CTDB does not reach ${plan.nodes[apart]}. ${ALLOW_PORT}`;
    return isSet(plan.self, "Unhealthy") || isSet(plan.self, "Inactive") ? "CTDB is recovering its databases" : null;
  }
}
