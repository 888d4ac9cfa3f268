import { fork } from "../core/index.ts";
import { installPart } from "../drivers/backups/belongings.ts";
import { bytesOfSnapshot } from "../drivers/backups/guest-snapshots.ts";
import { extract, replace } from "../drivers/backups/restore.ts";
import { measureSetAside } from "../drivers/backups/set-aside.ts";
import { provideImages } from "../drivers/containers/images.ts";
import { removeReadOnlyCopies, unpack } from "../drivers/containers/transfer.ts";
import { findUnkeptData } from "../drivers/containers/volumes.ts";
import * as detach from "../drivers/postgresql/commands/detach.ts";
import * as postgresql from "../drivers/postgresql/commands/jobs.ts";
import { checkFollower, inspectSource } from "../drivers/postgresql/commands/source.ts";
import { qemuCapabilities } from "../drivers/qemu/capabilities.ts";
import { changeSnapshot, examineDisks, listSnapshots, resizeDisk, wakeGuest } from "../drivers/qemu/disk-changes.ts";
import { copyState, readSeed, takeFrozenSnapshot } from "../drivers/qemu/disk-copy.ts";
import { listImages, storeImage } from "../drivers/qemu/image-library.ts";
import { sizeOfDownload } from "../drivers/qemu/image-sources.ts";
import { checkDisks, removeFiles } from "../drivers/qemu/images.ts";
import { leaveLibvirt } from "../drivers/qemu/libvirt-host.ts";
import { copyImportedFile, whyFileUnusable } from "../drivers/qemu/libvirt-state.ts";
import { createFiles } from "../drivers/qemu/new-disks.ts";
import { capacityOf, handleToken, sumOfSizes } from "../drivers/qemu/storage-checks.ts";
import { readConfiguration } from "../drivers/storage/disks/drbd/plain-configuration.ts";
import * as drbd from "../drivers/storage/disks/drbd/plain.ts";
import { administerImage } from "../drivers/storage/disks/rbd/administration.ts";
import { whyUnfit } from "../drivers/storage/file-servers.ts";
import { growFileSystem } from "../drivers/storage/grow.ts";
import { cephRemove, cephSnapshots, cephUsage } from "../drivers/storage/pools/ceph.ts";
import { inspectDevice, labelDevice } from "../drivers/storage/pools/labels.ts";
import { JobFailure } from "../model/job-failure.ts";
import type { JobControl } from "../model/operations.ts";
import { whileAdvancing } from "../platform/run.ts";
import { loggedInInitiators } from "../resources/iscsi-target/configfs.ts";
import { openRepository } from "./backups/repository-access.ts";
import type { RepositoryAccess } from "./backups/repository-access.ts";
import { clusterPaths } from "./directory/cluster-files.ts";
import { fenceStepHere } from "./fence-test.ts";
import type { Incarnation } from "./incarnation.ts";
import type { JobInput, JobName, JobReply, JobResult, NamedJob } from "./peers/jobs.ts";
import type { Rpc } from "./peers/rpc.ts";
import type { Pools } from "./pools/controllers.ts";
import { requirePools, snapshotOn } from "./pools/jobs.ts";
import { controlProgram } from "./program-control.ts";

/** This node's part of every job. It is loaded with the first one. */

/** The parts of the service that jobs use. */
export interface JobHost extends Required<RepositoryAccess> {
  readonly incarnation: Incarnation;
  readonly rpc: Pick<Rpc, "call">;
}

type Handlers = {
  readonly [Name in JobName]: (
    input: JobInput<Name>,
    control: JobControl,
    host: JobHost,
  ) => Promise<JobResult<Name> | void>;
};

/** LVM is never killed, so only the wait for it is limited. A change gets longer, because it may still take effect. */
const LVM_QUERY = { stallMs: 60_000, counts: "reads" } as const;
const LVM_CHANGE = { stallMs: 880_000, counts: "reads" } as const;

/** It needs the kernel's own sockets, which a node of the demo does not load. */
const addressWatch = () => import("../platform/network/address-release.ts");

