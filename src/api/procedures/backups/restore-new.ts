import { randomBytes, randomUUID } from "node:crypto";
import { allPools, describeDisks, destinationAsBefore, destinationAsCopy, requireWhole } from "../../../core/index.ts";
import {
  notesOnCopy,
  replacementsOf,
  sharedVolumes,
  storageOf,
  withDisks,
  withFreeNames,
} from "../../../core/index.ts";
import { describeBackupStatus, describeRole, describeVms, isStorage, lastingIdOf } from "../../../core/index.ts";
import type { Destination } from "../../../core/index.ts";
import type { BackupJob } from "../../../model/backups/records.ts";
import { invalid } from "../../../model/errors.ts";
import type { MusterError } from "../../../model/errors.ts";
import { POOL_DISK_BYTES } from "../../../model/pools/records.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import { writeList } from "../../../model/properties/lists.ts";
import { POSTGRESQL_SERVER, restoredKeyNote } from "../../../model/replicas/postgresql.ts";
import { AVAILABLE_STORAGE, PHYSICAL_DISK } from "../../../model/storage/disks.ts";
import type { FileSystem } from "../../../model/storage/disks.ts";
import { VOLUME_ACCESS, VOLUME_SERVER } from "../../../model/storage/volumes.ts";
import { muster } from "../../../model/text/quote.ts";
import { roundedSize } from "../../../model/text/sizes.ts";
import { isVm } from "../../../model/vms/spec.ts";
import { findPooled, planDisk } from "../pools/disks.ts";
import type { PlannedDisk } from "../pools/disks.ts";
import { newCredential } from "../replicas/key.ts";
import type { Work } from "../work.ts";
import { restoreCommand, restoreOptions } from "./choice.ts";
import type { OpenBackup } from "./choice.ts";
import { placed, prepareGuestPlace } from "./destinations.ts";
import type { Places } from "./destinations.ts";
import { failed, isFailure } from "./nodes.ts";
import { prepareNodes, provideCheckpoints } from "./other-site.ts";
import { describeReplacements, newRestoreId, Replacer, requireOwnPlaces } from "./replacing.ts";
import { mountStorage, nodeWithStorage } from "./role-control.ts";
import { applyRole, documentOf, savedDocumentOf } from "./role-documents.ts";

/** Creates a role from a backup: its storage, then its data, then the rest. All or nothing. These throw MusterError. */

export interface NewRestore {
  readonly name: string;
  /** false = the role returns as it was, and continues its history. */
  readonly isCopy: boolean;
  readonly places: Places;
  /** Whether data that a deleted role has left may be replaced. They are then kept for an undo. */
  readonly mayReplace: boolean;
  /** false = the restore of the cluster's configuration follows, which starts the role and brings its jobs. */
  readonly isAlone: boolean;
}

const OTHER_PLACE = "choose another place with --pool, --volume, --to or --rbd";

