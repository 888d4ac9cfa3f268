import { inventoryOf } from "../../../src/core/index.ts";
import type { ClusterState, PooledDisk } from "../../../src/core/index.ts";
import { lostIdsOf } from "../../../src/model/backups/inventory.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { MIB } from "../../support/pool-nodes.ts";
import { loseOwnerOfDisk } from "../cluster-hooks.ts";
import type { SimulatedCluster } from "../cluster-process.ts";
import type { World } from "../world.ts";
import { diskIn } from "./hosts.ts";
import type { PoolHosts } from "./hosts.ts";

/** What administrators and accidents do to a pool and its backups. */

/** Advances all wall clocks, which schedules and retries follow. */
export function passHours(world: World, hours: number): void {
  world.trace.add(world.scheduler.nowMs, null, "clock", `${hours} hours pass`);
  for (const slot of world.slots) slot.wallOffsetMs += hours * 3_600_000;
}

/** Draws one fault or command, or none. */
export function disturbPool(world: World, cluster: SimulatedCluster, hosts: PoolHosts): void {
  const { random, scheduler, trace } = world;
  const slot = random.pick(world.slots);
  const state = cluster.nodes.get(slot.node)?.stateMachine.state;
  const disk = state && diskIn(state);
  if (!disk) return;
  const lvm = hosts.lvms.get(`n${slot.node}`)!;
  const { repository, newId } = hosts.restic;
  const draw = random.next();
  if (draw < 0.004) loseOwnerOfDisk(world, cluster, slot);
  else if (draw < 0.008) {
    trace.add(scheduler.nowMs, slot.node, "devices", "missing");
    lvm.objects.isMissing = true;
    scheduler.after(random.integer(500, 6_000), () => (lvm.objects.isMissing = lvm.isDestroyed));
  } else if (draw < 0.014) lvm.isCrowded = !lvm.isCrowded;
  else if (draw < 0.018) repository.lose(random.pick(repository.ids) ?? "none");
  else if (draw < 0.02) repository.add({ id: newId(), atWallMs: 0, clusterId: "simulated", run: "foreign" });
  else if (draw < 0.04) passHours(world, random.pick([1, 1, 13]));
  else if (draw < 0.11) cluster.command(slot.node, aCommand(world, state, disk));
  else if (draw < 0.13) destroySourceOfRebuild(world, hosts, disk);
  else if (draw < 0.3 && slot.process === null) cluster.powerOff(slot);
}

/** The worst moment to lose a device for ever: only the copy that was given up still has the data. */
function destroySourceOfRebuild(world: World, hosts: PoolHosts, { ledger, pool }: PooledDisk): void {
  const [source] = ledger.complete;
  if (source === undefined || ledger.fresh.length !== 1 || !pool.members.some(({ erasures }) => erasures)) return;
  if ([...hosts.lvms.values()].some(({ isDestroyed }) => isDestroyed)) return;
  world.trace.add(world.scheduler.nowMs, null, "devices", `of ${source} destroyed`);
  world.coverage.count("pool: the source of a rebuild is destroyed");
  hosts.lvmOf(source).isDestroyed = true;
  hosts.lvmOf(source).objects.isMissing = true;
}

function aCommand({ random, slots }: World, state: ClusterState, { copies, entry }: PooledDisk): Command {
  const node = `n${random.pick(slots).node}`;
  const holder = nodeOfCopy(random.pick(copies));
  return random.pick<Command>([
    { verb: "backupjob.run", job: "nightly" },
    { verb: "backupjob.run", job: "nightly" },
    { verb: "backup.cancel" },
    { verb: "backup.verify", target: "nas" },
    { verb: "backup.test", group: "db", target: "nas" },
    { verb: "backup.repair", target: "nas", lost: [...lostIdsOf(inventoryOf(state, "nas"))] },
    { verb: "group.move", group: "db", node: holder },
    { verb: "group.online", group: "db" },
    { verb: "disk.verify", resource: "data" },
    { verb: "disk.resize", resource: "data", sizeBytes: entry.sizeBytes + 20 * MIB },
    { verb: "disk.relocate", resource: "data", from: holder, to: node },
    { verb: "disk.relocate", resource: "data", from: holder, to: node },
    random.chance(0.2) ? { verb: "pool.reduce", pool: "main", node } : { verb: "backup.compare", target: "nas" },
  ]);
}
