import { randomBytes } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { corosyncConfiguration } from "../../src/consensus/engine/corosync/configuration.ts";
import { COROSYNC_ENVIRONMENT } from "../../src/consensus/engine/corosync/daemon.ts";
import type { Lab } from "../../src/lab/lab.ts";
import { until } from "../../test/support/until.ts";

const LIMIT_MS = 60_000;
const TOOL_LIMIT_MS = 10_000;
const KEY = randomBytes(256);

/**
 * corosync with the configuration that Muster writes, on every host.
 *
 * @throws Error when not all hosts become members
 */
export async function startCorosync(lab: Lab, tokenMs: number): Promise<void> {
  const text = corosyncConfiguration({
    clusterName: "bench",
    clusterId: "bench",
    nodes: lab.hosts.map(({ name, addresses }, place) => ({
      id: place + 1,
      name,
      addresses: addresses.map(({ ipv4 }) => ipv4),
    })),
    tokenMs,
    keyFile: "/etc/corosync/authkey",
    stateDirectory: "/var/lib/corosync",
    logFile: "/var/log/corosync/corosync.log",
  });
  for (const host of lab.hosts) {
    const directory = `/proc/${host.initProcessId}/root/etc/corosync`;
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "corosync.conf"), text);
    writeFileSync(join(directory, "authkey"), KEY, { mode: 0o400 });
    host.spawn(["corosync", "-f"], { detached: true, stdio: "ignore", environment: COROSYNC_ENVIRONMENT }).unref();
  }
  for (const host of lab.hosts)
    await until(
      `all nodes are members on ${host.name}`,
      async () => {
        const { stdout } = await host.run(["corosync-cmapctl", "runtime.members"], { timeoutMs: TOOL_LIMIT_MS });
        return stdout.match(/\.status .*= joined/g)?.length === lab.hosts.length;
      },
      { limitMs: LIMIT_MS, everyMs: 200 },
    );
}