export async function restoreAsNew(work: Work, backup: OpenBackup, how: NewRestore): Promise<ProcedureOutcome> {
  const { name, isCopy, places } = how;
  const { destination, replacements, disks } = await planRole(work, backup, how);
  if (work.dryRun && !isCopy) await prepareNodes(work, backup);
  if (work.dryRun) return (await returnToJob(work, backup, how), work.outcome(name));
  const resources = Object.values(destination.document.resources ?? {});
  const member = resources.find(({ type }) => type === POSTGRESQL_SERVER)?.possibleOwners![0];
  const removal = muster`role delete ${name} --force`;
  const again = { ...places, inPlace: true, allowIncomplete: backup.reference.skipsDamage, map: backup.map };
  const replacing = restoreCommand(name, backup.stored, again);
  const repetition = { variant: isCopy ? "copy" : "new", options: restoreOptions(name, backup.stored, again) };
  await work.lock([{ kind: "role", name }], "running");
  await work.recordOperation({ name: "backup restore", subject: name, ...repetition, isCancellable: true });
  if (!isCopy) await prepareNodes(work, backup);
  for (const disk of disks) await disk.create();
  // If another command has taken the name meanwhile, this fails, and that role is not deleted.
  await work.command({ verb: "group.create", name });
  await work.refresh();
  const role = describeRole(work.state, name);
  work.undo(
    () => work.command({ verb: "group.delete", group: role.id, force: true }),
    `The role remains incomplete. To remove it: ${removal}`,
  );
  const document = withDisks(destination.document, documentOf(work, AVAILABLE_STORAGE)?.resources ?? {});
  await applyRole(work, name, storageOf(document));
  await mountStorage(work, document);
  const owners = resources.some(isStorage) ? undefined : resources.find(isVm)?.possibleOwners;
  const node = (): string =>
    member ?? (owners?.includes(work.here) ? work.here : (owners?.[0] ?? nodeWithStorage(work, name)));
  const options = { id: newRestoreId(), role, backup: backup.reference, node };
  const replacer = new Replacer(work, { replacements, hardware: [] }, options);
  const advice = isCopy
    ? "Remove it, or choose another name."
    : `If no other cluster uses it, replace it: ${replacing}`;
  if (!how.mayReplace) await replacer.requireAbsent(replacements, advice);
  await replacer.stage().catch((error: MusterError) => {
    throw isFailure(error, "noDirectory") ? failed(error.message, `Create it, or ${OTHER_PLACE}.`) : error;
  });
  if (work.state.groupIdNamed(name) !== role.id) throw failed(`'${name}' was renamed or deleted during the restore.`);
  if (!how.mayReplace) await replacer.requireAbsent(replacements, advice);
  await replacer.commit({
    replacements: replacementsOf(work.state, role.id, backup.manifest, destination),
    hardware: [],
  });
  const obstacles = await applyRole(work, name, withMountedStorage(work, name, document));
  if (!isCopy) await provideCheckpoints(work, checkpointsOf(backup, document));
  if (member !== undefined) await work.command({ verb: "replica.choose", group: name, node: member, source: "" });
  await replacer.confirm();
  if (!isCopy) {
    const { roleId = lastingIdOf(work.state, work.state.tables.groups.get(role.id)!), id } = backup.stored;
    await work.command({ verb: "restore.link", group: name, roleId, backup: id });
  }
  work.keep();
  const kept = await replacer.finish();
  await returnToJob(work, backup, how);
  for (const { what, problem } of obstacles) work.warn(`The ${what} cannot run yet. ${problem}`);
  const message = `Restored role '${name}'.${kept.message}`;
  const start = muster`role start ${name}`;
  const wasRunning = backup.manifest.role!.document.online !== false;
  if (!(how.isAlone || isVolume(backup)) || isCopy || !wasRunning || obstacles.length > 0)
    return work.outcome(name, { message, next: [...kept.next, `To start it: ${start}`] });
  return work.outcome(name, { ...kept, message, pending: await work.begin({ verb: "group.online", group: name }) });
}

/** By the names that the resources have now, which differ if another role has taken one. */
function checkpointsOf({ manifest: { checkpoints = {} } }: OpenBackup, { resources = {} }: Destination["document"]) {
  const named = Object.entries(resources).flatMap(([name, { checkpoints: paths = [] }]) => {
    const files = Object.values(checkpoints).find((one) => one.paths.some((path) => paths.includes(path)));
    return files === undefined ? [] : [[name, files] as const];
  });
  return Object.fromEntries(named);
}

export function isVolume({ manifest: { role } }: OpenBackup): boolean {
  return Object.values(role!.document.resources ?? {}).some(({ type }) => type === VOLUME_SERVER);
}

/** Checks the restore, and lists its steps. Its only side effect is to create a pool's shared volume for guests. */
async function planRole(work: Work, backup: OpenBackup, { name, isCopy, places, mayReplace, isAlone }: NewRestore) {
  const { stored, manifest } = backup;
  const saved = savedDocumentOf(work, backup);
  if (!isCopy && stored.hasRole)
    throw invalid("role", `the role of backup ${stored.id} exists, as '${stored.roleNow}'. For a copy, give --as NAME`);
  requireWhole(backup, { mayReplace, isCopy });
  await work.rehearse([{ verb: "group.create", name }], { examine: false });
  const isReplicated = Object.values(saved.resources ?? {}).some(({ type }) => type === POSTGRESQL_SERVER);
  const credential = isCopy && isReplicated ? await newCredential() : "";
  if (isReplicated && !isCopy) work.warn(restoredKeyNote(name));
  const fresh = { uuid: randomUUID(), dataId: randomBytes(8).toString("hex"), credential };
  const asSaved = isCopy
    ? destinationAsCopy(work.state, saved, { from: stored.role!, to: name }, fresh)
    : destinationAsBefore(work.state, saved);
  const destination = placed(work, name, withFreeNames(work.state, asSaved, name), manifest.parts, places);
  const replacements = replacementsOf(work.state, undefined, manifest, destination);
  const disks = await planDisks(work, backup, destination, places.pool);
  try {
    requireOwnPlaces(work, undefined, { replacements, hardware: [] });
  } catch (error) {
    throw failed((error as Error).message, `Restore a copy with --as NAME, or ${OTHER_PLACE}.`);
  }
  requireOwnIdentity(work, destination);
  await prepareGuestPlace(work, destination.document, manifest.parts, places);
  // In a dry run, the volumes that earlier steps would create do not exist, and cannot be checked.
  if (!work.dryRun || (isAlone && places.pool === undefined)) requireVolumes(work, destination);
  work.step(`Create the role '${name}'`);
  describeReplacements(work, "Restore", replacements);
  if (isCopy) describeCopy(work, saved, asSaved);
  return { destination, replacements, disks };
}

