import { expectedOf } from "../../client/settle.ts";
import type { Pending } from "../../model/commands/declaration.ts";
import { invalid } from "../../model/errors.ts";
import type { Command } from "../../model/inputs.ts";
import type { ProcedureOutcome } from "../../model/procedures/declaration.ts";
import type { InputOf } from "../../model/procedures/index.ts";
import type { volumeProcedures } from "../../model/procedures/volumes.ts";
import { volumePath } from "../../model/storage/volumes.ts";
import { muster } from "../../model/text/quote.ts";
import { growDisk } from "./disks/grow.ts";
import type { Handlers } from "./handlers.ts";
import { planDisk } from "./pools/disks.ts";
import type { Work } from "./work.ts";

/** A volume is a role, so most of these send a command about that role or its server. */
export const volumeHandlers: Handlers<keyof typeof volumeProcedures> = {
  "volume add": addVolume,
  "volume move": async (work, { volume, node }) => {
    const { role } = await work.reader.ask("volume show", volume);
    const message = `The coordinator of volume '${volume}' is moving.`;
    return send(work, volume, { verb: "group.move", group: role, ...(node !== undefined && { node }) }, message, {
      volume,
    });
  },
  "volume maintenance": async (work, { volume }) => {
    const { server } = await work.reader.ask("volume show", volume);
    const message = `Volume '${volume}' is being unmounted. To mount it again: ${muster`volume resume ${volume}`}`;
    return send(work, volume, { verb: "resource.offline", resource: server }, message, {});
  },
  "volume resume": async (work, { volume }) => {
    const { role } = await work.reader.ask("volume show", volume);
    return send(work, volume, { verb: "group.online", group: role }, `Volume '${volume}' is being mounted.`, {
      volume,
    });
  },
  "volume grow": async (work, { volume, sizeBytes }) => {
    const { disk } = await work.reader.ask("volume show", volume);
    if (disk === null) throw invalid("volume", `'${volume}' is not on a cluster disk. It grows with Ceph`);
    return growDisk(work, { resource: disk, sizeBytes });
  },
  "volume remove": removeVolume,
};

/** Sends the only command of a procedure. @param wait what the client waits for, besides the effect of the command */
async function send(
  work: Work,
  name: string,
  command: Command,
  message: string,
  wait: Partial<Pending>,
): Promise<ProcedureOutcome> {
  const expected = await expectedOf(work.reader, command);
  const { at, note, plan } = await work.command(command);
  if (work.dryRun) return work.outcome(name, { plan });
  return work.outcome(name, { message: note ?? message, pending: { ...expected!, ...wait, at } });
}

async function addVolume(work: Work, { sizeBytes, pool, ...input }: InputOf<"volume add">): Promise<ProcedureOutcome> {
  if (sizeBytes !== undefined) return addInPool(work, input, sizeBytes, pool);
  if (pool !== undefined) throw invalid("--size", "--pool needs a size");
  const { name: disk, id = "" } = input.disk === undefined ? {} : await work.reader.ask("disk show", input.disk);
  if (work.state.tables.disks.get(id)?.consent.format === "force")
    work.warn(`Disk '${disk}' is erased at this start, unless it has its file system, as 'disk format' has allowed.`);
  const name = input.name ?? disk ?? input.cephfs;
  if (name === undefined) throw invalid("disk", "give either a cluster disk or a file system of Ceph (--cephfs)");
  return send(work, name, { verb: "volume.add", ...input, disk, name }, `Added volume '${name}'.`, startOfVolume(name));
}

/** The outcome to wait for after `volume.add`: the volume's role is online. */
export function startOfVolume(name: string): Omit<Pending, "at"> {
  return { settled: "online", noun: "role", name: `${name} volume`, node: null, before: [], volume: name };
}

/** The new disk has the name of the volume, unless both are given. */
async function addInPool(
  work: Work,
  input: InputOf<"volume add">,
  sizeBytes: number,
  pool?: string,
): Promise<ProcedureOutcome> {
  const { name = input.disk, disk = name } = input;
  if (name === undefined || disk === undefined || input.cephfs !== undefined)
    throw invalid("--size", "give the name of the new volume, and no --cephfs");
  const planned = await planDisk(work, { name: disk, sizeBytes, pool });
  const add = { verb: "volume.add", ...input, disk, name } as const;
  const plan = await work.rehearse([planned.command, add], { examine: planned.canBeExamined });
  work.warn("If its coordinator is lost, everything that uses the volume pauses until another node has taken it over.");
  if (work.dryRun) return work.outcome(name, { plan });
  await work.recordOperation({ name: "volume add", subject: disk, values: { name }, creates: `${name} volume server` });
  await planned.create();
  return send(work, name, add, `Added volume '${name}'.`, startOfVolume(name));
}

async function removeVolume(work: Work, { volume: name }: InputOf<"volume remove">): Promise<ProcedureOutcome> {
  const volume = await work.reader.ask("volume show", name);
  const stop: Command = { verb: "group.offline", group: volume.role };
  const removal: Command = { verb: "volume.remove", volume: name };
  // A removal that would be refused must not stop the volume.
  const plan = await work.rehearse([stop, removal]);
  if (volume.nodes.some(({ state }) => state === "Active"))
    work.warn(`Processes that still use ${volumePath(name)} are stopped. No file is deleted.`);
  if (work.dryRun) return work.outcome(name, { plan });
  await work.recordOperation({ name: "volume remove", subject: volume.role, values: { name } });
  work.remains(`The volume may be offline. To mount it again: ${muster`volume resume ${name}`}`);
  await work.complete(stop);
  await work.command(removal);
  const rest = volume.disk === null ? "" : ` Its files are still on the disk: ${muster`disk show ${volume.disk}`}`;
  return work.outcome(name, { message: `Removed volume '${name}'.${rest}`, object: volume });
}
