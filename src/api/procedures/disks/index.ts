import { invalid } from "../../../model/errors.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { diskProcedures } from "../../../model/procedures/disks.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { copyToReplace } from "../../../model/storage/copy-choice.ts";
import { muster } from "../../../model/text/quote.ts";
import { testFence } from "../../../service/fence-test.ts";
import type { Handlers } from "../handlers.ts";
import { eraseDisk, moveCopy } from "../pools/disks.ts";
import { createSnapshot, deleteSnapshot } from "../pools/snapshots.ts";
import type { Work } from "../work.ts";
import { addDisk, createDisk, scan } from "./add.ts";
import { adoptDisk } from "./adopt.ts";
import { detachDisk } from "./detach.ts";
import { growDisk } from "./grow.ts";
import { seenCopy, checkErasure } from "./losses.ts";
import { repairDisk } from "./repair.ts";

export const diskHandlers: Handlers<keyof typeof diskProcedures> = {
  "disk add": addDisk,
  "disk create": createDisk,
  "disk adopt": adoptDisk,
  "disk detach": detachDisk,
  "disk grow": growDisk,
  "disk replace": replaceCopy,
  "disk repair": repairDisk,
  "disk fence-test": async (work, { resource }) => {
    const test = await testFence(work.facade, resource, work.dryRun);
    return { ...work.outcome(test.name, { message: test.summary }), ...test };
  },
  "disk remove": removeDisk,
  "disk snapshot create": createSnapshot,
  "disk snapshot delete": deleteSnapshot,
};

async function replaceCopy(work: Work, input: InputOf<"disk replace">): Promise<ProcedureOutcome> {
  const { from, force } = input;
  const disk = await work.reader.ask("disk show", input.resource);
  const { name } = disk;
  if (disk.pool !== undefined && disk.copies.length > 0) return moveCopy(work, disk, input);
  const seen = await scan(work);
  const { node, copy } = copyToReplace(seen, disk, input.copy, from, force === true);
  const old = disk.copies.find((one) => one.node === node)!;
  const device = seenCopy(seen.nodes, copy);
  const isInPlace = copy === `${node}:${old.device}`;
  if (isInPlace) work.warn(`The copy on ${node} is erased. It ${old.text}.`);
  // Unless DRBD has it attached, the path of the old copy may name another device by now.
  if (!isInPlace || (force === true && device.problem === null)) checkErasure(work, copy, device);
  if (old.isComplete) work.warn(`Disk '${name}' cannot fail over until the new copy is complete.`);
  const { plan } = await work.command({ verb: "disk.replace", resource: name, node, copy, ...(force && { force }) });
  if (work.dryRun) {
    const message = `The copy on ${node} would be given up, and ${copy} overwritten with the other copy.`;
    return work.outcome(name, { message, plan });
  }
  return work.outcome(name, {
    message: `${copy} is being filled from the other copy.`,
    next: [`Next: ${muster`disk show ${name}`}`],
    object: await work.reader.ask("disk show", name),
  });
}

async function removeDisk(work: Work, { resource, erase }: InputOf<"disk remove">): Promise<ProcedureOutcome> {
  const disk = await work.reader.ask("disk show", resource);
  const { name, driver } = disk;
  if (erase === true) return eraseDisk(work, disk);
  // No command makes a disk of the volumes again, so this would only hide the data.
  if (disk.pool !== undefined && disk.copies.length > 0)
    throw invalid(
      "--erase",
      `'${name}' is in pool '${disk.pool}', and removing it erases its data. To do that, add --erase`,
    );
  const complete = disk.copies.filter(({ isComplete }) => isComplete).map(({ node }) => node);
  if (complete.length === 1)
    work.warn(`Only the copy on ${complete[0]} is known to be complete. The cluster forgets that, so note it down.`);
  const { plan } = await work.command({ verb: "resource.delete", resource: name });
  if (work.dryRun) return work.outcome(name, { message: "Its data would stay on it.", plan });
  const reserved =
    driver === "scsi" ? " Its SCSI reservation also remains: docs/how-to/disks.md shows how to clear that." : "";
  return work.outcome(name, { message: `Removed disk '${name}'. Its data is still on it.${reserved}`, object: disk });
}
