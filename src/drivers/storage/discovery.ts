import type { DiskDriverName, SeenDisk } from "../../model/storage/disks.ts";
import { runTool } from "../../platform/run.ts";
import { contentOf } from "./content.ts";
import { blockDevices, deviceLinks, findWritableDevice, isPartOfPool, problemOf } from "./devices.ts";
import { isUnderDrbd, withPartitions } from "./devices.ts";
import type { BlockDevice } from "./devices.ts";
import { hasNvmeReservations } from "./disks/nvme/driver.ts";
import { supportsReservations } from "./disks/scsi/driver.ts";
import { seenPathsOf } from "./disks/scsi/paths.ts";
import { exclusiveOpenError } from "./exclusive-open.ts";
import { initiatorsOf } from "./initiators.ts";
import { NEVER_DISKS } from "./renamed-devices.ts";

const DEVICES_MAX = 1_024;
const AT_ONCE = 8;
const FLUSH_LIMIT_MS = 10_000;

/** The disks of this machine that could become cluster disks, and those that are. Reads each, and changes nothing. */
export async function discoverDisks(): Promise<SeenDisk[]> {
  const disks = blockDevices();
  const all = withPartitions(disks).filter((one, at) => at < disks.length || isUnderDrbd(one));
  const waiting = all.filter(({ name }) => !NEVER_DISKS.test(name) && !isPartOfPool(name)).slice(0, DEVICES_MAX);
  const seen: SeenDisk[] = [];
  while (waiting.length > 0)
    seen.push(...(await Promise.all(waiting.splice(0, AT_ONCE).map((device) => inspect(device, all)))));
  const links = deviceLinks();
  return seen.map((disk) => ({ ...disk, ...(links.has(disk.device) && { links: links.get(disk.device) }) }));
}

async function inspect(device: BlockDevice, all: BlockDevice[]): Promise<SeenDisk> {
  const { path, sizeBytes } = device;
  const id = device.id ?? path;
  const problem = problemOf(() => findWritableDevice(id, all)) ?? (await whyBusy(path));
  // While anything keeps the device open, its page cache outlasts what other nodes write.
  if (problem === null) await runTool("blockdev", ["--flushbufs", path], FLUSH_LIMIT_MS);
  const initiators = initiatorsOf(device);
  const paths = await seenPathsOf(device);
  const seen = { id, device: path, sizeBytes, drivers: await driversFor(device), content: await contentOf(path) };
  return { ...seen, ...(initiators.length > 0 && { initiators }), ...(paths !== null && { paths }), problem };
}

async function whyBusy(path: string): Promise<string | null> {
  const error = await exclusiveOpenError(path);
  if (error === "EBUSY") return `${path} is in use`;
  if (error === "ETIMEDOUT") return `${path} does not answer`;
  return error === null ? null : `${path} cannot be opened (${error})`;
}

/** The safest first. */
async function driversFor(device: BlockDevice): Promise<DiskDriverName[]> {
  if (await hasNvmeReservations(device)) return ["nvme", "plain"];
  return (await supportsReservations(device)) ? ["scsi", "plain"] : ["plain"];
}
