import { describeRole, hardwareChangeOf, replacementsNow } from "../../../core/index.ts";
import { checkExchange, describeFileServers, filesOfRole, unfinishedExchangeOf } from "../../../core/index.ts";
import type { Activity } from "../../../model/activities.ts";
import { savedDisksOf } from "../../../model/backups/contents.ts";
import type { BackupReference } from "../../../model/backups/contents.ts";
import { isOfMember, placeOf } from "../../../model/backups/former-data.ts";
import type { Exchange, FormerData, HardwareChange } from "../../../model/backups/former-data.ts";
import type { Replacement } from "../../../model/backups/replacements.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import type { PropertyBag } from "../../../model/properties/definition.ts";
import { muster } from "../../../model/text/quote.ts";
import { vmSpecOf } from "../../../model/vms/spec.ts";
import { checkNotShared } from "../vms/checks.ts";
import { refuseDiskMove } from "../vms/disk-lock.ts";
import { findVm } from "../vms/nodes.ts";
import { addVolumes } from "../vms/volumes.ts";
import type { Work } from "../work.ts";
import { failed } from "./nodes.ts";
import { describeReplacements, Replacer, requireOwnPlaces } from "./replacing.ts";
import { checkInitiators, controlOfUsers, lockUsers, mountStorage, nodeWithStorage, usersOf } from "./role-control.ts";
import { documentOf } from "./role-documents.ts";

/**
 * Exchanges the data of a role that exists, for a restore in place and for its undo. The role runs while the new data
 * are prepared, and stops only for the exchange. Its former data return if it does not start, and are kept if it does.
 * These throw MusterError.
 */

/** Of the command that repeats it. */
type Repetition = Pick<Activity, "variant" | "options">;

export interface InPlace {
  readonly id: string;
  readonly name: string;
  /** From the present state. It is called again after each long step. */
  readonly plan: () => Exchange;
  /** Runs once the storage is mounted, and fails unless the new data are complete. */
  readonly prove?: (node: string) => Promise<void>;
  readonly backup?: BackupReference;
  /** The member of a replicated role that gets the data; null = the role has none. */
  readonly member: string | null;
  readonly repetition: Repetition;
  readonly message: string;
}

export async function exchangeInPlace(work: Work, how: InPlace): Promise<ProcedureOutcome> {
  const { name, member } = how;
  const role = describeRole(work.state, name);
  await describeExchange(work, how);
  if (work.dryRun) return work.outcome(name);
  await recordRestore(work, name, how.repetition);
  const unmount = await mountStorage(work, documentOf(work, name)!);
  const interrupted = unfinishedExchangeOf(work.state, role.id);
  const restart = interrupted && (await resumeExchange(work, interrupted)).start;
  if (restart) work.undo(restart, "What was stopped for the interrupted restore has not started. See: muster status");
  const node = (): string => member ?? nodeWithStorage(work, name);
  await how.prove?.(node());
  const planned = how.plan();
  const replacer = new Replacer(work, planned, { ...how, role, node });
  const unmountAgain = await replacer.stage();
  await lockUsers(work, name);
  requireSamePlan(work, how, role.id, planned);
  await replacer.requireAbsent(
    newDisksOf(planned),
    "The restore would create a disk there, and does not overwrite one that the guest does not use. " +
      "Move it away, and try again.",
  );
  await checkInitiators(work, name);
  const users = controlOfUsers(work, name, documentOf(work, name)!);
  const former = interrupted ? `'${name}' has the data of the interrupted restore.` : `'${name}' has its former data.`;
  const startAgain = `To start it: ${muster`role start ${name}`}`;
  work.undo(
    async () => (await users.start(), former),
    `${former} Not all that was stopped has started. See: muster status`,
  );
  await users.stop();
  const choice = { verb: "replica.choose", group: role.id, node: member! } as const;
  let hasChosen = false;
  work.undo(async () => hasChosen && work.command(choice), `Next: ${muster`replica promote ${name} ${member!}`}`);
  await replacer.commit(requireSamePlan(work, how, role.id, planned));
  for (const { resource, before, after } of planned.hardware) {
    work.undo(() => setHardware(work, resource, before), startAgain);
    await setHardware(work, resource, after);
  }
  work.undo(users.stop, `'${name}' could not be stopped again, and has the restored data.`);
  await users.requireStopped();
  hasChosen = member !== null;
  if (member !== null) await work.command({ ...choice, source: "" });
  await replacer.confirm();
  await users.start();
  await restart?.();
  work.keep();
  const { message, next } = await replacer.finish();
  await unmountAgain();
  await unmount();
  return work.outcome(name, { message: how.message + message, next });
}

export function recordRestore(work: Work, name: string, repetition: Repetition): Promise<void> {
  const roles = [...new Set(usersOf(work, name, documentOf(work, name)!).map(({ role }) => role))];
  return work.recordOperation({ name: "backup restore", subject: name, ...repetition, roles, isCancellable: true });
}

/**
 * Completes an interrupted exchange, so that both sets of data are whole again. The storage must be mounted.
 *
 * @returns `start`: starts what had to be stopped for it
 */
