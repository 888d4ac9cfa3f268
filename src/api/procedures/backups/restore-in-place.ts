import { describeResource, describeRole, describeVolumes, destinationInPlace } from "../../../core/index.ts";
import { findReplicaSet, isStorage, replacementsOf, vmOf } from "../../../core/index.ts";
import type { RoleDocument } from "../../../model/cluster-document.ts";
import type { Command } from "../../../model/commands/index.ts";
import type { ProcedureOutcome } from "../../../model/procedures/declaration.ts";
import { virtualMachineProperties } from "../../../model/properties/virtual-machine.ts";
import type { PropertyBag } from "../../../model/property-definition.ts";
import { quoteWord } from "../../../model/quote.ts";
import { isVm, vmSpecOf } from "../../../model/vms.ts";
import { VOLUME_SERVER } from "../../../model/volumes.ts";
import type { VolumeView } from "../../../model/volumes.ts";
import { pollUntil } from "../../../platform/clock.ts";
import type { Work } from "../work.ts";
import type { OpenBackup } from "./choice.ts";
import { failed } from "./nodes.ts";
import { documentOf, Replacer } from "./replacing.ts";

/**
 * Replaces the data of a role. It runs while the backup is read, and stops only for the exchange. Its former data are
 * deleted when it is online again, and return if it is not. These throw MusterError.
 */

const POLL_MS = 100;
/** A database recovers at its first start, and giving up would undo the restore. Resources have their own limits. */
const SETTLE_LIMIT_MS = 3_600_000;

export async function restoreInPlace(work: Work, backup: OpenBackup, name: string): Promise<ProcedureOutcome> {
  const present = documentOf(work, name)!;
  const { id } = describeRole(work.state, name);
  const destination = destinationInPlace(present, backup.manifest);
  const isReplicated = work.state.tables.replicaSets.has(id);
  const member = isReplicated ? memberFor(work, name) : null;
  const node = (): string => member ?? nodeWithStorage(work, name);
  const replacer = new Replacer(
    work,
    backup.reference,
    replacementsOf(work.state, id, backup.manifest, destination),
    node,
  );
  const users = usersOf(work, name, present, isReplicated);
  await work.rehearse(
    users.map(({ stop }) => stop),
    { examine: false },
  );
  for (const user of users) work.step(`Stop ${user.title} for the exchange`);
  replacer.describe("Replace");
  work.warn(`What was written to '${name}' after the backup is lost.`);
  if (isReplicated) work.warn("Its replicas keep their former data as data.abandoned-TIME, until you delete those.");
  if (vmOf(work.state, id) !== undefined) work.warn("The guest's snapshots are deleted with its former disks.");
  const changes = hardwareChanges(work, present, destination.document);
  if (work.dryRun) return work.outcome(name);
  // A repetition finds them stopped, and leaves them so.
  const starts = [...new Set(users.map(({ role }) => `muster role start ${quoteWord(role)}`))];
  const recovery = [`muster backup restore ${quoteWord(name)} --in-place --backup ${backup.stored.id}`, ...starts].join(
    " && ",
  );
  await work.recordOperation({ title: `Restore the role '${name}'`, subject: name, recovery, isCancellable: true });
  const unmount = await mountStorage(work, present);
  await replacer.stage();
  const start = async (): Promise<void> => {
    for (const user of users.toReversed()) await work.complete(user.start, SETTLE_LIMIT_MS);
  };
  const stop = async (): Promise<void> => {
    for (const user of users) await work.complete(user.stop, SETTLE_LIMIT_MS);
    await startStorage(work, present);
  };
  const startAgain = `To start it: muster role start ${quoteWord(name)}`;
  work.undo(
    async () => (await start(), `'${name}' has its former data.`),
    `'${name}' has its former data. ${startAgain}`,
  );
  await stop();
  const choice = { verb: "replica.choose", group: name, node: member! } as const;
  let hasChosen = false;
  work.undo(async () => hasChosen && work.command(choice), `Next: muster replica promote ${quoteWord(name)} ${member}`);
  await replacer.commit();
  for (const { resource, before, after } of changes) {
    await work.command({ verb: "resource.set", resource, privateProperties: after, force: true });
    work.undo(
      () => work.command({ verb: "resource.set", resource, privateProperties: before, force: true }),
      startAgain,
    );
  }
  hasChosen = isReplicated;
  if (isReplicated) await work.command({ ...choice, source: "" });
  work.undo(stop, `'${name}' could not be stopped again, and has the data of the backup.`);
  await start();
  work.keep();
  await replacer.finish();
  await unmount();
  return work.outcome(name, { message: `Restored role '${name}'.` });
}

