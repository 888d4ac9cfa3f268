import type { VmDisk } from "../../model/vms/spec.ts";

/**
 * Reads the header of a disk image. QEMU must not open an untrusted image before this has accepted it: a qcow2 header
 * can name any file of the host as its backing file or data file, and even `qemu-img info` may open that.
 */

export const HEADER_BYTES = 104;

const QCOW2 = "QFI\xfb";
const EXTERNAL_DATA_FILE = 4n;
const CONVERT = "Convert it first: qemu-img convert -O qcow2 OLD NEW";
/** These would be taken for raw disks, and would not boot. */
const OTHER_FORMATS = new Map([
  ["KDMV", `a VMDK image. ${CONVERT}`],
  ["# Disk Descriptor", `a VMDK image. ${CONVERT}`],
  ["vhdxfile", `a VHDX image. ${CONVERT}`],
  ["conectix", `a VHD image. ${CONVERT}`],
  ["<<< ", `a VDI image. ${CONVERT}`],
  ["QED\0", `a QED image. ${CONVERT}`],
  ["PK\x03\x04", "a ZIP archive. Unpack it first"],
  ["7z\xbc\xaf", "a 7-Zip archive. Unpack it first"],
  ["BZh", "compressed with bzip2. Unpack it first"],
  ["<?xml", "XML, and no disk. For an OVF, give the disk that it names"],
  ["\xfd7zXZ", "compressed with xz. Unpack it first"],
  ["\x1f\x8b\x08", "compressed with gzip. Unpack it first"],
  ["\x28\xb5\x2f\xfd", "compressed with zstd. Unpack it first"],
]);

export interface ImageHeader {
  readonly format: VmDisk["format"];
  /** The size that the guest sees; null = that of the file. */
  readonly sizeBytes: number | null;
}

/**
 * @param header the first {@link HEADER_BYTES} of the file
 * @throws Error, as a clause about `path`, for an image that refers to another file or has another format
 */
export function readImageHeader(path: string, header: Buffer): ImageHeader {
  const text = header.toString("latin1");
  for (const [magic, what] of OTHER_FORMATS) if (text.startsWith(magic)) throw new Error(`${path} is ${what}`);
  if (!text.startsWith(QCOW2)) return { format: "raw", sizeBytes: null };
  const version = header.length < HEADER_BYTES ? 0 : header.readUInt32BE(4);
  if (version !== 2 && version !== 3) throw new Error(`${path} is not a qcow2 image of version 2 or 3`);
  const hasDataFile = version === 3 && (header.readBigUInt64BE(72) & EXTERNAL_DATA_FILE) !== 0n;
  if (header.readBigUInt64BE(8) !== 0n || hasDataFile) throw otherFileError(path, hasDataFile);
  if (header.readUInt32BE(32) !== 0) throw new Error(`${path} is encrypted, which is not supported`);
  return { format: "qcow2", sizeBytes: Number(header.readBigUInt64BE(24)) };
}

/** The error for an image with a backing file or an external data file. */
export function otherFileError(path: string, hasDataFile: boolean): Error {
  return new Error(
    `${path} has ${hasDataFile ? "an external data file" : "a backing file"}, which could be any file of the ` +
      "host. If you trust the image, merge them: qemu-img convert -f qcow2 -O qcow2 OLD NEW",
  );
}
