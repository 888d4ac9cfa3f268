import { readdirSync } from "node:fs";
import type { RbdImage } from "../../../../model/storage/rbd.ts";
import { runTool } from "../../../../platform/run.ts";
import { run } from "../../ceph/programs.ts";
import { attributeOf } from "../../devices.ts";

/** The devices that the kernel of this machine has for RBD images. */

export interface Mapping {
  readonly device: string;
  /** `IP:0/NONCE`. */
  readonly client: string;
  /** The cluster of the start that mapped it. */
  readonly cluster: string;
  readonly generation: number;
}

type Start = Pick<Mapping, "cluster" | "generation">;

/**
 * The kernel keeps the options of a device, so one of them records which start it belongs to, from the moment at which
 * it exists. This one has no effect without `read_from_replica=localize`.
 */
const LABEL = "crush_location=muster:";
const UNMAP_LIMIT_MS = 10_000;

function deviceNames(): string[] {
  return readdirSync("/sys/block").filter((name) => /^rbd\d+$/.test(name));
}

/** Every client of this machine's kernel that has an image mapped. */
export function localClients(): string[] {
  return deviceNames().map((name) => attributeOf(name, "device/client_addr"));
}

/** The devices that starts of a cluster disk have made for the image, oldest first. */
export function mappingsOf({ pool, name: image, user }: RbdImage): Mapping[] {
  return deviceNames()
    .flatMap((name): Mapping[] => {
      const [, options = "", ...target] = attributeOf(name, "device/config_info").split(" ");
      const [, cluster, generation] = new RegExp(String.raw`${LABEL}(\w+)-(\d+)`).exec(options) ?? [];
      if (cluster === undefined || target[0] !== pool || target[1] !== image) return [];
      if (!options.split(",").includes(`name=${user}`)) return [];
      const client = attributeOf(name, "device/client_addr");
      return [{ device: `/dev/${name}`, client, cluster, generation: Number(generation) }];
    })
    .sort((one, other) => one.generation - other.generation);
}

/** The device of one start. */
export function mappingOf(image: RbdImage, { cluster, generation }: Start): Mapping | undefined {
  return mappingsOf(image).find((one) => one.cluster === cluster && one.generation === generation);
}

/**
 * Maps the image with a new client. A shared one could have an OSD map from before the fence, and fencing it would
 * take every other image from this node. @returns the device
 */
export async function mapImage(image: RbdImage, option: string): Promise<string> {
  // Without a timeout, nothing can fail a request that waits for Ceph: not even a forced unmap.
  const options = `noshare,noudev,osd_request_timeout=${image.timeoutSeconds},${option}`;
  return (await run(image, "rbd", ["device", "map", "--options", options, image.path])).trim();
}

/** Maps the image for a start. */
export async function mapFor(image: RbdImage, { cluster, generation }: Start): Promise<Mapping> {
  const device = await mapImage(image, `${LABEL}${cluster}-${generation}`);
  const mapping = mappingsOf(image).find((one) => one.device === device);
  if (mapping === undefined) throw new Error(`${device} has vanished after it was mapped. See: dmesg`);
  return mapping;
}

/**
 * Removes a device, even if it is open: its I/O then fails. Needs neither a key nor an answer from Ceph.
 *
 * @throws Error if it is still there when its requests must have timed out
 */
export async function unmap({ timeoutSeconds }: RbdImage, device: string): Promise<void> {
  const args = ["-c", 'echo "$1 force" > /sys/bus/rbd/remove_single_major || echo "$1 force" > /sys/bus/rbd/remove'];
  const name = device.replace("/dev/", "");
  const client = attributeOf(name, "device/client_addr");
  await runTool("sh", [...args, "sh", name.replace("rbd", "")], 1_000 * timeoutSeconds + UNMAP_LIMIT_MS);
  if (client !== "" && attributeOf(name, "device/client_addr") === client)
    throw new Error(`${device} cannot be unmapped. See: dmesg`);
}

/** Reads the first block past the cache. The kernel fails the requests of a client on the blocklist at once. */
export async function probe({ timeoutSeconds }: RbdImage, device: string): Promise<"answers" | "fails" | "waits"> {
  const args = [`if=${device}`, "of=/dev/null", "bs=4096", "count=1", "iflag=direct", "status=none"];
  const { code } = await runTool("dd", args, (1_000 * timeoutSeconds) / 3);
  if (code === null) return "waits";
  return code === 0 ? "answers" : "fails";
}
