import { createHash } from "node:crypto";
import type { FSWatcher } from "node:fs";
import type { ClusterNode } from "../../consensus/node/node.ts";
import {
  incarnationOf,
  memberOfCopy,
  ledgerOf,
  levelOf,
  pooledDisk,
  poolOfDisk,
  replicatedDisks,
  replicationAddresses,
} from "../../core/index.ts";
import type { ClusterState, ReplicatedDisk } from "../../core/index.ts";
import { endpointOf, ownResources, takeDown } from "../../drivers/storage/disks/drbd/device.ts";
import { watchRequests } from "../../drivers/storage/disks/drbd/handler.ts";
import { hasAbandonedRequests, namesOf, statusOf } from "../../drivers/storage/disks/drbd/status.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding } from "../../model/findings.ts";
import { deviceOfCopy, isOutside } from "../../model/storage/disk-ledger.ts";
import type { CopyChange, CopyReport } from "../../model/storage/disk-ledger.ts";
import { copyOn, nodeOfCopy } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import { monotonicMs } from "../../platform/clock.ts";
import type { Secrets } from "../../platform/security/secrets.ts";
import type { Pools } from "../pools/controllers.ts";
import { CopyKeeper } from "./copy-keeper.ts";
import type { CopyPlan } from "./copy-keeper.ts";
import { CopyReporter } from "./copy-reporter.ts";
import { commitToLedger } from "./ledger.ts";
import { LeftoverDevices } from "./leftover-devices.ts";

export interface DiskCopiesOptions {
  readonly nodeName: string;
  readonly node: ClusterNode;
  readonly secrets: Secrets;
  readonly pools: Pick<Pools, "isPrepared">;
  /** Filters the ports, and throws if that fails. */
  readonly protect: () => void;
  readonly log: (line: string) => void;
}

interface OwnCopy {
  readonly keeper: CopyKeeper;
  readonly reporter: CopyReporter;
  readonly disk: ReplicatedDisk;
}

/** A check reads one directory and one file. A question of DRBD, for which a failover waits, causes one at once. */
const POLL_MS = 100;
/** Without replicated disks, the resources are searched for one this often. */
const IDLE_MS = 1_000;
/** DRBD takes 63 characters. */
const SECRET_LENGTH = 48;

/** The copies of replicated disks on this node. They stay attached and connected when only the service stops. */
export class DiskCopies {
  readonly #options: DiskCopiesOptions;
  readonly #keepers = new Map<string, OwnCopy>();
  readonly #leftovers = new LeftoverDevices({ list: ownResources, takeDown });
  #checkAtMs = 0;
  #requests: FSWatcher | null = null;
  #isClosed = false;

  constructor(options: DiskCopiesOptions) {
    this.#options = options;
  }