const handlers: Handlers = {
  async "vm.support"() {
    const { hasKvm, machineTypes, deprecatedMachineTypes, cpuModels } = await qemuCapabilities();
    const usable = cpuModels.filter(({ missingFeatures }) => missingFeatures.length === 0);
    return { hasKvm, machineTypes, deprecatedMachineTypes, cpuModels: usable.map(({ name }) => name) };
  },
  "vm.checkDisks": ({ disks }) => checkDisks(disks),
  "vm.create": createFiles,
  "vm.remove": removeFiles,
  "vm.examineDisks": examineDisks,
  "vm.capacity": ({ disk }) => capacityOf(disk),
  "vm.sizes": sumOfSizes,
  "vm.token": handleToken,
  "vm.mounts": async ({ paths }) => whyUnfit(paths),
  "vm.wake": ({ uuid }) => wakeGuest(uuid),
  "vm.snapshots": listSnapshots,
  "vm.sizeOfSnapshot": ({ disks, name }, { signal }) => bytesOfSnapshot(disks, name, signal),
  "vm.snapshot": changeSnapshot,
  "vm.resize": resizeDisk,
  "vm.frozenSnapshot": takeFrozenSnapshot,
  "vm.copyState": copyState,
  "vm.readSeed": readSeed,
  "vm.listImages": listImages,
  "vm.sizeOfDownload": ({ url }) => sizeOfDownload(url),
  "vm.storeImage": storeImage,
  "vm.leaveLibvirt": ({ domain, dryRun }) => leaveLibvirt(domain, dryRun),
  "vm.checkImportedFile": whyFileUnusable,
  "vm.copyImportedFile": (order) => copyImportedFile(order, order.directory),

  "pool.inspect": ({ device }) => whileAdvancing(LVM_QUERY, "LVM", () => inspectDevice(device)),
  "pool.label": (order) => whileAdvancing(LVM_CHANGE, "LVM", () => labelDevice(order)),
  "pool.snapshot": (order, _control, host) =>
    whileAdvancing(LVM_CHANGE, "the snapshot", () => snapshotOn(poolsOf(host), order)),
  "pool.activity": async ({ member }, _control, host) => poolsOf(host).activityOf(member),
  "pool.cephUsage": cephUsage,
  "pool.cephSnapshots": cephSnapshots,
  "pool.cephRemove": cephRemove,

  async "backup.open"({ target, creates }, { signal }, host) {
    const repository = openRepository(host, target, signal);
    if (creates) await repository.create();
    return repository.id();
  },
  "backup.replace": (order, control, host) =>
    replace(order.backup ? openRepository(host, order.backup.target, control.signal) : null, order, control),
  "backup.install": (order, control, host) =>
    installPart(
      openRepository(host, order.backup.target, control.signal),
      order,
      clusterPaths.resourceTypes(host.directory),
      control,
    ),
  "backup.checkpoint": ({ resource, files }, _control, { incarnation }) => incarnation.files.seed(resource, files),
  "backup.initiators": async ({ iqns }) => (await Promise.all(iqns.map(loggedInInitiators))).flat(),
  "backup.measure": (order, { signal }) => measureSetAside(order, signal),
  "backup.extract": (order, control, host) =>
    extract(openRepository(host, order.backup.target, control.signal), order, control),

  async "container.fetch"({ images }, _control, { directory }) {
    await provideImages(directory, images);
  },
  "container.unpack": (order, { signal }, { rpc }) =>
    unpack(order, signal, async () => {
      const { result, problem } = await rpc.call(order.node, "archivePart", order.archive);
      if (problem !== undefined || "problem" in result)
        throw new Error(problem ?? (result as { problem: string }).problem);
      return result.part;
    }),
  "container.prune": ({ dataDirectory, kept }) => removeReadOnlyCopies(dataDirectory, kept),
  "container.findUnkept": async ({ name, ignored }) => (await findUnkeptData(name, ignored)) ?? "",

  "postgresql.createDatabase": postgresql.createDatabase,
  "postgresql.resetPassword": postgresql.resetPassword,
  "postgresql.version": postgresql.readVersion,
  "postgresql.facts": postgresql.readFacts,
  "postgresql.checkNode": postgresql.checkNode,
  "postgresql.checkUpgrade": (order, { signal }) => postgresql.checkUpgrade(order, signal),
  "postgresql.upgradeCopy": (order, { signal }) => postgresql.upgradeCopy(order, signal),
  "postgresql.settleCopy": (order, { signal }) => postgresql.settleCopy(order, signal),
  "postgresql.analyze": (server, { signal }) => postgresql.analyze(server, signal),

  "postgresql.inspectSource": inspectSource,
  "postgresql.checkFollower": checkFollower,
  "postgresql.prepareDetach": (order, { signal }) => detach.prepare(order, signal),
  "postgresql.detach": (order, { signal }) => detach.handOver(order, signal),
  "postgresql.retireCopy": (order, { signal }) => detach.retireCopy(order, signal),
  "postgresql.startDetached": (order, { signal }) => detach.start(order, signal),

  "address.holders": async (addresses, _control, { nodeName }) => (await addressWatch()).holders(nodeName, addresses),
  "address.awaitRelease": async (addresses, control, { nodeName }) =>
    (await addressWatch()).awaitRelease(nodeName, addresses, control),

  "drbd.configuration": readConfiguration,
  "drbd.inspect": drbd.inspect,
  "drbd.up": async (resource) => drbd.up(await drbd.findSide(resource)),
  "drbd.down": async (resource) => drbd.down(await drbd.findSide(resource)),
  "drbd.devices": async ({ deviceId, path }) => drbd.describeDevice(deviceId, path),
  "drbd.release": drbd.release,

  "disk.grow": growFileSystem,
  "disk.image": administerImage,
  "disk.fenceStep": (step, _control, { incarnation }) => fenceStepHere(incarnation.node, step),
  async "standby.rehearse"(order, control, { incarnation, nodeName, clusterId, directory, secrets }) {
    const state = fork(incarnation.node.stateMachine.state);
    const { rehearse } = await import("./standby/rehearsal.ts");
    return rehearse(order, control, { nodeName, clusterId, directory, secrets, state });
  },
  "program.control": async (order, _control, { incarnation: { node, monitor }, secrets }) => ({
    problem: await controlProgram(node.stateMachine.state, secrets, monitor, order),
  }),
  "node.checkReadiness": (limitMs, _control, { incarnation }) =>
    incarnation.subsystems.readiness.checkNow(limitMs).then(() => true),
  "node.testWatchdog": (_nothing, _control, { incarnation }) => incarnation.subsystems.watchdog.beginTest(incarnation),
};

function poolsOf({ incarnation }: JobHost): Pools {
  return requirePools(incarnation.subsystems.pools);
}

/** Does a job on this node. Never throws: a failure is the reply's `problem`. */
export async function doJob<Name extends JobName>(
  { name, input }: NamedJob<Name>,
  host: JobHost,
  control: JobControl = { signal: new AbortController().signal, progress: () => undefined },
): Promise<JobReply<Name>> {
  if (!Object.hasOwn(handlers, name)) return { problem: `this release has no job '${name}'` };
  try {
    if (name.startsWith("pool.")) poolsOf(host);
    return { result: ((await handlers[name](input, control, host)) ?? null) as JobResult<Name> };
  } catch (error) {
    return { problem: (error as Error).message, ...(error instanceof JobFailure && { kind: error.kind }) };
  }
}
