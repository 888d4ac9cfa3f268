import { invalid, MusterError, notNow } from "../../model/errors.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import { changeLedger, deviceOfCopy, isOutside, UNKNOWN_COPIES } from "../../model/storage/disk-ledger.ts";
import { COPY_FAULTS, COPY_WAITS, recordOfCopy, withRecord } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyRecord, CopyStart, DiskLedger, LedgerChange } from "../../model/storage/disk-ledger.ts";
import type { OutsideCopy } from "../../model/storage/disk-ledger.ts";
import { copiesOf, diskOf, isReplicated } from "../../model/storage/disks.ts";
import { DRBD_ID, DRBD_PORTS } from "../../model/storage/drbd.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import type { StepContext } from "../context/context.ts";
import { touchWaitingGroups } from "../inputs/view.ts";
import { findNetworks } from "../networks/traffic.ts";
import { retryDrains } from "../nodes/drain.ts";
import { nodeAvailable } from "../roles/failback.ts";
import { retryWhenReady } from "../roles/repairs.ts";
import { contentOfCopy, describeCopies, isPartlyCopied } from "../state/copy-states.ts";
import { ledgerOf, replicatedDisk, replicatedDisks } from "../state/disk-copies.ts";
import type { ReplicatedDisk } from "../state/disk-copies.ts";
import { allDisks, diskRecord } from "../state/disks.ts";
import { poolOfDisk } from "../state/pools.ts";
import { findNode, findResource, groupOf, requireBag, requireText } from "../state/resolve.ts";
import type { ClusterState } from "../state/state.ts";
import { checkChoice, checkReplacement } from "./copy-losses.ts";
import { addDisk, newUuid } from "./disks.ts";
import { NO_REACTION, logChanged } from "./handler.ts";
import type { CommandOf, Configuring, Handlers, Reaction } from "./handler.ts";
import { beginOperation } from "./operations.ts";
import { resourcesHandlers } from "./resources.ts";

/** Replicated disks, and what the drivers of all disks keep in the log. */

export const diskCopiesHandlers = {
  "disk.create": createDisk,
  "disk.replace": replaceCopy,
  "disk.choose": chooseCopy,
  "disk.verify": verifyCopies,
  "disk.ledger": recordChange,
} satisfies Partial<Handlers>;

const NEW: CopyRecord = { isNew: true };

function putLedger(state: ClusterState, id: string, ledger: DiskLedger): void {
  state.tables.disks.put(id, { ...diskRecord(state, id), ledger });
}

/** @param copies none = the cluster operates all that the disk has */
export function putOutside(state: ClusterState, id: string, copies: readonly OutsideCopy[], isLeaving = false): void {
  const { outside: _, ...ledger } = ledgerOf(state, id);
  putLedger(state, id, {
    ...ledger,
    ...(copies.length > 0 && { outside: { copies, ...(isLeaving && { isLeaving }) } }),
  });
}

/** Every change of the copies raises their version. */
export function putCopies(state: ClusterState, id: string, changed: Partial<CopiesLedger>): void {
  const ledger = ledgerOf(state, id);
  const copies = ledger.copies ?? UNKNOWN_COPIES;
  putLedger(state, id, { ...ledger, copies: { ...copies, ...changed, version: copies.version + 1 } });
}

/** The records after a change of the list: a copy that has left it was complete until now. */
function followRecords(before: CopiesLedger, after: CopiesLedger, wallMs: number): Record<string, CopyRecord> {
  const records = { ...after.records };
  for (const copy of before.complete.filter((one) => !after.complete.includes(one)))
    if (!isPartlyCopied(before, copy)) records[copy] = { ...records[copy], completeUntilWallMs: wallMs };
  // Only DRBD completes a copy. The choice of an administrator does not change what it holds.
  for (const copy of after.complete.filter((one) => !before.complete.includes(one) && one !== after.chosen)) {
    const { fault, start } = recordOfCopy(after, copy);
    records[copy] = { ...(fault && { fault }), ...(start && { start }) };
  }
  return records;
}

/** The next start may promote the chosen copy although DRBD does not call it up to date. */
function allowTakeOver(state: ClusterState, id: string): void {
  const record = diskRecord(state, id);
  state.tables.disks.put(id, { ...record, consent: { ...record.consent, takeOver: true } });
}

