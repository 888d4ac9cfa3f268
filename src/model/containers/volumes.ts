import { invalid } from "../errors.ts";
import { hashText, printHash } from "../hash.ts";
import type { ObjectList, PropertyBag } from "../properties/definition.ts";
import { readObjects } from "../properties/list-objects.ts";
import { isAtOrBelow } from "../storage/places.ts";
import { quoteCommandLine } from "../text/command-line.ts";

/** The items of a container's property `Volumes`: "TARGET source=SOURCE [readonly=1] [kind=KIND] [formerly=NAME]". */

export const VOLUMES = "Volumes";

export const VOLUME_LIST: ObjectList = {
  noun: "volume",
  locators: ["source"],
  removable: "readonly=1",
  isRemovalAMove: true,
};

/**
 * What a directory on the role's disk holds at first.
 *
 * - "volume": what the image has at that path, as a volume of Docker does.
 * - "empty": nothing, as a bind mount whose source did not exist.
 * - "copy": a directory that Muster copies from beside the compose file. The container does not start without it.
 * - "file": the same for one file, which has the name {@link COPIED_FILE} in the directory.
 */
export const VOLUME_KINDS = ["volume", "empty", "copy", "file"] as const;
export type VolumeKind = (typeof VOLUME_KINDS)[number];
export const COPIED_FILE = "file";

export interface Volume {
  /** The path in the container. */
  readonly target: string;
  /** A directory below DataDirectory, or with a leading / a path of the node. */
  readonly source: string;
  readonly kind: VolumeKind;
  readonly isReadOnly: boolean;
  /** The source before a rename. If only that exists, it is renamed at the next start. */
  readonly formerly?: string | undefined;
}

export function isOnNode({ source }: Volume): boolean {
  return source.startsWith("/");
}

export function isDataDirectory({ source }: Volume): boolean {
  return source === ".";
}

/** Whether a volume that is added to a running container gets the files that this has written at its path. */
export function takesWrittenData(volume: Volume): boolean {
  return volume.kind === "volume" && !isOnNode(volume);
}

/** @throws MusterError MUSTER_INVALID_ARGUMENT */
export function readVolumes(items: readonly string[]): Volume[] {
  const volumes = readObjects(VOLUMES, VOLUME_LIST, items).map(({ name, values, text }): Volume => {
    const { source = "", kind = "volume", readonly = "0", formerly, ...rest } = values;
    const isKnown = VOLUME_KINDS.includes(kind as VolumeKind) && /^[01]$/.test(readonly);
    if (Object.keys(rest).length > 0 || !isKnown || !isPlainPath(name) || !isSource(source))
      throw invalid(VOLUMES, `'${text}' must be like: /var/lib/app source=DIRECTORY [readonly=1]`);
    if (formerly !== undefined && (!isSource(formerly) || /^(\/|\.$)/.test(formerly)))
      throw invalid(VOLUMES, `in '${text}', formerly must be a directory below DataDirectory`);
    return { target: name, source, kind: kind as VolumeKind, isReadOnly: readonly === "1", formerly };
  });
  const twice = volumes.find((one, at) => volumes.findIndex(({ target }) => target === one.target) < at);
  if (twice !== undefined) throw invalid(VOLUMES, `${twice.target} is listed twice`);
  return volumes;
}

/** @param values of a container, also from a document that nothing has checked yet @throws MusterError */
export function volumesIn(values: PropertyBag = {}): Volume[] {
  const items = values[VOLUMES];
  return Array.isArray(items) ? readVolumes(items.map(String)) : [];
}

/** The names that its directory may have in DataDirectory. */
export function directoriesOf(volume: Volume): string[] {
  return isOnNode(volume) ? [] : [volume.source, ...(volume.formerly === undefined ? [] : [volume.formerly])];
}

/** Whether a container with the volumes `later` would continue with the data that one with `earlier` writes. */
export function continuesData(later: readonly Volume[], earlier: readonly Volume[]): boolean {
  const written = earlier.filter((one) => !one.isReadOnly).flatMap(directoriesOf);
  return later.flatMap(directoriesOf).some((name) => written.includes(name));
}

/** Whether its first content comes from beside a compose file, so that no start can create it. */
export function isCopied({ kind }: Volume): boolean {
  return kind === "copy" || kind === "file";
}

/** The inverse of {@link readVolumes}. */
export function writeVolume({ target, source, kind, isReadOnly, formerly }: Volume): string {
  return quoteCommandLine([
    target,
    `source=${source}`,
    ...(isReadOnly ? ["readonly=1"] : []),
    ...(kind === "volume" ? [] : [`kind=${kind}`]),
    ...(formerly === undefined ? [] : [`formerly=${formerly}`]),
  ]);
}

/** An absolute path that can be part of an option of Podman. */
export function isPlainPath(path: string): boolean {
  return /^(\/[^/:%,\p{Cc}]+)+$/u.test(path) && !path.split("/").some((name) => name === "." || name === "..");
}

function isSource(source: string): boolean {
  return source === "." || source === "/" || isPlainPath(source.startsWith("/") ? source : `/${source}`);
}

/** The path without repeated and trailing slashes; null = it cannot be the target of a volume. */
export function plainPathOf(path: string): string | null {
  const plain = `/${path
    .split("/")
    .filter((name) => name !== "" && name !== ".")
    .join("/")}`;
  return isPlainPath(plain) ? plain : null;
}

/** The paths that an image declares as volumes. @throws MusterError naming `image` */
export function declaredPaths(volumes: readonly string[]): string[] {
  const paths = volumes.map((path) => {
    const plain = plainPathOf(path);
    if (plain !== null) return plain;
    throw invalid("image", `it declares the volume ${JSON.stringify(path)}, which is not a plain path`);
  });
  return [...new Set(paths)].sort();
}

/**
 * The name of a volume's directory in DataDirectory. It has no text of an image, and is inside no other volume.
 *
 * @param identity what makes two volumes the same, such as the path in the container
 * @param label the administrator's name for it, which helps to find it on the disk
 */
export function volumeDirectory(identity: string, label = ""): string {
  const readable = label.replaceAll(/[^\w-]+/g, "_").slice(0, 40);
  return ["volume", ...(readable === "" ? [] : [readable]), printHash(hashText(identity))].join("-");
}

/** The innermost volume in which the path lies; undefined = what is written there is lost at the next stop. */
export function volumeAround(volumes: readonly Volume[], path: string): Volume | undefined {
  return volumes
    .filter(({ target }) => isAtOrBelow(path, target))
    .sort((one, other) => other.target.length - one.target.length)[0];
}

/**
 * The volumes that are needed in addition, so that these paths are kept. A path in an existing volume gets none,
 * because that would hide the data which are there.
 *
 * @param container its name in a compose file; "" = it is the only one of a role that was created from an image
 */
export function volumesToKeep(present: readonly Volume[], paths: readonly string[], container: string): Volume[] {
  const added: Volume[] = [];
  for (const target of paths.toSorted())
    if (volumeAround([...present, ...added], target) === undefined) {
      const source = volumeDirectory(container === "" ? target : `${container}:${target}`, container);
      added.push({ target, source, kind: "volume", isReadOnly: false });
    }
  return added;
}
