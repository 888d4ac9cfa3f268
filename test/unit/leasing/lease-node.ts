import { rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { AcceptedInstall, ActiveView } from "../../../src/consensus/lease/rules/ledger.ts";
import { leaseParameters } from "../../../src/consensus/lease/rules/parameters.ts";
import { monotonicMs } from "../../../src/consensus/lease/thread/clock.ts";
import type { LeaseHostOptions } from "../../../src/consensus/lease/thread/host.ts";
import { LeaseHost } from "../../../src/consensus/lease/thread/host.ts";
import { Nftables } from "../../../src/platform/network/nftables.ts";
import { serve } from "../network/test-network.ts";

/** A node's service as far as the lease goes: a main loop and a lease host. */

const DEADLINE_PATH = join(tmpdir(), `muster-deadline-${process.pid}`);

let host: LeaseHost | null = null;
let permitUntilMs = 0;
let staleTicks = 0;
const exits: string[] = [];
const repairs: string[] = [];

function theHost(): LeaseHost {
  if (host === null) throw new Error("not started");
  return host;
}

serve({
  async start(
    options: Omit<
      LeaseHostOptions,
      "parameters" | "onPermit" | "onExit" | "onRepaired" | "isPhysical" | "freezeDeadlinePath"
    >,
    tokenMs: number,
  ) {
    host = new LeaseHost({
      ...options,
      isPhysical: true,
      freezeDeadlinePath: DEADLINE_PATH,
      parameters: leaseParameters({ tokenMs }),
      onPermit: (untilMs) => (permitUntilMs = untilMs),
      onStaleNode: () => staleTicks++,
      onExit: (reason) => exits.push(reason),
      onRepaired: (problem) => repairs.push(problem),
    });
    // Also while it starts: the worker takes a main loop that it does not hear of for dead.
    setInterval(() => host?.alive(), 100);
    await host.start().finally(() => rmSync(DEADLINE_PATH, { force: true }));
  },
  active: (view: ActiveView) => theHost().activeDelivered(view),
  // The holds count from a moment between the two readings of the clock.
  accept: (install: AcceptedInstall) => ({
    beforeMs: monotonicMs(),
    holds: theHost().accept(install),
    nowMs: monotonicMs(),
  }),
  own: (addresses: string[]) => theHost().ownAddresses(addresses),
  setClustered: (addresses: string[]) => theHost().setClustered(addresses),
  watch: (device: string) => theHost().watch({ device, isNeeded: true }),
  watchdog: () => theHost().watchdog,
  staleTicks: () => staleTicks,
  status: () => theHost().status(),
  permit: () => permitUntilMs - monotonicMs(),
  isLate: () => theHost().late.worst(monotonicMs()) !== null,
  seen: () => ({ exits, repairs }),
  close: (remove: boolean) => theHost().close({ remove }),
  processor: () => process.cpuUsage(),
  nft: (commands: string) => {
    const nftables = new Nftables();
    try {
      return nftables.run(commands);
    } finally {
      nftables.close();
    }
  },
  /** The main loop stands still; the worker does not. */
  block(forMs: number) {
    setTimeout(() => {
      const untilMs = performance.now() + forMs;
      while (performance.now() < untilMs);
    }, 0);
  },
  listen: (address: string, port: number) =>
    new Promise<void>((resolve, reject) => {
      const server = createServer((socket) => {
        socket.on("error", () => undefined);
        socket.pipe(socket);
      });
      server.once("error", reject);
      server.listen({ host: address, port }, () => resolve());
    }),
});
