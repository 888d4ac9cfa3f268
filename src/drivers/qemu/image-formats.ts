import { printable } from "../../model/text/untrusted.ts";
import type { Checksum } from "../../model/vms/images.ts";
import { HEADER_BYTES, otherFileError, readImageHeader } from "./image-header.ts";

/**
 * Recognizes an untrusted image that is to be copied, from a few fields at fixed places. QEMU then gets the format,
 * and never guesses it. Every function throws an Error that is a clause about the image.
 */

export interface ImageFile {
  /** For messages. */
  readonly path: string;
  readonly sizeBytes: number;
  /** Returns fewer bytes at the end of the file. */
  read(offset: number, bytes: number): Promise<Buffer>;
}

export interface ImageFormat {
  /** As QEMU names it. */
  readonly driver: "raw" | "qcow2" | "vmdk" | "vhdx" | "vpc" | "vdi";
  /** The size that the guest sees. */
  readonly sizeBytes: number;
  /** QEMU reads zeros for a last cluster that is cut off, and `qemu-img check` does not report that. */
  readonly mayEndEarly?: boolean;
}

/** The part of a file that is the image. */
export interface ImagePart extends ImageFile {
  readonly offset: number;
  /** From the manifest of an OVA. */
  readonly checksum?: Checksum;
}

const SECTOR = 512;
const VMDK_COMPRESSED = 0x1_00_00;
const VHD_DIFFERENCING = 4;
const VDI_SIGNATURE = 0xbe_da_10_7f;
/** The types after it have a parent. */
const VDI_FIXED = 2;
const VHDX_REGIONS = 192 * 1024;
const VHDX_TABLE_BYTES = 64 * 1024;
/** Two GUIDs of [MS-VHDX], as they are stored. */
const VHDX_METADATA = Buffer.from("06a27c8b90479a4bb8fe575f050f886e", "hex");
const VHDX_DISK_SIZE = Buffer.from("2442a52f1bcd7648b2115dbed83bf4b8", "hex");
const MEMBERS_MAX = 64;
const MANIFEST_BYTES_MAX = 64 * 1024;

export function truncated(path: string, detail: string): Error {
  return new Error(`${path} is truncated or damaged: ${detail}. Copy or download it again`);
}

/** Always returns this many bytes. */
async function readPadded(file: ImageFile, offset: number, bytes: number): Promise<Buffer> {
  return Buffer.concat(offset >= 0 && offset < file.sizeBytes ? [await file.read(offset, bytes)] : [], bytes);
}

/** Refuses an image that would make QEMU open another file, or that is visibly incomplete. */
export async function formatOf(file: ImageFile): Promise<ImageFormat> {
  const { path, sizeBytes } = file;
  const head = await readPadded(file, 0, 2 * SECTOR);
  const text = head.toString("latin1");
  // QEMU takes a sparse file without a capacity for a descriptor, which can name any file.
  if (text.startsWith("# Disk Descriptor") || (text.startsWith("KDMV") && head.readBigUInt64LE(12) === 0n))
    throw new Error(
      `${path} is a VMDK descriptor, which names other files. Give its -flat.vmdk file, or export an OVA`,
    );
  if (text.startsWith("KDMV")) {
    const mayEndEarly = (head.readUInt32LE(8) & VMDK_COMPRESSED) === 0;
    return { driver: "vmdk", sizeBytes: Number(head.readBigUInt64LE(12)) * SECTOR, mayEndEarly };
  }
  if (text.startsWith("vhdxfile")) return { driver: "vhdx", sizeBytes: await sizeOfVhdx(file) };
  if (head.readUInt32LE(64) === VDI_SIGNATURE && text.startsWith("<<< ")) {
    if (head.readUInt32LE(76) > VDI_FIXED) throw new Error(`${path} is a differencing disk. Clone it in VirtualBox`);
    const dataOffset = head.readUInt32LE(344);
    const blockBytes = head.readUInt32LE(376);
    const blocks = head.readUInt32LE(388);
    if (dataOffset + blocks * blockBytes > sizeBytes) throw truncated(path, "some of its blocks are missing");
    return { driver: "vdi", sizeBytes: Number(head.readBigUInt64LE(368)) };
  }
  // A fixed VHD is a raw disk with a footer.
  const footer = text.startsWith("conectix") ? head : await readPadded(file, sizeBytes - SECTOR, SECTOR);
  if (footer.toString("latin1").startsWith("conectix") && !text.startsWith("QFI")) {
    if (footer.readUInt32BE(60) === VHD_DIFFERENCING) throw otherFileError(path, false);
    return { driver: "vpc", sizeBytes: Number(footer.readBigUInt64BE(48)) };
  }
  const header = readImageHeader(path, head.subarray(0, Math.min(sizeBytes, HEADER_BYTES)));
  if (header.sizeBytes !== null) return { driver: "qcow2", sizeBytes: header.sizeBytes, mayEndEarly: true };
  if (/\.vhd$/i.test(path)) throw truncated(path, "it lacks the footer of a VHD");
  if (sizeBytes === 0) throw truncated(path, "it is empty");
  if (/^\s*<(!doctype html|html)/i.test(text)) throw truncated(path, "it is a web page");
  // The -flat file of a VMDK is raw.
  const stated = /\.(qcow2?|vhdx|vdi|ova|(?<!-flat\.)vmdk)$/i.exec(path)?.[0];
  if (stated !== undefined) throw truncated(path, `it lacks the header of a ${stated} file (name a raw disk .raw)`);
  if (endOfPartitions(head) > sizeBytes) throw truncated(path, "it is shorter than its partition table requires");
  return { driver: "raw", sizeBytes };
}

