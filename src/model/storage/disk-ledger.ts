import { kindOfInitiator } from "./initiators.ts";
import { copyOn, isTrusted, whyNotComplete, whyOutdated } from "./ledger.ts";
import type { CopyList, LedgerSender } from "./ledger.ts";

/**
 * What the replicated log keeps for the drivers of a disk, and how nodes change it (docs/proofs/disks.md).
 * The core and the drivers' tests both apply changes with {@link changeLedger}.
 */
export interface DiskLedger {
  /** The start generation of the newest start that has begun to take the disk. */
  readonly generation: number;
  /** The node of that start; null = there was none. */
  readonly node: string | null;
  /** The storage clients that may have written and are not known to be fenced. For Ceph: `IP:0/NONCE`. */
  readonly clients: readonly string[];
  /** By node: the iSCSI names, or NVMe host ids and NQNs, under which it has last taken the disk. */
  readonly initiators?: Readonly<Record<string, readonly string[]>>;
  /** Absent = the disk is not replicated. */
  readonly copies?: CopiesLedger;
  /** Absent = the cluster operates both copies. */
  readonly outside?: OutsideCopies;
}

/** The copies that belong to a plain DRBD resource, before `disk adopt` has reached them or after `disk detach`. */
export interface OutsideCopies {
  /** In the order in which they are adopted. A machine that is not a node yet has DRBD's names in its copy. */
  readonly copies: readonly OutsideCopy[];
  readonly isLeaving?: true;
}

export interface OutsideCopy {
  readonly copy: string;
  /** That of the plain resource. By it, a machine that joins under another name finds its copy. */
  readonly address: string;
}

/** Copies are named as in the property DiskCopies: `NODE:DEVICE-ID`. */
export interface CopiesLedger extends CopyList {
  /** Copies that an administrator has allowed to be initialized, and that are not initialized yet. */
  readonly fresh: readonly FreshCopy[];
  /** An administrator has declared this copy the valid one. No start has used it, and the list is unchanged. */
  readonly chosen: string | null;
  /** The chosen copy was taken for intact, so it must not be promoted if DRBD finds it partly copied. */
  readonly isChosenAsIntact?: boolean;
  /** The copy of the last start that was allowed to write. */
  readonly writer?: string;
  /** Copies that were up to date after the last write. While they are on the list, each can start without its peer. */
  readonly resting?: readonly string[];
  /** The struck copy may be a frozen former Primary. */
  readonly awaitsDemotion?: boolean;
  /** By copy. They explain the list, guard commands and delay starts. They never allow a start. */
  readonly records?: Readonly<Record<string, CopyRecord>>;
}

/** _device_: it is not attached. _peer_: DRBD does not use it until it has met the other copy. */
export const COPY_WAITS = ["device", "peer"] as const;
export type CopyWait = (typeof COPY_WAITS)[number];

/** Whether a disk could start on a copy. */
export interface CopyStart {
  /** Of its node. A report from before a reboot proves nothing. */
  readonly incarnation: number;
  /** The obstacle to its start; null = there is none. */
  readonly awaits: CopyWait | null;
}

/** _refused_: DRBD drops each connection for another reason than a split brain, such as unrelated data. */
export const COPY_FAULTS = ["failed", "splitBrain", "refused", "disconnected"] as const;
export type CopyFault = (typeof COPY_FAULTS)[number];

/** The recorded facts about a copy, besides whether it is complete. They survive the loss of the copy's node. */
export interface CopyRecord {
  /** The copy has never been complete since it was initialized. */
  readonly isNew?: true;
  /** When it was struck from the list. */
  readonly completeUntilWallMs?: number;
  /** How far its synchronization has come; absent = DRBD did not call it Inconsistent when it was last attached. */
  readonly percent?: number;
  readonly fault?: CopyFault;
  readonly start?: CopyStart;
}

/** A node's report about its own copy. */
export interface CopyReport {
  /** The content; null = it is not attached. */
  readonly content: "whole" | "partial" | null;
  /** A whole number; null = no synchronization is running. */
  readonly percent: number | null;
  readonly fault: CopyFault | null;
  readonly start?: CopyStart;
}

export interface FreshCopy {
  readonly copy: string;
  /** Also if its device is not empty. */
  readonly force: boolean;
  /** The version of the ledger when it was allowed. */
  readonly version: number;
  /** The other copy has yet to show that DRBD calls it up to date. Until then this one may hold the newest data. */
  readonly isUnconfirmed?: true;
  /** Both copies of the disk are new volumes that hold only zeros. They need no initial synchronization. */
  readonly isBlank?: true;
}

export const EMPTY_LEDGER: DiskLedger = { generation: 0, node: null, clients: [] };
export const UNKNOWN_COPIES: CopiesLedger = { version: 0, complete: [], lineage: null, fresh: [], chosen: null };
export const LEDGER_CLIENTS_MAX = 64;

