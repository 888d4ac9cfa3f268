import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { readersOf } from "../../model/resource-readers.ts";
import { traitsOf } from "../../model/resource-types.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { isOnVolume } from "../../model/storage/volumes.ts";
import type { ResourceView } from "../../model/views.ts";
import { diskSourcesOf } from "../../model/vms/spec.ts";
import { runTool } from "../../platform/run.ts";
import type { RoleData } from "./rules/facts.ts";

/** Finds the data of roles that can fill the file system of the state directory. */

/** Where Podman keeps images and writable layers by default. */
const CONTAINER_STORAGE = "/var/lib/containers/storage";
const LIMIT_MS = 8_000;
/**
 * Prints the device of each path, or of the directory in which it would be created. It runs as a separate process, so
 * that a mount of a dead file server blocks only the script, and not the service.
 */
const DEVICES = `for path; do
  until [ -e "$path" ]; do path=$(dirname "$path"); done
  devices=$(findmnt --noheadings --raw --output MAJ:MIN --target "$path")
  echo "$devices" | tail -n 1
done`;

type Resource = Pick<ResourceView, "type" | "privateProperties" | "group">;

/** The paths at which resources keep data, other than on cluster disks and volumes. */
export function roleDataOf(resources: readonly Resource[]): RoleData[] {
  const mountPoints = resources.flatMap((one) => mountPointOf(one) || []);
  const isOnNode = (path: string): boolean =>
    path.startsWith("/") && !isOnVolume(path) && !mountPoints.some((point) => `${path}/`.startsWith(`${point}/`));
  return resources.flatMap((one) =>
    pathsOf(one)
      .filter(isOnNode)
      .map((path) => ({ role: one.group, path })),
  );
}

function pathsOf({ type, privateProperties: values }: Resource): string[] {
  const { hasImages, dataDirectory = DATA_DIRECTORY } = traitsOf(type);
  if (hasImages) return diskSourcesOf(values).map(({ source }) => source);
  const directory = String(values[dataDirectory] ?? "");
  return readersOf(type).usesImageStore?.(values) ? [directory, CONTAINER_STORAGE] : [directory];
}

/** The role data that are on the same file system as the directory. @throws Error if that cannot be determined */
export async function dataBeside(directory: string, data: readonly RoleData[]): Promise<RoleData[]> {
  if (data.length === 0) return [];
  const paths = [...new Set([directory, ...data.map(({ path }) => path)])];
  const { code, output, errors } = await runTool("sh", ["-ec", DEVICES, "sh", ...paths], LIMIT_MS);
  if (code !== 0) throw new Error(`the file systems of the roles' data cannot be read: ${errors}`);
  const devices = output.split("\n");
  return data.filter(({ path }) => devices[paths.indexOf(path)] === devices[0]);
}
