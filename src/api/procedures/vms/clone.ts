import { randomBytes, randomUUID } from "node:crypto";
import { dirname } from "node:path";
import { describeResource } from "../../../core/index.ts";
import { invalid, MusterError } from "../../../model/errors.ts";
import type { ProcedurePlan } from "../../../model/operations.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { checkVmName } from "../../../model/roles/vm-plans.ts";
import { checkVolumeName, volumePath } from "../../../model/storage/volumes.ts";
import { muster } from "../../../model/text/quote.ts";
import { isSeed, keptValues, planClone, renewedSeed } from "../../../model/vms/clones.ts";
import type { NewImage, VmOrder } from "../../../model/vms/requests.ts";
import { stateFilesOf } from "../../../model/vms/spec.ts";
import type { Work } from "../work.ts";
import { clusterDisksOf } from "./checks.ts";
import { build, directoryIn, freeFileName, imageStep, removalOf } from "./create.ts";
import { whileInPlace, whileStopped } from "./disk-lock.ts";
import { changeSnapshot, orderFor, takesSnapshots } from "./disks.ts";
import { examineDisks, withFiles } from "./files.ts";
import { findVm, newMac, orderOn, refused } from "./nodes.ts";
import type { ValidVm } from "./nodes.ts";
import { poolOfPath, prepareForGuest, withPool } from "./pool.ts";

type Input = InputOf<"vm clone">;
type Plan = ReturnType<typeof plan>;

/** Copies a VM, which neither starts nor moves meanwhile. @throws MusterError, after removing what it had created */
export async function cloneVm(work: Work, input: Input): Promise<ProcedureOutcome> {
  const name = checkVmName(input.name);
  const vm = await findVm(work, input.group);
  const clone = plan(work, vm, input);
  const disks = clone.copies.map(({ disk }) => disk);
  const directory = clone.spec.stateDirectory;
  await work.rehearse([{ verb: "group.create", name }], { examine: false });
  // A dry run refuses files that already exist, before the recovery commands below name them for removal.
  const images = disks.map((disk) => ({ disk, content: { kind: "empty", sizeBytes: 0 } }) as const);
  await orderOn(work, work.here, "vm.create", { directory, images, dryRun: true });
  const operation: ProcedurePlan = {
    name: "vm clone",
    values: { clone: name },
    roles: [name],
    options: clone.snapshot === null ? [] : [clone.snapshot],
    removal: removalOf(disks, directory),
    removes: disks.map(({ source }) => source),
    creates: `${name} machine`,
    isCancellable: true,
  };
  await (clone.order.isRunning ? whileInPlace : whileStopped)(work, vm, operation, () =>
    withFiles(work, vm, (node) => copy(work, vm, input, { ...clone, node })),
  );
  return work.outcome(name, { next: work.dryRun ? [] : [`To start it: ${muster`vm start ${name}`}`] });
}

function deletionOf({ name }: ValidVm, snapshot: string): string {
  return muster`vm snapshot delete ${name} ${snapshot}`;
}

function plan(work: Work, vm: ValidVm, { name, group: _group, ...place }: Input) {
  const { hardware } = vm;
  const { input, pool } = withPool(work, { name, ...place });
  const { volume, path, rbdPool, cephUser: user, cephConf: conf } = input;
  if (volume !== undefined && path !== undefined) throw invalid("volume", "give only one of --volume and --path");
  const given = volume === undefined ? path : volumePath(checkVolumeName(volume, "volume"));
  // A cluster disk stays with the original.
  const own = clusterDisksOf(work, vm.name).length > 0 ? null : hardware.stateDirectory;
  const fileName = freeFileName(work, name);
  const stateDirectory = directoryIn(given ?? (own === null ? undefined : dirname(own)), fileName);
  const { spec, copies } = planClone(hardware, {
    name: fileName,
    uuid: randomUUID(),
    newMac: () => newMac(work),
    stateDirectory,
    rbdPool: rbdPool ?? (given === undefined ? undefined : null),
    settings: { ...(user !== undefined && { user }), ...(conf !== undefined && { conf }) },
  });
  if (place.networkConfig !== undefined && !hardware.disks.some(isSeed))
    throw invalid("networkConfig", `'${vm.name}' was not created with cloud-init`);
  const order = orderFor(
    work,
    vm,
    copies.map(({ from }) => from).filter((disk) => !isSeed(disk)),
  );
  const raw = order.disks.find((disk) => !takesSnapshots(disk));
  if (order.isRunning && raw !== undefined)
    throw refused(`'${raw.name}' is a raw file, which has no snapshots`, muster`vm stop ${vm.name}`);
  for (const disk of hardware.disks.filter(({ kind }) => kind === "iscsi"))
    work.warn(`The copy does not get the shared disk '${disk.name}'.`);
  const snapshot = order.isRunning && order.disks.length > 0 ? `clone-${randomBytes(4).toString("hex")}` : null;
  return { spec, copies, order, snapshot, pool: pool ?? poolOfPath(work, stateDirectory) };
}

