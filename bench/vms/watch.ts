import { existsSync } from "node:fs";
import { Qmp } from "../../src/drivers/qemu/qmp.ts";
import type { LabHost } from "../../src/lab/lab.ts";
import { monotonicMs, sleepMs } from "../../src/platform/clock.ts";

/** Watches QEMU from outside of its host, in the same way for all contenders. Times are monotonic milliseconds. */

const POLL_MS = 5;
const DISK_POLL_MS = 100;
const LIMIT_MS = 120_000;

/** Waits until a QEMU on one of the hosts serves the socket. */
export async function connectWhenThere(hosts: readonly LabHost[], socket: string): Promise<Qmp> {
  for (const untilMs = monotonicMs() + LIMIT_MS; monotonicMs() < untilMs; await sleepMs(POLL_MS))
    for (const path of hosts.map((host) => `/proc/${host.initProcessId}/root${socket}`)) {
      const qmp = existsSync(path) ? await Qmp.connect(path, LIMIT_MS).catch(() => null) : null;
      if (qmp !== null) return qmp;
    }
  throw new Error(`no QEMU serves ${socket}`);
}

/** When QEMU next reports the event. */
export function eventOf(qmp: Qmp, wanted: string): Promise<number> {
  return new Promise((resolve, reject) => {
    setTimeout(() => reject(new Error(`QEMU did not report ${wanted}`)), LIMIT_MS).unref();
    qmp.onEvent((name) => name === wanted && resolve(monotonicMs()));
  });
}

/** When a guest runs on one of the hosts. */
export async function untilRunning(hosts: readonly LabHost[], socket: string): Promise<number> {
  const qmp = await connectWhenThere(hosts, socket);
  try {
    const resumed = eventOf(qmp, "RESUME");
    resumed.catch(() => undefined);
    return (await qmp.execute<{ running: boolean }>("query-status")).running ? monotonicMs() : await resumed;
  } finally {
    qmp.close();
  }
}

/** When the guest's disk has completed its first write. */
export async function untilWritten(hosts: readonly LabHost[], socket: string): Promise<number> {
  const qmp = await connectWhenThere(hosts, socket);
  try {
    for (const untilMs = monotonicMs() + LIMIT_MS; monotonicMs() < untilMs; await sleepMs(DISK_POLL_MS)) {
      const disks = await qmp.execute<{ stats: { wr_operations: number } }[]>("query-blockstats");
      if (disks.some(({ stats }) => stats.wr_operations > 0)) return monotonicMs();
    }
    throw new Error("the guest does not write");
  } finally {
    qmp.close();
  }
}
