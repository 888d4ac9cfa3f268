import type { ClusterClient } from "../../client/cluster-client.ts";
import { findDisk } from "../../client/disk-choice.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command, CommandOf } from "../../model/commands/index.ts";
import { AVAILABLE_STORAGE, diskDrivers } from "../../model/disks.ts";
import type { DisksOfNode } from "../../model/disks.ts";
import { print, printPlan } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { talk } from "../output.ts";
import { settle } from "../settle.ts";

/** Code shared by `disk add` and `disk create`. */

type Adding = CommandOf<"disk.add" | "disk.create">;

/** The nodes read every device. */
const DISCOVERY_LIMIT_MS = 130_000;

export function discover(client: ClusterClient): Promise<readonly DisksOfNode[]> {
  return client.send<readonly DisksOfNode[]>("POST", "/v1/devices/scan", { timeoutMs: DISCOVERY_LIMIT_MS });
}

/** A start that would be refused, as on hold, must not leave the disk half added. @throws MusterError */
export function planToAdd(client: ClusterClient, command: Adding): ReturnType<ClusterClient["whatIf"]> {
  const start: Command = { verb: "resource.online", resource: command.name };
  return client.whatIf([command, start].map((one) => ({ what: "command", command: one })));
}

/** Adds the disk, starts and stops it once, and prints the result. @param warnings clauses */
export async function addDisk(
  client: ClusterClient,
  command: Adding,
  options: ChangeOptions,
  untilMs: number,
  warnings: readonly string[],
): Promise<void> {
  const { name } = command;
  const plan = await planToAdd(client, command);
  const isFormatted = command.verb === "disk.create" || command.uuid === undefined;
  if (options.dryRun === true) {
    const what = command.verb === "disk.add" ? command.id : command.copies.join(" and ");
    talk(`${what} would be ${isFormatted ? "formatted" : "added with the file system that it has"}.`);
    return printPlan(options, plan);
  }
  await client.command(command);
  // One start formats the disk and proves that it can be taken.
  for (const [one, settled] of [
    [{ verb: "resource.online", resource: name }, "online"],
    [{ verb: "resource.offline", resource: name }, "offline"],
  ] as const) {
    const { at } = await client.command(one);
    const sent = { settled, noun: "resource", name, node: null, before: [], at };
    await settle(client, sent, untilMs, talk).catch(async (error: unknown) => {
      const state = await client.command({ verb: "resource.offline", resource: name }).then(
        () => `offline. To take it out: muster disk remove ${quoteWord(name)}`,
        () => `and may still come online. Before you use it, run: muster resource stop ${quoteWord(name)}`,
      );
      talk(`The disk stays in ${AVAILABLE_STORAGE}, ${state}`);
      throw error;
    });
  }
  const view = await findDisk(client, name);
  if (options.json === true || options.output === "name") print(options, view, () => view.name);
  for (const warning of warnings) talk(`Warning: ${warning}.`);
  if (command.verb === "disk.add" && !diskDrivers[command.driver].fences)
    talk("This disk has no fence. It leaves a lost node only with a fence agent, or a watchdog on a physical node.");
  if (command.verb === "disk.add" && command.driver === "nvme")
    talk(`The driver nvme has not been tested with real devices. Run: muster disk fence-test ${quoteWord(name)}`);
  talk(
    `Added disk '${name}', ${isFormatted ? "formatted with" : "which keeps its"} ${view.fileSystem}. ` +
      `Next: muster role create ROLE --disk ${quoteWord(`${name}:/srv/${name}`)}`,
  );
}
