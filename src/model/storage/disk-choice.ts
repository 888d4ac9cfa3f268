import { invalid, MusterError } from "../errors.ts";
import { same } from "../identifiers.ts";
import { describeContent, FILE_SYSTEMS } from "./disks.ts";
import type { DiskContent, DiskDriverName, DisksOfNode, DiskView, FileSystem, SeenDisk } from "./disks.ts";
import { howToChangeInitiator, kindOfInitiator } from "./initiators.ts";
import type { VolumeView } from "./volumes.ts";

/** From what the nodes see and what an administrator typed to one disk or volume. */

/** One disk, as all nodes that have it see it. */
export interface SharedDisk {
  readonly id: string;
  readonly sightings: readonly (SeenDisk & { readonly node: string })[];
}

export function sharedDisks(nodes: readonly DisksOfNode[]): SharedDisk[] {
  const sightings = nodes.flatMap(({ node, disks }) => (disks ?? []).map((disk) => ({ ...disk, node })));
  return [...Map.groupBy(sightings, ({ id }) => id)].map(([id, own]) => ({ id, sightings: own }));
}

/** The devices that are neither a cluster disk nor a copy of one. */
export function unusedDisks(nodes: readonly DisksOfNode[], taken: readonly DiskView[]): SharedDisk[] {
  // A path is no id for the whole cluster: another node may have a free device with it.
  const isCopy = ({ copies }: DiskView, id: string): boolean =>
    !id.startsWith("/") && copies.some(({ device }) => device === id);
  return sharedDisks(nodes).filter(({ id }) => !taken.some((one) => one.id === id || isCopy(one, id)));
}

export interface AvailableDisk {
  readonly id: string;
  readonly sizeBytes: number;
  /** "nothing", or its file system. */
  readonly content: string;
}

/** The unused disks that every node sees, and that `disk add` accepts without --force. */
export function availableDisks(nodes: readonly DisksOfNode[], taken: readonly DiskView[]): AvailableDisk[] {
  return unusedDisks(nodes, taken).flatMap((disk) => {
    const { id, sizeBytes, content } = disk.sightings[0]!;
    const isUsable =
      disk.sightings.length === nodes.length && whyUnavailable(disk) === null && driversOf(disk).length > 0;
    return isUsable && (content.kind === "empty" || fileSystemIn(content) !== undefined)
      ? [{ id, sizeBytes, content: describeContent(content) }]
      : [];
  });
}

export function fileSystemIn(content: DiskContent): FileSystem | undefined {
  return FILE_SYSTEMS.find((one) => content.kind === "signature" && one === content.type);
}

/** Why the disk cannot become a cluster disk, as a clause; null = it can. */
export function whyUnavailable({ sightings }: SharedDisk): string | null {
  const troubled = sightings.find(({ problem }) => problem !== null);
  if (troubled !== undefined) return `on ${troubled.node}, ${troubled.problem}`;
  // The storage takes such nodes for one, so a reservation does not keep them apart.
  for (const { node, initiators = [] } of sightings) {
    const twin = sightings.find(
      (one) => one.node !== node && one.initiators?.some((name) => initiators.includes(name)),
    );
    if (twin !== undefined)
      return (
        `${node} and ${twin.node} have the same ${kindOfInitiator(initiators[0]!)}. ` +
        `Give each its own ${howToChangeInitiator(initiators[0]!)}`
      );
  }
  const [first] = sightings;
  const other = sightings.find(
    ({ sizeBytes, content }) =>
      sizeBytes !== first!.sizeBytes || describeContent(content) !== describeContent(first!.content),
  );
  return other === undefined ? null : `${first!.node} and ${other.node} see different sizes or contents under this id`;
}

/** The drivers that all nodes could use for it, the safest first. */
export function driversOf({ sightings }: SharedDisk): DiskDriverName[] {
  return sightings[0]!.drivers.filter((name) => sightings.every(({ drivers }) => drivers.includes(name)));
}

/** @param wanted an id, or the path of a device on a node. @throws MusterError MUSTER_INVALID_ARGUMENT */
export function findShared(nodes: readonly DisksOfNode[], wanted: string): SharedDisk {
  const all = sharedDisks(nodes);
  const byId = all.filter(({ id }) => id === wanted);
  const found =
    byId.length > 0
      ? byId
      : all.filter(({ sightings }) => sightings.some(({ device, links = [] }) => [device, ...links].includes(wanted)));
  if (found.length === 1) return requireCertain(nodes, found[0]!, wanted);
  if (found.length === 0) throw invalid("disk", `no node has a disk ${wanted}. See: muster disk list --available`);
  throw invalid(
    "disk",
    `${wanted} is a different disk on each node. Give its id: ${found.map(({ id }) => id).join(" or ")}`,
  );
}

/** The kernel of each node names its devices. The administrator may mean a disk of the node that has not answered. */
function requireCertain(nodes: readonly DisksOfNode[], disk: SharedDisk, wanted: string): SharedDisk {
  const silent = nodes.find(({ disks }) => disks === null);
  const seen = disk.sightings.find(({ device }) => device === wanted);
  if (silent === undefined || seen === undefined || disk.id === wanted) return disk;
  throw invalid(
    "disk",
    `${silent.node} does not answer, and ${wanted} may be another disk there. On ${seen.node} it is ${disk.id}. ` +
      "If you mean that disk, give its id",
  );
}

/** @throws MusterError if there is no such cluster disk */
export function findDisk(disks: readonly DiskView[], name: string): DiskView {
  const found = disks.find((one) => same(one.name, name));
  if (found === undefined) throw new MusterError("MUSTER_DISK_NOT_FOUND", { name });
  return found;
}

/** Names of volumes are those of directories, so their case counts. @throws MusterError if there is no such volume */
export function findVolume(volumes: readonly VolumeView[], name: string): VolumeView {
  const found = volumes.find((one) => one.name === name);
  if (found === undefined) throw new MusterError("MUSTER_VOLUME_NOT_FOUND", { name });
  return found;
}
