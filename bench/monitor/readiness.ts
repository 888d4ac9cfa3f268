import { readFileSync } from "node:fs";
import type { LabHost } from "../../src/lab/lab.ts";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import { READINESS_INTERVAL_MS } from "../../src/model/roles/readiness.ts";
import type { ReadinessView } from "../../src/model/roles/readiness.ts";
import { monotonicMs } from "../../src/platform/clock.ts";
import { LabCluster } from "../../test/lab/support/cluster.ts";
import { installUnit, writeUnit } from "../../test/lab/support/units.ts";
import { withLab } from "../../test/lab/support/with-lab.ts";
import { sh } from "../../test/support/sh.ts";
import { until } from "../../test/support/until.ts";
import { pause } from "../support/wait.ts";

/** What readiness checks add to an idle node: all its processes, systemd and D-Bus included, with and without them. */
export interface ReadinessCost {
  /** Of a core. */
  readonly withChecks: number;
  readonly withoutChecks: number;
}

const QUIET_MS = 15_000;
/** Both periods have the same number of every other regular task. */
const ROUNDS = 2;

/** @param count roles: a third each are programs, units and OCF agents, no two of which share a file */
export function readinessCost(count: number): Promise<ReadinessCost> {
  return withLab({ hosts: 1, hasSystemd: true }, async (lab) => {
    const host = lab.hosts[0]!;
    const names = Array.from({ length: count }, (_, number) => `r${number}`);
    installUnit(host);
    for (const name of names) writeUnit(host, `${name}.service`, `ExecStart=/var/lib/${name}/run`, "User=nobody");
    await sh(host, `for name in ${names.join(" ")}; do install -D /bin/sleep /var/lib/$name/run; done`);
    await sh(host, "systemctl daemon-reload");
    const api = (await LabCluster.create(lab)).api(host.name);
    for (const [number, name] of names.entries()) {
      await api.send("POST", "/v1/groups", { body: { name } });
      await api.send("POST", "/v1/resources", { body: { name, group: name, ...resourceOf(name, number) } });
    }
    await until(
      "all are checked",
      async () => {
        const [view] = await api.get<ReadinessView[]>("/v1/readiness");
        if (view!.problems.length > 0) throw new Error(JSON.stringify(view!.problems[0]));
        return view!.isChecked;
      },
      { limitMs: 120_000, everyMs: 10 },
    );
    const withChecks = await percentOf(host);
    for (const name of names)
      await api.send("PATCH", `/v1/resources/${name}`, { body: { properties: { CheckReadiness: 0 } } });
    return { withChecks, withoutChecks: await percentOf(host) };
  });
}

function resourceOf(name: string, number: number): { readonly type: string; readonly privateProperties: PropertyBag } {
  const directory = `/var/lib/${name}`;
  return [
    {
      type: "Generic Application",
      privateProperties: { CommandLine: `${directory}/run 999`, CurrentDirectory: directory, User: "nobody" },
    },
    { type: "Generic Service", privateProperties: { ServiceName: name } },
    { type: "ocf:heartbeat:Dummy", privateProperties: { state: `${directory}/state` } },
  ][number % 3]!;
}

async function percentOf(host: LabHost): Promise<number> {
  // The control group also counts processes that have exited, such as agents.
  const usedMs = (): number =>
    Number(
      /usage_usec (\d+)/.exec(readFileSync(`/proc/${host.initProcessId}/root/sys/fs/cgroup/cpu.stat`, "utf8"))![1],
    ) / 1_000;
  await pause(QUIET_MS);
  const [beforeMs, fromMs] = [usedMs(), monotonicMs()];
  await pause(ROUNDS * READINESS_INTERVAL_MS);
  return (100 * (usedMs() - beforeMs)) / (monotonicMs() - fromMs);
}
