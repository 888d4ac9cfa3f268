import { randomBytes, randomUUID } from "node:crypto";
import { allPools, describeDisks, destinationAsBefore, destinationAsCopy } from "../../../core/index.ts";
import { replacementsOf, sharedVolumes, storageOf, withDisks } from "../../../core/index.ts";
import type { Destination } from "../../../core/index.ts";
import { AVAILABLE_STORAGE, PHYSICAL_DISK } from "../../../model/disks.ts";
import type { FileSystem } from "../../../model/disks.ts";
import { invalid } from "../../../model/errors.ts";
import type { MusterError } from "../../../model/errors.ts";
import { POOL_DISK_BYTES } from "../../../model/pools.ts";
import { POSTGRESQL_SERVER } from "../../../model/postgresql.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import { quoteWord } from "../../../model/quote.ts";
import { roundedSize } from "../../../model/sizes.ts";
import { VOLUME_ACCESS } from "../../../model/volumes.ts";
import { planDisk } from "../pools/disks.ts";
import type { PlannedDisk } from "../pools/disks.ts";
import type { Work } from "../work.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";
import { applyRole, documentOf, Replacer } from "./replacing.ts";
import { mountStorage, nodeWithStorage } from "./restore-in-place.ts";

/** Creates a role from a backup: its storage, then its data, then the rest. All or nothing. These throw MusterError. */

export interface NewRestore {
  /** The name of a copy; undefined = the role returns as it was. */
  readonly copy?: string | undefined;
  readonly pool: string | undefined;
  /** Data that a deleted role has left are replaced. */
  readonly mayReplace: boolean;
  /** It is started if it was running, unless it is a copy. */
  readonly starts: boolean;
}

export async function restoreAsNew(work: Work, backup: OpenBackup, how: NewRestore): Promise<ProcedureOutcome> {
  const [from, saved] = [backup.stored.role!, backup.manifest.role!.document];
  const name = how.copy ?? from;
  const fresh = { uuid: randomUUID(), dataId: randomBytes(8).toString("hex") };
  await work.rehearse([{ verb: "group.create", name }], { examine: false });
  const destination =
    how.copy === undefined
      ? destinationAsBefore(work.state, saved)
      : destinationAsCopy(work.state, saved, { from, to: name }, fresh);
  const resources = destination.document.resources ?? {};
  const member = Object.values(resources).find(({ type }) => type === POSTGRESQL_SERVER)?.possibleOwners![0];
  const replacements = replacementsOf(work.state, undefined, backup.manifest, destination);
  const replacer = new Replacer(work, backup.reference, replacements, () => member ?? nodeWithStorage(work, name));
  const disks = await planDisks(work, backup, destination, how.pool);
  work.step(`Create the role '${name}'`);
  replacer.describe("Restore");
  if (how.copy !== undefined) describeCopy(work, saved, destination);
  if (work.dryRun) return work.outcome(name);
  requireVolumes(work, destination);
  const removal = `muster role delete ${quoteWord(name)} --force`;
  const repetition = `muster backup restore ${quoteWord(name)} --in-place --backup ${backup.stored.id}`;
  const recovery = how.copy === undefined ? `${removal} && ${repetition}` : removal;
  await work.recordOperation({ title: `Restore the role '${name}'`, subject: name, recovery, isCancellable: true });
  for (const disk of disks) await disk.create();
  await work.refresh();
  const document = withDisks(destination.document, documentOf(work, AVAILABLE_STORAGE)?.resources ?? {});
  work.undo(
    async () => work.state.groupIdNamed(name) && work.command({ verb: "group.delete", group: name, force: true }),
    `The role remains incomplete. To remove it: ${removal}`,
  );
  await applyRole(work, name, storageOf(document));
  await mountStorage(work, document);
  if (!how.mayReplace) await replacer.take("check").catch(adviseReplacing(how));
  await replacer.stage();
  await replacer.commit();
  const obstacles = await applyRole(work, name, withMountedStorage(work, name, document));
  if (member !== undefined) await work.command({ verb: "replica.choose", group: name, node: member, source: "" });
  work.keep();
  await replacer.finish();
  for (const { what, problem } of obstacles) work.warn(`The ${what} cannot run yet. ${problem}`);
  const [message, start] = [`Restored role '${name}'.`, `muster role start ${quoteWord(name)}`];
  if (!how.starts || how.copy !== undefined || saved.online === false || obstacles.length > 0)
    return work.outcome(name, { message, next: [`To start it: ${start}`] });
  return work.outcome(name, { message, pending: await work.begin({ verb: "group.online", group: name }) });
}

