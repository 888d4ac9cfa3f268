import type { Command as Program } from "commander";
import type { ClusterClient } from "../../client/cluster-client.ts";
import { commandToAdd } from "../../client/disk-choice.ts";
import type { DiskWish } from "../../client/disk-choice.ts";
import { quoteWord } from "../../model/command-line.ts";
import type { CommandOf } from "../../model/commands/index.ts";
import type { FileSystem } from "../../model/disks.ts";
import { invalid } from "../../model/errors.ts";
import { same } from "../../model/identifiers.ts";
import { IMAGE_BYTES, RBD_PREFIX } from "../../model/rbd.ts";
import type { ImageAnswer, ImageName } from "../../model/rbd.ts";
import { readSize, writeSize } from "../../model/sizes.ts";
import { monotonicMs } from "../../platform/clock.ts";
import { print, timeoutMs } from "../common.ts";
import type { ChangeOptions } from "../common.ts";
import { connect } from "../connect.ts";
import { talk } from "../output.ts";
import { addDisk, planToAdd } from "./disk-add.ts";

/** Cluster disks on Ceph RBD images: `disk create --rbd` and `disk add NAME rbd:POOL/IMAGE`. */

/** The nodes run Ceph's programs. `--timeout` is for the first start, which follows. */
const REQUEST_LIMIT_MS = 250_000;
/** mkfs.xfs refuses less. */
const XFS_BYTES_MIN = 300 * 1024 ** 2;

export interface CephOptions {
  readonly cephUser?: string;
  readonly cephConf?: string;
}

export interface CreateImageOptions extends ChangeOptions, CephOptions {
  readonly rbd: string;
  readonly size?: string;
  readonly fileSystem?: FileSystem;
}

/** Adds the options of {@link CephOptions}. */
export function withCephOptions(command: Program): Program {
  return command
    .option("--ceph-user <name>", "Ceph's user, without 'client.'; default: muster")
    .option("--ceph-conf <path>", "on the nodes; default: /etc/ceph/ceph.conf");
}

/** The bytes of `--size`. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function sizeOf(text = ""): number {
  const bytes = readSize(text);
  if (bytes !== null && bytes >= IMAGE_BYTES.min && bytes <= IMAGE_BYTES.max) return bytes;
  throw invalid("--size", `give a size from ${writeSize(IMAGE_BYTES.min)} to ${writeSize(IMAGE_BYTES.max)}, as 10G`);
}

function imageOf(id: string, { cephUser: user, cephConf: conf }: CephOptions): ImageName {
  return { id, settings: { ...(user !== undefined && { user }), ...(conf !== undefined && { conf }) } };
}

function withSettings(command: CommandOf<"disk.add">, { settings }: ImageName): CommandOf<"disk.add"> {
  return { ...command, settings: Object.entries(settings).map((pair) => pair.join("=")) };
}

/** `muster disk create NAME --rbd POOL[/IMAGE] --size SIZE`. */
export async function createImage(name: string, options: CreateImageOptions): Promise<void> {
  const limitMs = timeoutMs(options);
  const { rbd, fileSystem, dryRun = false } = options;
  const sizeBytes = sizeOf(options.size);
  if (fileSystem === "xfs" && sizeBytes < XFS_BYTES_MIN)
    throw invalid("--size", `XFS needs at least ${writeSize(XFS_BYTES_MIN)}`);
  const image = imageOf(RBD_PREFIX + (rbd.includes("/") ? rbd : `${rbd}/${name}`), options);
  const client = await connect(options);
  // The cluster cannot plan `disk add` yet: no node could run a disk whose image does not exist.
  if ((await client.ask("resource list")).some((one) => same(one.name, name)))
    throw invalid("name", `there is already a resource '${name}'`);
  await client.send("POST", "/v1/rbd-images", { body: { ...image, sizeBytes, dryRun }, timeoutMs: REQUEST_LIMIT_MS });
  const outcome = `The image ${image.id} ${dryRun ? "would be" : "was"} created with ${writeSize(sizeBytes)}.`;
  if (dryRun) return print(options, { name, id: image.id, sizeBytes }, () => outcome);
  talk(outcome);
  const found = await inspect(client, image, { name, disk: image.id, fileSystem })
    .then(async (result) => (await planToAdd(client, result.command), result))
    .catch((error: unknown) => {
      talk(`The image stays in Ceph. To add it later: muster disk add ${quoteWord(name)} ${image.id}`);
      throw error;
    });
  return addDisk(client, found.command, options, monotonicMs() + limitMs, found.warnings);
}

/** `muster disk add NAME rbd:POOL/IMAGE`. */
export async function addImage(
  name: string,
  id: string,
  options: ChangeOptions & CephOptions & Omit<DiskWish, "name" | "disk">,
): Promise<void> {
  const limitMs = timeoutMs(options);
  const client = await connect(options);
  const { driver, fileSystem, force } = options;
  const wish = { name, disk: id, driver, fileSystem, force };
  const { command, warnings } = await inspect(client, imageOf(id, options), wish);
  return addDisk(client, command, options, monotonicMs() + limitMs, warnings);
}

/** @throws MusterError unless at least one node can read the image, and it can be added as wished */
async function inspect(
  client: ClusterClient,
  image: ImageName,
  wish: DiskWish,
): Promise<{ readonly command: CommandOf<"disk.add">; readonly warnings: readonly string[] }> {
  const request = { body: image, timeoutMs: REQUEST_LIMIT_MS };
  const answers = await client.send<(ImageAnswer & { node: string })[]>("POST", "/v1/rbd-images/scan", request);
  const unable = answers.filter(({ problem }) => problem !== null);
  if (unable.length === answers.length) throw invalid("disk", `on ${unable[0]!.node}, ${unable[0]!.problem}`);
  const nodes = answers.map(({ node, disk }) => ({ node, disks: disk === null ? [] : [disk] }));
  return {
    command: withSettings(commandToAdd(nodes, wish), image),
    warnings: [
      ...unable.map(({ node, problem }) => `${node} cannot run a role that uses this disk: ${problem}`),
      ...new Set(answers.flatMap(({ warnings }) => warnings)),
    ],
  };
}