export function findReplicated(state: ClusterState, name: unknown): ReplicatedDisk {
  const resource = findResource(state, name);
  const disk = replicatedDisk(state, resource);
  if (disk === null) throw invalid("resource", `'${resource.name}' is not a replicated disk`);
  return disk;
}

/** Checks a copy that is given as NODE:DEVICE-ID, and returns it with the node's name as the cluster spells it. */
export function checkCopy(state: ClusterState, value: unknown, field: string): string {
  const copy = requireText(value, field);
  if (nodeOfCopy(copy) === "" || deviceOfCopy(copy) === "") throw invalid(field, `write '${copy}' as NODE:DEVICE-ID`);
  return `${findNode(state, nodeOfCopy(copy), field).name}:${deviceOfCopy(copy)}`;
}

/** @param node may already have been removed from the cluster */
function findCopy({ resource, copies }: ReplicatedDisk, node: unknown): string {
  const name = requireText(node, "node").toLowerCase();
  const copy = copies.find((one) => nodeOfCopy(one).toLowerCase() === name);
  if (copy !== undefined) return copy;
  throw invalid("node", `the copies of '${resource.name}' are on ${copies.map(nodeOfCopy).join(" and ")}`);
}

/** The id of the replicated disk that this entry of the log creates. */
export function newDiskId({ state, stamp }: Configuring): string {
  return `drbd:${newUuid(state, stamp).slice(-8)}`;
}

/** The DiskSettings of a new replicated disk. @param list of networks; undefined = the links */
export function newDiskSettings(state: ClusterState, list: string | undefined): string[] {
  const taken = new Set(replicatedDisks(state).map(({ disk }) => Number(disk.settings["port"])));
  let port: number = DRBD_PORTS.first;
  while (taken.has(port)) port++;
  if (port > DRBD_PORTS.last)
    throw new MusterError("MUSTER_LIMIT", { what: "The number of replicated disks", limit: taken.size });
  const networks = list === undefined ? [] : findNetworks(state, list);
  return [`port=${port}`, ...(networks.length === 0 ? [] : [`network=${networks.map((one) => one.id).join("+")}`])];
}

/** @param isBlank both devices are new volumes that hold only zeros, so the copies are equal from the start */
export function createDisk(configuring: Configuring, command: CommandOf<"disk.create">, isBlank = false): Reaction {
  const { state } = configuring;
  if (!Array.isArray(command.copies) || command.copies.length !== 2) throw invalid("copies", "two are required");
  const copies = command.copies.map((copy) => checkCopy(state, copy, "copies"));
  const settings = newDiskSettings(state, command.network);
  const id = newDiskId(configuring);
  const { name, fileSystem } = command;
  const added = { name, id, settings, ...(fileSystem && { fileSystem }) };
  // Whether the devices are empty is checked when their copies are initialized.
  const reaction = addDisk(configuring, { verb: "disk.add", driver: "drbd", force: true, ...added }, copies);
  const fresh = copies.map((copy) => ({
    copy,
    force: command.force === true,
    version: 0,
    ...(isBlank && { isBlank }),
  }));
  putCopies(state, id, { complete: [copies[0]!], chosen: copies[0]!, fresh, records: { [copies[1]!]: NEW } });
  allowTakeOver(state, id);
  return reaction;
}

function replaceCopy(configuring: Configuring, command: CommandOf<"disk.replace">): Reaction {
  const { state, stamp } = configuring;
  const before = findReplicated(state, command.resource);
  const { resource, disk, copies, ledger } = before;
  const old = findCopy(before, command.node);
  const copy = checkCopy(state, command.copy, "copy");
  const kept = copies.find((one) => one !== old)!;
  checkReplacement(before, old, copy === old, command.force === true);
  const privateProperties = { DiskCopies: copies.map((one) => (one === old ? copy : one)) };
  const set = { verb: "resource.set", resource: resource.id, privateProperties } as const;
  const reaction = resourcesHandlers["resource.set"](configuring, set);
  const fresh = { copy, force: command.force === true, version: ledger.version + 1, isUnconfirmed: true } as const;
  const struck = followRecords(ledger, { ...ledger, complete: [kept] }, stamp.wallTimeMs);
  putCopies(state, disk.id, {
    complete: [kept],
    fresh: [...ledger.fresh.filter((one) => one.copy === kept), fresh],
    // A copy that is rebuilt in place keeps its data until it is initialized.
    records: { [kept]: recordOfCopy(ledger, kept), [copy]: copy === old ? (struck[old] ?? {}) : NEW },
  });
  return (context) => {
    reaction(context);
    followList(context, before);
    return null;
  };
}