/** The primary's node if it is up, so that the role stays where it is. */
function memberFor(work: Work, name: string): string {
  const { members, ledger } = findReplicaSet(work.state, name);
  const isUp = (id: number): boolean => work.state.tables.nodeRuntime.get(String(id))?.state === "Up";
  const able = members.filter(({ id, isSynchronous }) => isSynchronous && isUp(id)).map(({ node }) => node);
  if (able.length === 0) throw failed(`No synchronous member of '${name}' is up.`);
  return able.find((node) => node === ledger.node) ?? able[0]!;
}

/** A guest that is off and has no cluster disk may have no owner. */
export function nodeWithStorage(work: Work, name: string): string {
  const { ownerNode } = describeRole(work.state, name);
  const isUp = work.state
    .nodeIds()
    .some(
      (id) =>
        work.state.tables.nodes.get(String(id))!.name === ownerNode &&
        work.state.tables.nodeRuntime.get(String(id))?.state !== "Down",
    );
  return isUp ? ownerNode! : work.here;
}

/** What uses the data now, in the order in which it is stopped. The guests on a volume keep their files, and run on. */
function usersOf(work: Work, name: string, { resources = {} }: RoleDocument, isReplicated: boolean) {
  const { state } = work;
  const volumeUsers = describeVolumes(state)
    .flatMap(({ role, usedBy }) => (role === name ? usedBy : []))
    .filter((role) => vmOf(state, state.groupIdNamed(role)!) === undefined);
  const guest = vmOf(state, state.groupIdNamed(name)!);
  // A guest that needs a restore may not shut down, and its disks are replaced anyway.
  const isWhole = isReplicated || (guest !== undefined && describeResource(state, guest.name).wantedState === "Online");
  const mode = guest && ({ mode: "turnOff" } as const);
  const roles = (isWhole ? [name] : volumeUsers).filter((one) => describeRole(state, one).wantedState === "Online");
  const own = Object.keys(isWhole ? {} : resources)
    .filter((one) => !isStorage(resources[one]!) && resources[one]!.type !== VOLUME_SERVER)
    .filter((one) => describeResource(state, one).wantedState === "Online");
  const user = (role: string, title: string, stop: Command, start: Command) => ({ role, title, stop, start });
  return [
    ...roles.map((group) =>
      user(group, `role '${group}'`, { verb: "group.offline", group, ...mode }, { verb: "group.online", group }),
    ),
    ...own.map((resource) =>
      user(name, `'${resource}'`, { verb: "resource.offline", resource }, { verb: "resource.online", resource }),
    ),
  ];
}

function storageOf({ resources = {} }: RoleDocument): string[] {
  return Object.keys(resources).filter((name) => isStorage(resources[name]!));
}

async function startStorage(work: Work, role: RoleDocument): Promise<void> {
  const storage = storageOf(role);
  for (const resource of storage)
    if (describeResource(work.state, resource).state !== "Online")
      await work.complete({ verb: "resource.online", resource }, SETTLE_LIMIT_MS);
  // The nodes mount a volume on CephFS only after its server is online.
  const isMounted = ({ server, disk, nodes }: VolumeView): boolean =>
    disk !== null || !storage.includes(server) || nodes.every(({ isPending }) => !isPending);
  await pollUntil(() => describeVolumes(work.state).every(isMounted), { everyMs: POLL_MS, limitMs: work.limitMs });
}

/** Starts the disks and volumes of a role. @returns a function that stops again those that were to be off */
export async function mountStorage(work: Work, role: RoleDocument): Promise<() => Promise<void>> {
  const off = storageOf(role).filter((name) => describeResource(work.state, name).wantedState !== "Online");
  const unmount = async (): Promise<void> => {
    for (const resource of off) await work.complete({ verb: "resource.offline", resource });
  };
  work.undo(unmount, "Its disks may still be mounted.");
  await startStorage(work, role);
  return unmount;
}

/** For each guest whose settings differ from those in the backup: the values that change. */
function hardwareChanges(work: Work, present: RoleDocument, wanted: RoleDocument) {
  return Object.entries(wanted.resources ?? {}).flatMap(([resource, { type, properties = {} }]) => {
    if (!isVm({ type })) return [];
    const now = present.resources![resource]!.properties ?? {};
    const differing = virtualMachineProperties.filter(
      ({ name, default: usual }) => String(now[name] ?? usual) !== String(properties[name] ?? usual),
    );
    const valuesIn = (bag: PropertyBag): PropertyBag =>
      Object.fromEntries(differing.map(({ name, default: usual }) => [name, bag[name] ?? usual]));
    if (differing.length === 0) return [];
    work.step(`Set ${differing.map(({ name }) => name).join(", ")} of '${resource}' as in the backup`);
    const sources = vmSpecOf(properties).disks.map(({ source }) => source);
    for (const { source } of vmSpecOf(now).disks.filter((one) => one.media === "disk" && !sources.includes(one.source)))
      work.warn(`${source} is not in the backup. It is detached, and not deleted.`);
    return [{ resource, before: valuesIn(now), after: valuesIn(properties) }];
  });
}
