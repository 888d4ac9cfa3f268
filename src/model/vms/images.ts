import { invalid } from "../errors.ts";
import { volumePath } from "../storage/volumes.ts";

/** The library of installation media and cloud images (docs/how-to/guest-images.md). It is only files on volumes. */

export interface ImageView {
  readonly name: string;
  /** "iso" if its name has the suffix .iso. */
  readonly kind: "iso" | "disk";
  readonly path: string;
  readonly sizeBytes: number;
  readonly volume: string;
}

/** A file that a client sends in parts, while `image add` runs. */
export interface ImageUpload {
  /** Random, 32 hexadecimal digits. */
  readonly id: string;
  readonly sizeBytes: number;
}

export interface Checksum {
  readonly algorithm: string;
  /** Hexadecimal, in lower case. */
  readonly digest: string;
}

/** An upload has parts, because a server limits the time of each request. */
export const UPLOAD_PART_BYTES = 4 * 1024 ** 2;
export const UPLOAD_ID = "^[0-9a-f]{32}$";
export const UPLOAD_TYPE = "application/octet-stream";
/** An image has such a name until it is complete. */
export const PARTIAL_PREFIX = ".partial-";

/** No VM can have this name, so none has its files there. */
export function libraryOf(volume: string): string {
  return `${volumePath(volume)}/_images`;
}

export function isImageName(text: string): boolean {
  return /^[A-Za-z\d][\w.+-]{0,99}$/.test(text);
}

export function isUrl(source: string): boolean {
  return /^https?:\/\//i.test(source);
}

/** The name that an image gets unless it is given one. @param source a path or a URL */
export function imageNameFor(source: string): string {
  const last = (isUrl(source) ? source.split(/[?#]/)[0]! : source).split("/").at(-1)!;
  return last.replaceAll(/[^\w.+-]+/g, "_");
}

export function imageView(volume: string, name: string, sizeBytes: number): ImageView {
  return { name, kind: /\.iso$/i.test(name) ? "iso" : "disk", path: `${libraryOf(volume)}/${name}`, sizeBytes, volume };
}

/** The length of a digest shows its algorithm. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function readChecksum(text: string): Checksum {
  const [, named, digest = ""] = /^(?:(sha\d+):)?([\da-f]+)$/.exec(text.toLowerCase()) ?? [];
  const algorithm = `sha${digest.length * 4}`;
  if (["sha256", "sha512"].includes(algorithm) && (named ?? algorithm) === algorithm) return { algorithm, digest };
  throw invalid("checksum", "give the 64 hexadecimal digits of SHA-256, or the 128 of SHA-512");
}
