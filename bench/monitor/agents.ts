import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { LabHost } from "../../src/lab/lab.ts";
import { until } from "../../test/support/until.ts";
import { apiOf, formCluster } from "../failover/muster.ts";
import { Pacemaker } from "../failover/pacemaker.ts";
import { succeed } from "../support/run.ts";
import { pause } from "../support/wait.ts";
import { onOneHost, startRoles } from "./one-host.ts";

/**
 * How long a cluster of one node takes to start many OCF agents of the kind that does nothing, from the command to the
 * last one. Each leaves a file when it is started: checking those costs neither cluster anything.
 */

const LIMIT_MS = 300_000;
const TOOL_LIMIT_MS = 60_000;
/** Until what the configuration caused is over: Pacemaker asks each agent first whether it runs. */
const QUIET_MS = 5_000;
/** The state directory as programs on the host see it. */
const INSIDE = "/var/lib/muster/dummies";
/** As often as Muster asks by default. */
const MONITOR_SECONDS = 60;

/** @returns seconds */
export function pacemakerStarts(count: number): Promise<number> {
  return onOneHost(async (lab, host) => {
    const pacemaker = new Pacemaker(lab, {
      tokenMs: null,
      monitorSeconds: MONITOR_SECONDS,
      resources: Array.from({ length: count }, (_, number) => primitive(number)).join(""),
      options: { "stop-all-resources": true },
    });
    await pacemaker.start();
    const isIdle = async (): Promise<boolean> =>
      /S_IDLE/.test(await succeed(host, ["crmadmin", "--status", host.name], TOOL_LIMIT_MS).catch(() => ""));
    await until("Pacemaker has asked all agents", isIdle, { limitMs: LIMIT_MS, everyMs: 1_000 });
    await pause(QUIET_MS);
    await until("Pacemaker is idle", isIdle, { limitMs: LIMIT_MS, everyMs: 1_000 });
    return startAll(host, count, async () => {
      await succeed(
        host,
        ["crm_attribute", "--type", "crm_config", "--name", "stop-all-resources", "--update", "false"],
        TOOL_LIMIT_MS,
      );
    });
  });
}

function primitive(number: number): string {
  const id = `d${number}`;
  return (
    `<primitive id="${id}" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="${id}-values">` +
    `<nvpair id="${id}-state" name="state" value="${INSIDE}/${id}"/></instance_attributes><operations>` +
    `<op id="${id}-monitor" name="monitor" interval="${MONITOR_SECONDS}s" timeout="60s"/></operations></primitive>`
  );
}

/** @returns seconds */
export function musterStarts(count: number): Promise<number> {
  return onOneHost(async (lab, host) => {
    await formCluster(lab, "standard");
    const api = apiOf(lab, host.name);
    const names = Array.from({ length: count }, (_, number) => `d${number}`);
    for (const name of names) {
      await api.send("POST", "/v1/groups", { body: { name } });
      const privateProperties = { state: `${INSIDE}/${name}` };
      await api.send("POST", "/v1/resources", { body: { name, group: name, type: "ocf:Dummy", privateProperties } });
    }
    await pause(QUIET_MS);
    return startAll(host, count, () => startRoles(api, names));
  });
}

async function startAll(host: LabHost, count: number, command: () => Promise<void>): Promise<number> {
  mkdirSync(filesOf(host), { recursive: true });
  const startedMs = performance.now();
  const asked = command();
  const started = (): number => readdirSync(filesOf(host)).filter((name) => /^d\d+$/.test(name)).length;
  await until(`${count} agents are started`, async () => started() === count, { limitMs: LIMIT_MS, everyMs: 50 });
  const seconds = (performance.now() - startedMs) / 1_000;
  await asked;
  return seconds;
}

function filesOf(host: LabHost): string {
  return join(host.stateDirectory, "dummies");
}