/** The copy is lost with its machine. A consent to initialize it must not apply to a device of the next machine. */
export function strikeCopy(state: ClusterState, before: ReplicatedDisk, copy: string): Reaction {
  const { complete, fresh, chosen } = before.ledger;
  putCopies(state, before.disk.id, {
    complete: complete.filter((one) => one !== copy),
    fresh: fresh.filter((one) => one.copy !== copy),
    chosen: chosen === copy ? null : chosen,
    records: withRecord(before.ledger, copy, NEW),
  });
  return (context) => {
    followList(context, before);
    return null;
  };
}

function chooseCopy({ state, stamp }: Configuring, command: CommandOf<"disk.choose">): Reaction {
  const { name: node } = findNode(state, command.node);
  const before = findReplicated(state, command.resource);
  const { resource, disk, ledger } = before;
  const copy = findCopy(before, node);
  const loss = checkChoice(before, copy, command.force === true);
  const fresh = ledger.fresh.filter((one) => one.copy !== copy);
  const choice = { complete: [copy], chosen: copy, lineage: null, fresh, resting: [] };
  const mayBePartial = isPartlyCopied(ledger, copy) || (ledger.chosen === copy && ledger.isChosenAsIntact !== true);
  const records = followRecords(ledger, { ...ledger, ...choice }, stamp.wallTimeMs);
  putCopies(state, disk.id, { ...choice, isChosenAsIntact: !mayBePartial, records });
  allowTakeOver(state, disk.id);
  return (context) => {
    const text = `Disk '${resource.name}' continues with the copy on ${nodeOfCopy(copy)}. ${loss}`;
    logChanged(context, groupOf(state, resource).name, text, resource.name);
    followList(context, before);
    const { owner } = context.group(resource.group);
    if (owner !== null) retryWhenReady(context, resource, owner);
    return text;
  };
}

function verifyCopies(configuring: Configuring, command: CommandOf<"disk.verify">): Reaction {
  const disk = findReplicated(configuring.state, command.resource);
  const behind = disk.copies.find((copy) => !disk.ledger.complete.includes(copy));
  if (behind !== undefined)
    throw invalid("resource", `the copy on ${nodeOfCopy(behind)} ${contentOfCopy(disk.ledger, behind).text}`);
  const node = nodeOfCopy(disk.copies[0]!);
  const { id } = beginOperation(configuring, { kind: "disk.verify", resource: disk.resource.id, node });
  setVerified(configuring.state, disk.disk.id, configuring.stamp.wallTimeMs);
  return () => `The copies of disk '${disk.resource.name}' are being compared. Next: ${muster`operation wait ${id}`}`;
}

/** A pool compares the copies of a disk again when its interval has passed since this time. */
function setVerified(state: ClusterState, id: string, verifiedAtWallMs: number): void {
  const pool = poolOfDisk(state, { id });
  if (pool === undefined) return;
  state.tables.pools.put(pool.name, {
    ...pool,
    disks: { ...pool.disks, [id]: { ...pool.disks[id]!, verifiedAtWallMs } },
  });
}

