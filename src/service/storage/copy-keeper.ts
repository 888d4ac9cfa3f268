import { isStruck, nextCopyStep } from "../../core/index.ts";
import type { CopyStep } from "../../core/index.ts";
import { attributeOf, pathOfDevice, withPartitions } from "../../drivers/storage/devices.ts";
import { connect } from "../../drivers/storage/disks/drbd/connect.ts";
import { attach, configured, demote, disconnect, drbdsetup } from "../../drivers/storage/disks/drbd/device.ts";
import {
  failHeldWrites,
  findBacking,
  initialize,
  rateOptions,
  whyNoDrbd,
} from "../../drivers/storage/disks/drbd/device.ts";
import type { Endpoints } from "../../drivers/storage/disks/drbd/device.ts";
import { answer, clearSplitBrain, hasSplitBrain, installHandler } from "../../drivers/storage/disks/drbd/handler.ts";
import { isHandlerInstalled, requestPathsOf, startOf } from "../../drivers/storage/disks/drbd/handler.ts";
import { statusOf } from "../../drivers/storage/disks/drbd/status.ts";
import type { DeviceStatus, DrbdNames } from "../../drivers/storage/disks/drbd/status.ts";
import { deviceOfCopy } from "../../model/storage/disk-ledger.ts";
import type { CopiesLedger, CopyChange, CopyFault, CopyReport } from "../../model/storage/disk-ledger.ts";
import { awaitedBy, isAttached, isDisconnected, isInStep, isResyncing } from "../../model/storage/drbd.ts";

/** The desired state of this node's copy of a disk, according to the log. */
export interface CopyPlan {
  readonly ledger: CopiesLedger;
  readonly lineage: number;
  readonly own: string;
  readonly peer: string;
  readonly isPeerOutside?: boolean;
  /** The node that has the newest start of the disk; null = there was none. */
  readonly owner: string | null;
  readonly arePromotionsLogged: boolean;
  /** The digits of the disk's id. */
  readonly mark: string;
  /** A string explains why they are not known. */
  readonly endpoints: Endpoints | string;
  /** Both sides prove with it that they belong to the cluster. */
  readonly secret: string;
  /** Absent = the copy is not in a pool. */
  readonly pool?: {
    /** false = its volumes are still being created, extended or activated. */
    readonly isPrepared: boolean;
    /** In MiB/s. */
    readonly rebuildRate: number;
  };
}

export interface CopyKeeperOptions {
  readonly names: DrbdNames;
  /** Resolves when the request is committed, however long that takes. @returns whether it was accepted */
  readonly commit: (change: CopyChange) => Promise<boolean>;
  /** Filters the port. It comes before each connection, and throws if it fails. */
  readonly protect: () => void;
  readonly log: (line: string) => void;
}

/** Why the copy does not work. */
export interface CopyProblem {
  readonly text: string;
  /** `muster disk replace` would help. */
  readonly needsReplacing: boolean;
}

type Action = CopyStep["kind"] | "compare" | "demote" | "handler";

/** A step that has failed, or a device that has, is tried again after this long. */
const RETRY_MS = 10_000;
/** A node that takes the disk disconnects its copy first, and needs a moment to promote it. */
const RECONNECT_MS = 1_000;
/** DRBD calls no handler for unrelated data. It drops the connection, as Muster itself does now and then. */
const REFUSED_AFTER_DROPS = 3;

/** Keeps one copy of a replicated disk attached and connected, and the log informed (core/storage/copy-steps.ts). */
export class CopyKeeper {
  readonly #options: CopyKeeperOptions;
  /** A verdict cannot wait for another step: that may need the lock which a promotion holds until it has one. */
  readonly #work = new Map<"verdict" | "other", Promise<void>>();
  #failure: CopyProblem | null = null;
  #own = "";
  #hasFailed = false;
  #holdsCopy = false;
  #wasDisconnected = false;
  /** How often DRBD has stopped waiting for its peer since the last connection. */
  #drops = 0;
  /** The copy is about to be initialized, so it need not work yet. */
  #awaitsConfirmation = false;
  #last: DeviceStatus | null = null;
  /** The plan that the kernel's configuration was last compared with. */
  #comparedWith = "";
  #connectedWith = "";
  /** When the device was last seen Secondary, or with a start that has it. */
  #startSeenAtMs = 0;
  /** When a start last had the disk. */
  #ownedAtMs = Number.NEGATIVE_INFINITY;
  readonly #notBeforeMs = new Map<Action, number>();

  constructor(options: CopyKeeperOptions) {
    this.#options = options;
  }

