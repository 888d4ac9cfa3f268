import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import type { ApiClient } from "../../../src/client/api-client.ts";
import { HOST_CLOCK_VARIABLE } from "../../../src/lab/clock.ts";
import type { Lab } from "../../../src/lab/lab.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { PROFILES } from "../../../src/model/heartbeat.ts";
import type { Profile } from "../../../src/model/heartbeat.ts";
import { OutOfPatience, PATIENCE_MS } from "../../support/patience.ts";
import { checkSafety } from "../../support/safety.ts";
import type { Sampled } from "../../support/sample.ts";
import { checkAnswers, lastGenerations, longestOutageMs } from "./answers.ts";
import { Bystanders } from "./bystanders.ts";
import { Client } from "./client.ts";
import { nowMs } from "./clock.ts";
import { LabCluster } from "./cluster.ts";
import { addContainers } from "./containers.ts";
import { giveDisks } from "./disks.ts";
import { SERVICE_PATTERN, checkExits } from "./exits.ts";
import { checkHeartbeats, parseHeartbeats } from "./heartbeats.ts";
import type { Heartbeat } from "./heartbeats.ts";
import { unexcusedAnswers, unexcusedHeartbeats } from "./pauses.ts";
import type { HostPause } from "./pauses.ts";
import { watchStability } from "./stability.ts";
import { withLab } from "./with-lab.ts";
import { Workload } from "./workload.ts";

export interface SceneOptions {
  readonly hosts: number;
  readonly profile?: Profile;
  /** Hosts that are nodes from the start; default all. */
  readonly nodes?: readonly string[];
  readonly stateBytesMax?: number;
  /** The state of each host is on a disk of its own of this size. */
  readonly diskBytes?: number;
  /** Every host has the bridge of a container engine, also when it was off. */
  readonly hasContainers?: boolean;
  /** A pause can stop the clock of a host. */
  readonly hasOwnClocks?: boolean;
  /** A directory that gets all logs and records, whole, when something is wrong. */
  readonly evidenceTo?: string;
  /** A directory with built releases, and the one in it that each host has installed now. */
  readonly releases?: { readonly directory: string; readonly of: (host: string) => string };
}

export const ADDRESS = "10.77.0.100";
export const PORT = 8_080;
const LOGS = ["/var/lib/muster/nodes/*/service.log", "/var/lib/muster/corosync/corosync.log"];
const ASK_EVERY_MS = 10;
const ANSWER_LIMIT_MS = 300;
const POLL_MS = 150;
/** A token is 500 ms, and what this process misses the machine's other programs miss. */
const STALL_MS = 200;
/** Tests must not exhaust the failover limits of a role. */
const FAILOVERS = 10_000;
export { SERVICE_PATTERN };
const BEATS_TAIL_BYTES = 1_024;
const ANSWERS_KEPT = 20_000;
const HERE = (file: string): string => fileURLToPath(new URL(`./programs/${file}`, import.meta.url));

interface Outcome {
  readonly outageMs: number;
  readonly owner: string;
}

/**
 * A cluster with two roles and their observers: `web` has an address and behind it a program that identifies itself,
 * and a client asks it all the time; `batch` is a program alone that records in a file when it runs.
 */
export class Scene {
  readonly lab: Lab;
  readonly cluster: LabCluster;
  readonly client: Client;
  /** All hosts see it. */
  readonly shared: string;
  readonly bystanders: Bystanders;
  /** Pauses of whole machines so far. Within their bounds, two copies are not a violation. */
  readonly pauses: HostPause[] = [];
  /** Of the profile. */
  readonly tokenMs: number;
  readonly #names: string[];
  readonly #hasContainers: boolean;
  readonly #starting = new Set<string>();
  readonly #workloads: Workload[] = [];

  private constructor(lab: Lab, cluster: LabCluster, shared: string, names: readonly string[], options: SceneOptions) {
    this.#hasContainers = options.hasContainers === true;
    this.tokenMs = PROFILES[options.profile ?? "standard"];
    this.bystanders = new Bystanders(lab);
    this.lab = lab;
    this.cluster = cluster;
    this.shared = shared;
    this.#names = [...names];
    this.client = new Client(lab, { address: ADDRESS, port: PORT, everyMs: ASK_EVERY_MS, limitMs: ANSWER_LIMIT_MS });
  }