function recordChange({ state, stamp }: Configuring, command: CommandOf<"disk.ledger">): Reaction {
  const id = requireText(command.id, "id");
  const { resources } = state.tables;
  const key = allDisks(state).find((one) => diskOf(one)!.id === id)?.id;
  if (key === undefined) throw invalid("id", "it is no longer a cluster disk");
  if (!Number.isSafeInteger(command.lineage)) throw invalid("lineage", "a whole number is required");
  const before = replicatedDisk(state, resources.get(key));
  const from = { node: requireText(command.node, "node"), lineage: command.lineage };
  const { refusal, ledger } = changeLedger(
    withoutFormerNodes(state, ledgerOf(state, id)),
    from,
    checkChange(command.change),
    before?.copies,
  );
  if (refusal !== null) throw invalid("change", refusal);
  putLedger(state, id, ledger);
  const { copies } = ledger;
  if (before === null || copies === undefined) return NO_REACTION;
  // A thin pool that fails can lose writes which were not flushed, and which DRBD does not copy again.
  if (command.change.kind === "report" && command.change.fault === "failed") setVerified(state, id, 0);
  if (String(before.ledger.complete) === String(copies.complete))
    return command.change.kind !== "report" && command.change.kind !== "rested"
      ? NO_REACTION
      : ({ touched }) => (touched.add(before.resource.group), null);
  putLedger(state, id, {
    ...ledger,
    copies: { ...copies, records: followRecords(before.ledger, copies, stamp.wallTimeMs) },
  });
  return (context) => {
    followList(context, before);
    return null;
  };
}

/** A machine that has left and joined under another name keeps its initiator name. */
function withoutFormerNodes(state: ClusterState, ledger: DiskLedger): DiskLedger {
  if (ledger.initiators === undefined) return ledger;
  const names = state.nodeIds().map((id) => state.tables.nodes.get(String(id))!.name);
  const initiators = Object.entries(ledger.initiators).filter(([node]) => names.includes(node));
  return { ...ledger, initiators: Object.fromEntries(initiators) };
}

const isTexts = (value: unknown): boolean => Array.isArray(value) && value.every((one) => typeof one === "string");

function isStart(start: CopyStart | null): boolean {
  return start !== null && Number.isSafeInteger(start.incarnation) && [null, ...COPY_WAITS].includes(start.awaits);
}

function checkChange(value: unknown): LedgerChange {
  const change = requireBag(value, "change") as Record<string, unknown>;
  const { kind, generation, version, client, fenced, complete, resting, content, percent, fault, start } = change;
  const isValid: Readonly<Record<LedgerChange["kind"], boolean>> = {
    take: Number.isSafeInteger(generation),
    client: Number.isSafeInteger(generation) && (client === null || typeof client === "string") && isTexts(fenced),
    initiators: isTexts(change["names"]),
    alone: true,
    rested: Number.isSafeInteger(version) && isTexts(resting),
    demoted: Number.isSafeInteger(version),
    observed: Number.isSafeInteger(version) && isTexts(complete),
    confirm: Number.isSafeInteger(version),
    initialized: Number.isSafeInteger(version),
    report:
      Number.isSafeInteger(version) &&
      [null, "whole", "partial"].some((one) => one === content) &&
      (percent === null || Number.isSafeInteger(percent)) &&
      [null, ...COPY_FAULTS].some((one) => one === fault) &&
      (start === undefined || isStart(start as CopyStart | null)),
    lineage: true,
  };
  if (typeof kind !== "string" || isValid[kind as LedgerChange["kind"]] !== true)
    throw invalid("change", "it is not a change of a disk's ledger");
  return value as LedgerChange;
}

/** The list of complete copies may have changed: roles may go where they could not. */
export function followList(context: StepContext, before: ReplicatedDisk): void {
  const { state } = context;
  const now = replicatedDisk(state, state.tables.resources.get(before.resource.id))!;
  const { name, group } = now.resource;
  const about = { group: groupOf(state, now.resource).name, resource: name };
  const had = before.ledger.complete.length;
  const has = now.ledger.complete.length;
  if (has < had)
    context.event("DiskCopyIncomplete", {
      ...about,
      text: describeCopies(state, now),
      next: muster`disk show ${name}`,
    });
  if (has === 2 && had < 2)
    context.event("DiskCopiesComplete", { ...about, text: `Both copies of disk '${name}' are complete.` });
  context.touched.add(group);
  touchWaitingGroups(context);
  const gained = now.ledger.complete.filter((copy) => !before.ledger.complete.includes(copy));
  if (gained.length === 0) return;
  retryDrains(context, context.entry);
  for (const node of state.nodeIds()) {
    if (copyOn(gained, context.nodeName(node)) === undefined) continue;
    retryWhenReady(context, now.resource, node);
    nodeAvailable(context, node);
  }
}

