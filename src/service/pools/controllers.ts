import {
  allPools,
  contentsOf,
  currentReport,
  memberOfCopy,
  planOfMember,
  poolDuties,
  userOfDisk,
  volumeOfCopy,
} from "../../core/index.ts";
import type { ClusterState, PooledDisk } from "../../core/index.ts";
import { growFileSystem } from "../../drivers/storage/grow.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { MemberActivity } from "../../model/pools/orders.ts";
import type { PoolMember, PoolRecord } from "../../model/pools/records.ts";
import type { MemberSurvey } from "../../model/pools/survey.ts";
import { propertyOf } from "../../model/properties.ts";
import { physicalDiskProperties } from "../../model/storage/disk-properties.ts";
import type { FileSystem } from "../../model/storage/disks.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { copyOn } from "../../model/storage/ledger.ts";
import { muster } from "../../model/text/quote.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import { PoolKeeper } from "./keeper.ts";
import { LVM_TOOLS } from "./lvm-tools.ts";

/** The functions of this host that pools need. */
export const POOL_TOOLS = { ...LVM_TOOLS, growFileSystem };

export interface PoolsOptions {
  readonly nodeName: string;
  readonly incarnation: number;
  readonly tools: typeof POOL_TOOLS;
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly log: (line: string) => void;
}

const GROW_AGAIN_MS = 5_000;
/** A move that fails stops the role for nothing, so it is not repeated soon. */
const MOVE_AGAIN_MS = 600_000;
const REFUSED_AGAIN_MS = 30_000;

/** Sends what pools do by themselves, such as rebuilds. @param runsSinceWallMs the start of this incarnation */
export function poolRepairs(runsSinceWallMs: number): Controller {
  return {
    name: "repair of pools",
    runsOn: "orderer",
    everyMs: 1_000,
    reconcile({ state, wallMs, send }) {
      for (const duty of poolDuties(state, wallMs, runsSinceWallMs))
        void send(
          duty,
          duty.verb === "group.move" ? { onceInMs: MOVE_AGAIN_MS } : { afterRefusalMs: REFUSED_AGAIN_MS },
        );
    },
  };
}

/** This node's part of all pools. */
export class Pools implements Controller {
  readonly name = "members of pools";
  readonly runsOn = "member";
  readonly everyMs = 200;
  readonly #options: PoolsOptions;
  readonly #keepers = new Map<string, PoolKeeper>();
  /** By the id of the disk. */
  readonly #failedGrowths = new Map<string, { readonly finding: NodeFinding; readonly retryAtMs: number }>();
  /** How many file systems are growing. */
  #growths = 0;

  constructor(options: PoolsOptions) {
    this.#options = options;
  }

  reconcile(pass: Pass): PassResult {
    const { nodeName } = this.#options;
    const { state, nowMs } = pass;
    const own = allPools(state).flatMap((pool) =>
      pool.members.filter((one) => one.node === nodeName).map((member) => ({ pool, member })),
    );
    for (const id of this.#keepers.keys()) if (!own.some(({ member }) => member.id === id)) this.#keepers.delete(id);
    const growing = own.flatMap(({ pool, member }) => {
      const contents = contentsOf(state, pool);
      this.#keeperOf(pass, pool, member).follow(planOfMember(contents, member), currentReport(state, member), nowMs);
      return contents.disks.filter((disk) => isReadyToGrow(state, disk, nodeName));
    });
    const failed = this.#failedGrowths;
    for (const id of failed.keys()) if (!growing.some(({ disk }) => disk.id === id)) failed.delete(id);
    for (const one of growing.filter(({ disk }) => nowMs >= (failed.get(disk.id)?.retryAtMs ?? nowMs)))
      pass.start(`grow ${one.disk.id}`, () => this.#grow(pass, one));
    return { findings: [...failed.values()].slice(0, 1).map(({ finding }) => finding) };
  }

  /** Whether DRBD may be attached to this node's copy of the disk. */
  isPrepared({ pool, copies, entry }: PooledDisk): boolean {
    const copy = copyOn(copies, this.#options.nodeName)!;
    const member = memberOfCopy(pool, copy);
    return (
      member === undefined || this.#keepers.get(member.id)?.isPrepared(volumeOfCopy(copy), entry.sizeBytes) === true
    );
  }

  /** The activity; null = this node does not keep that member. */
  activityOf(memberId: string): MemberActivity | null {
    const activity = this.#keepers.get(memberId)?.activity ?? null;
    return activity && { ...activity, isWorking: activity.isWorking || this.#growths > 0 };
  }

  /** Runs a change that is not a keeper's, and has the keeper report it. */
  async withSurvey(memberId: string, change: (survey: MemberSurvey | null) => Promise<void>): Promise<void> {
    const keeper = this.#keepers.get(memberId);
    await change(keeper?.survey ?? null).finally(() => keeper?.refresh());
  }

  #keeperOf({ send, start }: Pass, { name: pool }: PoolRecord, { id: member }: PoolMember): PoolKeeper {
    const known = this.#keepers.get(member);
    if (known !== undefined) return known;
    const { incarnation, tools, nowMs } = this.#options;
    const keeper = new PoolKeeper({
      poolName: pool,
      tools,
      nowMs,
      start,
      send: (seen, erased) =>
        send({ verb: "pool.report", pool, member, report: seen && { ...seen, incarnation }, erased }),
      log: (line) => this.#options.log(`pool ${pool}: ${line}`),
    });
    this.#keepers.set(member, keeper);
    return keeper;
  }

  async #grow({ send }: Pass, { resource, disk, entry: { sizeBytes } }: PooledDisk): Promise<void> {
    const { nodeName, tools, nowMs } = this.#options;
    const fileSystem = propertyOf(physicalDiskProperties, resource.privateProperties, "FileSystem") as FileSystem;
    this.#growths++;
    const { problem } = await tools
      .growFileSystem({ disk, fileSystem, mountPoint: mountPointOf(resource), zeroedUpToBytes: sizeBytes })
      .catch(({ message }: Error) => ({ problem: message }));
    this.#growths--;
    this.#failedGrowths.delete(disk.id);
    if (problem === null) return void (await send({ verb: "pool.note", disk: disk.id, grownBytes: sizeBytes }));
    const text = `Disk '${resource.name}' cannot grow on ${nodeName}: ${problem}.`;
    const finding = { code: "growth", text, command: muster`disk show ${resource.name}` } as const;
    this.#failedGrowths.set(disk.id, { finding, retryAtMs: nowMs() + GROW_AGAIN_MS });
  }
}

/** This node has mounted the disk, and both of its volumes have the new size. */
function isReadyToGrow(state: ClusterState, disk: PooledDisk, nodeName: string): boolean {
  const { resource, pool, copies, entry, ledger } = disk;
  if (entry.isGrowing !== true || userOfDisk(state, disk) !== nodeName || ledger.complete.length < 2) return false;
  const hasGrown = (copy: string): boolean =>
    memberOfCopy(pool, copy)?.report?.volumes.some(
      (one) => one.name === volumeOfCopy(copy) && one.sizeBytes >= entry.sizeBytes,
    ) === true;
  const isMounted = state.tables.resourceRuntime.get(resource.id)?.state === "Online" && mountPointOf(resource) !== "";
  return isMounted && copies.every(hasGrown);
}
