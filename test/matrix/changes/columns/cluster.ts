import type { DiskView } from "../../../../src/model/storage/disks.ts";
import type { ClusterView, GroupView } from "../../../../src/model/views.ts";
import { sh } from "../../../storage/rounds/commands.ts";
import { POOL } from "../../stories/pool-site.ts";
import { Broken } from "../administrator.ts";
import {
  checkData,
  checkProcesses,
  clusterRoles,
  processesOf,
  untilHealthy,
  untilNone,
  untilServed,
} from "../checks.ts";
import { HOME } from "../scene.ts";
import type { Change, Role, Scene } from "../scene.ts";
import { backupNameOf, backupsOf } from "./roles.ts";

/** The columns that change the cluster. Each runs once in a lab, and is judged for all of its roles. */

const NODE_LIMIT_MS = 120_000;
const POOL_DEVICE = "/dev/ubdb";

export function untilUp(scene: Scene, missing = scene.down === null ? 0 : 1): Promise<void> {
  return untilNone("recovery", NODE_LIMIT_MS, async () => {
    const { nodesUp } = await scene.ask<ClusterView>("/cluster");
    return nodesUp === scene.members.size - missing ? null : `${nodesUp} nodes are up`;
  });
}

/** The oldest running member that may be taken away. */
export function otherNode({ members, down }: Scene): string {
  return [...members].find((node) => node !== HOME && node !== down)!;
}

/** Moves the roles and the volume to the node, as far as their data are there. */
async function gather(scene: Scene, node: string): Promise<void> {
  for (const name of new Set(clusterRoles(scene).flatMap((role) => [backupNameOf(role), role.name]))) {
    await untilHealthy(scene);
    const { ownerNode, instances, resources } = await scene.ask<GroupView>(`/groups/${encodeURIComponent(name)}`);
    const copies = (await scene.ask<DiskView[]>("/disks")).find((disk) => resources.includes(disk.name))?.copies ?? [];
    const places = [...instances, ...copies];
    const canMove = instances.length === 0 || instances.some(({ isPrimary }) => isPrimary);
    if (canMove && ownerNode !== node && (places.length === 0 || places.some((place) => place.node === node)))
      await scene.admin.run(`role move '${name}' --to ${node}`);
  }
  await untilServed(scene.roles);
  await untilHealthy(scene);
}

/** Cuts the power of a node, and waits until the others serve. */
export async function loseNode(scene: Scene, node: string): Promise<void> {
  await scene.site.lab.powerOff(node);
  scene.down = node;
  await untilUp(scene);
  // Disks without a fence and systemd's services wait for this.
  await scene.admin.try(`node declare-off ${node}`);
  await untilServed(scene.roles, NODE_LIMIT_MS);
  await untilHealthy(scene);
}

export async function boot(scene: Scene, node: string): Promise<void> {
  const { site } = scene;
  await site.lab.powerOn(node);
  await site.deployment.prepare?.(scene.host(node), site);
  for (const role of scene.roles) await role.kind.afterBoot?.(scene, role, node);
}

export async function bringBack(scene: Scene): Promise<void> {
  const node = scene.down!;
  await boot(scene, node);
  await scene.admin.try("node start", node);
  scene.down = null;
  await untilUp(scene);
  await untilHealthy(scene);
}

/** Leaves nothing of the cluster's data on a machine that is no node. */
export async function eraseData(scene: Scene, node: string): Promise<void> {
  // A device without a signature is not yet empty for Muster, which also reads its beginning and its end.
  const pool = `dmsetup remove_all; last=$(($(blockdev --getsize64 ${POOL_DEVICE}) / 1048576 - 8))
    for at in 0 $last; do dd if=/dev/zero of=${POOL_DEVICE} bs=1M seek=$at count=8 conv=fsync status=none; done`;
  await sh(scene.host(node), scene.site.lab.hasKernels ? pool : "rm -rf /var/lib/postgresql/muster");
}

export async function joinNode(scene: Scene, node: string): Promise<void> {
  const { token } = JSON.parse(await scene.admin.run("node token --json")) as { readonly token: string };
  await scene.admin.run(`node join ${token}`, node);
  scene.members.add(node);
  await untilUp(scene);
}