/**
 * To be called when a command has changed resources: checks their copies, however they were set, and strikes those
 * from the ledger that are gone.
 *
 * @throws MusterError MUSTER_INVALID_ARGUMENT
 */
export function followCopies(state: ClusterState): void {
  const { resources } = state.tables;
  for (const [key, before] of resources.former) {
    const resource = resources.get(key);
    const disk = resource === undefined ? null : diskOf(resource);
    const [old, formerId] = before === undefined ? [[], undefined] : [copiesOf(before), diskOf(before)?.id];
    // A consent must not outlast the resource: its devices may be put to another use.
    if (old.length > 0 && disk?.id !== formerId) {
      putCopies(state, formerId!, { ...UNKNOWN_COPIES, resting: [], records: {} });
      putOutside(state, formerId!, []);
    }
    if (disk === null || (!isReplicated(disk) && copiesOf(resource!).length === 0)) continue;
    checkCopies(state, resource!, old);
    const { copies, ledger, outside } = replicatedDisk(state, resource)!;
    if (outside?.isLeaving === true && before?.group !== resource!.group)
      throw notNow(`Disk '${resource!.name}' is being detached.`, muster`disk detach ${resource!.name}`);
    if (disk.id === formerId && String(old) === String(copies)) continue;
    if (old.length > 0 && outside?.copies.length === 2)
      throw invalid("DiskCopies", `the copies of '${resource!.name}' belong to a plain DRBD resource now`);
    const complete = ledger.complete.filter((copy) => copies.includes(copy));
    if (complete.length === 0 && ledger.complete.length > 0)
      throw invalid("DiskCopies", `the copy ${ledger.complete[0]} is complete, and no complete copy would be left`);
    const chosen = copies.find((copy) => copy === ledger.chosen) ?? null;
    const fresh = ledger.fresh.filter(({ copy }) => copies.includes(copy));
    const records = Object.fromEntries(copies.map((copy) => [copy, recordOfCopy(ledger, copy)]));
    putCopies(state, disk.id, { complete, chosen, fresh, records });
    if (outside === undefined) continue;
    const stillOutside = outside.copies.filter(({ copy }) => copies.includes(copy));
    putOutside(state, disk.id, stillOutside);
  }
}

function checkCopies(state: ClusterState, resource: ResourceRecord, old: readonly string[]): void {
  const { disk, copies } = replicatedDisk(state, resource) ?? { disk: diskOf(resource)!, copies: [] };
  if (!isReplicated(disk)) throw invalid("DiskCopies", "only a disk with the driver drbd has copies");
  if (copies.length !== 2 || nodeOfCopy(copies[0]!) === nodeOfCopy(copies[1]!))
    throw invalid("DiskCopies", "two copies on two nodes are required. See: muster disk create --help");
  const isKnown = (copy: string): boolean => old.includes(copy) || isOutside(ledgerOf(state, disk.id), copy);
  const odd = copies.find((copy) => !isKnown(copy) && checkCopy(state, copy, "DiskCopies") !== copy);
  if (odd !== undefined) throw invalid("DiskCopies", `write it as ${checkCopy(state, odd, "DiskCopies")}`);
  if (!DRBD_ID.test(disk.id)) throw invalid("DiskId", "the id of a replicated disk is drbd: and 8 hexadecimal digits");
  const port = Number(disk.settings["port"]);
  if (!Number.isInteger(port) || port < DRBD_PORTS.first || port > DRBD_PORTS.last)
    throw invalid("DiskSettings", `port=${DRBD_PORTS.first} to ${DRBD_PORTS.last} is required`);
  for (const other of replicatedDisks(state).filter((one) => one.resource.id !== resource.id)) {
    const shared = copies.find((copy) => other.copies.includes(copy));
    if (shared !== undefined) throw invalid("DiskCopies", `${shared} holds a copy of '${other.resource.name}'`);
    if (Number(other.disk.settings["port"]) === port)
      throw invalid("DiskSettings", `'${other.resource.name}' has the port ${port}`);
  }
}
