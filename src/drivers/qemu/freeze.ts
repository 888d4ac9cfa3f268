import { createServer } from "node:net";
import type { Server, Socket } from "node:net";
import { createInterface } from "node:readline";
import { vmSockets } from "../../model/vms/spec.ts";
import { withinMs } from "../../platform/clock.ts";
import type { GuestAgent } from "./guest-agent.ts";
import { connectWithin } from "./json-lines.ts";

/**
 * Freezes the file systems of a guest for a snapshot. Only Muster's resource monitor is connected to the guest agent.
 * So the monitor serves a socket, and keeps the guest frozen while a backup is connected to it. If the monitor dies,
 * QEMU is killed too, so no guest stays frozen. If the agent dies, a timer in the guest thaws it. Freeze and thaw are
 * each answered by one line: {@link OK}, or else the reason.
 */

const OK = "ok";
const CONNECT_MS = 3_000;
/** The guest writes all its caches first. */
const FREEZE_LIMIT_MS = 30_000;
const HOLD_LIMIT_MS = 20_000;
const THAW_ATTEMPTS = 3;
/** qemu-ga has no limit on a freeze, and runs no program during one. */
const THAW_TIMER = `sleep 60; while read -r device path _; do
  case $device in /dev/*) fsfreeze --unfreeze "$path" ;; esac
done < /proc/mounts`;

/** @returns why the guest was not frozen for all of `work`, as a clause; null = it was. `work` runs in any case */
export async function whileGuestFrozen(uuid: string, work: () => Promise<void>): Promise<string | null> {
  const socket = await connectWithin(vmSockets(uuid).freeze, CONNECT_MS).catch(() => null);
  const lines = socket && createInterface({ input: socket.on("error", () => undefined) })[Symbol.asyncIterator]();
  const answer = async (): Promise<string> => {
    const line = await withinMs(lines?.next().catch(() => null) ?? Promise.resolve(null), 2 * FREEZE_LIMIT_MS, null);
    return line?.value ?? "its resource monitor does not answer";
  };
  try {
    const frozen = await answer();
    await work();
    socket?.write("\n");
    const thawed = frozen === OK ? await answer() : frozen;
    return thawed === OK ? null : thawed;
  } finally {
    socket?.destroy();
  }
}

/** Lends the agent, to which nothing else may talk meanwhile. @throws Error, as a clause, if there is none now */
export type WithAgent = (work: (agent: GuestAgent) => Promise<void>) => Promise<void>;

/** The monitor's side. */
export class FreezeServer {
  readonly #server: Server;
  #running: { readonly release: () => void; readonly done: Promise<void> } | null = null;

  constructor(uuid: string, withAgent: WithAgent) {
    this.#server = createServer((socket) => {
      socket.on("error", () => undefined);
      if (this.#running !== null) return void socket.end("it is frozen already\n");
      const { promise: released, resolve: release } = Promise.withResolvers<void>();
      socket.once("data", () => release()).once("close", () => release());
      const done = withAgent((agent) => freeze(agent, socket, released))
        .catch(({ message }: Error) => void socket.write(`${message.replaceAll("\n", " ")}\n`))
        .finally(() => (socket.end(), (this.#running = null)));
      this.#running = { release: () => (socket.write("it was moved or stopped meanwhile\n"), release()), done };
    });
    // Without the socket, backups are only crash-consistent, and report that.
    this.#server.on("error", () => undefined).listen(vmSockets(uuid).freeze);
  }

  /** A guest must not be migrated, saved or shut down while it is frozen. */
  async thaw(): Promise<void> {
    this.#running?.release();
    await this.#running?.done;
  }

  close(): void {
    this.#server.close();
  }
}

async function freeze(agent: GuestAgent, socket: Socket, released: Promise<void>): Promise<void> {
  // This fails in Windows, which needs no timer, because it thaws by itself after 10 s.
  const timer = await agent.start("/bin/sh", ["-c", THAW_TIMER]).catch(() => null);
  let frozen = 0;
  let isInTime = false;
  let thawed: number | null = null;
  try {
    frozen = await agent.freeze(FREEZE_LIMIT_MS);
    socket.write(`${OK}\n`);
    isInTime = await withinMs(
      released.then(() => true),
      HOLD_LIMIT_MS,
      false,
    );
  } finally {
    // A freeze that was not answered in time may still take effect. The agent works in order.
    for (let attempt = 0; attempt < THAW_ATTEMPTS && thawed === null; attempt++)
      thawed = await agent.thaw(FREEZE_LIMIT_MS).catch(() => null);
  }
  if (timer !== null && thawed !== null) await agent.start("/bin/sh", ["-c", `kill ${timer}`]).catch(() => null);
  if (!isInTime) throw new Error(`the snapshot took more than ${HOLD_LIMIT_MS / 1_000} s`);
  if (frozen === 0) throw new Error("the guest agent has found no file system that can be frozen");
  if (thawed === null || thawed < frozen) throw new Error("they thawed before the snapshot was complete");
  socket.write(`${OK}\n`);
}
