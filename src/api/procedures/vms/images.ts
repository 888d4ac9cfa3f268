import { randomBytes } from "node:crypto";
import { allPools, choosePool, describeRunningVm, describeVms, describeVolumes } from "../../../core/index.ts";
import { invalid } from "../../../model/errors.ts";
import { guestVolumeOf } from "../../../model/pools/records.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { IMAGE_BYTES } from "../../../model/storage/rbd.ts";
import { muster } from "../../../model/text/quote.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { imageNameFor, imageView, isImageName, isUrl, libraryOf } from "../../../model/vms/images.ts";
import { PARTIAL_PREFIX, readChecksum } from "../../../model/vms/images.ts";
import type { ImageView } from "../../../model/vms/images.ts";
import type { VmDisk } from "../../../model/vms/spec.ts";
import { activeVolumes, listImages } from "../../image-list.ts";
import type { Work } from "../work.ts";
import { changeData } from "./data.ts";
import { orderOn, refused } from "./nodes.ts";
import { poolOfPath, prepareVolume } from "./pool.ts";

/** The library of images. All functions throw MusterError. */

/** Of the free space. Guests are paused when their volume is full. */
const SHARE_MAX = 0.9;

function fileAt(source: string): VmDisk {
  return { name: "image", source, kind: "file", format: "raw", media: "cdrom", slot: 0, settings: {} };
}

/** Downloads an image, or receives its upload. */
export async function addImage(work: Work, input: InputOf<"image add">): Promise<ProcedureOutcome> {
  const { source, upload, name = imageNameFor(source) } = input;
  if (upload === undefined && !(isUrl(source) && URL.canParse(source)))
    throw invalid("source", "give a URL that begins with http:// or https://, or upload the file");
  if (upload === undefined && input.checksum === undefined)
    throw invalid("checksum", "a download needs the SHA-256 or SHA-512 that its publisher gives");
  const checksum = input.checksum === undefined ? null : readChecksum(input.checksum);
  if (/\.(xz|gz|bz2|zst|zip|7z)$/i.test(imageNameFor(source)))
    throw invalid("source", "a virtual machine cannot use a compressed image. Unpack it, and add the unpacked file");
  if (!isImageName(name))
    throw invalid("name", "use up to 100 letters, digits, '_', '.', '+' and '-', beginning with a letter or digit");
  await work.refresh();
  const volume = chooseVolume(work, input);
  if ((await listImages(work.facade)).some((image) => image.name === name))
    throw invalid("name", `the library has '${name}' already. Give another name, or: ${muster`image remove ${name}`}`);
  const sizeBytes = upload?.sizeBytes ?? (await orderOn(work, work.here, "vm.sizeOfDownload", { url: source }));
  const { path } = imageView(volume, name, 0);
  const pool = poolOfPath(work, path);
  if (pool !== undefined) await prepareVolume(work, pool, sizeBytes ?? 0);
  // In a dry run, the volume of a pool has not been created or grown.
  const bytesMax = pool !== undefined && work.dryRun ? 0 : await requireSpace(work, volume, path, sizeBytes ?? 0);
  const directory = libraryOf(volume);
  const partial = `${PARTIAL_PREFIX}${randomBytes(8).toString("hex")}`;
  const removal = [["rm", "-f", `${directory}/${partial}`]];
  await work.recordOperation({ name: "image add", values: { name }, removal, isCancellable: true });
  const order = { source: upload ?? source, checksum, directory, partial, name, bytesMax };
  const stored = work.dryRun ? sizeBytes : await orderOn(work, work.here, "vm.storeImage", order);
  work.step(`Store ${path}${stored === null ? "" : ` (${roundedSize(stored)})`}`);
  return work.outcome(name);
}

function chooseVolume(work: Work, { volume, pool }: InputOf<"image add">): string {
  if (volume !== undefined && pool !== undefined) throw invalid("volume", "give only one of --volume and --pool");
  const ofPools = allPools(work.state).flatMap(({ name, ceph }) => (ceph === undefined ? [guestVolumeOf(name)] : []));
  const all = [...new Set([...describeVolumes(work.state).map(({ name }) => name), ...ofPools])];
  const wanted = pool === undefined ? volume : guestVolumeOf(choosePool(work.state, pool).name);
  const choices = all.filter((one) => one === (wanted ?? one));
  if (choices.length === 1) return choices[0]!;
  const advice = all.length === 0 ? "there is none. See: muster volume add --help" : `give one of ${all.join(", ")}`;
  throw invalid("volume", `images are kept on a shared volume: ${advice}`);
}

/** @returns how large the image may be */
async function requireSpace(work: Work, volume: string, path: string, sizeBytes: number): Promise<number> {
  if (!activeVolumes(work.facade).includes(volume))
    throw refused(`The volume '${volume}' is not active on ${work.here}`, "muster volume list");
  const freeBytes = await orderOn(work, work.here, "vm.capacity", { disk: fileAt(path) });
  const bytesMax = Math.floor(SHARE_MAX * (freeBytes ?? IMAGE_BYTES.max));
  if (sizeBytes <= bytesMax) return bytesMax;
  throw refused(`The image has ${roundedSize(sizeBytes)}, and '${volume}' has space for only ${roundedSize(bytesMax)}`);
}

async function findImage(work: Work, field: string, name: string, volume?: string): Promise<ImageView> {
  const found = (await listImages(work.facade)).filter(
    (one) => one.name === name && one.volume === (volume ?? one.volume),
  );
  if (found.length === 1) return found[0]!;
  if (found.length === 0) throw invalid(field, `there is no image '${name}' in the library. See: muster image list`);
  throw invalid(field, `several volumes have '${name}': ${found.map(({ path }) => path).join(", ")}`);
}

/** Refuses an image that a machine has, or still runs with. */
export async function removeImage(work: Work, { image, volume }: InputOf<"image remove">): Promise<ProcedureOutcome> {
  await work.refresh();
  const { name, path } = await findImage(work, "image", image, volume);
  for (const vm of describeVms(work.state)) {
    const disks = [vm.hardware, describeRunningVm(work.state, vm.resource).spec].flatMap((spec) => spec?.disks ?? []);
    const drive = disks.find(({ source }) => source === path);
    if (drive !== undefined)
      throw refused(
        `'${vm.name}' has '${name}' as ${drive.name}`,
        drive.media === "cdrom"
          ? muster`vm set ${vm.name} --eject --disk ${drive.name}`
          : muster`vm set ${vm.name} --remove-disk ${drive.name}`,
      );
  }
  await changeData(work, null, work.here, "remove", { directory: null, disks: [fileAt(path)] });
  work.step(`Delete ${path}`);
  return work.outcome(name);
}

/** The input of `vm create` or `vm set`, with paths in the place of the library's names. */
export async function withImagePaths<Input extends { image?: string; iso?: string; iso2?: string }>(
  work: Work,
  input: Input,
): Promise<Input> {
  let found = input;
  for (const field of ["image", "iso", "iso2"] as const) {
    const text = input[field];
    if (text !== undefined && (field === "image" ? !text.startsWith("/") : isImageName(text)))
      found = { ...found, [field]: (await findImage(work, field, text)).path };
  }
  return found;
}
