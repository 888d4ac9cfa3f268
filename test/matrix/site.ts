import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Build } from "../../bench/support/builds.ts";
import type { Lab, LabHost, LabOptions } from "../../src/lab/lab.ts";
import type { HealthLine } from "../../src/model/health.ts";
import type { Profile } from "../../src/model/heartbeat.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import type { ClusterView, GroupView, ResourceView } from "../../src/model/views.ts";
import { LabCluster } from "../lab/support/cluster.ts";
import { withLab } from "../lab/support/with-lab.ts";
import { ASK_MS, until } from "../storage/rounds/commands.ts";
import { Client } from "./client.ts";
import type { Endpoint } from "./client.ts";
import type { Run } from "./judge.ts";
import { holdDisk } from "./member-disk.ts";
import { NodeApi } from "./node-api.ts";
import type { Position, Victim } from "./victims.ts";

/** A role with a client. */
export interface Workload extends Endpoint {
  readonly role: string;
  /** For mounting its storage and starting its program on the hosts of this lab. */
  readonly startAllowanceMs: number;
  /** How long it may be Online before it serves. */
  readonly bootMs?: number;
  /** For a role that runs on all nodes: the command line of its program. */
  readonly instance?: RegExp;
  /** Muster chooses its node by the state of the replicas. */
  readonly followsReplicas?: true;
  /** When each of its processes ran, if that can be seen without a client. */
  runs?(site: Site): readonly Run[];
}

/** The health that `status` shows. */
export type Health = Pick<ClusterView["health"], "level" | "broken" | "risks" | "maintenance" | "isChecked">;

/** For hosts that balance an address: what a trial would otherwise ask of a failover cluster. */
export interface Balancer {
  /** Starts what does not run on a host. A killed process stays away until then. */
  start(site: Site, host: string): Promise<unknown>;
  /** null = no host answers. */
  health(site: Site): Promise<Health | null>;
  /** The host that serves the client. */
  owner(site: Site): Promise<string>;
  /** In place of `what-if`. */
  outageMs(site: Site, victim: Victim): Promise<number>;
}

export interface Deployment {
  readonly name: string;
  readonly title: string;
  readonly description: string;
  /** Those of its hosts that are named n1, n2 and so on become nodes. */
  readonly lab: LabOptions;
  /** Programs of this machine, as in scripts/testing/packages.ts. */
  readonly needs: readonly string[];
  /** With it, the hosts form no failover cluster. */
  readonly balancer?: Balancer;
  /** The node of the first one is the owner. */
  readonly workloads: readonly Workload[];
  /** The role whose node is the coordinator. */
  readonly volumeRole?: string;
  readonly victims: readonly Victim[];
  /** Default: {@link PROFILE}. */
  readonly profile?: Profile;
  /** A mount of each node that loses what was not flushed when the node loses power. */
  readonly memberDisk?: string;
  /** What the operating system of a host would do at each boot. */
  prepare?(host: LabHost, site: Site): Promise<unknown>;
  /** Creates storage and roles in the new cluster. */
  setUp(site: Site): Promise<void>;
  /** Resolves when what its faults are to interrupt is under way. */
  beforeFault?(site: Site): Promise<void>;
  /** Has it do its work again after the repair. @returns what is wrong; null = nothing */
  afterRepair?(site: Site): Promise<string | null>;
  /** A script for every host that shows what its storage waits for. It runs after a failed cell. */
  readonly diagnosis?: string;
}

export type Hosts = Readonly<Record<Position, string>>;

/** The default of virtual machines, which the hosts of a lab resemble. */
export const PROFILE = "slow";
/** A cell begins and finishes when all clients have been served for this long. */
export const STEADY_MS = 3_000;
const COMMAND_LIMIT = "100s";

/** A late lease is reported for minutes afterwards. That neither prevents a recovery nor explains a later outage. */
export function faultsAmong(lines: readonly HealthLine[]): HealthLine[] {
  return lines.filter(({ text }) => !text.includes("repeatedly renewed late"));
}

