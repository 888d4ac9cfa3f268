import { createHash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { describeDisks, followingCopy, isNodeUp, replicatedDisk, replicationAddresses } from "../../../core/index.ts";
import type { ReplicatedDisk } from "../../../core/index.ts";
import { invalid, notNow } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { deviceOfCopy, isOutside } from "../../../model/storage/disk-ledger.ts";
import { nodeOfCopy } from "../../../model/storage/ledger.ts";
import { ADOPTED_FROM, DRBD_DIRECTORY, DRBD_RESOURCE_NAME } from "../../../model/storage/plain-drbd.ts";
import { ownHostOf, plainConfigurationText, setAsideFile } from "../../../model/storage/plain-drbd.ts";
import { muster, sh } from "../../../model/text/quote.ts";
import { requireTakeOverLevel } from "../prepared-roles.ts";
import type { Work } from "../work.ts";
import { drbdOn } from "./plain-jobs.ts";

/** `disk detach` (docs/proofs/take-over.md, "The way back"). Every step may be repeated. */

/** DRBD takes 63 characters. */
const SECRET_LENGTH = 48;

export async function detachDisk(work: Work, input: InputOf<"disk detach">): Promise<ProcedureOutcome> {
  await work.refresh();
  requireTakeOverLevel(work, "Detaching a disk");
  const { name, pool } = await work.reader.ask("disk show", input.resource);
  const read = () => replicatedDisk(work.state, work.state.tables.resources.get(work.state.resourceIdNamed(name)!));
  const disk = read();
  if (disk === null) throw invalid("resource", `'${name}' is not replicated. Use: ${muster`disk remove ${name}`}`);
  if (pool !== undefined)
    throw invalid("resource", `'${name}' is on the volumes of pool '${pool}', which it cannot leave`);
  const resource = disk.disk.settings[ADOPTED_FROM] ?? name.replaceAll(/[^\w.+-]/g, "_");
  if (!DRBD_RESOURCE_NAME.test(resource)) throw invalid("resource", `DRBD cannot use the name '${name}'. Rename it`);
  const copies = copiesOnNodes(work, disk);
  const configuration = await configurationFor(work, disk, resource, copies);
  const release = { verb: "disk.release", resource: name } as const;
  const deletion = { verb: "resource.delete", resource: name } as const;
  const plan = await work.rehearse([release, deletion]);
  const nodes = copies.map(nodeOfCopy).join(" and ");
  work.step(`${configuration === null ? "Restore" : "Write"} ${DRBD_DIRECTORY}/${resource}.res on ${nodes}`);
  work.step(`Start the DRBD resource ${resource} there as Secondary, and remove the disk from the cluster`);
  work.warn("Its replication is then not encrypted, and nothing promotes or mounts it.");
  if (work.dryRun) return work.outcome(name, { plan });
  await work.recordOperation({ name: "disk detach", subject: name });
  await work.command(release);
  work.remains(`The disk can no longer start. To continue: ${muster`disk detach ${name}`}`);
  const kept = keptCopy(read()!, copies);
  for (const copy of copies.toSorted((one, other) => Number(one === kept) - Number(other === kept))) {
    const isOutdated = kept !== undefined && copy !== kept;
    const order = { disk: disk.disk, deviceId: deviceOfCopy(copy), resource, configuration, isOutdated };
    await drbdOn(work, nodeOfCopy(copy), "drbd.release", order);
  }
  await work.command(deletion);
  return work.outcome(name, {
    message: `Disk '${name}' is now the DRBD resource ${resource} on ${nodes}.`,
    next: kept === undefined ? [] : [`To use it, run on ${nodeOfCopy(kept)}: ${sh`drbdadm primary ${resource}`}`],
  });
}

/** The copy that may be promoted alone afterwards; undefined = none of these is complete. */
function keptCopy({ ledger: { complete, writer } }: ReplicatedDisk, copies: readonly string[]): string | undefined {
  const candidates = complete.filter((copy) => copies.includes(copy));
  return candidates.find((copy) => copy === writer) ?? candidates[0];
}

/** An outside copy may be on a machine that is not a node. @throws MusterError if another one is out of reach */
function copiesOnNodes(work: Work, disk: ReplicatedDisk): string[] {
  const { state, nodes } = work;
  const { name } = disk.resource;
  const isLeaving = disk.outside?.isLeaving === true;
  const copies = disk.copies.filter((copy) => nodes.includes(nodeOfCopy(copy)) || !isOutside(disk, copy));
  const down = (copies.length === 0 ? disk.copies : copies).map(nodeOfCopy).find((node) => !isNodeUp(state, node));
  if (down !== undefined) {
    const otherwise =
      followingCopy(disk) !== undefined || copies.length === 0
        ? muster`disk remove ${name}`
        : isLeaving
          ? muster`node remove ${down} --force`
          : "muster disk replace --help";
    throw notNow(
      `${down} is down, so its copy of disk '${name}' cannot be released.`,
      `Start that node. If it is gone for good: ${otherwise}`,
    );
  }
  const lost = isLeaving ? disk.ledger.complete.filter((copy) => !copies.includes(copy)) : [];
  for (const copy of lost) work.warn(`The copy on ${nodeOfCopy(copy)} is out of reach. Never promote it again.`);
  if (disk.outside?.copies.length === 2) return copies;
  if (keptCopy(disk, copies) === undefined || disk.ledger.fresh.length > 0)
    throw notNow(`The copies of disk '${name}' are not ready.`, muster`disk show ${name}`);
  const view = describeDisks(state).find((one) => one.name === name)!;
  const failed = view.copies.find((one) => one.state === "DeviceFailed");
  if (failed !== undefined) throw notNow(`The copy on ${failed.node} ${failed.text}.`, muster`disk show ${name}`);
  return copies;
}

/** @returns null if the files that the machines had before the adoption still describe the copies */
async function configurationFor(work: Work, disk: ReplicatedDisk, name: string, copies: readonly string[]) {
  const sides = await Promise.all(
    copies.map(async (copy) => {
      const node = nodeOfCopy(copy);
      const configuration = await drbdOn(work, node, "drbd.configuration", name);
      const own = configuration.resources.find((one) => one.name === name);
      const path = ownHostOf(configuration, name)?.volumes[0]?.disk ?? null;
      const device = await drbdOn(work, node, "drbd.devices", { deviceId: deviceOfCopy(copy), path });
      const file = `${DRBD_DIRECTORY}/${name}.res`;
      const isForeign = own !== undefined && own.file !== setAsideFile(name) && !device.isSame;
      if (isForeign || configuration.resources.some((one) => one !== own && one.file === file))
        throw notNow(`${node} has another DRBD resource that is named ${name}, or is in ${file}.`, "Rename that one.");
      return { node, configuration, own, device };
    }),
  );
  if (sides.every(({ own, device }) => device.isSame && isDeepStrictEqual(own!.hosts, sides[0]!.own!.hosts)))
    return null;
  const hosts = disk.copies.map((copy) => {
    const node = nodeOfCopy(copy);
    // DRBD wants two machines, even if one is gone.
    const side = sides.find((one) => one.node === node);
    const recorded = disk.outside?.copies.find((one) => one.copy === copy)?.address;
    const address = recorded || replicationAddresses(work.state, disk, node).local;
    if (address === undefined)
      throw notNow(
        `${node} has no address in the network of the replication.`,
        muster`disk show ${disk.resource.name}`,
      );
    return { name: side?.configuration.hostName ?? node, disk: (side ?? sides[0]!).device.path, address };
  });
  const others = sides.flatMap(({ configuration }) => configuration.resources.filter((one) => one.name !== name));
  // A repetition must write the same file.
  const secret = createHash("sha256")
    .update(work.facade.secrets.seal(`plain ${disk.disk.id}`))
    .digest("hex");
  return plainConfigurationText(name, hosts, secret.slice(0, SECRET_LENGTH), others);
}