/** A request of a driver. Each may be repeated. */
export type DriverChange =
  /**
   * A start begins. From now on, all requests of older starts are refused. A start that has promoted its copy repeats
   * it with `isPromoted` before it writes, which uses up the choice of a copy and the proof that the copies rest.
   */
  | { readonly kind: "take"; readonly generation: number; readonly isPromoted?: true }
  /** The node takes the disk under these iSCSI names. `replaces`: no other node has them any longer. */
  | { readonly kind: "initiators"; readonly names: readonly string[]; readonly replaces: boolean }
  /** For the newest start only: `client` may write from now on, and the clients in `fenced` never will again. */
  | {
      readonly kind: "client";
      readonly generation: number;
      readonly client: string | null;
      readonly fenced: readonly string[];
    };

/** A request of a node that keeps a copy of a replicated disk. */
export type CopyChange =
  /** The node has lost its peer and wants to write. `isResting`: only the log can prove that its copy is current. */
  | { readonly kind: "alone"; readonly isResting?: true }
  /** These copies were up to date, and no start could write, after the node read `version`. */
  | { readonly kind: "rested"; readonly version: number; readonly resting: readonly string[] }
  /** The node's struck copy was not Primary after the node read `version`. */
  | { readonly kind: "demoted"; readonly version: number }
  /** The state of both copies, observed after reading `version`. */
  | { readonly kind: "observed"; readonly version: number; readonly complete: readonly string[] }
  /** The node's own copy was up to date after the node read `version`, so the other copy may be initialized. */
  | { readonly kind: "confirm"; readonly version: number }
  /** The node has initialized its copy, as the {@link FreshCopy} with this version allowed. */
  | { readonly kind: "initialized"; readonly version: number }
  /** The node's observation after it read `version`. This changes only the record of its copy, not the version. */
  | ({ readonly kind: "report"; readonly version: number } & CopyReport)
  /** The node only reports its lineage. */
  | { readonly kind: "lineage" };

export type LedgerChange = DriverChange | CopyChange;

/** The outcome of a request, once it is committed. */
export interface LedgerAnswer {
  /** Why it was refused, as a clause; null = it was accepted. */
  readonly refusal: string | null;
  /** As it is after the request. */
  readonly ledger: DiskLedger;
}

/** The id of the device that holds the copy. */
export function deviceOfCopy(copy: string): string {
  return copy.slice(copy.indexOf(":") + 1);
}

export function isOutside({ outside }: Pick<DiskLedger, "outside">, copy: string): boolean {
  return outside?.copies.some((one) => one.copy === copy) === true;
}

/** Whether the log proves that the copy has every write, whatever DRBD knows. */
export function isResting({ complete, resting = [] }: CopiesLedger, copy: string): boolean {
  return complete.includes(copy) && resting.includes(copy);
}

/** Empty if nothing is recorded. */
export function recordOfCopy({ records }: CopiesLedger, copy: string): CopyRecord {
  return records?.[copy] ?? {};
}

/** The records of the ledger, with this one for the copy. */
export function withRecord({ records }: CopiesLedger, copy: string, record: CopyRecord): Record<string, CopyRecord> {
  return { ...records, [copy]: record };
}

/** The record of a copy after a report of its node. */
export function recordAfter(ledger: CopiesLedger, copy: string, report: CopyReport): CopyRecord {
  const { content, percent, fault, start } = report;
  const { isNew, completeUntilWallMs, percent: last } = recordOfCopy(ledger, copy);
  // Until a copy is initialized, DRBD may still have the device that it replaces.
  const seen = isNew === true && ledger.fresh.some((one) => one.copy === copy) ? null : content;
  const copied = seen === null ? last : seen === "partial" ? (percent ?? last ?? 0) : undefined;
  return {
    ...(isNew === true && seen !== "whole" && { isNew }),
    ...(completeUntilWallMs !== undefined && { completeUntilWallMs }),
    ...(copied !== undefined && { percent: copied }),
    ...(fault !== null && { fault }),
    ...(start && { start: { incarnation: start.incarnation, awaits: start.awaits } }),
  };
}

/** @param configured the copies that the disk has now; none unless it is replicated */
export function changeLedger(
  before: DiskLedger,
  from: LedgerSender,
  change: LedgerChange,
  configured: readonly string[] = [],
): LedgerAnswer {
  const ledger = before.copies === undefined ? before : { ...before, copies: trusted(before.copies, from.lineage) };
  const changed =
    change.kind === "take" || change.kind === "client" || change.kind === "initiators"
      ? changeOwner(ledger, from.node, change)
      : changeCopies(ledger, from.node, change, configured);
  return typeof changed === "string" ? { refusal: changed, ledger: before } : { refusal: null, ledger: changed };
}

function trusted(copies: CopiesLedger, lineage: number): CopiesLedger {
  if (isTrusted(copies, lineage)) return { ...copies, lineage };
  const { version, records } = copies;
  return { ...UNKNOWN_COPIES, version: version + 1, lineage, ...(records && { records }) };
}