async function joinPool({ site, admin }: Scene, node: string): Promise<void> {
  if (site.lab.hasKernels) await admin.run(`pool add-device ${POOL} --device ${node}:${POOL_DEVICE} --force`);
}

/** Does the work, after which the roles that have nothing on the node must have their processes. */
async function sparingOthers(scene: Scene, node: string, work: () => Promise<void>): Promise<void> {
  const before = await processesOf(scene);
  const others: Role[] = [];
  for (const role of clusterRoles(scene))
    if (!role.kind.hasMembers && (await scene.ownerOf(role)) !== node) others.push(role);
  await work();
  await untilServed(scene.roles);
  await checkProcesses(scene, before, others);
}

async function addNode(scene: Scene): Promise<void> {
  const outsider = (): string | undefined => scene.runningHosts.find(({ name }) => !scene.members.has(name))?.name;
  if (outsider() === undefined) await removeNode(scene);
  const node = outsider()!;
  await sparingOthers(scene, node, async () => {
    await joinNode(scene, node);
    await joinPool(scene, node);
  });
  await gather(scene, node);
}

async function removeNode(scene: Scene): Promise<void> {
  if (scene.members.size === scene.site.nodes.length) await addNode(scene);
  const node = otherNode(scene);
  await sparingOthers(scene, node, async () => {
    await scene.admin.run(`node drain ${node}`);
    try {
      if (scene.site.lab.hasKernels) await scene.admin.run(`pool remove-device ${POOL} ${node}`);
      await scene.admin.run(`node remove ${node}`);
    } catch (error) {
      await scene.admin.try(`node resume ${node}`);
      throw error;
    }
    scene.members.delete(node);
  });
}

/** A machine loses its power and its disks, and a new one takes its name. */
async function replaceNode(scene: Scene): Promise<void> {
  const node = scene.down ?? otherNode(scene);
  await sparingOthers(scene, node, async () => {
    if (scene.down === null) await loseNode(scene, node);
    await untilNone("recovery", NODE_LIMIT_MS, async () => {
      const { code, text } = await scene.admin.try(`node replace ${node} --dry-run`);
      return code === 0 ? null : text;
    });
    const [, join] = /muster (node join .*)/.exec(await scene.admin.run(`node replace ${node}`))!;
    await boot(scene, node);
    await scene.admin.run("node reset --force", node);
    await eraseData(scene, node);
    await scene.admin.run(join!, node);
    scene.down = null;
    await untilUp(scene);
    await joinPool(scene, node);
  });
  await gather(scene, node);
}

export const CLUSTER_CHANGES: readonly Change[] = [
  { name: "rotate-keys", group: "cluster", restarts: "none", run: ({ admin }) => admin.run("cluster rotate-keys") },
  { name: "add-node", group: "cluster", restarts: "all", run: addNode },
  { name: "remove-node", group: "cluster", restarts: "all", run: removeNode },
  { name: "replace-node", group: "cluster", restarts: "all", run: replaceNode },
  {
    name: "stop-start",
    group: "cluster",
    restarts: "all",
    async run(scene) {
      const nodes = [...scene.members].filter((node) => node !== scene.down);
      await scene.admin.run("cluster stop");
      await Promise.all(nodes.map((node) => scene.admin.try("node stop", node)));
      await Promise.all(nodes.map((node) => scene.admin.try("node start", node)));
      await untilUp(scene);
      await scene.admin.run("cluster start");
    },
  },
];

/** Follows each group of changes: the node with the roles loses its power, and then every role is backed up. */
export const FAILOVER_AND_BACKUP: Change = {
  name: "failover-and-backup",
  group: "cluster",
  restarts: "all",
  async run(scene) {
    if (scene.down !== null) await bringBack(scene);
    const node = otherNode(scene);
    await gather(scene, node);
    await loseNode(scene, node);
    await checkData(scene.roles);
    await bringBack(scene);
    const names = [...new Set(clusterRoles(scene).map(backupNameOf))];
    const before: string[] = [];
    for (const name of names) before.push(...(await backupsOf(scene, name)));
    await scene.admin.run("backup run");
    for (const name of names)
      if ((await backupsOf(scene, name)).every((id) => before.includes(id)))
        throw new Broken("effect", `'${name}' has no new backup`);
    for (const role of scene.roles) await role.kind.checkBackup?.(scene, role);
  },
};
