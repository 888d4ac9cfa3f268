import type { CommandResult } from "../lab/commands.ts";
import type { Lab } from "../lab/lab.ts";
import { ErrorCatalogue, MusterError } from "../model/errors.ts";
import { sleepMs } from "../platform/clock.ts";
import { printNote } from "./output.ts";

/** The cluster in a lab: made on its hosts as an administrator makes it on machines, with the command. */

/** Enough for an emulated processor. */
const COMMAND_LIMIT_MS = 600_000;
const ATTEMPTS_MAX = 4;
const RETRY_MS = 3_000;
const NO_VIEW: readonly (number | null)[] = [
  ErrorCatalogue.MUSTER_NOT_REACHABLE.exitCode,
  ErrorCatalogue.MUSTER_NO_QUORUM.exitCode,
];
const CLUSTER_NAME = "lab";
const ADDRESS_LAST = 200;

/** @throws MusterError with the command's error output on the host where it failed */
export async function formCluster(lab: Lab, profile: string, nodes = lab.hosts): Promise<void> {
  const [first, ...others] = nodes;
  // All networks of a lab are 24 bits long; hosts are numbered from below, the client is .250.
  const own = first!.addresses[0]?.ipv4.replace(/\d+$/, `${ADDRESS_LAST}/24`);
  printNote(`Forming a cluster of ${nodes.length} node${nodes.length === 1 ? "" : "s"}…`);
  await muster(
    lab,
    first!.name,
    "cluster",
    "create",
    CLUSTER_NAME,
    "--profile",
    profile,
    ...(own === undefined ? [] : ["--address", own]),
  );
  for (const host of others) {
    const { token } = JSON.parse(await muster(lab, first!.name, "node", "token", "--json")) as {
      readonly token: string;
    };
    await muster(lab, host.name, "node", "join", token);
    printNote(`${host.name} has joined.`);
  }
}

async function muster(lab: Lab, host: string, ...args: readonly string[]): Promise<string> {
  const run = (): Promise<CommandResult> =>
    lab.host(host).run([...lab.host(host).musterCommand, ...args], { timeoutMs: COMMAND_LIMIT_MS });
  let result = await run();
  // On slow hosts, the view may still be forming after the previous join.
  for (let attempt = 1; attempt < ATTEMPTS_MAX && NO_VIEW.includes(result.code); attempt++) {
    await sleepMs(RETRY_MS);
    result = await run();
  }
  const { code, stdout, stderr } = result;
  if (code !== 0)
    throw new MusterError("MUSTER_INTERNAL", {
      problem: `on ${host}, muster ${args.slice(0, 2).join(" ")} failed: ${stderr.trim()}`,
    });
  return stdout;
}
