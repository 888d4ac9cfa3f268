import { describeDisks, describeOperations } from "../../src/core/index.ts";
import type { Command } from "../../src/model/inputs.ts";
import { createAddress, createProgram } from "./administrator.ts";
import { BrokenInvariant } from "./checker.ts";
import { askAnyNode, loseOwnerOfDisk } from "./cluster-hooks.ts";
import type { SimulatedCluster } from "./cluster-process.ts";
import { COPIES } from "./replicated-disk.ts";
import type { RunHooks } from "./run.ts";
import { mustServe } from "./settled.ts";
import { giveDisk, SHARED_DRIVERS } from "./shared-disks.ts";
import type { World } from "./world.ts";

/** Whole clusters with two roles, one on a replicated and one on a shared disk, and faults that are aimed at them. */

const ROLES = ["store", "batch"] as const;
const REPLICATED = "drbd disk";

function firstCommands(world: World): Command[] {
  return [
    { verb: "cluster.set", properties: { QuarantineThreshold: 0 } },
    ...ROLES.flatMap((name): Command[] => [
      { verb: "group.create", name, properties: { FailoverThreshold: 100 } },
      { ...createAddress(name), privateProperties: { Address: `127.0.0.${100 + ROLES.indexOf(name)}` } },
      { ...createProgram(name, {}), checkpoints: [] },
    ]),
    { verb: "disk.create", name: REPLICATED, copies: COPIES },
    ...giveDisk(world.random, "store", "drbd").slice(1),
    ...giveDisk(world.random, "batch", world.random.pick(SHARED_DRIVERS)),
    ...ROLES.map((group): Command => ({ verb: "group.online", group })),
  ];
}

function anAct({ random, slots }: World): Command {
  const [group, node] = [random.pick(ROLES), `n${random.pick(slots).node}`];
  const copy = random.pick(COPIES);
  return random.pick<Command>([
    { verb: "group.move", group, node },
    { verb: "group.move", group, node },
    { verb: "group.online", group },
    { verb: "group.restart", group },
    { verb: "disk.verify", resource: REPLICATED },
    random.chance(0.3)
      ? { verb: "disk.replace", resource: REPLICATED, node: copy.slice(0, 2), copy }
      : { verb: "group.online", group },
  ]);
}

/** The role is stopped, and both of its machines lose their power. They return one after the other. */
function restartStopped(world: World, cluster: SimulatedCluster): void {
  const { random, scheduler, slots } = world;
  askAnyNode(world, cluster, [{ verb: "group.offline", group: "store" }]);
  scheduler.after(random.integer(100, 800), () => {
    if (world.isCalm || cluster.kept.size > 0) return;
    for (const [index, slot] of random.shuffle(slots.slice(0, 2)).entries()) {
      world.crash(slot);
      cluster.powerOff(slot);
      scheduler.after(index === 0 ? 100 : random.integer(1_000, 6_000), () => world.start(slot));
    }
    scheduler.after(1_500, () => askAnyNode(world, cluster, [{ verb: "group.online", group: "store" }]));
  });
}

function disturb(world: World, cluster: SimulatedCluster): void {
  const { coverage, random, scheduler } = world;
  const { withoutPaths, replicated } = cluster.host.disks;
  const { drbd } = replicated!;
  const [slot, side, draw] = [random.pick(world.slots), random.pick(drbd.sides), random.next()];
  const soon = (action: () => void): void => scheduler.after(random.integer(100, 3_000), action);
  if (draw < 0.015) loseOwnerOfDisk(world, cluster, slot);
  else if (draw < 0.035) {
    drbd.isCut = true;
    drbd.interrupt();
    soon(() => (drbd.isCut = false));
  } else if (draw < 0.045) {
    coverage.count("drbd: a device fails");
    side.isBroken = true;
    drbd.detach(side);
    soon(() => (side.isBroken = false));
  } else if (draw < 0.05 && side.status?.role === "Secondary") drbd.takeDown(side);
  else if (draw < 0.06) {
    coverage.count("disk: all paths lost");
    withoutPaths.add(slot.node);
    soon(() => withoutPaths.delete(slot.node));
  } else if (draw < 0.065) cluster.killMonitor(slot);
  else if (draw < 0.07) restartStopped(world, cluster);
  else if (draw < 0.15) cluster.command(slot.node, anAct(world));
  else if (draw < 0.3 && slot.process === null && !cluster.kept.has(slot.node)) cluster.powerOff(slot);
}

export function diskHooks(clusterOf: (world: World) => SimulatedCluster): RunHooks {
  return {
    begin: (world) => {
      const cluster = clusterOf(world);
      cluster.host.disks.replicate();
      const ask = (): void => {
        if (!world.isCalm && !askAnyNode(world, cluster, firstCommands(world))) world.scheduler.after(200, ask);
      };
      world.scheduler.after(400, ask);
    },
    isLoadLight: true,
    faultPacesMs: [400, 1_500, 5_000],
    settleMs: 9_000,
    disturb: (world) => disturb(world, clusterOf(world)),
    calm: (world) => {
      const online = ROLES.map((group): Command => ({ verb: "group.online", group }));
      for (const atMs of [4_000, 8_000]) world.scheduler.after(atMs, () => askAnyNode(world, clusterOf(world), online));
    },
    settled: (world) => {
      const cluster = clusterOf(world);
      const { state } = cluster.nodes.get(1)!.stateMachine;
      const disk = describeDisks(state).find(({ name }) => name === REPLICATED);
      if (disk === undefined || cluster.host.disks.mayNeedHelp) return;
      if (!disk.copies.every(({ isComplete }) => isComplete))
        throw new BrokenInvariant(`the copies are not complete in the end: ${JSON.stringify(disk)}`);
      const running = describeOperations(state).find(
        ({ status, kind }) => status === "running" && kind === "disk.sync",
      );
      if (running !== undefined) throw new BrokenInvariant(`operation ${running.id} still runs in the end`);
      mustServe(world, cluster);
      world.coverage.count("drbd: both copies complete in the end");
    },
  };
}
