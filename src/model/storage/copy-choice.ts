import { invalid, notEmpty } from "../errors.ts";
import { same } from "../identifiers.ts";
import { writeSize } from "../text/sizes.ts";
import { deviceOfCopy } from "./disk-ledger.ts";
import { describeContent } from "./disks.ts";
import type { DisksOfNode, DiskView, SeenDisk } from "./disks.ts";
import { nodeOfCopy } from "./ledger.ts";

/** From `--copy NODE:DEVICE` and what the nodes see to the copies of a replicated disk. Asks nothing. */

/** The devices of all nodes, and the existing cluster disks. */
export interface Scan {
  readonly nodes: readonly DisksOfNode[];
  readonly disks: readonly DiskView[];
}

type Device = SeenDisk & { readonly node: string; readonly copy: string };

/** With less, the metadata and a file system do not fit. */
const BYTES_MIN = 16 * 1024 ** 2;

function findDevice({ nodes }: Scan, word: string): Device {
  const name = nodeOfCopy(word);
  const wanted = deviceOfCopy(word);
  if (name === "" || wanted === "") throw invalid("--copy", `write '${word}' as NODE:DEVICE, such as n1:/dev/sdb`);
  const seen = nodes.find(({ node }) => same(node, name));
  if (seen === undefined) throw invalid("--copy", `there is no node '${name}'. See: muster node list`);
  const { node, disks } = seen;
  if (disks === null) throw invalid("--copy", `${node} does not answer`);
  const found = disks.find(({ id, device, links = [] }) => [id, device, ...links].includes(wanted));
  if (found === undefined) throw invalid("--copy", `${node} has no disk ${wanted}. See: muster disk list --available`);
  return { ...found, node, copy: `${node}:${found.id}` };
}

function checkUsable({ disks }: Scan, { id, node, device, problem, content, sizeBytes }: Device, force: boolean): void {
  const taken = disks.find((disk) => disk.id === id);
  if (taken !== undefined) throw invalid("--copy", `${device} on ${node} is the cluster disk '${taken.name}'`);
  if (problem !== null) throw invalid("--copy", `on ${node}, ${problem}`);
  if (sizeBytes < BYTES_MIN) throw invalid("--copy", `${device} on ${node} is smaller than ${writeSize(BYTES_MIN)}`);
  if (content.kind !== "empty" && !force)
    throw notEmpty("--copy", `${device} on ${node} holds ${describeContent(content)}`);
}

function checkApart(first: Device, second: Device): void {
  if (first.node === second.node) throw invalid("--copy", `both copies would be on ${first.node}`);
  // A path identifies a device only on its own node.
  if (first.id === second.id && !first.id.startsWith("/"))
    throw invalid("--copy", `${first.node} and ${second.node} share the disk ${first.id}. See: muster disk add --help`);
}

/** The smaller comes first, because it sets the size. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function copiesToCreate(scan: Scan, args: readonly string[], force: boolean): string[] {
  if (args.length !== 2) throw invalid("--copy", "give it twice, once for each of two nodes");
  const devices = args.map((word) => findDevice(scan, word));
  checkApart(devices[0]!, devices[1]!);
  for (const device of devices) checkUsable(scan, device, force);
  return devices.sort((left, right) => left.sizeBytes - right.sizeBytes).map(({ copy }) => copy);
}

/**
 * @param from the node of the copy that is given up; default: that of the new one
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function copyToReplace(
  scan: Scan,
  { name, copies }: DiskView,
  word: string,
  from: string | undefined,
  force: boolean,
): { readonly node: string; readonly copy: string } {
  if (copies.length === 0) throw invalid("name", `'${name}' is not a replicated disk`);
  const device = findDevice(scan, word);
  const old = copies.find(({ node }) => same(node, from ?? device.node));
  if (old === undefined)
    throw invalid("--from", `name the copy that is given up: ${copies.map(({ node }) => node).join(" or ")}`);
  const kept = copies.find((one) => one !== old)!;
  // Only a node that is up would have reported that its device has failed.
  const other = findDevice(scan, `${kept.node}:${kept.device}`);
  checkApart(device, other);
  const isRebuilt = device.node === old.node && device.id === old.device;
  if (!isRebuilt) checkUsable(scan, device, force);
  if (!isRebuilt && device.sizeBytes < other.sizeBytes)
    throw invalid("--copy", `${device.device} is smaller than the other copy, which has ${writeSize(other.sizeBytes)}`);
  return { node: old.node, copy: device.copy };
}

/**
 * As {@link copyToReplace}, but a device with the id of the old copy is checked as well, unless DRBD already uses it:
 * on another machine, the same path is another device.
 */
export function copyOnNewHost(scan: Scan, disk: DiskView, word: string, force: boolean): string {
  const { node, problem } = findDevice(scan, word);
  const copies = disk.copies.map((one) => (one.node === node && problem === null ? { ...one, device: "" } : one));
  return copyToReplace(scan, { ...disk, copies }, word, undefined, force).copy;
}
