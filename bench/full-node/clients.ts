import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Lab } from "../../src/lab/lab.ts";
import { monotonicMs } from "../../src/platform/clock.ts";
import { until } from "../../test/storage/rounds/commands.ts";
import { pause } from "../support/wait.ts";

const PROGRAM = join(import.meta.dirname, "programs/clients.ts");
/** A trial begins at no fixed place between two heartbeats or checks. */
const SETTLE_MS = { min: 2_000, spread: 1_500 };

/** Those who use the roles. */
export interface Clients extends Disposable {
  /** @returns for each role, the monotonic time at which it first serves after this call */
  served(): Promise<number[]>;
}

/** One process on the client's host, for all addresses, each with its port. It asks the first one most often. */
export function clientsOf(lab: Lab, protocol: "http" | "postgresql", addresses: string[]): Clients {
  const command = [process.execPath, PROGRAM, protocol, ...addresses];
  const child = lab.client.spawn(command, { stdio: ["pipe", "pipe", "inherit"] });
  const servedMs = new Map<string, number>();
  createInterface(child.stdout!).on("line", (address) => servedMs.set(address, monotonicMs()));
  return {
    async served() {
      servedMs.clear();
      child.stdin!.write("\n");
      const missing = (): string[] => addresses.filter((address) => !servedMs.has(address));
      await until(
        () => `clients are served at ${missing().join(", ")}`,
        () => servedMs.size === addresses.length,
      );
      return addresses.map((address) => servedMs.get(address)!);
    },
    [Symbol.dispose]: () => void child.stdin!.end(),
  };
}

/** Powers a host off whose clients are served. @returns for each role, the milliseconds until it serves again */
export async function outagesMs(lab: Lab, owner: string, clients: Clients): Promise<number[]> {
  await clients.served();
  await pause(SETTLE_MS.min + Math.random() * SETTLE_MS.spread);
  const faultMs = monotonicMs();
  await lab.powerOff(owner);
  return (await clients.served()).map((atMs) => atMs - faultMs);
}
