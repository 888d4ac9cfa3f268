import type { ClusterNode } from "../../../src/consensus/node/node.ts";
import { pooledDisk, replicatedDisks, volumeOfCopy } from "../../../src/core/index.ts";
import type { ClusterState, PooledDisk } from "../../../src/core/index.ts";
import type { Member } from "../../../src/model/identifiers.ts";
import { snapshotVolume } from "../../../src/model/pools/records.ts";
import { copyOn, nodeOfCopy } from "../../../src/model/storage/ledger.ts";
import { BackupKeeper } from "../../../src/service/backups/keeper.ts";
import { backupSchedule } from "../../../src/service/backups/schedule.ts";
import type { Controller } from "../../../src/service/controllers/contract.ts";
import { Controllers } from "../../../src/service/controllers/runner.ts";
import { TaskHealth } from "../../../src/service/controllers/task-health.ts";
import { operationRecords, OperationRunner } from "../../../src/service/operations/runner.ts";
import { poolRepairs, Pools } from "../../../src/service/pools/controllers.ts";
import type { Pace, Verdict } from "../../../src/service/storage/verification.ts";
import { newMember } from "../../support/pool-nodes.ts";
import { BrokenInvariant } from "../checker.ts";
import type { Background, SimulatedCluster } from "../cluster-process.ts";
import type { ReplicatedDisk } from "../replicated-disk.ts";
import type { World } from "../world.ts";
import { SimulatedLvm } from "./lvm.ts";
import { SimulatedRestic } from "./restic.ts";
import { drawCall, SimulatedService } from "./service.ts";

/** The only disk of the pool, or null before it is created. */
export function diskIn(state: ClusterState): PooledDisk | null {
  return pooledDisk(state, replicatedDisks(state)[0] ?? null);
}

/** Hosts that run the service's real controllers of pools, backups and operations, with models of their tools. */
export class PoolHosts implements Background {
  /** By the name of the node. */
  readonly lvms: ReadonlyMap<string, SimulatedLvm>;
  readonly restic = new SimulatedRestic();
  readonly replicated: ReplicatedDisk;
  readonly #world: World;
  readonly #pools = new Map<number, Pools>();

  constructor(world: World, cluster: SimulatedCluster) {
    this.#world = world;
    this.replicated = cluster.host.disks.replicate();
    this.replicated.pool = {
      isUsable: (copy) => this.lvmOf(copy).isUsable(volumeOfCopy(copy)),
      isPrepared: (node, state) => this.#pools.get(node)!.isPrepared(diskIn(state)!),
    };
    const users = {
      isOpen: (volume: string) => this.replicated.attachedCopies.some((copy) => volumeOfCopy(copy) === volume),
      beforeErasure: (volume: string) => this.#mustNotBeLast(volume),
    };
    this.lvms = new Map(world.slots.map(({ node }) => [`n${node}`, new SimulatedLvm(users)]));
    cluster.background = this;
  }

  lvmOf(copy: string): SimulatedLvm {
    return this.lvms.get(nodeOfCopy(copy))!;
  }

  powerOff(node: number): void {
    this.lvms.get(`n${node}`)!.powerOff();
  }

  start(member: Member, node: ClusterNode): ReturnType<Background["start"]> {
    const service = new SimulatedService(this.#world, member, node);
    const { name: nodeName, nowMs, wallMs, log } = service;
    // Trouble with a tool is no exception of a controller. Only those are logged here.
    const fail = (line: string): void =>
      this.#world.scheduler.after(0, () => {
        throw new BrokenInvariant(`on ${nodeName}, ${line}`);
      });
    const command: ClusterNode["command"] = (...args) => {
      service.after(0, () => {
        node.command(...args);
        node.flush();
      });
      // The number of the request, which no controller uses.
      return 0;
    };
    const controllers = new Controllers(this.#controllersOf(service), {
      node: { replica: node.replica, stateMachine: node.stateMachine, command },
      tasks: new TaskHealth({ nodeName, nowMs, log: fail }),
      nowMs,
      wallMs,
      log,
    });
    return {
      tick: () => controllers.tick(nowMs()),
      onEntry: () => controllers.onEntry(),
      close: () => controllers.close(),
    };
  }

  #controllersOf(service: SimulatedService): Controller[] {
    const { name: nodeName, member, nowMs, log } = service;
    const common = { nodeName, incarnation: member.incarnation, nowMs, log };
    const lvm = this.lvms.get(nodeName)!;
    const pools = new Pools({
      ...common,
      tools: {
        surveyMember: (one) => lvm.survey(service, one),
        changeMember: (_pool, _member, _survey, step) => lvm.change(service, step),
        growFileSystem: async () => {
          const { takesMs, fails } = drawCall(this.#world, "resize2fs", 0.3);
          await service.sleep(takesMs);
          return { problem: fails ? "resize2fs has failed" : null };
        },
      },
    });
    this.#pools.set(member.node, pools);
    const operations = new OperationRunner({
      nodeName,
      tools: { verify: (_names, signal, pace) => compareCopies(service, signal, pace!), fractionOf: () => null },
      copiedOf: () => null,
      starting: () => [],
    });
    const tools = this.restic.toolsOf(service, (name) => takeSnapshot(service, pools, lvm, name));
    const backups = new BackupKeeper({ ...common, tools });
    return [pools, poolRepairs(service.wallMs()), backups, backupSchedule("UTC"), operations, operationRecords];
  }

  /** Compares the data that DRBD has written, not the log's present list. */
  #mustNotBeLast(volume: string): void {
    const [last, ...others] = this.replicated.copiesWithAllWrites.filter((copy) =>
      this.lvmOf(copy).holds(volumeOfCopy(copy)),
    );
    if (last !== undefined && others.length === 0 && volumeOfCopy(last) === volume)
      throw new BrokenInvariant(`the last complete copy is erased: ${last}`);
  }
}

async function takeSnapshot(service: SimulatedService, pools: Pools, lvm: SimulatedLvm, snapshot: string) {
  const { disk, entry, ledger } = diskIn(service.state())!;
  // Without a complete copy on its node, a backup reads the mounted files.
  if (copyOn(ledger.complete, service.name) === undefined) return () => true;
  const name = snapshotVolume(disk.id, snapshot);
  const { id } = newMember(service.name, service.slot.node - 1);
  await pools.withSurvey(id, () => lvm.change(service, { kind: "create", name, sizeBytes: entry.sizeBytes }));
  return () => lvm.objects.volumes.has(name);
}

async function compareCopies(service: SimulatedService, signal: AbortSignal, pace: Pace): Promise<Verdict> {
  while (pace.mustWait()) await service.sleep(200, signal);
  const { takesMs, fails } = drawCall(service.world, "drbdsetup", 0.3);
  await service.sleep(takesMs, signal);
  if (fails) throw new Error("drbdsetup has failed");
  service.world.coverage.count("pool: copies compared");
  return { status: "succeeded", result: "The copies are equal." };
}
