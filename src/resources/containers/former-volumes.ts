import { existsSync } from "node:fs";
import { readdir, realpath, stat } from "node:fs/promises";
import { volumeDirectory } from "../../model/containers/volumes.ts";
import { makeDirectory, withPinned } from "../../platform/safe-files.ts";

/** The sources of a container's volumes below DataDirectory. It writes there as root, so no link is trusted. */

const VOLUME = /^(--volume=|-v=?|)(\/[^:]*):([^:]*)(?::(.*))?$/;
const MOUNT_SOURCE = /(?:^|[,=])(?:src|source)=([^,]*)/;

/**
 * A word of the options of Podman, after the source that it names has been checked and created. An empty one is given
 * to the image's user (option U). Podman gets the name, which holds because the container does not run yet.
 *
 * @throws Error, as a clause
 */
export async function prepareVolume(word: string, data: string): Promise<string> {
  const [, option, source = MOUNT_SOURCE.exec(word)?.[1] ?? "", target, options] = VOLUME.exec(word) ?? [];
  if (data === "" || !`${source}/`.startsWith(`${data}/`)) return word;
  // A disk from a role of release 0.5.0 has the volume under the container's path.
  const isOwn = target !== undefined && source === `${data}/${volumeDirectory(target)}`;
  const below = isOwn && !existsSync(source) && existsSync(data + target) ? target : source.slice(data.length);
  if (below.split("/").includes(".."))
    throw new Error(`the volume ${source} leaves ${data}. Remove it from CommandLine`);
  await makeDirectory(data);
  const path = (await withPinned({ path: data, isDirectory: true }, (pinned) => realpath(pinned))) + below;
  const isDirectory = (await stat(path).catch(() => null))?.isFile() !== true;
  const isEmpty = await withPinned(
    { path, isDirectory, create: isDirectory && 0o755, links: "none" },
    async (pinned) => isDirectory && (await readdir(pinned)).length === 0,
  );
  if (target === undefined) return word;
  const all = [options, isEmpty && "U"].filter(Boolean).join(",");
  return `${option}${path}:${target}${all && `:${all}`}`;
}