function adviseReplacing({ copy }: NewRestore): (error: MusterError) => never {
  return ({ message }) => {
    throw failed(message, copy === undefined ? "To replace it, add --in-place." : "Remove it, or choose another name.");
  };
}

/** The files of a copy can then be read without starting it. */
function withMountedStorage(work: Work, name: string, document: Destination["document"]): Destination["document"] {
  const mounted = documentOf(work, name)!;
  const { resources = {} } = document;
  const entries = Object.entries(resources).map(([key, one]) => [
    key,
    key in (mounted.resources ?? {}) ? { ...one, online: true } : { ...one, online: false },
  ]);
  const { online: _stopped, ...rest } = document;
  return { ...rest, ...(mounted.online === false && { online: false }), resources: Object.fromEntries(entries) };
}

/** A disk of Available Storage that has the name is used. Otherwise a pool creates it. */
async function planDisks(work: Work, { manifest }: OpenBackup, { document, names }: Destination, pool?: string) {
  const planned: PlannedDisk[] = [];
  for (const [name, { type, properties = {} }] of Object.entries(document.resources ?? {})) {
    if (type !== PHYSICAL_DISK) continue;
    const present = describeDisks(work.state).find((one) => one.name === name);
    if (present !== undefined && present.role !== AVAILABLE_STORAGE)
      throw invalid("role", `its disk '${name}' now belongs to role '${present.role}'. Restore a copy, with --as NAME`);
    if (present !== undefined) continue;
    const saved = Object.keys(names).find((one) => names[one] === name) ?? name;
    const sizeBytes = Math.max(manifest.role!.diskBytes[saved] ?? 0, POOL_DISK_BYTES.min);
    if (allPools(work.state).length === 0)
      throw failed(
        `The role needs a disk '${name}' with ${roundedSize(sizeBytes)}, and there is no pool.`,
        "Create a pool, or add a disk with that name. See: muster pool create --help",
      );
    const fileSystem = properties["FileSystem"] as FileSystem | undefined;
    planned.push(await planDisk(work, { name, sizeBytes, pool, fileSystem, preferred: document.preferredOwners }));
  }
  return planned;
}

function requireVolumes(work: Work, { document }: Destination): void {
  for (const { type, properties } of Object.values(document.resources ?? {})) {
    const role = `${properties?.["Volume"]} volume`;
    if (type === VOLUME_ACCESS && !sharedVolumes(work.state).some(({ name }) => name === properties?.["Volume"]))
      throw failed(
        `The role needs the volume '${properties?.["Volume"]}'.`,
        `Next: muster backup restore ${quoteWord(role)}`,
      );
  }
}

function describeCopy(work: Work, saved: Destination["document"], { document }: Destination): void {
  const count = ({ resources = {} }: Destination["document"], type: string): number =>
    Object.values(resources).filter((one) => one.type === type).length;
  const left = Object.entries(saved.resources ?? {}).filter(
    ([, { type }]) => count(document, type) < count(saved, type),
  );
  if (left.length > 0) work.warn(`The copy does not get ${left.map(([name]) => `'${name}'`).join(", ")}.`);
  for (const { type, properties = {} } of Object.values(document.resources ?? {})) {
    if ("Uuid" in properties) work.warn("The copy has no network adapter.");
    if (type === POSTGRESQL_SERVER)
      work.warn(`The copy listens only on the nodes' addresses, on port ${properties["Port"]}.`);
  }
}
