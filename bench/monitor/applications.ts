import { readFileSync } from "node:fs";
import type { ClusterView } from "../../src/model/views.ts";
import { monotonicMs } from "../../src/platform/clock.ts";
import { readProcess } from "../../src/platform/process-table.ts";
import { until } from "../../test/support/until.ts";
import { apiOf, formCluster } from "../failover/muster.ts";
import { pause } from "../support/wait.ts";
import { onOneHost, startRoles } from "./one-host.ts";

/** What many generic applications cost the resource monitor of a node, as it is installed. */
export interface Cost {
  readonly startSeconds: number;
  /** Of a core. */
  readonly percent: number;
  /** Of its own, and its share of what it has in common with other processes (PSS). */
  readonly memoryMb: number;
  /** The same before the first application. */
  readonly emptyMb: number;
}

const MONITOR = /monitor-main/;
const LIMIT_MS = 600_000;
/** What the starts left is not of interest. */
const QUIET_MS = 15_000;

/** @param seconds how long it is watched */
export function applicationsCost(count: number, seconds: number): Promise<Cost> {
  return onOneHost(async (lab, host) => {
    await formCluster(lab, "standard");
    const api = apiOf(lab, host.name);
    const monitor = host.processId(MONITOR)!;
    await pause(QUIET_MS);
    const emptyMb = memoryMb(monitor);
    const names = Array.from({ length: count }, (_, number) => `a${number}`);
    for (const name of names) {
      const body = {
        name,
        group: name,
        type: "Generic Application",
        privateProperties: { CommandLine: "sleep 1000000" },
      };
      await api.send("POST", "/v1/groups", { body: { name } });
      await api.send("POST", "/v1/resources", { body });
    }
    const startedMs = monotonicMs();
    await startRoles(api, names);
    const areOnline = async (): Promise<boolean> =>
      (await api.get<ClusterView>("/v1/cluster", { timeoutMs: LIMIT_MS })).groupsOnline >= count;
    await until(`${count} applications are online`, areOnline, { limitMs: LIMIT_MS, everyMs: 500 });
    const startSeconds = (monotonicMs() - startedMs) / 1_000;
    await pause(QUIET_MS);
    const computedMs = (): number => readProcess(monitor)?.computedMs ?? Number.NaN;
    const [beforeMs, fromMs] = [computedMs(), monotonicMs()];
    await pause(seconds * 1_000);
    const percent = (100 * (computedMs() - beforeMs)) / (monotonicMs() - fromMs);
    return { startSeconds, percent, memoryMb: memoryMb(monitor), emptyMb };
  });
}

function memoryMb(processId: number): number {
  const text = readFileSync(`/proc/${processId}/smaps_rollup`, "utf8");
  return Number(/^Pss:\s+(\d+) kB/m.exec(text)?.[1]) / 1_024;
}