function changeOwner(ledger: DiskLedger, node: string, change: DriverChange): DiskLedger | string {
  if (change.kind === "initiators") {
    const others = Object.entries(ledger.initiators ?? {}).filter(([name]) => name !== node);
    const twin = others.find(([, names]) => names.some((name) => change.names.includes(name)));
    if (twin !== undefined && !change.replaces)
      return `this node has the same ${kindOfInitiator(change.names[0]!)} as ${twin[0]}`;
    return {
      ...ledger,
      initiators: { ...Object.fromEntries(others.filter((one) => one !== twin)), [node]: change.names },
    };
  }
  if (change.generation < ledger.generation) return "a newer start has taken the disk";
  if (change.kind === "take") {
    if (ledger.outside?.isLeaving === true) return "it is being detached";
    if (ledger.copies !== undefined && copyOn(ledger.copies.complete, node) === undefined)
      return `${node} has no copy that is known to be complete`;
    const taken = { ...ledger, generation: change.generation, node };
    return change.isPromoted === true && taken.copies !== undefined
      ? { ...taken, copies: afterPromotion(taken.copies, copyOn(taken.copies.complete, node)!) }
      : taken;
  }
  if (change.generation !== ledger.generation) return "this start has not taken the disk";
  const kept = ledger.clients.filter((one) => one !== change.client && !change.fenced.includes(one));
  const clients = change.client === null ? kept : [...kept, change.client];
  return clients.length > LEDGER_CLIENTS_MAX ? "too many of its clients are not fenced" : { ...ledger, clients };
}

/** The version rises, so that no observation from before the promotion is accepted. */
function afterPromotion(copies: CopiesLedger, writer: string): CopiesLedger {
  const { start, ...record } = recordOfCopy(copies, writer);
  return {
    ...copies,
    version: copies.version + 1,
    chosen: null,
    writer,
    resting: [],
    ...(copies.chosen !== null && { awaitsDemotion: true }),
    ...(start && { records: withRecord(copies, writer, { ...record, start: { ...start, awaits: null } }) }),
  };
}

function changeCopies(
  ledger: DiskLedger,
  node: string,
  change: CopyChange,
  configured: readonly string[],
): DiskLedger | string {
  const { copies } = ledger;
  const own = copyOn(configured, node);
  if (copies === undefined || own === undefined) return `${node} has no copy of it`;
  const note = (changed: Partial<CopiesLedger>): DiskLedger => ({ ...ledger, copies: { ...copies, ...changed } });
  const next = (changed: Partial<CopiesLedger>): DiskLedger => note({ ...changed, version: copies.version + 1 });
  const isComplete = copies.complete.includes(own);
  switch (change.kind) {
    case "lineage":
      return ledger;
    case "report":
      return (
        whyOutdated(copies, change.version) ??
        note({ records: withRecord(copies, own, recordAfter(copies, own, change)) })
      );
    case "initialized": {
      const fresh = copies.fresh.filter(({ copy, version }) => copy !== own || version !== change.version);
      const isErased = fresh.length < copies.fresh.length && !isComplete;
      return next({ fresh, ...(isErased && { records: withRecord(copies, own, { isNew: true }) }) });
    }
    case "confirm":
      if (!isComplete || change.version !== copies.version) return "the list of complete copies has changed meanwhile";
      return next({ fresh: copies.fresh.map(({ isUnconfirmed: _unconfirmed, ...confirmed }) => confirmed) });
    case "alone":
      if (!isComplete) return whyNotComplete(copies, own)!;
      // The version rises even if the list stays: an observation from before the cut must not be accepted after it.
      if (change.isResting === true && !isResting(copies, own)) return "the disk may have been written meanwhile";
      return ledger.node === node
        ? next({ complete: [own], awaitsDemotion: true })
        : "a newer start has taken the disk";
    case "rested":
      return whyOutdated(copies, change.version) ?? whyNotComplete(copies, own) ?? note({ resting: change.resting });
    case "demoted":
      if (isComplete) return "its copy is not struck";
      return whyOutdated(copies, change.version) ?? note({ awaitsDemotion: false });
    case "observed": {
      // A node that was struck from the list may not have noticed the cut yet.
      const struck = copies.complete.length > 0 ? whyNotComplete(copies, own) : null;
      const refusal = whyOutdated(copies, change.version) ?? struck;
      if (refusal !== null) return refusal;
      const complete = configured.filter(
        (one) => change.complete.includes(one) && !copies.fresh.some(({ copy }) => copy === one),
      );
      if (complete.length === 0) return "no complete copy would be left";
      // DRBD has compared the copies, which it does not do with a stale Primary.
      return next({ complete, chosen: null, ...(complete.length === 2 && { awaitsDemotion: false }) });
    }
  }
}
