import { lstat, realpath, stat } from "node:fs/promises";
import { podmanImageOf } from "../../model/containers/images.ts";
import { isTimeZone } from "../../model/containers/settings.ts";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import { COPIED_FILE, isCopied, isDataDirectory, isOnNode } from "../../model/containers/volumes.ts";
import type { Volume } from "../../model/containers/volumes.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { runTool } from "../../platform/run.ts";
import { listDirectory, makeDirectory, moveEntry, removeDirectory, setAccess } from "../../platform/safe-files.ts";
import { syncDirectory, withPinned } from "../../platform/safe-files.ts";
import { mountOfPath } from "../storage/mounts.ts";
import { contentOf, followImage, isFoundContent, removeFound, ROOT } from "./found-data.ts";
import type { FoundDirectory } from "./found-data.ts";
import { inspectImage, PODMAN } from "./images.ts";
import { createWhole, directoryInRoot, idsInRoot, shiftIds } from "./root-files.ts";
import type { Run } from "./root-files.ts";
import type { BindMount } from "./run-arguments.ts";
import { unkeptDirectory, writtenFiles } from "./unkept-data.ts";

/** The directories of a container's volumes. It writes there as root, so no link is trusted. Errors are clauses. */

const LIMIT_MS = 60_000;
/** In Linux 6.1, these can show a mount with other ids (mount_setattr(2), "ID-mapped mounts"). */
const MAPS_IDS = new Set(["ext4", "xfs", "btrfs", "f2fs"]);

export interface VolumeWork {
  /** Of the container, in Podman. */
  readonly name: string;
  readonly run: Run;
  log(text: string): void;
}

export interface FoundMount extends FoundDirectory {
  /** Its store is not on the role's disk. */
  readonly isOnNode: boolean;
}

const exists = (path: string): Promise<boolean> => lstat(path).then(Boolean, () => false);

/** By DataDirectory. Containers that share a volume may start at the same time. */
const turns = new Map<string, Promise<unknown>>();

function inTurn<Result>(directory: string, work: () => Promise<Result>): Promise<Result> {
  const mine = (turns.get(directory) ?? Promise.resolve()).then(work);
  const over: Promise<unknown> = mine
    .catch(() => undefined)
    .then(() => turns.get(directory) === over && turns.delete(directory));
  turns.set(directory, over);
  return mine;
}

async function podman(...args: string[]): Promise<string> {
  const { code, output, errors } = await runTool(PODMAN, args, LIMIT_MS);
  if (code !== 0) throw new Error(`podman ${args[0]} has failed: ${errors}`);
  return output.trim();
}

/** @returns the root directory of a container that does not run */
export function mountContainer(name: string): Promise<string> {
  return podman("mount", name);
}

/**
 * Renames and creates what is missing. DataDirectory must exist.
 *
 * @param found what earlier stops have saved
 * @param firstUserId the id on the node of its root
 * @returns the mounts for Podman
 */