/** The role of a group, which may be one of its instances or its primary. */
export function roleOf(group: string): string {
  return group.replace(/#.*/, "");
}

/** A deployment that runs in a lab, with its clients. */
export class Site {
  readonly deployment: Deployment;
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly build: Build;
  /** A directory that all hosts see, and that no fault touches. */
  readonly shared: string;
  readonly nodes: readonly string[];
  /** By role. */
  readonly clients = new Map<string, Client>();
  /** The hosts that have a fault. Others are asked first. */
  readonly faulty = new Set<string>();
  /** The pauses of whole machines so far. */
  readonly pauses: { readonly host: string; readonly fromMs: number; toMs: number }[] = [];
  /** Disposed of before the lab goes down. */
  readonly cleanups: (() => void)[] = [];
  /** By host: thaws its file system. A process that waits for a frozen one can be neither killed nor paused. */
  readonly frozen = new Map<string, () => Promise<void>>();
  /** If `setUp` sets it, the clients verify their servers by it. */
  authority?: string;
  readonly #apis: ReadonlyMap<string, NodeApi>;

  private constructor(deployment: Deployment, lab: Lab, build: Build, shared: string) {
    this.deployment = deployment;
    this.lab = lab;
    this.cluster = new LabCluster(lab, () => build.root);
    this.build = build;
    this.shared = shared;
    this.nodes = lab.hosts.map(({ name }) => name).filter((name) => /^n\d+$/.test(name));
    this.#apis = new Map(this.nodes.map((node) => [node, new NodeApi(lab.host(node))]));
  }

  /** Builds the deployment, runs the body, and takes the lab down. */
  static async with(deployment: Deployment, build: Build, body: (site: Site) => Promise<void>): Promise<void> {
    const shared = mkdtempSync(join(tmpdir(), "muster-matrix-"));
    const options = {
      ...deployment.lab,
      visible: [shared],
      logs: ["/var/lib/muster/nodes/*/service.log"],
      logLines: 10,
    };
    await withLab(options, async (lab) => {
      const site = new Site(deployment, lab, build, shared);
      try {
        await site.#setUp();
        await body(site);
      } finally {
        for (const cleanUp of site.cleanups) cleanUp();
        for (const thaw of site.frozen.values()) await thaw();
      }
    }).finally(() => rmSync(shared, { recursive: true, force: true }));
  }

  async #setUp(): Promise<void> {
    const { deployment, lab } = this;
    await Promise.all(lab.hosts.map(async (host) => deployment.prepare?.(host, this)));
    if (deployment.balancer === undefined) await this.#createCluster();
    await deployment.setUp(this);
    for (const workload of deployment.workloads)
      this.clients.set(workload.role, new Client(lab.client, { ...workload, authority: this.authority }));
  }

  async #createCluster(): Promise<void> {
    const { deployment, nodes } = this;
    await this.cluster.muster("n1", "cluster", "create", "lab", "--profile", deployment.profile ?? PROFILE);
    for (const [at, node] of nodes.entries()) {
      if (at > 0) await this.cluster.join("n1", node);
      await until(`${node} is up`, async () => (await this.ask<ClusterView>("/cluster"))?.nodesUp === at + 1, {
        everyMs: ASK_MS,
      });
    }
    // The same node is lost again and again on purpose.
    await this.muster("cluster set QuarantineThreshold=0");
    // It has no gateway, by which Muster would recognize the clients' network.
    await this.muster("network set 'Network 1' Role=both");
  }

  /** The nodes that can run a command, those without a fault first. */
  get runningNodes(): string[] {
    return this.nodes
      .filter((node) => this.lab.host(node).isOn && !this.lab.host(node).isPaused)
      .sort((one, other) => Number(this.faulty.has(one)) - Number(this.faulty.has(other)));
  }

  /** Runs a command that changes the cluster, and must succeed. @param line without `muster` */
  muster(line: string): Promise<string> {
    const args = [...parseCommandLine(line)];
    args.splice(args.includes("--") ? args.indexOf("--") : args.length, 0, "--timeout", COMMAND_LIMIT);
    return this.cluster.muster(this.runningNodes[0]!, ...args);
  }

  /** A request to the API. @returns null if it fails on all nodes */
  async ask<Answer>(path: string, body?: object): Promise<Answer | null> {
    if (this.deployment.balancer !== undefined) return null;
    for (const node of this.runningNodes) {
      const answer = await this.#apis.get(node)!.ask<Answer>(path, body);
      if (answer !== null) return answer;
    }
    return null;
  }

  /** From the API. @returns null if no host answers, or the cluster has no view */
  async health(): Promise<Health | null> {
    if (this.deployment.balancer !== undefined) return this.deployment.balancer.health(this);
    const view = await this.ask<ClusterView>("/cluster");
    return view?.state === "Active" ? view.health : null;
  }

  /** @returns null if the cluster is healthy, has no risk, and serves all clients */
  async whyUnhealthy(): Promise<string | null> {
    const health = await this.health();
    if (health === null) return "the cluster has no view";
    const { broken, maintenance, risks, isChecked } = health;
    const lines = [...faultsAmong(broken), ...maintenance, ...risks];
    if (lines.length > 0) return lines.map(({ text }) => text).join(" ");
    const waiting = [...this.clients].find(([, client]) => !client.isServedFor(STEADY_MS));
    if (waiting !== undefined) return `status is healthy, but ${waiting[0]} is not served (${waiting[1].lastError})`;
    return isChecked ? null : "the risks are not checked";
  }

  /** The host in each position, and the roles. A position that no node has now goes to one that runs. */
  async placement(): Promise<{ readonly hosts: Hosts; readonly roles: readonly GroupView[] }> {
    const [view, roles] = [await this.ask<ClusterView>("/cluster"), (await this.ask<GroupView[]>("/groups")) ?? []];
    const nodes = [...this.runningNodes, ...this.nodes];
    const nodeOf = (role?: string): string | undefined =>
      roles.find(({ name }) => name === role)?.ownerNode ?? undefined;
    const { balancer, workloads } = this.deployment;
    const owner = (await balancer?.owner(this)) ?? nodeOf(workloads[0]!.role) ?? nodes[0]!;
    const coordinator = nodeOf(this.deployment.volumeRole) ?? owner;
    const standby = nodes.find((node) => node !== owner && node !== coordinator) ?? coordinator;
    const orderer = view?.orderer ?? owner;
    return { hosts: { owner, coordinator, standby, orderer, witness: "witness", storage: "storage" }, roles };
  }

  /**
   * Gives each cell the same start: all workloads on one node, the coordinator on another, and no restart or failover
   * used up.
   *
   * @param owner the node for the workloads; default: the one that has the first of them
   * @throws if the cluster does not become healthy
   */
  async arrange(owner?: string): Promise<void> {
    const { workloads, volumeRole } = this.deployment;
    await this.#untilHealthy();
    if (this.deployment.balancer !== undefined) return;
    const { hosts, roles } = await this.placement();
    const home = owner ?? hosts.owner;
    const resources = (await this.ask<ResourceView[]>("/resources"))!;
    const put = async (name: string, node: string | null): Promise<void> => {
      const { ownerNode, failovers, faultMoves = 0 } = roles.find((role) => role.name === name)!;
      if (
        failovers.count + faultMoves > 0 ||
        resources.some(({ group, failures }) => roleOf(group) === name && failures.count > 0)
      ) {
        await this.muster(`role stop '${name}'`);
        await this.muster(`role start '${name}'${node === null ? "" : ` --on ${node}`}`);
      } else if (node !== null && ownerNode !== node) await this.muster(`role move '${name}' --to ${node}`);
    };
    if (volumeRole !== undefined) {
      await put(
        volumeRole,
        [hosts.coordinator, ...this.nodes].find((node) => node !== home)!,
      );
      await this.#untilHealthy();
    }
    await Promise.all(
      workloads.map(({ role, instance, followsReplicas }) => put(role, instance || followsReplicas ? null : home)),
    );
    // A move that is shorter than a gap must not count as a restart in the next cell.
    const movedMs = Date.now();
    await until("all roles answer", () =>
      [...this.clients.values()].every(({ writes }) => writes.at(-1)!.atMs > movedMs),
    );
    await this.#untilHealthy();
  }

  async #untilHealthy(): Promise<void> {
    let why: string | null = null;
    await until("healthy", async () => (why = await this.whyUnhealthy()) === null, { everyMs: ASK_MS }).catch(() =>
      assert.fail(`the cluster is not healthy before the fault: ${why}`),
    );
  }

  async boot(host: string): Promise<void> {
    if (this.lab.host(host).isOn) return;
    await this.lab.powerOn(host);
    await this.deployment.prepare?.(this.lab.host(host), this);
    if (this.deployment.balancer !== undefined) await this.deployment.balancer.start(this, host);
    else if (this.nodes.includes(host)) await this.cluster.try(host, "node", "start");
  }

  /** Restarts a killed service, on a host that has no systemd to do so. */
  async startService(node: string): Promise<void> {
    if (!this.lab.hasSystemd) await this.cluster.try(node, "node", "start");
  }

  async shutDown(host: string): Promise<void> {
    await this.frozen.get(host)?.();
    if (this.nodes.includes(host)) {
      // As systemd does at a shutdown, which cannot be refused.
      const stop = `pid=$(pgrep -of '[s]ervice run') && kill $pid && tail --pid $pid -s 0.2 -f /dev/null`;
      await this.lab.host(host).run(["sh", "-c", stop], { timeoutMs: 180_000 });
    }
    await this.lab.powerOff(host);
  }

  async powerOff(...hosts: readonly string[]): Promise<void> {
    const { memberDisk } = this.deployment;
    const nodes = hosts.filter((host) => this.nodes.includes(host) && this.lab.host(host).isOn);
    const crashes = await Promise.all(
      memberDisk === undefined ? [] : nodes.map((node) => holdDisk(this.lab.host(node), memberDisk, "crash")),
    );
    for (const host of hosts) await this.frozen.get(host)?.();
    await this.lab.powerOff(...hosts).finally(() => Promise.all(crashes.map((crash) => crash())));
  }

  async pause(host: string): Promise<void> {
    await this.frozen.get(host)?.();
    this.pauses.push({ host, fromMs: Date.now(), toMs: Infinity });
    await this.lab.pause(host, this.lab.hasKernels ? {} : { machine: true, clockRuns: true });
  }

  async resume(host: string): Promise<void> {
    await this.lab.resume(host);
    this.pauses.findLast((pause) => pause.host === host)!.toMs = Date.now();
  }
}
