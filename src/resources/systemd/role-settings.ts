import { existsSync, statSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { basename, dirname, join } from "node:path";
import { invalid } from "../../model/errors.ts";
import { ADDS_ROLE_SETTINGS, SERVICE_DIRECTORIES } from "../../model/properties/generic-service.ts";
import { DATA_DIRECTORY } from "../../model/properties/references.ts";
import { serviceDirectoriesOf } from "../../model/roles/service-data.ts";
import { filesOf } from "../../monitor/processes/role-units.ts";
import type { RoleUnit } from "../../monitor/processes/role-units.ts";
import type { PrivateValues, ResourceContext } from "../../monitor/resource-type.ts";
import {
  createFile,
  makeDirectory,
  moveEntry,
  readText,
  removeFile,
  removeTree,
  withEntry,
  withPinned,
} from "../../platform/safe-files.ts";
import { findUser } from "../../platform/users.ts";
import { text } from "../application-place.ts";
import { provideServiceDirectory } from "../data-directory.ts";
import { runHelper } from "../helper-programs.ts";
import { addressesOf } from "../network-name-values.ts";
import { knownServiceOf } from "./known-services.ts";
import type { KnownService, RoleAddress } from "./known-services.ts";
import { bindLine } from "./unit-settings.ts";

/** Overrides of a service's configuration inside a role. The files of the node are never changed. */

/** @throws MusterError naming the property */
export function validateRoleSettings(values: PrivateValues): void {
  for (const name of [DATA_DIRECTORY, SERVICE_DIRECTORIES])
    for (const path of [values[name] ?? []].flat())
      if (path !== "" && !/^\/[^:\s]+$/.test(String(path)))
        throw invalid(name, `'${String(path)}' is not an absolute directory path without spaces or colons`);
}

/** @param user whose the service's processes are; "" = root's. @returns lines for `[Service]` */
export async function roleSettings(context: ResourceContext, unit: RoleUnit, user: string): Promise<readonly string[]> {
  const known = knownServiceOf(unit.unit);
  const data = await dataDirectories(context, unit.unit, user);
  const lines = [...data].map(([path, here]) => bindLine("BindPaths", here, path));
  if (known === null || context.values[ADDS_ROLE_SETTINGS] !== 1) return lines;
  for (const lock of known.locks) await removeFile(lock);
  const moved = [...data].find(([path]) => known.file.startsWith(`${path}/`));
  const source = moved === undefined ? known.file : moved[1] + known.file.slice(moved[0].length);
  const copy = await adaptedCopy(context, known, source, filesOf(unit));
  return copy === null ? lines : [...lines, bindLine("BindReadOnlyPaths", copy, known.file)];
}

/** In a file, because `systemctl show` prints the other variables for every user. @returns a line for `[Service]` */
export async function keyAccessLine({ keyAccess }: ResourceContext, unit: RoleUnit): Promise<string> {
  const file = join(filesOf(unit), "keys.env");
  await makeDirectory(dirname(file));
  await removeFile(file);
  const lines = Object.entries(keyAccess()).map(([name, value]) => `${name}=${value}\n`);
  await createFile(file, lines.join(""), { mode: 0o600 });
  return `EnvironmentFile=-${file.replaceAll("%", "%%")}`;
}

/** The service's directories, each with the one that it sees there. @throws Error when the disk is not there */
async function dataDirectories(
  context: ResourceContext,
  unit: string,
  user: string,
): Promise<ReadonlyMap<string, string>> {
  const { values, log } = context;
  const disk = text(values, DATA_DIRECTORY);
  const found = new Map<string, string>();
  if (disk === "") return found;
  await provideServiceDirectory(context, disk);
  const directories = serviceDirectoriesOf(values, unit);
  if (directories.length === 0)
    throw new Error(`${SERVICE_DIRECTORIES}: specify which directories of the service to keep in ${disk}`);
  for (const path of directories) {
    const here = join(disk, path);
    found.set(path, here);
    if (existsSync(here)) {
      // systemd would follow a link that the service has left in another of its directories.
      await withPinned({ path: here, isDirectory: statSync(here).isDirectory() }, (pinned) =>
        adoptIds(context, pinned, path, user),
      );
      continue;
    }
    // Some are only made when the service starts for the first time.
    if (!existsSync(path)) {
      await makeDirectory(here, { owner: user === "" ? null : await findUser(user), mode: 0o750 });
      continue;
    }
    // Whole or not at all: what is there is never copied again.
    const half = `${here}.new`;
    await removeTree(half);
    await makeDirectory(dirname(here));
    await withEntry(half, (target) => runHelper(context, ["cp", "-aT", "--remove-destination", "--", path, target]));
    await runHelper(context, ["sync", "--file-system", half]);
    await moveEntry(half, here);
    log(`${path} was copied to ${here}, where the service keeps it from now on`);
  }
  return found;
}

/**
 * Debian gives a package's user the next free number, so it often differs between nodes. The node's own directory shows
 * the numbers that the data need here. `chown` changes the top last, so an interrupted change is repeated.
 */
async function adoptIds(context: ResourceContext, data: string, own: string, user: string): Promise<void> {
  const here = statSync(own, { throwIfNoEntry: false });
  const wanted = here ? { userId: here.uid, groupId: here.gid } : user === "" ? null : await findUser(user);
  const found = statSync(data);
  if (wanted === null || !found.isDirectory()) return;
  for (const [from, to] of [
    [`${found.uid}`, `${wanted.userId}`],
    [`:${found.gid}`, `:${wanted.groupId}`],
  ] as const) {
    // Root is the same everywhere, and systemd gives a directory of root to its service by itself.
    if (from === to || /^:?0$/.test(from) || /^:?0$/.test(to)) continue;
    context.log(`the files of ${own} get the id ${to.replace(":", "")} of this node`);
    await runHelper(context, ["chown", "-hR", `--from=${from}`, to, `${data}/`]);
  }
}

/** @returns null = the service uses its own file, and the log explains why */
async function adaptedCopy(
  { providers, log }: ResourceContext,
  { file, adapt }: KnownService,
  source: string,
  directory: string,
): Promise<string | null> {
  try {
    const before = await readText(source);
    const after = adapt(before, hereOf(addressesOf(providers, false)));
    const { mode, uid, gid } = statSync(source);
    const copy = join(directory, basename(file));
    await makeDirectory(directory);
    await removeFile(copy);
    await createFile(copy, after, { owner: { userId: uid, groupId: gid }, mode: mode & 0o777 });
    return copy;
  } catch (error) {
    log(
      `${file} is used as it is, without what a role needs: ${error instanceof Error ? error.message : String(error)}`,
    );
    return null;
  }
}

function hereOf(addresses: readonly string[]): RoleAddress[] {
  const adapters = Object.entries(networkInterfaces());
  return addresses.flatMap((address) => {
    const adapter = adapters.find(([, own]) => own?.some((one) => one.address === address) === true)?.[0];
    return adapter === undefined ? [] : [{ address, adapter }];
  });
}