export async function provideVolumes(
  settings: ContainerSettings,
  work: VolumeWork,
  found: readonly FoundMount[] = [],
  firstUserId = 0,
): Promise<BindMount[]> {
  const onDisk = settings.volumes.filter((one) => !isOnNode(one));
  const data = onDisk.length === 0 ? "" : await realDirectory(settings.dataDirectory);
  // A directory of release 0.5.0 is open to all. If it is a volume itself, its mode is the container's.
  if (data !== "" && !onDisk.some(isDataDirectory)) await setAccess(data, "directory", { mode: 0o700 });
  const image = podmanImageOf(settings.image);
  let mounted: Promise<string> | undefined;
  // `podman run --replace` removes this container, and so does the cleanup after a failure.
  const creation = ["create", "--replace", "--name", work.name, "--pull=never", "--image-volume=ignore", image, "none"];
  const imageRoot = () => (mounted ??= podman(...creation).then(() => mountContainer(work.name)));
  const directories = found.filter(({ path }) => path !== ROOT);
  for (const one of directories) await followImage(one, settings.image, imageRoot, work.run);
  await inTurn(data, async () => {
    for (const volume of onDisk) {
      const isThere = await isProvided(data, volume, work);
      if (!isThere && isCopied(volume))
        throw new Error(`its files for ${volume.target} are missing. Copy them with: muster role update --help`);
      const path = `${data}/${volume.source}`;
      // As in Docker, an empty volume stays open for the files of the next container that mounts it.
      if (isThere && (volume.kind !== "volume" || isDataDirectory(volume) || !(await isEmpty(path)))) continue;
      const saved = directories
        .filter((one) => isAtOrBelow(volume.target, one.path))
        .toSorted((one, other) => other.path.length - one.path.length)[0];
      const from =
        volume.kind !== "volume"
          ? null
          : saved === undefined
            ? await directoryInRoot(await imageRoot(), volume.target)
            : await directoryInRoot(contentOf(saved), volume.target.slice(saved.path.length));
      if (from !== null) {
        if (isThere && (await isEmpty(from))) continue;
        await copyVolume(data, path, from, work);
        if (saved?.path === volume.target) await removeFound(saved);
      } else if (isThere) continue;
      else {
        const owner = await idsInRoot(
          await imageRoot(),
          settings.user || ((await inspectImage(image))?.Config.User ?? ""),
        );
        await createWhole(data, path, (fresh) => makeDirectory(fresh, { owner }));
      }
      work.log(`the volume for ${volume.target} was ${isThere ? "filled" : "created"} in ${path}`);
    }
  });
  const mounts = await Promise.all([
    ...settings.volumes.map((volume) => mountOf(data, volume, settings)),
    ...directories
      .filter(({ path }) => !settings.volumes.some(({ target }) => target === path))
      .map((one) => mountOfFound(one, firstUserId)),
  ]);
  return mounts.filter((one) => one !== null);
}

async function isEmpty(directory: string): Promise<boolean> {
  return (await lstat(directory)).isDirectory() && (await listDirectory(directory)).length === 0;
}

async function copyVolume(data: string, path: string, from: string, work: VolumeWork): Promise<void> {
  const copy = async (fresh: string): Promise<void> => {
    await work.run(["cp", "-aT", "--one-file-system", from, fresh]);
    await shiftIds(fresh, 0);
  };
  if (!(await exists(path))) return createWhole(data, path, copy);
  // Another container may have it mounted, so the directory itself must stay.
  const whole = `${data}/.muster-whole`;
  await createWhole(data, whole, copy);
  const { uid: userId, gid: groupId, mode } = await lstat(whole);
  await setAccess(path, "directory", { owner: { userId, groupId }, mode: mode & 0o7777 });
  for (const name of await listDirectory(whole)) await moveEntry(`${whole}/${name}`, `${path}/${name}`);
  await removeDirectory(whole);
  await syncDirectory(path);
}

/** The file system of a store may be unable to show other ids. The files then get them. */
async function mountOfFound(found: FoundMount, firstUserId: number): Promise<BindMount> {
  const source = contentOf(found);
  const mapsIds = firstUserId !== 0 && !found.isOnNode && MAPS_IDS.has(mountOfPath(source)?.type ?? "");
  if (!mapsIds) await shiftIds(source, firstUserId);
  return { source, target: found.path, isReadOnly: false, mapsIds };
}

/** Whether it is a directory or a file on a disk that only this node has. Sockets, devices, logs and memory are not. */
export async function isLocalData(path: string): Promise<boolean> {
  const real = await realpath(path).catch(() => null);
  if (real === null || /^\/(dev|run|tmp|var\/(log|tmp))(\/|$)/.test(real)) return false;
  const found = await stat(real);
  const type = mountOfPath(real)?.type ?? "";
  return (found.isDirectory() || found.isFile()) && /^(ext\d|xfs|btrfs|f2fs|zfs|overlay)$/.test(type);
}

/**
 * Creates the volumes that were added while the container ran, from what it has written at their paths. To be called
 * after it has exited, and before it is removed.
 *
 * @returns the paths that were copied. A volume that the disk has already is left as it is
 */
