import { execFileSync } from "node:child_process";
import { statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import type { LabHost } from "../../../src/lab/lab.ts";
import { SharedDisk } from "../../lab/support/shared-disk.ts";
import { sh } from "../../storage/rounds/commands.ts";
import type { Site } from "../site.ts";
import { Broken } from "./administrator.ts";
import type { Resize, Role, Scene } from "./scene.ts";

/** The disks of the change matrix: from a pool where hosts have kernels, and otherwise files that all of them see. */

const MIB = 1024 ** 2;
const sharedDisks = new WeakMap<Site, Map<string, SharedDisk>>();

function disksOf(site: Site): Map<string, SharedDisk> {
  if (!sharedDisks.has(site)) sharedDisks.set(site, new Map());
  return sharedDisks.get(site)!;
}

/** For a host that has booted. */
export async function attachDisks(host: LabHost, site: Site): Promise<void> {
  for (const disk of disksOf(site).values()) await disk.attach(host);
}

/** An empty disk that all hosts see. @returns its id */
export async function newSharedDisk(scene: Scene, key: string): Promise<string> {
  // MariaDB's files fit several times, as the former data of restores need.
  const disk = new SharedDisk(join(scene.site.shared, `${key}.disk`), 2_048 * MIB);
  scene.site.cleanups.push(() => disk.close());
  disksOf(scene.site).set(key, disk);
  for (const host of scene.runningHosts) await disk.attach(host);
  return disk.id;
}

/** For disks that no host has mounted. */
export function eraseSharedDisks(site: Site): void {
  for (const disk of disksOf(site).values()) {
    const { size } = statSync(disk.file);
    truncateSync(disk.file, 0);
    truncateSync(disk.file, size);
    execFileSync("/usr/sbin/blockdev", ["--flushbufs", ...site.lab.hosts.map(({ name }) => disk.deviceOn(name))]);
  }
}

const diskNames = new WeakMap<Role, string>();

export function mountPointOf({ key }: Role): string {
  return `/srv/${key}`;
}

/** Notes the name by which the role finds its disk again after it was deleted. */
export function noteDisk(role: Role, name: string): void {
  diskNames.set(role, name);
}

/** The options of `role create` for its name, its address and its disk, which is made at the first call. */
export async function withDisk(scene: Scene, role: Role): Promise<string> {
  if (!diskNames.has(role)) {
    const name = `${role.key}-data`;
    // A mounted ext4 grows only with CAP_SYS_RESOURCE, which a container may lack. The pool has ext4.
    await scene.admin.run(
      scene.site.lab.hasKernels
        ? `disk create ${name} --size 256M --nodes ${[...scene.members].slice(0, 2).join(",")}`
        : `disk add ${name} ${await newSharedDisk(scene, role.key)} --file-system xfs`,
    );
    noteDisk(role, name);
  }
  return `${role.name} --address ${role.address} --disk ${diskNames.get(role)}:${mountPointOf(role)}`;
}

/** Runs `grow`, and checks the file system at the path. @param grow gets a larger size */
export async function checkGrowth(host: LabHost, path: string, grow: Resize): Promise<void> {
  const sizeMib = async (): Promise<number> => Number(await sh(host, `df -m --output=size ${path} | tail -1`));
  const before = await sizeMib();
  await grow(`${Math.ceil((before * 1.2) / 64 + 1) * 64}M`);
  if ((await sizeMib()) <= before) throw new Broken("effect", `${path} still has ${before} MiB`);
}

export async function growDisk(scene: Scene, role: Role, resize?: Resize): Promise<void> {
  const { name, privateProperties } = await scene.resourceOf(role, "Physical Disk");
  await checkGrowth(scene.host(await scene.ownerOf(role)), String(privateProperties["MountPoint"]), (size) => {
    if (resize !== undefined) return resize(size);
    const file = disksOf(scene.site).get(role.key)?.file;
    if (file !== undefined) truncateSync(file, statSync(file).size + 128 * MIB);
    return scene.admin.run(`disk grow '${name}'${file === undefined ? ` --size ${size}` : ""}`);
  });
}
