import { copyToReplace } from "../../../client/copy-choice.ts";
import { findDisk } from "../../../client/disk-choice.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { diskProcedures } from "../../../model/procedures/disks.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import { quoteWord } from "../../../model/quote.ts";
import { testFence } from "../../../service/fence-test.ts";
import type { Handlers } from "../handlers.ts";
import type { Work } from "../work.ts";
import { addDisk, createDisk, scan } from "./add.ts";
import { growDisk } from "./grow.ts";

export const diskHandlers: Handlers<keyof typeof diskProcedures> = {
  "disk add": addDisk,
  "disk create": createDisk,
  "disk grow": growDisk,
  "disk replace": replaceCopy,
  "disk fence-test": async (work, { resource }) => {
    const test = await testFence(work.facade, resource, work.dryRun);
    return { ...work.outcome(test.name, { message: test.summary }), ...test };
  },
  "disk remove": removeDisk,
};

async function replaceCopy(work: Work, input: InputOf<"disk replace">): Promise<ProcedureOutcome> {
  const { from, force } = input;
  const disk = await findDisk(work.reader, input.resource);
  const { name } = disk;
  const { node, copy } = copyToReplace(await scan(work), disk, input.copy, from, force === true);
  const { plan } = await work.command({ verb: "disk.replace", resource: name, node, copy, ...(force && { force }) });
  if (work.dryRun) {
    const message = `The copy on ${node} would be given up, and ${copy} overwritten with the other copy.`;
    return work.outcome(name, { message, plan });
  }
  return work.outcome(name, {
    message: `${copy} is being filled from the other copy.`,
    next: [`Next: muster disk show ${quoteWord(name)}`],
    object: await findDisk(work.reader, name),
  });
}

async function removeDisk(work: Work, { resource }: InputOf<"disk remove">): Promise<ProcedureOutcome> {
  const disk = await findDisk(work.reader, resource);
  const { name, driver } = disk;
  const { plan } = await work.command({ verb: "resource.delete", resource: name });
  if (work.dryRun) return work.outcome(name, { plan });
  const reserved = driver === "scsi" ? " So is its reservation: docs/how-to/disks.md shows how to clear that." : "";
  return work.outcome(name, { message: `Removed disk '${name}'. Its data is still on it.${reserved}`, object: disk });
}