export async function resumeExchange(work: Work, former: FormerData) {
  const role = work.state.tables.groups.get(former.role)!;
  const node = (): string => (isOfMember(former) ? former.node : nodeWithStorage(work, role.name));
  const exchange = { ...former, replacements: replacementsNow(work.state, former) };
  const replacer = new Replacer(work, exchange, { id: former.id, role, node });
  if (former.phase !== "exchanging") return { replacer, start: async () => undefined };
  await lockUsers(work, role.name);
  const { stop, start } = controlOfUsers(work, role.name, documentOf(work, role.name)!);
  await stop();
  await replacer.resume();
  for (const { resource, after } of former.hardware) await setHardware(work, resource, after);
  if (isOfMember(former)) await work.command({ verb: "replica.choose", group: role.id, node: node(), source: "" });
  await replacer.confirm();
  return { replacer, start };
}

/** All checks that change nothing, and the steps. */
async function describeExchange(work: Work, { name, plan, member }: InPlace): Promise<void> {
  const { id } = describeRole(work.state, name);
  const exchange = plan();
  requireOwnPlaces(work, id, exchange);
  await checkInitiators(work, name);
  checkExchange(work.state, id, exchange);
  for (const { directory, shownAt } of exchange.undoes === undefined ? filesOfRole(work.state, id) : [])
    if (!exchange.replacements.some((one) => placeOf(one) === directory))
      work.warn(`The backup has no other files of ${shownAt}. Any that are there now stay.`);
  const users = usersOf(work, name, documentOf(work, name)!);
  await work.rehearse(
    users.map(({ stop }) => stop),
    { examine: false },
  );
  if (unfinishedExchangeOf(work.state, id) !== undefined) work.step("Complete the exchange that was interrupted");
  for (const user of users) work.step(`Stop ${user.title} for the exchange`);
  const added = newDisksOf(exchange);
  describeReplacements(
    work,
    "Replace",
    exchange.replacements.filter((one) => !added.includes(one)),
  );
  describeReplacements(work, "Create", added);
  for (const change of exchange.hardware) await describeHardware(work, name, change, exchange);
  work.warn(`The data that '${name}' has now are set aside, and are deleted after 24 hours.`);
  const servers = describeFileServers(work.state).filter((one) => users.some(({ role }) => role === one.role));
  if (servers.some(({ shares }) => shares.some(({ protocol }) => protocol === "nfs")))
    work.warn("NFS clients must mount its shares again afterwards.");
  if (member !== null) work.warn("Its replicas keep their former data as data.abandoned-TIME, until you delete those.");
}

/** The disks that a guest does not have now. A file that exists there is not its own. */
function newDisksOf({ replacements, hardware }: Exchange): Replacement[] {
  const attached = hardware.flatMap(({ before }) => vmSpecOf(before).disks.map(({ source }) => source));
  return replacements.filter((one) => one.kind === "disk" && !attached.includes(one.disk.source));
}

function differing(before: PropertyBag, after: PropertyBag): string[] {
  return Object.keys(after).filter((name) => String(before[name]) !== String(after[name]));
}

async function describeHardware(work: Work, name: string, { before, after }: HardwareChange, exchange: Exchange) {
  const vm = await findVm(work, name);
  const spec = vmSpecOf(after);
  refuseDiskMove(work, vm);
  checkNotShared(work, spec);
  const changed = differing(before, after).filter((one) => one !== "CreatedFiles");
  const when = exchange.undoes === undefined ? "in the backup" : "before the restore";
  if (changed.length > 0) work.step(`Set ${changed.join(", ")} of '${vm.resource}' as ${when}`);
  const known = [...spec.disks.map(({ source }) => source), ...exchange.replacements.map(placeOf)];
  for (const { source } of savedDisksOf(vmSpecOf(before)).filter((one) => !known.includes(one.source)))
    work.warn(`The guest did not have ${source} ${when}. It is detached, and not deleted.`);
  work.warn("If the guest has snapshots, they are set aside with its present disks.");
}

async function setHardware(work: Work, resource: string, wanted: PropertyBag): Promise<void> {
  await work.refresh();
  const guest = work.state.tables.resources.get(resource)!;
  const changed = differing(hardwareChangeOf(guest, wanted).before, wanted);
  if (changed.length === 0) return;
  await addVolumes(work, await findVm(work, work.state.tables.groups.get(guest.group)!.name), vmSpecOf(wanted));
  const privateProperties = Object.fromEntries(changed.map((name) => [name, wanted[name]!]));
  await work.command({
    verb: "resource.set",
    resource: guest.name,
    privateProperties,
    force: true,
    dataMoved: true,
  });
}

/** A cluster at level 7 has no locks. While the backup is read, the role may be renamed there, or give a disk away. */
function requireSamePlan(work: Work, { name, plan }: InPlace, id: string, planned: Exchange): Exchange {
  const essence = ({ replacements, hardware }: Exchange): string =>
    JSON.stringify([replacements.map(placeOf), hardware]);
  const now = work.state.tables.groups.get(id)?.name === name ? plan() : null;
  if (now !== null && essence(now) === essence(planned)) return now;
  throw failed(`'${name}' was changed during the restore.`, "Nothing was replaced. Repeat the command.");
}
