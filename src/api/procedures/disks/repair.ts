import { settle } from "../../../client/settle.ts";
import { offlineProviders } from "../../../core/index.ts";
import { optionArgs } from "../../../model/activities.ts";
import type { Pending } from "../../../model/commands/declaration.ts";
import { invalid, MusterError, notNow } from "../../../model/errors.ts";
import { EventCatalogue } from "../../../model/events.ts";
import type { Plan } from "../../../model/explanations.ts";
import type { Command } from "../../../model/inputs.ts";
import { OPERATION_STEP_LIMIT_MS } from "../../../model/operations.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { InputOf } from "../../../model/procedures/index.ts";
import type { DiskView } from "../../../model/storage/disks.ts";
import { muster } from "../../../model/text/quote.ts";
import { monotonicMs } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";

const WAIT_MIN_MS = 1_000;
const { ResourceOffline, ResourceOnline, ResourceWarning } = EventCatalogue;

/**
 * Starts the disk once with the consent to repair it. So the repair has the fence, the lease and the promotion of any
 * start, and reaches both copies of a replicated disk. Afterwards the disk is set to what it was set to before.
 */
export async function repairDisk(work: Work, input: InputOf<"disk repair">): Promise<ProcedureOutcome> {
  const disk = await work.reader.ask("disk show", input.resource);
  const { name, role } = disk;
  if (input.force === true && disk.fileSystem !== "xfs") throw invalid("--force", "it is only for XFS");
  const stop: Command = { verb: "resource.offline", resource: name };
  const consent: Command = { verb: "disk.consent", resource: name, repair: input.force === true ? "force" : "safe" };
  const withdraw: Command = { ...consent, repair: "none" };
  const start: Command = { verb: "resource.online", resource: name };
  const restore = offlineProviders(work.state, name).map((resource): Command => ({
    verb: "resource.offline",
    resource,
  }));
  const plan = await work.rehearse([stop, consent, start, ...restore]);
  preview(work, disk, plan, input.force === true);
  if (work.dryRun) return work.outcome(name, { plan });

  const repetition = {
    variant: restore.length > 0 ? "offline" : "online",
    options: optionArgs({ force: input.force }),
  };
  await work.recordOperation({ name: "disk repair", subject: name, ...repetition });
  work.undo(
    async () => {
      await work.command(withdraw);
      for (const one of restore.length > 0 ? restore : [start]) await work.command(one);
    },
    `The disk may be offline, or be repaired at its next start. See: ${muster`why ${role}`}`,
  );
  await work.complete(stop);
  await work.command(consent);
  const pending = await work.begin(start);
  await untilRepaired(work, pending);
  await work.command(withdraw);
  for (const one of restore) await work.complete(one);
  for (const text of await warningsSince(work, disk, pending)) work.warn(text);
  return work.outcome(name, {
    message: `The file system of disk '${name}' has no errors now.`,
    next: [`The report of the check is in: ${muster`role log ${role}`}`],
    object: await work.reader.ask("disk show", name),
  });
}

/** Reports what the repair interrupts and may lose. @throws MusterError if the disk would not start after its stop */
function preview(work: Work, { name, role, fileSystem }: DiskView, { events }: Plan, isForced: boolean): void {
  if (!events.some(({ code, resource }) => code === ResourceOnline.code && resource === name))
    throw notNow(`No node could take '${name}' now.`, `See why: ${muster`why ${role}`}`);
  const stops = events.filter(({ code, resource }) => code === ResourceOffline.code && resource !== name);
  for (const group of new Set(stops.map((event) => event.group)))
    work.warn(`Role '${group}' is interrupted until the repair has finished.`);
  work.warn("Damaged files and directories are deleted, or moved to lost+found.");
  if (isForced) work.warn("If the log cannot be replayed, the newest changes are lost.");
  work.step(`Take disk '${name}' and repair it with ${fileSystem === "xfs" ? "xfs_repair" : "e2fsck -fy"}`);
}

/** The check of a large file system takes hours, so the time limit applies only while the disk waits for its start. */
async function untilRepaired(work: Work, pending: Pending): Promise<void> {
  for (const untilMs = monotonicMs() + OPERATION_STEP_LIMIT_MS; ;)
    try {
      return void (await settle(work.reader, pending, { limitMs: Math.max(WAIT_MIN_MS, work.limitMs) }));
    } catch (error) {
      if (MusterError.from(error).code !== "MUSTER_GROUP_PENDING" || monotonicMs() > untilMs) throw error;
      const { state } = await work.reader.ask("resource show", pending.name);
      if (state !== "OnlinePending" && state !== "Online") throw error;
    }
}

/**
 * The warnings that the disk's owner has logged about the repair. If the event log cannot be read there are none,
 * because the repair's success must not depend on it.
 */
async function warningsSince(work: Work, { name, role }: DiskView, { at }: Pending): Promise<string[]> {
  if (at === null) return [];
  const query = { after: `${at.epoch}.${at.index}.0`, level: "warning", group: role } as const;
  const events = await work.reader.listEvents(query).catch(() => []);
  return events
    .filter(({ code, resource }) => code === ResourceWarning.code && resource === name)
    .map(({ text }) => text);
}
