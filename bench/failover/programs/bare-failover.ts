import { fork, spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { constants, openSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { copyMessage, CpgConnection } from "../../../src/engine/corosync/cpg.ts";
import { AddressTable } from "../../../src/network/addresses.ts";
import type { WantedAddress } from "../../../src/network/addresses.ts";
import { Announcer } from "../../../src/network/announcements.ts";
import { findOtherHolder, HANDOVER_PROBING } from "../../../src/network/duplicates.ts";
import { becomeOrdinary, preferThisProcess } from "../../../src/platform/priority.ts";
import { udpSocket } from "../../../src/platform/udp.ts";

/**
 * The steps of a failover that cannot be removed (docs/benchmarks.md), with nothing in them: the messages and syncs of
 * a new view, the end of the old program, the test for another holder of the address, and the start. It has no log,
 * lease, gate, lock or reports, and survives one fault at a time. Argument: "service", with BARE_PLAN in its
 * environment.
 */
export interface BarePlan {
  readonly isFirstOwner: boolean;
  /** Addresses of all. */
  readonly hosts: readonly string[];
  readonly address: WantedAddress;
  /** For Node. */
  readonly program: readonly string[];
  /** Exists while all are members and the owner is known. */
  readonly wholeFile: string;
}

const Message = { propose: 1, state: 2, install: 3, accept: 4, active: 5, owner: 6 } as const;
/** A service has so many, and the kernel frees them before anybody learns of its death. */
const THREADS = 3;
const RELEASE_PORT = 3_345;
const MAJORITY = 2;
/** The others have joined by then. */
const JOINED_MS = 3_000;
/** cpg.h: the process has ended, and not its node. */
const PROCESS_DOWN = 5;

const [, self = "", part] = process.argv;
const plan = JSON.parse(process.env["BARE_PLAN"]!) as BarePlan;
if (isMainThread) preferThisProcess();
if (!isMainThread) parentPort!.on("message", () => undefined);
else if (part === "monitor") await monitor();
else await service();

async function service(): Promise<void> {
  for (let thread = 0; thread < THREADS; thread++) new Worker(self, { execArgv: [] }).unref();
  const child = fork(self, ["monitor"], { detached: true });
  await once(child, "message");
  const disk = openSync("/var/lib/muster/promise", constants.O_CREAT | constants.O_WRONLY | constants.O_DSYNC);
  let release = Promise.withResolvers<void>();
  udpSocket("IPv4")
    .on("message", () => release.resolve())
    .bind(RELEASE_PORT);
  let [owner, members] = [0, 0];
  const send = (message: number): void => {
    if (!group.multicast(Uint8Array.of(message))) setTimeout(send, 1, message);
  };
  const take = (): void => void child.send("start", () => send(Message.owner));
  const group = CpgConnection.connect({
    onChange(all, left) {
      members = all.length;
      rmSync(plan.wholeFile, { force: true });
      const lost = left.find(({ nodeid }) => nodeid === owner) as { readonly reason: number } | undefined;
      // The lease of a silent node has run out by now.
      if (lost !== undefined && lost.reason !== PROCESS_DOWN) release.resolve();
      if (members < MAJORITY && owner === group.nodeid) child.send("stop");
      if (members < MAJORITY || lost !== undefined) owner = 0;
      if (owner === group.nodeid) send(Message.owner);
      else if (members >= MAJORITY && lost !== undefined && all[0]!.nodeid === group.nodeid) send(Message.propose);
    },
    onMessage(from, _process, source) {
      const bytes = new Uint8Array(1);
      copyMessage(bytes, source, 1);
      const message = bytes[0]!;
      if (message === Message.owner) {
        owner = from;
        release = Promise.withResolvers();
        if (members === plan.hosts.length) writeFileSync(plan.wholeFile, "");
      } else if (message === Message.active) {
        if (from === group.nodeid) void release.promise.then(take);
      } else if (from !== group.nodeid) {
        if (message === Message.propose || message === Message.install) writeSync(disk, "x", 0);
        send(message + 1);
      }
    },
    onRound: () => undefined,
    onLost: () => process.exit(1),
  });
  group.join("bare");
  if (plan.isFirstOwner) setTimeout(take, JOINED_MS);
}

async function monitor(): Promise<void> {
  const table = await AddressTable.open();
  const { address, adapter } = plan.address;
  const { hardwareAddress } = table.link(adapter)!;
  const socket = udpSocket("IPv4");
  let running: { readonly program: ChildProcess; readonly announcer: Announcer } | null = null;
  const start = async (): Promise<void> => {
    await findOtherHolder(adapter, hardwareAddress, address, new AbortController().signal, HANDOVER_PROBING);
    await table.add(plan.address);
    const announcer = new Announcer({ adapter, hardwareAddress, address }, () => undefined);
    running = { announcer, program: spawn(process.execPath, plan.program, { stdio: "ignore", detached: true }) };
    becomeOrdinary(running.program.pid!);
  };
  const stop = async (): Promise<void> => {
    if (running === null) return;
    const { program, announcer } = running;
    running = null;
    announcer.stop();
    program.kill("SIGKILL");
    await Promise.all([once(program, "exit"), table.remove(table.find(address)!)]);
  };
  process.on("message", (order) => void (order === "start" ? start() : stop()));
  process.on("disconnect", async () => {
    await stop();
    await Promise.all(plan.hosts.map((host) => new Promise((sent) => socket.send("x", RELEASE_PORT, host, sent))));
    process.exit(0);
  });
  process.send!("ready");
}