  /** Makes it, runs the body, checks everything that was seen, and leaves nothing. */
  static async with(options: SceneOptions, body: (scene: Scene) => Promise<void>): Promise<void> {
    const shared = mkdtempSync(join(tmpdir(), "muster-scene-"));
    try {
      const { evidenceTo } = options;
      await withLab(
        {
          hosts: options.hosts,
          visible: options.releases === undefined ? [shared] : [shared, options.releases.directory],
          logs: LOGS,
          hasOwnClocks: options.hasOwnClocks === true,
          ...(evidenceTo === undefined ? {} : { logsTo: evidenceTo }),
          stateBytesMax: options.stateBytesMax ?? options.diskBytes ?? null,
        },
        async (lab) => {
          if (options.diskBytes !== undefined) await giveDisks(lab, options.diskBytes);
          if (options.hasContainers === true) await Promise.all(lab.hosts.map(addContainers));
          const names = options.nodes ?? lab.hosts.map((host) => host.name);
          const cluster = await LabCluster.create(lab, {
            profile: options.profile ?? "standard",
            nodes: names,
            resourceTypes: [HERE("gated-server.mjs")],
            releaseOf: options.releases?.of,
          });
          const scene = new Scene(lab, cluster, shared, names, options);
          await scene.#makeRoles(options);
          scene.client.start();
          try {
            try {
              await body(scene);
            } finally {
              // Also after a failure: a timeout may be retried, and must not hide a violation.
              await Promise.all([scene.client.stop(), ...scene.#workloads.map((workload) => workload.stop())]);
              scene.check();
              for (const workload of scene.#workloads) workload.check();
            }
          } catch (error) {
            if (evidenceTo !== undefined) scene.#keepEvidence(evidenceTo);
            throw error;
          }
        },
      );
    } finally {
      rmSync(shared, { recursive: true, force: true });
    }
  }

  #keepEvidence(directory: string): void {
    mkdirSync(directory, { recursive: true });
    writeFileSync(
      join(directory, "answers.jsonl"),
      this.client.answers.map((answer) => `${JSON.stringify(answer)}\n`).join(""),
    );
    writeFileSync(join(directory, "pauses.json"), JSON.stringify(this.pauses));
    if (existsSync(this.beatsFile)) cpSync(this.beatsFile, join(directory, "beats.jsonl"));
  }

  get beatsFile(): string {
    return join(this.shared, "beats");
  }

  /** The newest sign of life of `batch`. */
  get lastBeat(): Heartbeat {
    // Parsing the records of a long run would stall this process.
    const tail = readFileSync(this.beatsFile).subarray(-BEATS_TAIL_BYTES).toString();
    return JSON.parse(tail.split("\n").at(-2)!) as Heartbeat;
  }

  /** All of them so far. */
  heartbeats(): readonly Heartbeat[] {
    return existsSync(this.beatsFile) ? parseHeartbeats(readFileSync(this.beatsFile, "utf8")) : [];
  }

  async #makeRoles({ hasOwnClocks = false }: SceneOptions): Promise<void> {
    const api = this.cluster.api(this.names[0]!);
    const node = `${process.execPath} --disable-warning=ExperimentalWarning`;
    // Its records are compared between hosts, so no pause may stop its clock.
    const recorder = hasOwnClocks ? `env ${HOST_CLOCK_VARIABLE}=1 ${node}` : node;
    for (const name of ["web", "batch"]) {
      await api.send("POST", "/v1/groups", { body: { name } });
      await api.send("PATCH", `/v1/groups/${name}`, { body: { properties: { FailoverThreshold: FAILOVERS } } });
    }
    const program = (type: string, CommandLine: string): object => ({
      type,
      properties: { RestartThreshold: FAILOVERS },
      privateProperties: { CommandLine },
    });
    await this.cluster.until("the type of the server is known", async () =>
      (await api.get<{ readonly name: string }[]>("/v1/resource-types")).some(({ name }) => name === "Gated Server"),
    );
    await api.send("POST", "/v1/resources", {
      body: {
        name: "address",
        group: "web",
        type: "IP Address",
        privateProperties: { Address: ADDRESS, SubnetMask: "255.255.255.0" },
      },
    });
    await api.send("POST", "/v1/resources", {
      body: {
        name: "server",
        group: "web",
        ...program("Gated Server", `${node} ${HERE("role-server.ts")} ${ADDRESS} ${PORT}`),
      },
    });
    await api.send("PUT", "/v1/resources/server/dependency", { body: { dependency: "[address]" } });
    await api.send("POST", "/v1/resources", {
      body: {
        name: "worker",
        group: "batch",
        ...program("Generic Application", `${recorder} ${HERE("process-role.ts")} ${this.beatsFile}`),
      },
    });
    for (const name of ["web", "batch"]) await api.send("POST", `/v1/groups/${name}/online`, { body: {} });
    for (const name of ["web", "batch"]) await this.cluster.untilOnline(this.names[0]!, name);
  }

  /** Who answers the client now. */
  async owner(): Promise<string> {
    const sinceMs = nowMs();
    await this.untilServed({ sinceMs });
    return this.client.lastReply!.node!;
  }

  /** The nodes that are to be there. */
  get names(): readonly string[] {
    return this.#names;
  }

  /** A host of the lab becomes a node. */
  async grow(name: string): Promise<void> {
    await this.cluster.join(this.#names[0]!, name);
    this.#names.push(name);
    await this.untilWhole();
  }

  /** Asks a node that is in the active view; when it has just left it, another one. */
  async through<Answer>(ask: (api: ApiClient) => Promise<Answer>): Promise<Answer> {
    const deadlineMs = nowMs() + PATIENCE_MS;
    for (;;) {
      const views = await Promise.all(this.names.map((name) => this.cluster.view(name)));
      const name = this.names.find((_one, place) => views[place]?.state === "Active");
      try {
        if (name !== undefined) return await ask(this.cluster.api(name));
      } catch (error) {
        if (MusterError.from(error).code !== "MUSTER_NO_QUORUM" || nowMs() > deadlineMs) throw error;
      }
      assert.ok(nowMs() < deadlineMs, "no node is in an active view");
      await sleep(POLL_MS);
    }
  }

  others(name: string): string[] {
    return this.names.filter((other) => other !== name);
  }

  /** Until the client gets replies to what it asks after a moment, from a generation above one. */
  async untilServed(options: { readonly sinceMs: number; readonly above?: number }): Promise<void> {
    await this.cluster.until(
      `the client is answered${options.above === undefined ? "" : ` by a generation above ${options.above}`}`,
      async () => {
        const last = this.client.lastReply;
        return last !== null && last.begunMs >= options.sinceMs && last.generation! > (options.above ?? -1);
      },
      () => `last reply ${JSON.stringify(this.client.lastReply)}, now ${nowMs()}`,
    );
  }

  /** Until every node that is to be there is up in its own eyes, and the roles are online. */
  async untilWhole(names: readonly string[] = this.names): Promise<void> {
    let seen: readonly unknown[] = [];
    await this.cluster.until(
      `${names.join(", ")} are up and the roles online`,
      async () => {
        await Promise.all(names.map((name) => this.revive(name)));
        const views = await Promise.all(names.map((name) => this.cluster.view(name)));
        seen = views.map((view) => view && [view.state, view.nodesUp, view.groupsOnline, view.epoch, view.problems]);
        return views.every(
          (view) =>
            view?.state === "Active" &&
            view.nodesUp === names.length &&
            view.groupsOnline === view.groups &&
            view.epoch === views[0]!.epoch,
        );
      },
      () => JSON.stringify(seen),
    );
  }

  /** As systemd does on a machine: a service that has exited is started again. */
  async revive(name: string): Promise<void> {
    const host = this.lab.host(name);
    if (!host.isOn || host.isPaused || this.#starting.has(name) || host.processId(SERVICE_PATTERN) !== null) return;
    this.#starting.add(name);
    try {
      if (this.#hasContainers) await addContainers(host);
      await this.cluster.try(name, "node", "start");
    } finally {
      this.#starting.delete(name);
    }
  }

  /** Moves `web` where the scenario wants it. */
  async moveTo(name: string): Promise<void> {
    if ((await this.owner()) === name) return;
    const before = this.client.lastReply!.generation!;
    await this.through((api) => api.send("POST", "/v1/groups/web/move", { body: { node: name } }));
    await this.untilServed({ sinceMs: nowMs(), above: before });
  }

  /**
   * One fault, from a healthy cluster to a healthy cluster: what the client saw of it is measured and all that was seen
   * so far is checked. A machine that stands still for a part of the token looks like a second fault: then the error
   * names the stall, which scripts/testing/flaky.ts lists.
   */
  async scenario(context: Pick<TestContext, "diagnostic">, scenario: Scenario): Promise<Outcome> {
    const stalls = monitorEventLoopDelay({ resolution: ASK_EVERY_MS });
    stalls.enable();
    try {
      return await this.#run(context, scenario);
    } catch (error) {
      const stalledMs = stalls.max / 1e6;
      if (!(error instanceof OutOfPatience) || stalledMs < STALL_MS) throw error;
      this.check();
      throw new Error(`this machine stalled for ${stalledMs.toFixed(0)} ms: ${error.message}`, { cause: error });
    } finally {
      stalls.disable();
    }
  }

  async #run(context: Pick<TestContext, "diagnostic">, scenario: Scenario): Promise<Outcome> {
    await this.untilWhole();
    const owner = await this.owner();
    const before = this.client.lastReply!.generation!;
    const epoch = (await this.cluster.view(owner))?.epoch;
    const fromMs = nowMs();
    const target = scenario.on === "other" ? this.others(owner)[0]! : owner;
    const watched = {
      nodes: this.names,
      tokenMs: this.tokenMs,
      diagnostic: (text: string) => context.diagnostic(text),
    };
    const { stability, outageMs, healedMs } = await this.bystanders.during(watched, async () => {
      this.bystanders.touch(target);
      const undo = await scenario.fault(this, target);
      let seen;
      try {
        const views = await this.#observe(scenario, fromMs, nowMs(), before);
        if (scenario.isUnnoticed === true)
          assert.equal((await this.cluster.view(owner))?.epoch, epoch, `${scenario.name}: the view changed`);
        seen = { stability: views, outageMs: longestOutageMs(this.client.answers, fromMs, nowMs()), healedMs: nowMs() };
      } finally {
        // Also after a failure: the scenarios that follow are not to fail for this one.
        await undo?.();
      }
      await this.untilWhole();
      await this.untilServed({ sinceMs: nowMs() });
      return seen;
    });
    const wholeMs = nowMs() - healedMs;
    const healedOutageMs = longestOutageMs(this.client.answers, healedMs, nowMs());
    this.check();
    const moved =
      this.client.lastReply!.generation === before
        ? "did not move"
        : `moved from ${owner} to ${this.client.lastReply!.node}`;
    context.diagnostic(
      `${scenario.name}: no answer for ${outageMs.toFixed(0)} ms, ${moved}${stability}; whole ` +
        `${(wholeMs / 1_000).toFixed(1)} s after healing, ${healedOutageMs.toFixed(0)} ms without answer then`,
    );
    return { outageMs, owner };
  }

  /** While it is broken. @returns a note about the views */
  async #observe(scenario: Scenario, fromMs: number, faultAtMs: number, before: number): Promise<string> {
    let stability = "";
    if (scenario.isStable === true) {
      const { changedMs, members } = await watchStability(this.cluster, this.names, faultAtMs);
      stability = `; the last view, of ${members.join(", ")}, came after ${(changedMs / 1_000).toFixed(1)} s`;
    }
    if (scenario.expect === "waits") {
      await this.untilWaiting();
      await this.untilSilent();
    } else if (scenario.expect === "moves") {
      await this.untilServed({ sinceMs: fromMs, above: before });
    } else {
      await sleep(scenario.watchMs ?? (scenario.isStable === true ? 0 : WATCH_MS));
      if (scenario.expect !== "safe") await this.untilServed({ sinceMs: nowMs() });
      const { generation, node } = this.client.lastReply!;
      if (scenario.expect === "stays" && generation !== before) throw new OutOfPatience(`the role moved to ${node}`);
    }
    return stability;
  }

  /** Until all of these nodes that run report that they wait for others. */
  async untilWaiting(names: readonly string[] = this.names): Promise<void> {
    const running = names.filter((name) => this.lab.host(name).isOn && !this.lab.host(name).isPaused);
    let seen: readonly unknown[] = [];
    await this.cluster.until(
      `${running.join(", ")} wait`,
      async () => {
        const views = await Promise.all(running.map((name) => this.cluster.view(name)));
        seen = views.map((view) => view && [view.state, view.epoch, view.problems[0]]);
        return views.every((view) => view?.state === "Waiting");
      },
      () => JSON.stringify(seen),
    );
  }

  /** A waiting node serves nothing: what was asked after a moment is not answered. */
  async untilSilent(): Promise<void> {
    const sinceMs = nowMs();
    await sleep(WATCH_MS);
    const last = this.client.lastReply;
    assert.ok(last === null || last.begunMs < sinceMs, `${last?.node} answers although no view is active`);
  }

  /** Everything that was seen so far. @throws SafetyViolation */
  check(): void {
    const problems = [
      ...checkAnswers(unexcusedAnswers(this.client.answers, this.pauses)),
      ...checkHeartbeats(unexcusedHeartbeats(this.heartbeats(), this.pauses)),
    ];
    checkSafety("two owners", () => assert.deepEqual(problems, []));
    checkExits(this.lab);
  }

  /** Lets go of answers that were checked, but for the newest: a long run must not fill the memory. */
  forget(): void {
    const { answers } = this.client;
    if (answers.length > ANSWERS_KEPT) answers.splice(0, answers.length - ANSWERS_KEPT);
  }

  /** Whether the client's kept connection has followed the role. */
  async untilKeptFollowed(): Promise<void> {
    await this.cluster.until("the kept connection is served by the owner", async () => {
      const { own, kept } = lastGenerations(this.client.answers);
      return own === kept;
    });
  }

  /** Stops the clients of the database and judges what they saw. */
  async judge(context: Pick<TestContext, "diagnostic">, workload: Workload): Promise<void> {
    await workload.stop();
    const { operations, unknown, objects } = await this.through((api) => workload.judge(api));
    context.diagnostic(`database: ${operations} operations on ${objects} objects, ${unknown} of unknown outcome`);
    assert.ok(operations > 0);
  }

  workload(random?: () => number, name?: string): Workload {
    const workload = new Workload(
      this.names.map((node) => this.cluster.socket(node)),
      random,
      name,
    );
    this.#workloads.push(workload);
    return workload;
  }
}

export interface Scenario extends Sampled {
  readonly name: string;
  /** Which node is hit: the owner of the role, or one that is not. */
  readonly on: "owner" | "other";
  readonly fault: Fault;
  /**
   * waits = too many are lost: no node serves until the fault is repaired; safe = whether any node serves is not
   * checked.
   */
  readonly expect: "moves" | "stays" | "either" | "waits" | "safe";
  /** The nodes that are left must agree on a view soon, and keep it. */
  readonly isStable?: boolean;
  /** No node leaves the view. */
  readonly isUnnoticed?: boolean;
  /** How long a role that must stay is watched. */
  readonly watchMs?: number;
}

/** Breaks something of a node. @returns the repair function */
export type Fault = (scene: Scene, name: string) => Promise<(() => Promise<void>) | null>;

const WATCH_MS = 2_500;

export function sleep(timeMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, timeMs));
}