  tick(nowMs: number): void {
    const { node, nodeName } = this.#options;
    // Outside a view the state may be out of date, and nothing can be committed.
    if (nowMs < this.#checkAtMs || node.replica.status.phase !== "active") return;
    const { state } = node.stateMachine;
    const here = replicatedDisks(state).filter(({ copies }) => copyOn(copies, nodeName) !== undefined);
    const own = here.filter((disk) => !isOutside(disk, copyOn(disk.copies, nodeName)!));
    this.#checkAtMs = nowMs + (here.length === 0 ? IDLE_MS : POLL_MS);
    if (own.length > 0 && !this.#isClosed) this.#requests ??= watchRequests(() => this.#checkNow());
    for (const [key, { keeper, disk }] of this.#keepers)
      if (!own.some((one) => keyOf(one) === key) && this.#keepers.delete(key))
        this.#leftovers.add(namesOf(disk.disk), keeper.settled());
    this.#leftovers.tick(
      own.map(({ disk }) => namesOf(disk)),
      nowMs,
    );
    for (const disk of own.filter((one) => !this.#leftovers.blocks(namesOf(one.disk)))) {
      const known = this.#keepers.get(keyOf(disk)) ?? this.#open(disk);
      this.#keepers.set(keyOf(disk), { ...known, disk });
      const plan = this.#planOf(state, disk);
      known.keeper.tick(plan, nowMs);
      known.reporter.tick(plan.ledger, plan.own, nowMs);
    }
  }

  findings(): NodeFinding[] {
    return [...this.#rebootFindings(), ...this.#copyFindings()];
  }

  close(): void {
    this.#isClosed = true;
    this.#requests?.close();
  }

  #checkNow(): void {
    this.#checkAtMs = 0;
    this.tick(monotonicMs());
  }

  #rebootFindings(): NodeFinding[] {
    const { nodeName } = this.#options;
    const hung = [...this.#keepers.values()].find(({ disk }) => hasAbandonedRequests(statusOf(namesOf(disk.disk))));
    if (hung === undefined) return [];
    const text =
      `${nodeName} needs a reboot: its device of disk '${hung.disk.resource.name}' hangs, and DRBD has given it up. ` +
      "The kernel can panic if the device answers again. Reboot the node when its roles have left.";
    return [{ code: "reboot", text, command: muster`why ${nodeName}` }];
  }

  #copyFindings(): NodeFinding[] {
    const { node, nodeName } = this.#options;
    for (const { keeper, disk } of this.#keepers.values()) {
      if (keeper.problem === null) continue;
      const { name } = disk.resource;
      const own = copyOn(disk.copies, nodeName)!;
      const device = deviceOfCopy(own);
      const pool = poolOfDisk(node.stateMachine.state, disk.disk);
      // The pool reports the cause, and what helps.
      if (pool !== undefined && memberOfCopy(pool, own)?.report?.fault !== null) continue;
      const isNeeded = String(disk.ledger.complete) === own;
      const copy = pool === undefined ? `${nodeName}:${device}` : nodeName;
      const command =
        keeper.problem.needsReplacing && !isNeeded
          ? muster`disk replace ${name} --copy ${copy} --dry-run`
          : muster`disk show ${name}`;
      const text = `The copy of disk '${name}' on ${nodeName} does not work: ${keeper.problem.text}.`;
      return [{ code: "diskCopies", text, command }];
    }
    const { problem } = this.#leftovers;
    const text = problem && `${nodeName} cannot remove the DRBD device of a former copy: ${problem}.`;
    return finding("diskCopies", text, muster`why ${nodeName}`);
  }

  #open(replicated: ReplicatedDisk): OwnCopy {
    const { disk, resource } = replicated;
    const { node, nodeName, protect, log } = this.#options;
    const commit = async (change: CopyChange): Promise<boolean> =>
      (await commitToLedger(node, disk.id, change)).refusal === null;
    const keeper = new CopyKeeper({
      names: namesOf(disk),
      commit,
      protect,
      log: (line) => log(`disk ${resource.name}: ${line}`),
    });
    const report = (): CopyReport => keeper.report(incarnationOf(node.stateMachine.state, nodeName));
    return { keeper, reporter: new CopyReporter(report, commit), disk: replicated };
  }

  #planOf(state: ClusterState, replicated: ReplicatedDisk): CopyPlan {
    const { disk, copies, ledger } = replicated;
    const { node, nodeName, secrets, pools } = this.#options;
    const own = copyOn(copies, nodeName)!;
    const peer = copies.find((copy) => copy !== own)!;
    const { local, remote } = replicationAddresses(state, replicated, nodeName);
    const { minor: port } = namesOf(disk);
    const endpoints =
      local === undefined || remote === undefined
        ? `${nodeOfCopy(local === undefined ? own : peer)} has no address in the network of the replication`
        : { local: endpointOf(local, port), remote: endpointOf(remote, port) };
    const secret = createHash("sha256").update(secrets.seal(disk.id)).digest("hex").slice(0, SECRET_LENGTH);
    const pooled = pooledDisk(state, replicated);
    const pool = pooled && {
      pool: { isPrepared: pools.isPrepared(pooled), rebuildRate: pooled.pool.settings.rebuildRate },
    };
    const { lineage } = node.replica;
    const owner = ledgerOf(state, disk.id).node;
    const arePromotionsLogged = levelOf(state) >= 8;
    return {
      ledger,
      lineage,
      own,
      peer,
      isPeerOutside: isOutside(replicated, peer),
      owner,
      arePromotionsLogged,
      mark: disk.id.slice(-8),
      endpoints,
      secret,
      ...pool,
    };
  }
}

function keyOf({ disk }: ReplicatedDisk): string {
  const { resource, minor } = namesOf(disk);
  return `${resource} ${minor}`;
}
