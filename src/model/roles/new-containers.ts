import { IMAGE, needsInit } from "../containers/images.ts";
import type { ContainerImage } from "../containers/images.ts";
import { OPTIONS, temporaryPathsOf } from "../containers/options.ts";
import { PORTS, readPorts, writePort } from "../containers/ports.ts";
import { MAIN_CONTAINER } from "../containers/properties.ts";
import { containerList, containerText } from "../containers/settings.ts";
import { CONTAINER } from "../containers/types.ts";
import {
  declaredPaths,
  isOnNode,
  isPlainPath,
  plainPathOf,
  VOLUMES,
  volumesToKeep,
  writeVolume,
} from "../containers/volumes.ts";
import type { Volume } from "../containers/volumes.ts";
import { invalid } from "../errors.ts";
import type { PropertyBag } from "../properties/definition.ts";
import { DATA_DIRECTORY } from "../properties/references.ts";
import { isAtOrBelow } from "../storage/places.ts";
import { volumePath } from "../storage/volumes.ts";
import { quoteCommandLine } from "../text/command-line.ts";
import { muster } from "../text/quote.ts";
import type { NewRole, RolePart } from "./new-role.ts";

/** The resources of `role create --image`, and what all new containers have in common. */

/** An image that declares no volume gets this one, as in release 0.5.0. */
export const DEFAULT_VOLUME = "/data";

/** The part of a container's resource name that follows the name of the role. */
export function containerSuffix(container: string): string {
  return container === MAIN_CONTAINER ? "container" : `container ${container}`;
}

/** The DataDirectory of the containers of a role, on its first disk. */
export function containerDirectoryOn(mountPoint: string): string {
  return `${mountPoint}/container`;
}

/** The same for a new role; "" = it has no disk. */
export function dataDirectoryOf({ disks = [] }: Pick<NewRole, "disks">): string {
  return disks[0] === undefined ? "" : containerDirectoryOn(disks[0].mountPoint);
}

/** The path of `--keep` or `role keep`. @throws MusterError naming the field */
export function readKeptPath(path: string, field: string): string {
  const plain = path.startsWith("/") ? plainPathOf(path) : null;
  if (plain === null) throw invalid(field, `'${path}' must be a plain path in the container, such as /app/data`);
  return plain;
}

/** The command that keeps this path; undefined = it cannot be a volume. @param container its ContainerName */
export function keepCommand(role: string, container: string, path: string): string | undefined {
  const which = container === MAIN_CONTAINER ? [] : ["--container", container];
  return isPlainPath(path) ? muster`role keep ${role} ${path} ${which}` : undefined;
}

/** The values for these volumes. @param dataDirectory "" = the role has no disk, so only paths of the node remain */
export function volumeValues(volumes: readonly Volume[], dataDirectory: string): PropertyBag {
  return {
    [DATA_DIRECTORY]: dataDirectory,
    [VOLUMES]: volumes.filter((one) => dataDirectory !== "" || isOnNode(one)).map(writeVolume),
  };
}

/**
 * Refuses a container whose image declares a volume that nothing would keep.
 *
 * @param volumes those that it would have with a disk
 * @param values its properties
 * @param advice how to give it a disk, or to do without
 * @throws MusterError naming the field
 */
export function requireKept(
  field: string,
  container: string,
  volumes: readonly Volume[],
  values: PropertyBag,
  advice: (paths: readonly string[]) => string,
): void {
  if (containerText(values, DATA_DIRECTORY) !== "") return;
  const disposable = [...containerList(values, "DisposablePaths"), ...temporaryPathsOf(containerList(values, OPTIONS))];
  const paths = volumes
    .filter((one) => !isOnNode(one) && !disposable.some((path) => isAtOrBelow(one.target, path)))
    .map(({ target }) => target);
  if (paths.length > 0)
    throw invalid(
      field,
      `${container} has its data in ${paths.join(", ")}, so the role needs a disk. ${advice(paths)}`,
    );
}

/** For a service of a compose file, which has no key for DisposablePaths. */
export const TMPFS_ADVICE = "If they may be lost, list the path under 'tmpfs' of the service";

export interface ImageRequest {
  /** For the image's entry point. */
  readonly args: readonly string[];
  readonly keep: readonly string[];
  readonly publish: readonly string[];
}

/**
 * The first disk holds the image's volumes and the paths to keep, each in a directory of its own. Further disks and
 * shared volumes have the same paths as on the node.
 *
 * @throws MusterError naming the option
 */
export function imagePart(
  image: ContainerImage,
  { disks = [], volumes: shared = [] }: Pick<NewRole, "disks" | "volumes">,
  { args, keep, publish }: ImageRequest,
): RolePart {
  const [first, ...others] = disks;
  if (first === undefined && keep.length > 0) throw invalid("--keep", "the role needs a disk. Add --size or --disk");
  const same = [...others.map(({ mountPoint }) => mountPoint), ...shared.map(volumePath)];
  const ofNode = same.map((path): Volume => ({ target: path, source: path, kind: "volume", isReadOnly: false }));
  const paths = [...keep.map((path) => readKeptPath(path, "--keep")), ...declaredPaths(image.volumes)];
  const volumes = [...volumesToKeep(ofNode, paths.length === 0 ? [DEFAULT_VOLUME] : paths, ""), ...ofNode];
  return {
    word: "container",
    type: CONTAINER,
    privateProperties: { [IMAGE]: image.pinned, ...(args.length > 0 && { Command: quoteCommandLine(args) }) },
    settings: {
      ...volumeValues(volumes, dataDirectoryOf({ disks })),
      [PORTS]: readPorts(publish, "--publish").map(writePort),
      [OPTIONS]: needsInit(image) ? ["--init"] : [],
      // NFS and CephFS cannot show their files with other ids.
      ...(shared.length > 0 && { NodeUsers: 1 }),
    },
  };
}