/** @param clone its `node` has the files of the original */
async function copy(work: Work, vm: ValidVm, input: Input, clone: Plan & { node: string }): Promise<void> {
  const { spec, order, snapshot, pool, node } = clone;
  if (!order.isRunning && (await examineDisks(work, node, { ...order, snapshot: "" })).isSaved)
    work.warn("Its saved memory is not copied, so the copy boots as after a power failure.");
  const images = await imagesOf(work, input, clone);
  const pooled = images.filter(({ disk }) => (disk.kind === "rbd") === (pool?.ceph !== undefined));
  if (pool !== undefined && !(await prepareForGuest(work, pool, { spec, images: pooled }))) {
    for (const image of images) work.step(imageStep(image));
    return;
  }
  if (snapshot !== null) await takeSnapshot(work, vm, node, { ...order, name: snapshot });
  const values = keptValues(describeResource(work.state, vm.resource).privateProperties);
  await build(work, { name: input.name, spec, images, values, node }, async () => {
    const state = { from: order.directory!, to: spec.stateDirectory!, names: stateFilesOf(spec) };
    if (state.names.length > 0) work.step(`Copy ${state.names.join(" and ")}`);
    if (work.dryRun) return;
    if (state.names.length > 0) await orderOn(work, node, "vm.copyState", state);
    // This fails if the snapshot was deleted meanwhile, which makes the copy wrong without any error.
    if (snapshot !== null) await changeSnapshot(work, vm.name, "delete", snapshot);
  });
}

async function imagesOf(work: Work, input: Input, { spec, copies, snapshot, node }: Plan & { node: string }) {
  const images: NewImage[] = [];
  for (const { from, disk } of copies) {
    if (!isSeed(from)) {
      const sizeBytes = await orderOn(work, node, "vm.sizes", { disks: [from] });
      images.push({ disk, content: { kind: "disk", from, snapshot, sizeBytes } });
      continue;
    }
    const files = await orderOn(work, node, "vm.readSeed", { disk: from });
    if ("network-config" in files && input.networkConfig === undefined)
      work.warn("It has the network configuration of the original. For other addresses, give --network-config.");
    images.push({
      disk,
      content: { kind: "seed", files: renewedSeed(files, input.name, spec.uuid, input.networkConfig) },
    });
  }
  if (!spec.disks.some(isSeed))
    work.warn("The guest keeps the host name, keys and static addresses of the original. Change them inside it.");
  work.warn(
    "A Linux guest that has booted keeps its /etc/machine-id, so DHCP may give both machines the same address. " +
      "Before both run, do this in the copy: truncate -s 0 /etc/machine-id; rm -f /var/lib/dbus/machine-id; reboot",
  );
  return images;
}

async function takeSnapshot(work: Work, vm: ValidVm, node: string, order: VmOrder<"frozenSnapshot">): Promise<void> {
  work.step(`Create the snapshot '${order.name}' of '${vm.name}'`);
  if (work.dryRun) return;
  const why = await orderOn(work, node, "vm.frozenSnapshot", order);
  work.undo(
    () =>
      changeSnapshot(work, vm.name, "delete", order.name).catch((error: unknown) => {
        // That means that it is gone already.
        if (MusterError.from(error).code !== "MUSTER_INVALID_ARGUMENT") throw error;
      }),
    `A snapshot may remain. To delete it: ${deletionOf(vm, order.name)}`,
  );
  if (why !== null)
    work.warn(`The guest's file systems were not frozen: ${why}. The copy boots as after a power failure.`);
}