/** A backup of release 0.5 may be that of a guest which has another name now. */
function requireOwnIdentity(work: Work, { document: { resources = {} } }: Destination): void {
  const uuid = Object.values(resources).find(isVm)?.properties?.["Uuid"];
  const twin = describeVms(work.state).find(({ hardware }) => hardware !== null && hardware.uuid === uuid);
  if (twin !== undefined) throw invalid("role", `that guest exists, as '${twin.name}'. For a copy, give --as NAME`);
}

/** A deleted role has left the jobs that named it. */
async function returnToJob(work: Work, { stored }: OpenBackup, { name, isCopy, isAlone }: NewRestore): Promise<void> {
  if (isCopy || !isAlone) return;
  const { jobs } = describeBackupStatus(work.state);
  const job = jobs.find((one) => one.name === stored.job && stored.ownership !== "inherited");
  const others = jobs.filter((one) => one !== job && one.roles !== null);
  const adviceFor = ({ name: own, roles }: BackupJob): string =>
    `'${name}' is not in the job '${own}'. To add it: ` +
    muster`backup job set ${own} --roles ${writeList([...roles!, name])}`;
  for (const other of others) work.warn(adviceFor(other));
  if (jobs.length === 0) work.warn(`No job backs up '${name}'. See: muster backup job add --help`);
  if (job?.roles == null) return;
  work.step(`Add '${name}' to the job '${job.name}' again`);
  const command = { verb: "backupjob.set", job: job.name, roles: [...job.roles, name] } as const;
  if (!work.dryRun) await work.command(command).catch(() => work.warn(adviceFor(job)));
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

/** Checks that the disks which no disk here is named like could be created. */
export async function planMissingDisks(work: Work, backup: OpenBackup): Promise<void> {
  const saved = backup.manifest.role!.document;
  const missing = Object.entries(saved.resources ?? {}).filter(([name]) => !work.state.resourceIdNamed(name));
  await planDisks(work, backup, { document: { ...saved, resources: Object.fromEntries(missing) }, names: {} });
}

/** A disk of Available Storage that has the name is used. Otherwise a pool creates it. */
async function planDisks(
  work: Work,
  { manifest }: OpenBackup,
  { document, names }: Pick<Destination, "document" | "names">,
  pool?: string,
) {
  const planned: PlannedDisk[] = [];
  for (const [name, { type, properties = {} }] of Object.entries(document.resources ?? {})) {
    if (type !== PHYSICAL_DISK) continue;
    const present = describeDisks(work.state).find((one) => one.name === name);
    if (present !== undefined && present.role !== AVAILABLE_STORAGE)
      throw invalid("role", `its disk '${name}' now belongs to role '${present.role}'. Restore a copy, with --as NAME`);
    if (present !== undefined && pool !== undefined && findPooled(work, name)?.pool.name !== pool)
      throw invalid(
        "--pool",
        `the unused disk '${name}' is not in it. Remove that disk, or leave out --pool to use it`,
      );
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
        `For a guest, ${OTHER_PLACE}. To restore the volume: ${muster`backup restore ${role}`}`,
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
  for (const note of notesOnCopy(document)) work.warn(note);
  for (const { type, properties = {} } of Object.values(document.resources ?? {})) {
    if ("Uuid" in properties) work.warn("The copy has no network adapter.");
    if (type === POSTGRESQL_SERVER)
      work.warn(`The copy listens only on the nodes' addresses, on port ${properties["Port"]}.`);
  }
}
