import { readFileSync, readdirSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import type { LabHost } from "../../../src/lab/lab.ts";
import { commandLine } from "../../../src/lab/processes.ts";

/** Measures the activity of an idle host's processes. */

export interface Activity {
  /** Of one core. */
  readonly busyPercent: number;
  /** How often a second threads of it went to sleep, and so were woken. */
  readonly wakeUps: number;
}

export interface HostActivity extends Activity {
  /** By process and thread: "node service.js/lease". Exited children are a thread of their parent. */
  readonly threads: ReadonlyMap<string, Activity>;
  /** Packets a second that left through each adapter. */
  readonly packets: readonly number[];
}

interface Reading {
  readonly label: string;
  readonly busyNs: number;
  readonly switches: number;
}

const NS_PER_SECOND = 1e9;
const NS_PER_TICK = 1e7;
const STAT_CHILDREN_USER = 16;
const STAT_CHILDREN_SYSTEM = 17;

/** @param nameOf what a process is called, by its command line; null = ignore it */
export async function activityOf(
  hosts: readonly LabHost[],
  seconds: number,
  nameOf: (line: string) => string | null,
): Promise<readonly HostActivity[]> {
  const check = (): readonly { threads: ReadonlyMap<string, Reading>; packets: readonly number[] }[] =>
    hosts.map((host) => ({ threads: threadsOf(host, nameOf), packets: sentPackets(host) }));
  const before = check();
  const begunMs = performance.now();
  await pause(seconds * 1_000);
  const after = check();
  const passedS = (performance.now() - begunMs) / 1_000;
  return after.map((now, place) => {
    const threads = new Map<string, Activity>();
    for (const [id, { label, busyNs, switches }] of now.threads) {
      const earlier = before[place]!.threads.get(id);
      const sum = threads.get(label) ?? { busyPercent: 0, wakeUps: 0 };
      threads.set(label, {
        busyPercent: sum.busyPercent + ((busyNs - (earlier?.busyNs ?? 0)) / NS_PER_SECOND / passedS) * 100,
        wakeUps: sum.wakeUps + (switches - (earlier?.switches ?? 0)) / passedS,
      });
    }
    return {
      threads,
      busyPercent: sumOf([...threads.values()].map(({ busyPercent }) => busyPercent)),
      wakeUps: sumOf([...threads.values()].map(({ wakeUps }) => wakeUps)),
      packets: now.packets.map((count, adapter) => (count - before[place]!.packets[adapter]!) / passedS),
    };
  });
}

export function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

function threadsOf(host: LabHost, nameOf: (line: string) => string | null): ReadonlyMap<string, Reading> {
  const threads = new Map<string, Reading>();
  for (const processId of host.processes()) {
    const name = nameOf(commandLine(processId));
    if (name === null) continue;
    try {
      for (const id of readdirSync(`/proc/${processId}/task`)) {
        const place = `/proc/${processId}/task/${id}`;
        threads.set(id, {
          label: `${name}/${readFileSync(`${place}/comm`, "latin1").trim()}`,
          busyNs: Number(readFileSync(`${place}/schedstat`, "latin1").split(" ")[0]),
          switches: Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`${place}/status`, "latin1"))![1]),
        });
      }
      threads.set(`${processId} children`, {
        label: `${name}/ended children`,
        busyNs: childrenNs(processId),
        switches: 0,
      });
    } catch (error) {
      // The process has exited, and its time is counted in its parent.
      if (!["ENOENT", "ESRCH"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    }
  }
  return threads;
}

function childrenNs(processId: number): number {
  const text = readFileSync(`/proc/${processId}/stat`, "latin1");
  // The second field may hold blanks; what follows it begins with field 3.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[STAT_CHILDREN_USER - 3]) + Number(fields[STAT_CHILDREN_SYSTEM - 3])) * NS_PER_TICK;
}

const SENT_PACKETS = 9;

/** In the order of the host's networks. */
function sentPackets(host: LabHost): readonly number[] {
  return readFileSync(`/proc/${host.initProcessId}/net/dev`, "latin1")
    .split("\n")
    .flatMap((line) => {
      const [, adapter, figures] = /^\s*(eth\d+):\s*(.*)$/.exec(line) ?? [];
      return adapter === undefined ? [] : [{ adapter, packets: Number(figures!.split(/\s+/)[SENT_PACKETS]) }];
    })
    .sort((a, b) => (a.adapter < b.adapter ? -1 : 1))
    .map(({ packets }) => packets);
}
