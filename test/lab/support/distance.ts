import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { LabHost } from "../../../src/lab/lab.ts";

const PROGRAM = fileURLToPath(new URL("programs/distance.py", import.meta.url));

/** Puts a slow link between two groups of hosts, in the first network. It lasts until a host is powered off. */
export async function setDistance(
  one: readonly LabHost[],
  other: readonly LabHost[],
  { roundTripMs, lossPercent = 0 }: { readonly roundTripMs: number; readonly lossPercent?: number },
): Promise<void> {
  const addressOf = (host: LabHost): string => host.addresses[0]!.ipv4;
  const start = async (host: LabHost, others: readonly LabHost[]): Promise<void> => {
    const args = [String(roundTripMs / 2), String(lossPercent), addressOf(host), ...others.map(addressOf)];
    const child = host.spawn(["/usr/bin/python3", PROGRAM, ...args], { stdio: ["ignore", "pipe", "inherit"] });
    const exited = once(child, "exit").then(() => Promise.reject(new Error(`${host.name} cannot delay its packets`)));
    await Promise.race([once(child.stdout!, "data"), exited]);
  };
  await Promise.all([...one.map((host) => start(host, other)), ...other.map((host) => start(host, one))]);
}
