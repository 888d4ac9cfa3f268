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
import type { FileSystem } from "../../model/disks.ts";
import { mountPointOf } from "../../model/disks.ts";
import type { NodeFinding } from "../../model/findings.ts";
import type { Command } from "../../model/inputs.ts";
import { copyOn } from "../../model/ledger.ts";
import type { MemberActivity } from "../../model/pool-orders.ts";
import type { MemberSurvey } from "../../model/pool-survey.ts";
import type { PoolMember, PoolRecord } from "../../model/pools.ts";
import { propertyOf } from "../../model/properties.ts";
import { physicalDiskProperties } from "../../model/properties/physical-disk.ts";
import { quoteWord } from "../../model/quote.ts";
import type { ClusterNode } from "../../node/node.ts";
import { growFileSystem } from "../../storage/grow.ts";
import { Lane } from "./lane.ts";
import { PoolKeeper } from "./pool-keeper.ts";

export interface PoolsOptions {
  readonly nodeName: string;
  readonly incarnation: number;
  readonly node: ClusterNode;
  readonly log: (line: string) => void;
}

const POLL_MS = 200;
const DUTIES_MS = 1_000;
/** A move that fails stops the role for nothing, so it is not repeated soon. */
const MOVE_AGAIN_MS = 600_000;
const REFUSED_AGAIN_MS = 30_000;

/** This node's part of all pools. The orderer also sends what the pools do by themselves. */
export class Pools {
  readonly #options: PoolsOptions;
  readonly #keepers = new Map<string, PoolKeeper>();
  /** By the id of the disk. */
  readonly #growths = new Map<string, { readonly name: string; readonly lane: Lane }>();
  /** Duties that wait for their answer, or are not to be repeated yet. */
  readonly #notBeforeMs = new Map<string, number>();
  readonly #runsSinceWallMs = Date.now();
  #checkAtMs = 0;
  #dutiesAtMs = 0;

  constructor(options: PoolsOptions) {
    this.#options = options;
  }

  tick(nowMs: number): void {
    const { node, nodeName } = this.#options;
    // Outside a view the state may be out of date, and nothing can be committed.
    if (nowMs < this.#checkAtMs || node.replica.status.phase !== "active") return;
    this.#checkAtMs = nowMs + POLL_MS;
    const { state } = node.stateMachine;
    const own = allPools(state).flatMap((pool) =>
      pool.members.filter((one) => one.node === nodeName).map((member) => ({ pool, member })),
    );
    for (const id of this.#keepers.keys()) if (!own.some(({ member }) => member.id === id)) this.#keepers.delete(id);
    const growing = own.flatMap(({ pool, member }) => {
      const contents = contentsOf(state, pool);
      this.#keeperOf(pool, member).tick(planOfMember(contents, member), currentReport(state, member), nowMs);
      return contents.disks.filter((disk) => isReadyToGrow(state, disk, nodeName));
    });
    for (const id of this.#growths.keys()) if (!growing.some(({ disk }) => disk.id === id)) this.#growths.delete(id);
    for (const disk of growing) this.#grow(disk, nowMs);
    if (node.replica.isOrderer && nowMs >= this.#dutiesAtMs) this.#sendDuties(state, nowMs);
  }

  /** Whether DRBD may be attached to this node's copy of the disk. */
  isPrepared({ pool, copies, entry }: PooledDisk): boolean {
    const copy = copyOn(copies, this.#options.nodeName)!;
    const member = memberOfCopy(pool, copy);
    return (
      member === undefined || this.#keepers.get(member.id)?.isPrepared(volumeOfCopy(copy), entry.sizeBytes) === true
    );
  }

  /** null = this node does not keep that member. */
  activityOf(memberId: string): MemberActivity | null {
    return this.#keepers.get(memberId)?.activity ?? null;
  }

  /** Runs a change that is not a keeper's, and has the keeper report it. */
  async withSurvey(memberId: string, change: (survey: MemberSurvey | null) => Promise<void>): Promise<void> {
    const keeper = this.#keepers.get(memberId);
    await change(keeper?.survey ?? null).finally(() => keeper?.refresh());
  }

  findings(): NodeFinding[] {
    const failed = [...this.#growths.values()].find(({ lane }) => lane.problem !== null);
    if (failed === undefined) return [];
    const text = `Disk '${failed.name}' cannot grow on ${this.#options.nodeName}: ${failed.lane.problem}.`;
    return [{ code: "growth", text, command: `muster disk show ${quoteWord(failed.name)}` }];
  }

  #keeperOf({ name: pool }: PoolRecord, { id: member }: PoolMember): PoolKeeper {
    const known = this.#keepers.get(member);
    if (known !== undefined) return known;
    const { incarnation } = this.#options;
    const keeper = new PoolKeeper({
      poolName: pool,
      send: (seen, erased) =>
        this.#send({ verb: "pool.report", pool, member, report: seen && { ...seen, incarnation }, erased }),
      log: (line) => this.#options.log(`pool ${pool}: ${line}`),
    });
    this.#keepers.set(member, keeper);
    return keeper;
  }

  #grow({ resource, disk, entry: { sizeBytes } }: PooledDisk, nowMs: number): void {
    const { name } = resource;
    const lane =
      this.#growths.get(disk.id)?.lane ??
      new Lane(
        (line) => this.#options.log(`disk ${name}: ${line}`),
        () => undefined,
      );
    this.#growths.set(disk.id, { name, lane });
    lane.run(nowMs, async () => {
      const fileSystem = propertyOf(physicalDiskProperties, resource.privateProperties, "FileSystem") as FileSystem;
      const { problem } = await growFileSystem({
        disk,
        fileSystem,
        mountPoint: mountPointOf(resource),
        zeroedUpToBytes: sizeBytes,
      });
      if (problem !== null) throw new Error(problem);
      await this.#send({ verb: "pool.note", disk: disk.id, grownBytes: sizeBytes });
    });
  }

  #sendDuties(state: ClusterState, nowMs: number): void {
    this.#dutiesAtMs = nowMs + DUTIES_MS;
    for (const [key, atMs] of this.#notBeforeMs) if (nowMs >= atMs) this.#notBeforeMs.delete(key);
    for (const duty of poolDuties(state, Date.now(), this.#runsSinceWallMs)) {
      const key = JSON.stringify(duty);
      if (this.#notBeforeMs.has(key)) continue;
      this.#notBeforeMs.set(key, nowMs + (duty.verb === "group.move" ? MOVE_AGAIN_MS : REFUSED_AGAIN_MS));
      void this.#send(duty).then((refusal) => {
        if (refusal !== null) this.#options.log(`pools: ${duty.verb} was refused: ${refusal}`);
        else if (duty.verb !== "group.move") this.#notBeforeMs.delete(key);
      });
    }
  }

  /** @returns why it was refused or not sent; null = it is committed */
  #send(command: Command): Promise<string | null> {
    return new Promise<string | null>((resolve) =>
      this.#options.node.command(command, ({ error }) => resolve(error?.message ?? null)),
    ).catch((error: Error) => error.message);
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
