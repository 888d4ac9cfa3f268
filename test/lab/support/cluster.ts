import assert from "node:assert/strict";
import { cpSync, mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { nodeOf } from "../../../scripts/releases.ts";
import { LAST_KNOWN_EXIT_CODE } from "../../../src/cli/connect.ts";
import { ApiClient } from "../../../src/client/api-client.ts";
import type { Lab, LabHost } from "../../../src/lab/lab.ts";
import { ErrorCatalogue } from "../../../src/model/errors.ts";
import type { Profile } from "../../../src/model/heartbeat.ts";
import type { ClusterView, GroupView, NodeView } from "../../../src/model/views.ts";
import { noteAdvice } from "../../support/advice.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { until } from "../../support/until.ts";

const NOT_REACHABLE = ErrorCatalogue.MUSTER_NOT_REACHABLE.exitCode;
const STILL_STARTING = ErrorCatalogue.MUSTER_TIMEOUT.exitCode;
const POLL_MS = 150;
const POLL_LIMIT_MS = 1_500;

export interface LabClusterOptions {
  readonly profile?: Profile;
  /** Hosts that become nodes; default all. */
  readonly nodes?: readonly string[];
  /** Modules that every host gets before it becomes a node. */
  readonly resourceTypes?: readonly string[];
  /** The directory of the built release that each host has installed now; default: this tree. */
  readonly releaseOf?: (host: string) => string;
}

/** A cluster on the hosts of a lab, spoken to as an administrator does: with the command, on one of its nodes. */
export class LabCluster {
  readonly lab: Lab;
  readonly #releaseOf: LabClusterOptions["releaseOf"];

  constructor(lab: Lab, releaseOf?: LabClusterOptions["releaseOf"]) {
    this.lab = lab;
    this.#releaseOf = releaseOf;
  }

  /** The first host creates it, the others join with tokens. */
  static async create(lab: Lab, options: LabClusterOptions = {}): Promise<LabCluster> {
    const cluster = new LabCluster(lab, options.releaseOf);
    for (const host of lab.hosts)
      for (const module of options.resourceTypes ?? []) cluster.#giveResourceType(host, module);
    const [first = "n1", ...others] = options.nodes ?? lab.hosts.map((host) => host.name);
    await cluster.muster(first, "cluster", "create", "lab", "--profile", options.profile ?? "standard");
    // Neither test faults nor a busy machine may quarantine a node.
    await cluster.api(first).send("PATCH", "/v1/cluster", { body: { properties: { QuarantineThreshold: 0 } } });
    for (const name of others) await cluster.join(first, name);
    await cluster.untilUp(first, 1 + others.length);
    return cluster;
  }

  #giveResourceType(host: LabHost, module: string): void {
    const directory = join(host.stateDirectory, "resource-types");
    mkdirSync(directory, { recursive: true });
    cpSync(module, join(directory, basename(module)));
  }

  async join(through: string, name: string, ...args: string[]): Promise<void> {
    const { token } = await this.json<{ readonly token: string }>(through, "node", "token");
    // A connection that a busy machine let break is made again; the token stays this node's.
    const join = (): ReturnType<LabHost["run"]> => this.try(name, "node", "join", token, ...args);
    let done = await join();
    for (let attempt = 1; attempt < 3 && done.code === NOT_REACHABLE; attempt++) done = await join();
    // On a busy machine the service may still be starting when the command exits. Callers that need the node wait for
    // it.
    assert.ok(
      [0, STILL_STARTING].includes(done.code ?? -1),
      `${name}$ muster node join ${args.join(" ")}\n${done.stderr}`,
    );
  }

  host(name: string): LabHost {
    return this.lab.host(name);
  }

  /** What the command printed, also the last that a node without a view knew. Fails the test when it failed. */
  async muster(host: string, ...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.try(host, ...args);
    assert.ok(code === 0 || code === LAST_KNOWN_EXIT_CODE, `${host}$ muster ${args.join(" ")}\n${stderr}`);
    return stdout;
  }

  /** The words that run `muster` on a host, in the release that it has. */
  commandOn(host: string): readonly string[] {
    const release = this.host(host).isWhole ? undefined : this.#releaseOf?.(host);
    if (release === undefined) return this.host(host).musterCommand;
    const node = [nodeOf(release), "--disable-warning=ExperimentalWarning"];
    return ["env", "MUSTER_BUILT=1", ...node, join(release, "bin", "muster.js")];
  }

  try(host: string, ...args: readonly string[]): ReturnType<LabHost["run"]> {
    return this.host(host)
      .run([...this.commandOn(host), ...args], { timeoutMs: PATIENCE_MS })
      .then(noteAdvice);
  }

  async json<Value>(host: string, ...args: readonly string[]): Promise<Value> {
    return JSON.parse(await this.muster(host, ...args, "--json")) as Value;
  }

  /** The error with which a command fails, as code and text. */
  async refused(
    host: string,
    ...args: readonly string[]
  ): Promise<{ readonly code: string; readonly message: string }> {
    const { code, stderr, stdout } = await this.try(host, ...args, "--json");
    assert.notEqual(code, 0, `${host}$ muster ${args.join(" ")} was not refused: ${stdout}`);
    return (
      JSON.parse(stderr.trim().split("\n").at(-1)!) as {
        readonly error: { readonly code: string; readonly message: string };
      }
    ).error;
  }

  /** A node's API, asked from outside through its socket; a command costs a second of a busy machine. */
  api(host: string): ApiClient {
    return new ApiClient({ socket: this.socket(host) });
  }

  socket(host: string): string {
    return join(this.host(host).stateDirectory, "nodes", host, "api.sock");
  }

  /** @returns null when it does not answer */
  async view(host: string): Promise<ClusterView | null> {
    return this.#check<ClusterView>(host, "/v1/cluster");
  }

  nodes(host: string): Promise<NodeView[]> {
    return this.api(host).get("/v1/nodes");
  }

  group(host: string, name: string): Promise<GroupView> {
    return this.api(host).get(`/v1/groups/${name}`);
  }

  async #check<Answer>(host: string, path: string): Promise<Answer | null> {
    if (!this.host(host).isOn) return null;
    return this.api(host)
      .get<Answer>(path, { timeoutMs: POLL_LIMIT_MS })
      .catch(() => null);
  }

  /** Until so many nodes are up in the eyes of one host. */
  async untilUp(host: string, count: number): Promise<void> {
    await this.until(`${count} nodes are up for ${host}`, async () => {
      const cluster = await this.view(host);
      return cluster?.state === "Active" && cluster.nodesUp === count;
    });
  }

  async untilOnline(
    host: string,
    group: string,
    options: { readonly on?: string; readonly notOn?: string } = {},
  ): Promise<GroupView> {
    let last: GroupView | null = null;
    await this.until(
      `${group} is online${options.on === undefined ? "" : ` on ${options.on}`}`,
      async () => {
        last = await this.#check<GroupView>(host, `/v1/groups/${group}`);
        return (
          last?.state === "Online" &&
          (options.on === undefined || last.ownerNode === options.on) &&
          last.ownerNode !== options.notOn
        );
      },
      () => JSON.stringify(last),
    );
    return last!;
  }

  async until(what: string, holds: () => Promise<boolean>, describe: () => string = () => ""): Promise<void> {
    await until(() => `${what} ${describe()}`, holds, { everyMs: POLL_MS });
  }
}
