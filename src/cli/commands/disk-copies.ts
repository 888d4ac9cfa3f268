import type { ClusterClient } from "../../client/cluster-client.ts";
import type { OperationView } from "../../model/operations.ts";
import type { Scan } from "../../model/storage/copy-choice.ts";
import { findDisk } from "../../model/storage/disk-choice.ts";
import type { DisksOfNode, DiskView } from "../../model/storage/disks.ts";
import { muster } from "../../model/text/quote.ts";
import { roundedSize } from "../../model/text/sizes.ts";
import { print } from "../common.ts";
import type { CommonOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { progressText } from "../operation-text.ts";
import { list, table } from "../output.ts";

/** `disk show`, with the copies of a replicated disk. */

/** The nodes read every device. */
const SCAN_LIMIT_MS = 130_000;

/** Scans the devices of all nodes. */
export async function scan(client: ClusterClient): Promise<Scan> {
  const devices = client.send<readonly DisksOfNode[]>("POST", "/v1/devices/scan", { timeoutMs: SCAN_LIMIT_MS });
  const [nodes, disks] = await Promise.all([devices, client.ask("disk list")]);
  return { nodes, disks };
}

export async function showDisk(name: string, options: CommonOptions): Promise<void> {
  const client = await connect(options);
  const disk = findDisk(await client.ask("disk list"), name);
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
  const { sizeBytes, freeBytes } = disk;
  const needsChoice = copies.some((copy) => copy.state === "Refused") || !copies.some(({ isComplete }) => isComplete);
  const rows = copies.map((copy) => [copy.node, copy.device, copy.state, `It ${copy.text}.`]);
  const shown = operations.filter((one) => one.status === "running" || one === operations.at(-1));
  const choose = copies.map(({ node }) => `  ${muster`disk use-copy ${name} --node ${node} --dry-run`}`);
  return [
    `Disk '${name}' of role '${role}' is ${state}${ownerNode === null ? "" : ` on ${ownerNode}`}. ${reason}`,
    `Driver ${driver}, id ${id}, ${fileSystem}${mountPoint && ` at ${mountPoint}`}. Reached by: ${list(reachedBy)}`,
    ...(disk.pool === undefined
      ? []
      : [`Pool: ${disk.pool}${disk.promisedBytes ? `, with ${roundedSize(disk.promisedBytes)}` : ""}`]),
    ...(typeof sizeBytes === "number" ? [`Size ${roundedSize(sizeBytes)}, free ${roundedSize(freeBytes!)}`] : []),
    ...(copies.length === 0 ? [] : ["", table(["COPY ON", "DEVICE", "STATE", "DETAIL"], rows)]),
    ...(needsChoice && copies.length > 0
      ? ["If the copies cannot connect, choose one. To see what would be lost:", ...choose]
      : []),
    ...shown.map((one) => `Operation ${one.id} (${one.status}): ${one.title}: ${progressText(one)}`),
  ].join("\n");
}