/** Only a partition table shows how long a raw image must be. @returns 0 without one */
function endOfPartitions(head: Buffer): number {
  if (head.toString("latin1", SECTOR, SECTOR + 8) === "EFI PART")
    return (Number(head.readBigUInt64LE(SECTOR + 32)) + 1) * SECTOR;
  const entries = [446, 462, 478, 494];
  if (head.readUInt16BE(510) !== 0x55_aa || entries.some((at) => head[at]! % 0x80 !== 0)) return 0;
  const used = entries.filter((at) => head[at + 4] !== 0 && head[at + 4] !== 0xee);
  return Math.max(0, ...used.map((at) => (head.readUInt32LE(at + 8) + head.readUInt32LE(at + 12)) * SECTOR));
}

async function sizeOfVhdx(file: ImageFile): Promise<number> {
  const offsetIn = async (table: number, guid: Buffer, bytes: number): Promise<number> => {
    const entries = await readPadded(file, table, VHDX_TABLE_BYTES);
    const at = entries.subarray(0, -bytes).indexOf(guid);
    if (at < 0) throw truncated(file.path, "its size is not recorded");
    return entries.readUIntLE(at + guid.length, bytes);
  };
  const metadata = await offsetIn(VHDX_REGIONS, VHDX_METADATA, 6);
  const item = metadata + (await offsetIn(metadata, VHDX_DISK_SIZE, 4));
  return Number((await readPadded(file, item, 8)).readBigUInt64LE());
}

/** The only disk of an OVA, which is a tar archive. Of any other file, the whole. */
export async function diskIn(file: ImageFile): Promise<ImagePart> {
  const members = await membersOf(file);
  if (members.length === 0) return { ...file, offset: 0 };
  const disks = members.filter(({ name }) => /\.(vmdk|vhdx?|qcow2|img|raw)$/i.test(name));
  const names = printable(disks.map(({ name }) => name).join(", "));
  if (disks.length !== 1)
    throw new Error(
      `${file.path} has ${disks.length} disks${names && ` (${names})`}, and an OVA must have one. ` +
        "Unpack it with tar, and give the first disk. Convert the others with qemu-img, for vm set --attach-disk",
    );
  const { name, offset, sizeBytes } = disks[0]!;
  const read = (at: number, bytes: number) => file.read(offset + at, Math.min(bytes, sizeBytes - at));
  const disk = { path: `${file.path}:${names}`, offset, sizeBytes, read };
  const manifest = members.find((one) => one.name.endsWith(".mf"));
  if (manifest === undefined) return disk;
  const text = String(await file.read(manifest.offset, Math.min(manifest.sizeBytes, MANIFEST_BYTES_MAX)));
  const line = [...text.matchAll(/^SHA(1|256|512) ?\((.{1,100})\) ?= ?([\da-f]+)/gim)].find((one) => one[2] === name);
  if (line === undefined) throw truncated(file.path, `its manifest has no checksum of ${names}`);
  return { ...disk, checksum: { algorithm: `sha${line[1]}`, digest: line[3]!.toLowerCase() } };
}

async function membersOf(file: ImageFile) {
  const members: { name: string; offset: number; sizeBytes: number }[] = [];
  for (let at = 0; ;) {
    const header = await readPadded(file, at, SECTOR);
    const field = (from: number, to: number): string => header.toString("utf8", from, to).split("\0")[0]!;
    if (!field(257, 263).startsWith("ustar")) return members;
    if (members.length === MEMBERS_MAX) throw new Error(`${file.path} has more than ${MEMBERS_MAX} files`);
    // From 8 GiB on, GNU tar writes the size in binary.
    const sizeBytes = header[124] === 0x80 ? header.readUIntBE(130, 6) : Number.parseInt(field(124, 136), 8);
    const name = ["", "0"].includes(field(156, 157)) ? field(0, 100) : "";
    const offset = at + SECTOR;
    if (!(sizeBytes >= 0 && offset + sizeBytes <= file.sizeBytes))
      throw truncated(file.path, `it is cut off within ${printable(name)}`);
    members.push({ name: name.replace(/^\.\//, ""), offset, sizeBytes });
    at = offset + Math.ceil(sizeBytes / SECTOR) * SECTOR;
  }
}
