import type { ClusterClient } from "../../client/cluster-client.ts";
import { copiesToCreate, copyToReplace } from "../../client/copy-choice.ts";
import type { Scan } from "../../client/copy-choice.ts";
import { findDisk } from "../../client/disk-choice.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { Command } from "../../model/commands/index.ts";
import type { DiskView, FileSystem } from "../../model/disks.ts";
import type { OperationView } from "../../model/operations.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { print, printPlan, timeoutMs } from "../common.ts";
import type { ChangeOptions, CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { list, table, talk } from "../output.ts";
import { addDisk, discover } from "./disk-add.ts";
import { progressText } from "./operations.ts";

/** Replicated disks: `disk create --copy`, `disk replace`, and the copies in `disk show`. */

export interface CreateReplicatedOptions extends ChangeOptions {
  readonly copy: readonly string[];
  readonly network?: string;
  readonly fileSystem?: FileSystem;
  readonly force?: true;
}

/** Scans the devices of all nodes. */
export async function scan(client: ClusterClient): Promise<Scan> {
  const [nodes, disks] = await Promise.all([discover(client), client.ask("disk list")]);
  return { nodes, disks };
}

export async function createReplicated(name: string, options: CreateReplicatedOptions): Promise<void> {
  const untilMs = monotonicMs() + timeoutMs(options);
  const client = await connect(options);
  const { network, fileSystem, force } = options;
  const copies = copiesToCreate(await scan(client), options.copy, force === true);
  const rest = { ...(network && { network }), ...(fileSystem && { fileSystem }), ...(force && { force }) };
  await addDisk(client, { verb: "disk.create", name, copies, ...rest }, options, untilMs, []);
  if (options.dryRun !== true)
    talk(`It can be used now, and can fail over when its second copy is complete: muster disk show ${quoteWord(name)}`);
}

export async function replaceCopy(
  name: string,
  options: ChangeOptions & { readonly copy: string; readonly from?: string; readonly force?: true },
): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const { from, force } = options;
  const disk = await findDisk(client, name);
  const { node, copy } = copyToReplace(await scan(client), disk, options.copy, from, force === true);
  const command: Command = { verb: "disk.replace", resource: disk.name, node, copy, ...(force && { force }) };
  if (options.dryRun === true) {
    const plan = await client.whatIf([{ what: "command", command }]);
    talk(`The copy on ${node} would be given up, and ${copy} overwritten with the other copy.`);
    return printPlan(options, plan);
  }
  await client.command(command, { timeoutMs: limitMs });
  if (options.json === true) print(options, await findDisk(client, name), () => disk.name);
  talk(`${copy} is being filled from the other copy. Next: muster disk show ${quoteWord(disk.name)}`);
}

export async function showDisk(name: string, options: CommonOptions): Promise<void> {
  const client = await connect(options);
  const disk = await findDisk(client, name);
  const operations = (await client.ask("operation list")).filter(({ resource }) => resource === disk.name);
  print(
    options,
    disk,
    () => textOf(disk, operations),
    () => [disk.name],
  );
}

function textOf(disk: DiskView, operations: readonly OperationView[]): string {
  const { name, state, role, ownerNode, driver, id, fileSystem, mountPoint, reachedBy, reason, copies } = disk;
  const isUnknown = copies.length > 0 && !copies.some(({ isComplete }) => isComplete);
  const rows = copies.map(({ node, device, isComplete }) => [
    node,
    device,
    isUnknown ? "?" : isComplete ? "yes" : "no",
  ]);
  const shown = operations.filter((one) => one.status === "running" || one === operations.at(-1));
  const choose = copies.map(({ node }) => `  muster disk use-copy ${quoteWord(name)} --node ${node}`);
  return [
    `Disk '${name}' of role '${role}' is ${state}${ownerNode === null ? "" : ` on ${ownerNode}`}. ${reason}`,
    `Driver ${driver}, id ${id}, ${fileSystem}${mountPoint && ` at ${mountPoint}`}. Reached by: ${list(reachedBy)}`,
    ...(copies.length === 0 ? [] : ["", table(["COPY ON", "DEVICE", "COMPLETE"], rows)]),
    ...(isUnknown ? ["If the copies cannot connect, choose the valid one:", ...choose] : []),
    ...shown.map((one) => `Operation ${one.id} (${one.status}): ${one.title}: ${progressText(one)}`),
  ].join("\n");
}