export async function keepWrittenData(
  dataDirectory: string,
  added: readonly Volume[],
  work: VolumeWork,
): Promise<string[]> {
  const data = await realDirectory(dataDirectory);
  const copied: string[] = [];
  await inTurn(data, async () => {
    const layer = await writableLayerOf(work.name);
    const root = await mountContainer(work.name);
    for (const volume of added) {
      const from = await directoryInRoot(root, volume.target);
      // Otherwise the volume begins with the files of the next image, which may be a newer one.
      if (from === null || (layer !== null && !(await hasFiles(layer + from.slice(root.length))))) continue;
      if (await isProvided(data, volume, work)) continue;
      await copyVolume(data, `${data}/${volume.source}`, from, work);
      work.log(`what it has written to ${volume.target} was copied to ${data}/${volume.source}`);
      copied.push(volume.target);
    }
  });
  return copied;
}

/** The directory with all that a container has written outside its volumes; null = its storage driver has none. */
export async function writableLayerOf(name: string): Promise<string | null> {
  const layer = await inspectContainer(name, "GraphDriver.Data.UpperDir");
  return layer.startsWith("/") ? layer : null;
}

/**
 * As {@link unkeptDirectory}, for any container that Podman runs. The directories that earlier stops have saved count
 * too, because they are not among its volumes.
 *
 * @throws Error, as a clause
 */
export async function findUnkeptData(name: string, disposable: readonly string[]): Promise<string | null> {
  const layer = await writableLayerOf(name);
  if (layer === null) return null;
  const mounts = JSON.parse(await podman("container", "inspect", "--format={{json .Mounts}}", name)) as {
    readonly Source: string;
    readonly Destination: string;
  }[];
  const saved = mounts.find(
    ({ Source, Destination }) => isFoundContent(Source) && !disposable.some((one) => isAtOrBelow(Destination, one)),
  );
  if (saved !== undefined) return saved.Destination;
  return unkeptDirectory(await writtenFiles(layer, await inspectContainer(name, "OCIConfigPath")), disposable);
}

function inspectContainer(name: string, field: string): Promise<string> {
  return podman("container", "inspect", `--format={{.${field}}}`, name);
}

async function hasFiles(directory: string): Promise<boolean> {
  return (await runTool("find", [directory, "-type", "f", "-print", "-quit"], LIMIT_MS)).output !== "";
}

export function realDirectory(path: string): Promise<string> {
  return withPinned({ path, isDirectory: true }, (pinned) => realpath(pinned));
}

/** Whether its directory exists, if necessary after a rename. */
async function isProvided(data: string, { source, formerly }: Volume, work: VolumeWork): Promise<boolean> {
  if (await exists(`${data}/${source}`)) return true;
  if (formerly === undefined || !(await exists(`${data}/${formerly}`))) return false;
  await withPinned({ path: `${data}/${formerly}`, isDirectory: true, links: "none" }, async () => undefined);
  await moveEntry(`${data}/${formerly}`, `${data}/${source}`);
  await syncDirectory(data);
  work.log(`the volume ${formerly} was renamed to ${source}`);
  return true;
}

/** Podman gets the source by name, which holds because the container does not run yet. @returns null = leave it out */
async function mountOf(data: string, volume: Volume, { hasNodeUsers }: ContainerSettings): Promise<BindMount | null> {
  const { target, isReadOnly } = volume;
  const inData = [
    data,
    ...(isDataDirectory(volume) ? [] : [volume.source]),
    ...(volume.kind === "file" ? [COPIED_FILE] : []),
  ];
  const path = isOnNode(volume) ? volume.source : inData.join("/");
  const found = await stat(path).catch(() => null);
  // Debian 13 has no /etc/timezone.
  if (found === null && isTimeZone(volume)) return null;
  if (found === null) throw new Error(`Volumes: there is no ${path}`);
  const source = isOnNode(volume)
    ? await realpath(path)
    : await withPinned({ path, isDirectory: found.isDirectory(), links: "none" }, async () => path);
  const type = mountOfPath(source)?.type ?? "";
  const canMap = MAPS_IDS.has(type);
  if (!hasNodeUsers && !canMap && !isReadOnly)
    throw new Error(`${path} is on ${type}, where it cannot write with the user ids of its role. Set NodeUsers=1`);
  const mapsIds = canMap && !hasNodeUsers && !isTimeZone(volume);
  return { source, target, isReadOnly, mapsIds, hasDevices: isOnNode(volume) && isAtOrBelow(source, "/dev") };
}
