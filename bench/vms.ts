import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROFILES } from "../src/model/heartbeat.ts";
import { vmSockets } from "../src/model/vms/spec.ts";
import { monotonicMs, sleepMs } from "../src/platform/clock.ts";
import { VmSite } from "../test/vms/support/site.ts";
import type { TestVm } from "../test/vms/support/site.ts";
import { goal, print, summarize } from "./report.ts";
import type { CaseResult } from "./report.ts";
import { cleanUpAfterExit } from "./support/cleanup.ts";
import { needRoot, readOptions, printNote } from "./support/options.ts";
import { musterMigration, PlainVm } from "./vms/migrations.ts";
import type { Timing } from "./vms/migrations.ts";
import { PEER_SOCKET, startPacemaker } from "./vms/pacemaker.ts";
import { untilRunning, untilWritten } from "./vms/watch.ts";

/**
 * A guest on Ceph RBD: migrations beside plain QEMU, and failovers beside Pacemaker with libvirt, on the same hosts.
 * `sudo npm run bench -- machines` [--trials 5] [--json]. See docs/benchmarks.md.
 */

const TRIALS = 5;
/** Migrations are short, and vary more. */
const MIGRATIONS_PER_TRIAL = 3;
/** Takeover waits and checks after the return of a node are over by then. */
const SETTLE_MS = 8_000;

needRoot();
cleanUpAfterExit();
const { json, ...options } = readOptions();
const trials = options.trials ?? TRIALS;

/** What keeps the guest running. */
interface Contender {
  /** A QMP socket of its QEMU. */
  readonly socket: string;
  /** Waits until all nodes are up and the guest runs. */
  settledOwner(): Promise<string>;
  powerOn(host: string): Promise<void>;
}

// Pacemaker has no volume to recover either, and Ceph commits only one change of its blocklist each second.
await VmSite.with({ profile: "standard", hasVolume: false }, async (site) => {
  const vm = await site.createVm("vm1", { disk: "rbd", words: ["lines=0.05"] });
  await site.start(vm);
  const ours = await migrations("Muster", () => musterMigration(site, vm));
  const unfenced = await failovers("Muster without a fence agent", site, muster(site, vm));
  for (const { name } of site.lab.hosts) {
    setPower(site, name, "on");
    await site.muster(
      "node",
      "set",
      name,
      "FenceAgent=fence_dummy",
      `FenceParameters=status_file=${powerFile(site, name)}`,
    );
  }
  const fenced = await failovers("Muster", site, muster(site, vm));
  await site.muster("role", "stop", vm.name);
  // The hosts return without Muster.
  await site.lab.powerOff(...site.lab.hosts.map(({ name }) => name));
  for (const { name } of site.lab.hosts) await site.boot(name);

  const plain = await PlainVm.start(site, vm);
  const bare = await migrations("plain QEMU", () => plain.migrate());
  await plain.stop();

  const peer = await startPacemaker(site, vm, PROFILES.standard, (name) => powerFile(site, name))
    .then((pacemaker) => failovers("Pacemaker", site, { socket: PEER_SOCKET, ...pacemaker }))
    .catch((error: Error) => {
      printNote(`Pacemaker could not be measured: ${error.message}`);
      process.exitCode = 1;
      return null;
    });
  const goals = [
    goal("power-off until the guest runs, Muster / Pacemaker", peer && fenced.runs.median / peer.runs.median, "<= 0.8"),
    goal(
      "standstill of a migration, Muster - plain QEMU, ms",
      ours.standstill.median - bare.standstill.median,
      "<= 150",
    ),
    goal("duration of a migration, Muster - plain QEMU, ms", ours.duration.median - bare.duration.median, "<= 2000"),
  ];
  const contenders = [peer, fenced, unfenced].filter((one) => one !== null);
  const results = [
    ...contenders.map(({ runs }) => runs),
    ...contenders.map(({ writes }) => writes),
    bare.standstill,
    ours.standstill,
    bare.duration,
    ours.duration,
  ];
  print("machines", results, goals, json);
});

function muster(site: VmSite, { name, uuid, guest }: TestVm): Contender {
  return {
    socket: vmSockets(uuid).control,
    async settledOwner() {
      await guest.untilReady();
      return (await site.cluster.untilOnline(site.witness, name)).ownerNode!;
    },
    powerOn: (host) => site.powerOn(host),
  };
}

/** Both clusters ask fence_dummy, which reads this file as another agent asks a power switch. */
function powerFile(site: VmSite, host: string): string {
  return join(site.shared, `power-${host}`);
}

function setPower(site: VmSite, host: string, state: "on" | "off"): void {
  writeFileSync(powerFile(site, host), state);
}

async function failovers(
  name: string,
  site: VmSite,
  contender: Contender,
): Promise<Record<"runs" | "writes", CaseResult>> {
  const runs: number[] = [];
  const writes: number[] = [];
  for (let trial = 1; trial <= trials; trial++) {
    const owner = await contender.settledOwner();
    await sleepMs(SETTLE_MS);
    const others = site.lab.hosts.filter((host) => host.name !== owner);
    const faultMs = monotonicMs();
    const running = untilRunning(others, contender.socket);
    await site.lab.powerOff(owner);
    setPower(site, owner, "off");
    runs.push((await running) - faultMs);
    writes.push((await untilWritten(others, contender.socket)) - faultMs);
    printNote(`${name}, trial ${trial}: ${owner} powered off, the guest runs after ${Math.round(runs.at(-1)!)} ms`);
    setPower(site, owner, "on");
    await contender.powerOn(owner);
  }
  return {
    runs: summarize(`power-off until the guest runs, ${name}`, "ms", runs),
    writes: summarize(`power-off until its first write, ${name}`, "ms", writes),
  };
}

async function migrations(
  name: string,
  migrate: () => Promise<Timing>,
): Promise<Record<"standstill" | "duration", CaseResult>> {
  const timings: Timing[] = [];
  while (timings.length < MIGRATIONS_PER_TRIAL * trials) {
    timings.push(await migrate());
    await sleepMs(1_000);
  }
  printNote(`${name}: ${timings.length} migrations`);
  return {
    standstill: summarize(
      `standstill of a migration, ${name}`,
      "ms",
      timings.map((one) => one.standstillMs),
    ),
    duration: summarize(
      `duration of a migration, ${name}`,
      "ms",
      timings.map((one) => one.durationMs),
    ),
  };
}
