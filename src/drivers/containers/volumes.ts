import { lstat, realpath, stat } from "node:fs/promises";
import { podmanImageOf } from "../../model/containers/images.ts";
import { isTimeZone } from "../../model/containers/settings.ts";
import type { ContainerSettings } from "../../model/containers/settings.ts";
import { COPIED_FILE, isCopied, isDataDirectory, isOnNode } from "../../model/containers/volumes.ts";
import type { Volume } from "../../model/containers/volumes.ts";
import { isAtOrBelow } from "../../model/storage/places.ts";
import { runTool } from "../../platform/run.ts";
import {
  makeDirectory,
  moveEntry,
  removeTree,
  setAccess,
  syncDirectory,
  withPinned,
} from "../../platform/safe-files.ts";
import { mountsOf } from "../storage/mounts.ts";
import { inspectImage, PODMAN } from "./images.ts";
import { idsInRoot, pathInRoot, unshiftIds } from "./root-files.ts";
import type { BindMount } from "./run-arguments.ts";

/** The directories of a container's volumes. It writes there as root, so no link is trusted. Errors are clauses. */

const LIMIT_MS = 60_000;
/** In Linux 6.1, these can show a mount with other ids (mount_setattr(2), "ID-mapped mounts"). */
const MAPS_IDS = new Set(["ext4", "xfs", "btrfs", "f2fs"]);

export interface VolumeWork {
  /** Of the container, in Podman. */
  readonly name: string;
  /** Runs a program that writes to the role's disk, and may take long. @throws Error */
  run(command: readonly [string, ...string[]]): Promise<void>;
  log(text: string): void;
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

/** Renames and creates what is missing. DataDirectory must exist. @returns the mounts for Podman */
export async function provideVolumes(settings: ContainerSettings, work: VolumeWork): Promise<BindMount[]> {
  const onDisk = settings.volumes.filter((one) => !isOnNode(one));
  const data = onDisk.length === 0 ? "" : await realDirectory(settings.dataDirectory);
  // A directory of release 0.5.0 is open to all. If it is a volume itself, its mode is the container's.
  if (data !== "" && !onDisk.some(isDataDirectory)) await setAccess(data, "directory", { mode: 0o700 });
  await inTurn(data, async () => {
    let root: string | undefined;
    for (const volume of onDisk) {
      if (await isProvided(data, volume, work)) continue;
      if (isCopied(volume))
        throw new Error(`its files for ${volume.target} are missing. Copy them with: muster role update --help`);
      // `podman run --replace` removes this container, and so does the cleanup after a failure.
      const image = podmanImageOf(settings.image);
      root ??= await podman(
        "create",
        "--replace",
        "--name",
        work.name,
        "--pull=never",
        "--image-volume=ignore",
        image,
        "none",
      ).then(() => podman("mount", work.name));
      const user = settings.user || ((await inspectImage(image))?.Config.User ?? "");
      const from = volume.kind === "volume" ? await directoryInRoot(root!, volume.target) : null;
      if (from === null)
        await create(data, volume, async (fresh) => makeDirectory(fresh, { owner: await idsInRoot(root!, user) }));
      else await create(data, volume, (fresh) => work.run(["cp", "-aT", "--one-file-system", from, fresh]));
      work.log(`the volume for ${volume.target} was created in ${data}/${volume.source}`);
    }
  });
  const mounts = await Promise.all(settings.volumes.map((volume) => mountOf(data, volume, settings)));
  return mounts.filter((one) => one !== null);
}

/**
 * Creates the volumes that were added while the container ran, from what it has written at their paths. To be called
 * after it has exited, and before it is removed.
 *
 * @param firstUserId the id on the node of its root
 * @returns the paths that were copied. A volume that the disk has already is left as it is
 */
export async function keepWrittenData(
  dataDirectory: string,
  added: readonly Volume[],
  firstUserId: number,
  work: VolumeWork,
): Promise<string[]> {
  const data = await realDirectory(dataDirectory);
  const copied: string[] = [];
  await inTurn(data, async () => {
    const layer = await writableLayerOf(work.name);
    const root = await podman("mount", work.name);
    for (const volume of added) {
      const from = await directoryInRoot(root, volume.target);
      // Otherwise the volume begins with the files of the next image, which may be a newer one.
      if (from === null || (layer !== null && !(await hasFiles(layer + from.slice(root.length))))) continue;
      if (await isProvided(data, volume, work)) continue;
      await create(data, volume, async (fresh) => {
        await work.run(["cp", "-aT", "--one-file-system", from, fresh]);
        await unshiftIds(Buffer.from(fresh), firstUserId);
      });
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

export function inspectContainer(name: string, field: string): Promise<string> {
  return podman("container", "inspect", `--format={{.${field}}}`, name);
}

async function hasFiles(directory: string): Promise<boolean> {
  return (await runTool("find", [directory, "-type", "f", "-print", "-quit"], LIMIT_MS)).output !== "";
}

function realDirectory(path: string): Promise<string> {
  return withPinned({ path, isDirectory: true }, (pinned) => realpath(pinned));
}

async function directoryInRoot(root: string, path: string): Promise<string | null> {
  const found = await pathInRoot(root, path);
  return found !== null && (await lstat(found)).isDirectory() ? found : null;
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

/** Under another name first, so that an interruption leaves no half of a volume. */
async function create(data: string, { source }: Volume, fill: (fresh: string) => Promise<unknown>): Promise<void> {
  const staging = `${data}/.muster-new`;
  const parent = `${data}/${source}`.replace(/\/[^/]*$/, "");
  await removeTree(staging);
  await makeDirectory(staging, { mode: 0o700 });
  await fill(`${staging}/volume`);
  await withPinned({ path: parent, isDirectory: true, create: 0o755, links: "none" }, async () => undefined);
  const { code, errors } = await runTool("sync", ["--file-system", staging], { stallMs: 10 * LIMIT_MS });
  if (code !== 0) throw new Error(`its new volume cannot be written: ${errors}`);
  await moveEntry(`${staging}/volume`, `${data}/${source}`);
  await removeTree(staging);
  await syncDirectory(parent);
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
  const around = mountsOf("self").filter((mount) => isAtOrBelow(source, mount.path));
  const type = around.toSorted((one, other) => one.path.length - other.path.length).at(-1)?.type ?? "";
  const canMap = MAPS_IDS.has(type);
  if (!hasNodeUsers && !canMap && !isReadOnly)
    throw new Error(`${path} is on ${type}, where it cannot write with the user ids of its role. Set NodeUsers=1`);
  const mapsIds = canMap && !hasNodeUsers && !isTimeZone(volume);
  return { source, target, isReadOnly, mapsIds, hasDevices: isOnNode(volume) && isAtOrBelow(source, "/dev") };
}
