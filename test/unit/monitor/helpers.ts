import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import type { MonitorLoss, MonitorOrder, MonitorReport } from "../../../src/monitor/contract.ts";
import { endLeftovers } from "../../../src/monitor/processes/leftovers.ts";
import { killProcess } from "../../../src/monitor/processes/role-processes.ts";
import { parseLines } from "../../../src/monitor/runtime/output-lines.ts";
import type { MonitorHostOptions } from "../../../src/monitor/supervisor/host.ts";
import { ProcessMonitorHost } from "../../../src/monitor/supervisor/host.ts";
import { monotonicMs } from "../../../src/platform/clock.ts";
import {
  hasEnded,
  readFileLocksLimit,
  readProcess,
  readProcesses,
  readVariable,
} from "../../../src/platform/process-table.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { until } from "../../support/until.ts";

/** Generous: two noisy cores, and other tests beside this one. */

/** Inside a role of another cluster, or under a limit, daemons that clear their environment are not recognized. */
export const MARKS_WORK = readFileLocksLimit("self") === null;
/** Clears the environment where that makes no difference. */
export const CLEAR_ENVIRONMENT = MARKS_WORK ? "env -i" : "env";

export type StateReport = Extract<MonitorReport, { kind: "state" }>;

export function runs(processId: number): boolean {
  const entry = readProcess(processId);
  return entry !== null && !hasEnded(entry);
}

/** Waits until a process is gone. @returns how long it took */
export async function untilGone(processId: number, limitMs = PATIENCE_MS): Promise<number> {
  const startedMs = monotonicMs();
  await until(`process ${processId} to be gone`, () => !runs(processId), { limitMs });
  return monotonicMs() - startedMs;
}

let counter = 0;

/** A directory and a cluster of its own for one test, and the certainty that nothing stays behind. */
export class Workbench {
  readonly directory = mkdtempSync(join(tmpdir(), "muster-monitor-test-"));
  readonly clusterId = `test-${process.pid}-${++counter}`;
  readonly hosts: TestHost[] = [];
  #effect = 0;

  path(name: string): string {
    return join(this.directory, name);
  }

  effect(): string {
    return `1.${++this.#effect}.0`;
  }

  host(node = 1, options: Partial<MonitorHostOptions> = {}): TestHost {
    const host = new TestHost(this.hostOptions(node, options));
    this.hosts.push(host);
    return host;
  }

  hostOptions(node: number, options: Partial<MonitorHostOptions> = {}): MonitorHostOptions {
    return {
      directory: this.directory,
      clusterId: this.clusterId,
      clusterName: "TEST",
      node: { id: node, name: `node${node}` },
      incarnation: 1,
      workingDirectory: this.directory,
      ...options,
    };
  }

  application(
    id: string,
    commandLine: string,
    privateProperties: PropertyBag = {},
    properties: PropertyBag = {},
  ): ResourceRecord {
    return {
      id,
      name: `Application ${id}`,
      group: "g1",
      type: "Generic Application",
      dependencies: [],
      possibleOwners: null,
      properties,
      privateProperties: { CommandLine: commandLine, StopTimeout: 3000, ...privateProperties },
    };
  }

  online(
    resource: ResourceRecord,
    generation = 1,
    options: Partial<Extract<MonitorOrder, { kind: "online" }>> = {},
  ): Extract<MonitorOrder, { kind: "online" }> {
    return {
      kind: "online",
      effect: this.effect(),
      generation,
      resource,
      groupName: "Role",
      reason: "test",
      startBeforeMs: monotonicMs() + 60_000,
      ...options,
    };
  }

  /** Everything of this cluster that runs anywhere on the machine. */
  processes(): number[] {
    const prefix = `${this.clusterId}:`;
    return readProcesses()
      .filter(
        (entry) =>
          !hasEnded(entry) &&
          ["MUSTER_ROLE_TOKEN", "MUSTER_MONITOR"].some((name) =>
            readVariable(entry.processId, name)?.startsWith(prefix),
          ),
      )
      .map((entry) => entry.processId);
  }

  /** Its lines without their times. */
  output(resource: string): string {
    try {
      const text = readFileSync(join(this.directory, "output", `${resource}.log`), "utf8");
      const lines = parseLines(text, { atMs: 0, node: "" }).map((line) => line.text);
      return lines.join("\n") + (text.endsWith("\n") ? "\n" : "");
    } catch {
      return "";
    }
  }

  /** Stops everything, checks that nothing is left, and removes the directory. */
  async close(): Promise<void> {
    for (const host of this.hosts) await host.host.stop({ graceful: false, reason: "end of the test" });
    let left: number[] = [];
    try {
      await until("all processes of the test to end", () => this.processes().length === 0, { limitMs: 3000 });
    } catch {
      left = this.processes();
      for (const processId of left) killProcess(processId);
      await endLeftovers({ directory: this.directory, clusterId: this.clusterId });
    }
    rmSync(this.directory, { recursive: true, force: true });
    assert.deepEqual(left, [], "processes were left behind");
  }
}

export class TestHost {
  readonly host: ProcessMonitorHost;
  readonly reports: StateReport[] = [];
  readonly deaths: string[] = [];
  readonly losses: MonitorLoss[] = [];
  /** Inventory at the time of each death. */
  readonly inventoriesAtDeath: number[] = [];

  constructor(options: MonitorHostOptions) {
    this.host = new ProcessMonitorHost(options);
  }

  async start(): Promise<this> {
    await this.host.start({
      onReport: (report) => {
        if (report.kind === "state") this.reports.push(report);
      },
      onDied: (reason, loss) => {
        this.deaths.push(reason);
        this.losses.push(loss);
        this.inventoriesAtDeath.push(this.host.inventory().length);
      },
    });
    return this;
  }

  get monitorProcessId(): number {
    const [processId] = this.host.processIds();
    assert.ok(processId !== undefined, "there is a monitor");
    return processId;
  }

  /** The newest report of a resource once it is in that state (and answers that order). */
  async reaches(
    resource: string,
    state: StateReport["state"],
    effect?: string,
    limitMs = PATIENCE_MS,
  ): Promise<StateReport> {
    return until(
      `${resource} to be ${state}; reports: ${JSON.stringify(this.reports)}`,
      () => {
        const last = this.reports.findLast((report) => report.resource === resource);
        return last?.state === state && (effect === undefined || last.effect === effect) ? last : null;
      },
      { limitMs },
    );
  }

  async bringOnline(order: Extract<MonitorOrder, { kind: "online" }>): Promise<StateReport> {
    this.host.send(order);
    return this.reaches(order.resource.id, "online", order.effect);
  }
}