  /** Begins the next step, unless one is under way. @param plan must have been read just now */
  tick(plan: CopyPlan, nowMs: number): void {
    const { names } = this.#options;
    const [request] = requestPathsOf(names);
    if (this.#work.has("verdict") || (this.#work.size > 0 && request === undefined)) return;
    // The faults of a device that was replaced are not those of the new one.
    if (plan.own !== this.#own) {
      this.#own = plan.own;
      this.#hasFailed = false;
      this.#failure = null;
    }
    const status = statusOf(names);
    this.#follow(status, nowMs);
    this.#awaitsConfirmation = plan.ledger.fresh.some(({ copy, isUnconfirmed }) => copy === plan.own && isUnconfirmed);
    const wanted = JSON.stringify([
      plan.own,
      plan.peer,
      plan.endpoints,
      attributeOf(`drbd${names.minor}`, "size"),
      plan.pool?.rebuildRate,
    ]);
    this.#wasDisconnected ||= isDisconnected(status);
    const known = { hasFailed: this.#hasFailed, holdsCopy: this.#holdsCopy, wasDisconnected: this.#wasDisconnected };
    const step = nextCopyStep({ ...plan, ...known, status, isAsked: request !== undefined });
    const awaitsVolume = plan.pool?.isPrepared === false && (step?.kind === "attach" || step?.kind === "initialize");
    if (step?.kind === "answer") this.#begin(step.kind, nowMs, () => this.#answer(request!, step.change));
    else if (wanted !== this.#comparedWith) this.#begin("compare", nowMs, () => this.#compare(plan, wanted));
    else if (nowMs > this.#startSeenAtMs + RETRY_MS) this.#begin("demote", nowMs, () => this.#demote());
    else if (awaitsVolume) return;
    else if (step !== null) this.#begin(step.kind, nowMs, () => this.#carryOut(step, plan));
    // The keys were rotated, or this copy was struck, while it waited for its peer.
    else if (status?.connection === "WFConnection" && this.#connectedWith !== connectionOf(plan))
      this.#begin("connect", nowMs, () => this.#disconnect());
    else if (status !== null && !isHandlerInstalled()) this.#begin("handler", nowMs, async () => installHandler(names));
  }

  /** Resolves when no step is under way. */
  async settled(): Promise<void> {
    await Promise.all(this.#work.values());
  }

  get problem(): CopyProblem | null {
    const status = this.#last;
    if (this.#awaitsConfirmation) return null;
    if (this.#failure !== null) return this.#failure;
    if (this.#hasFailed) return { text: "its device has failed. See: dmesg", needsReplacing: true };
    // Which of the copies has the data that matter is for an administrator to decide.
    if (hasSplitBrain(this.#options.names))
      return { text: "both copies have changed, and DRBD does not connect them", needsReplacing: false };
    if (this.#drops >= REFUSED_AFTER_DROPS)
      return { text: "DRBD refuses to connect the copies. See: dmesg", needsReplacing: false };
    return status?.connection === "Connected" && status.disk === status.peerDisk && status.outOfSyncKib > 0
      ? { text: `it differs from the other copy in ${status.outOfSyncKib} KiB`, needsReplacing: true }
      : null;
  }

  /**
   * The copy as DRBD shows it now. The ledger that the report refers to must be read first.
   *
   * @param incarnation of this node; null = the report is to have no `start`
   */
  report(incarnation: number | null = null): CopyReport {
    const status = statusOf(this.#options.names);
    const isPartial = status?.disk === "Inconsistent";
    return {
      content: status === null || !isAttached(status.disk) ? null : isPartial ? "partial" : "whole",
      percent: isPartial && status.fraction !== null ? Math.floor(100 * status.fraction) : null,
      fault: this.#faultOf(status),
      ...(incarnation !== null && { start: { incarnation, awaits: awaitedBy(status) } }),
    };
  }

  #faultOf(status: DeviceStatus | null): CopyFault | null {
    if (this.#hasFailed || this.#failure?.needsReplacing === true) return "failed";
    if (status !== null && (isInStep(status) || isResyncing(status))) return null;
    if (hasSplitBrain(this.#options.names)) return "splitBrain";
    return this.#drops >= REFUSED_AFTER_DROPS ? "refused" : "disconnected";
  }

  /** Notes what has happened to the device since the last look. */
  #follow(status: DeviceStatus | null, nowMs: number): void {
    const last = this.#last;
    const { names } = this.#options;
    this.#last = status;
    const hasStart = startOf(names) !== null;
    if (hasStart) this.#ownedAtMs = nowMs;
    if (last === null || status?.role !== "Primary" || hasStart) this.#startSeenAtMs = nowMs;
    if (status === null || last === null) return;
    if (status.disk === "Diskless" && last.disk !== "Diskless") {
      this.#hasFailed = true;
      this.#notBeforeMs.set("attach", nowMs + RETRY_MS);
    }
    if (status.connection === "StandAlone" && last.connection !== "StandAlone") {
      this.#notBeforeMs.set("connect", nowMs + (hasSplitBrain(names) ? RETRY_MS : RECONNECT_MS));
      // A start that releases the disk closes the listener itself.
      if (hasStart || nowMs > this.#ownedAtMs + RETRY_MS) this.#drops++;
    }
    if (isInStep(status) || isResyncing(status)) this.#drops = 0;
    if ((isInStep(status) || isResyncing(status)) && status.connection !== last.connection) clearSplitBrain(names);
  }

  #begin(kind: Action, nowMs: number, action: () => Promise<void>): void {
    if (nowMs < (this.#notBeforeMs.get(kind) ?? 0)) return;
    const onFailure = ({ message }: Error): void => {
      if (this.#failure?.text !== message) this.#options.log(message);
      this.#failure = { text: message, needsReplacing: kind === "attach" || kind === "initialize" };
      if (kind === "attach") this.#hasFailed = true;
      if (kind !== "answer") this.#notBeforeMs.set(kind, nowMs + RETRY_MS);
    };
    const lane = kind === "answer" ? "verdict" : "other";
    const onSuccess = (): void => void (kind === "record" || kind === "answer" || (this.#failure = null));
    const work = action().then(onSuccess, onFailure);
    this.#work.set(
      lane,
      work.finally(() => this.#work.delete(lane)),
    );
  }

  async #answer(request: string, change: CopyChange | null): Promise<void> {
    const { names, commit, log } = this.#options;
    const isGranted = change !== null && (await commit(change));
    const isProven = change?.kind === "alone" && change.isResting === true;
    answer(request, !isGranted ? "refused" : isProven ? "proven" : "granted");
    log(isGranted ? "it continues without the other copy" : "it may not continue without the other copy");
    const status = statusOf(names);
    if (!isGranted && status?.role === "Primary" && status.isSuspended) await failHeldWrites(names);
  }

  /** This is not a refusal by DRBD. */
  #disconnect(): Promise<void> {
    this.#drops = 0;
    return disconnect(this.#options.names);
  }

  /** The device was promoted by hand, or a process had it open when its role stopped. */
  async #demote(): Promise<void> {
    const { names } = this.#options;
    if (statusOf(names)?.isSuspended === true) await failHeldWrites(names);
    await demote(names);
  }

  /** An observation counts only if its devices and nodes match the log. */
  async #compare(plan: CopyPlan, wanted: string): Promise<void> {
    const { own, pool } = plan;
    const { names } = this.#options;
    const problem = await whyNoDrbd();
    if (problem !== null) throw new Error(problem);
    const now = await configured(names);
    if (now === null && statusOf(names) !== null) throw new Error(`${names.device} belongs to another DRBD resource`);
    const isRight = now?.backing === pathOfDevice(deviceOfCopy(own), withPartitions());
    // check-resize notes where the metadata are, so that they are found after the device has grown.
    const update =
      pool === undefined
        ? ["check-resize", names.minor]
        : ["disk-options", names.minor, ...rateOptions(pool.rebuildRate)];
    if (now?.backing != null) await drbdsetup(...(isRight ? update : ["detach", names.minor]));
    if (now?.endpoints != null && mayHaveFormerPeer(plan, now.endpoints)) await this.#disconnect();
    this.#comparedWith = wanted;
    if (!isRight) {
      this.#last = null;
      this.#holdsCopy = false;
    }
  }

  async #carryOut(step: Exclude<CopyStep, { kind: "answer" }>, plan: CopyPlan): Promise<void> {
    const { names, commit } = this.#options;
    const backing = () => findBacking(names, deviceOfCopy(plan.own), plan.mark, step.kind === "initialize");
    switch (step.kind) {
      case "record":
        return void (await commit(step.change));
      case "initialize":
        this.#holdsCopy = !(await initialize(names, await backing(), plan.mark, step));
        if (this.#holdsCopy) return;
        await commit({ kind: "initialized", version: step.fresh.version });
        clearSplitBrain(names);
        this.#last = null;
        this.#drops = 0;
        return this.#notBeforeMs.clear();
      case "attach":
        await attach(names, await backing(), plan.mark, plan.pool?.rebuildRate ?? null);
        this.#hasFailed = false;
        return;
      case "disconnect":
        return this.#disconnect();
      case "connect":
        if (typeof plan.endpoints === "string") throw new Error(plan.endpoints);
        this.#options.protect();
        await connect(names, plan.endpoints, plan.secret, step.discards, plan.pool !== undefined);
        this.#connectedWith = connectionOf(plan);
        // If the peer refuses it at once, the next look finds it StandAlone again.
        this.#last = this.#last && { ...this.#last, connection: "WFConnection" };
    }
  }
}

/**
 * Whether a connection must be closed, because the state of a former peer would count for its replacement. If an
 * address is not known, the connection stays only while the peer is not being replaced.
 */
export function mayHaveFormerPeer({ endpoints, peer, ledger }: CopyPlan, present: object): boolean {
  if (typeof endpoints === "string") return ledger.fresh.some(({ copy }) => copy === peer);
  return JSON.stringify(present) !== JSON.stringify(endpoints);
}

function connectionOf({ secret, ledger, own }: CopyPlan): string {
  return `${secret} ${isStruck(ledger, own)}`;
}
