import { totalmem } from "node:os";
import { originalId } from "../../core/index.ts";
import type { ClusterState } from "../../core/index.ts";
import type { InventoryItem } from "../../model/inputs.ts";
import { mountPointOf } from "../../model/storage/disks.ts";
import { runInSlices } from "../../platform/slices.ts";
import { hostProcessors } from "../../platform/usage.ts";
import type { Controller, Pass, PassResult } from "../controllers/contract.ts";
import type { UsageRequest, UsageAnswer } from "../peers/payloads.ts";
import { Meter } from "./meter.ts";
import type { MeteredResource } from "./meter.ts";
import { Ring, Rings } from "./ring.ts";
import { Spaces, totalOf } from "./spaces.ts";

export interface SamplerOptions {
  readonly node: string;
  readonly clusterId: string;
  /** The state directory. */
  readonly directory: string;
  /** The state and inventory; null = between two incarnations. */
  readonly running: () => { readonly state: ClusterState; readonly inventory: readonly InventoryItem[] } | null;
}

/** Tests shorten the step, and with it the history. */
const STEP_MS = Math.max(1_000, Number(process.env["MUSTER_USAGE_STEP_MS"]) || 15_000);
/** The kernel counts in 10 ms, so a rate needs some time. */
const APART_MS = 800;
/** An older sample is not shown as current. */
const LATEST_STEPS = 3;
/** 10 MB. */
const ROLES_MAX = 2_000;

const stepNow = (): number => Math.floor(Date.now() / STEP_MS);

/** Samples this node and its roles, and keeps the last hour. It outlasts incarnations, but not the process. */
export class Sampler implements Controller {
  readonly name = "usage";
  readonly runsOn = "node";
  readonly everyMs = STEP_MS;
  readonly #options: SamplerOptions;
  readonly #meter: Meter;
  readonly #spaces = new Spaces();
  readonly #node = new Ring();
  readonly #roles = new Rings(ROLES_MAX);
  /** The first pass only reads the counters. */
  #lastMs: number | null = null;

  constructor(options: SamplerOptions) {
    this.#options = options;
    this.#meter = new Meter(options.clusterId);
  }

  async reconcile({ nowMs, wallMs }: Pass): Promise<PassResult> {
    const lastMs = this.#lastMs;
    if (lastMs !== null && nowMs - lastMs < APART_MS) return { againInMs: lastMs + APART_MS - nowMs };
    await this.#sample(lastMs === null ? null : stepNow());
    this.#lastMs = nowMs;
    return { againInMs: lastMs === null ? APART_MS : STEP_MS - (wallMs % STEP_MS) };
  }

  answer(request: UsageRequest): UsageAnswer {
    const ring = request.of === "role" ? this.#roles.get(request.role) : this.#node;
    const kept = request.of === "latest" ? ring?.read(stepNow(), LATEST_STEPS).slice(-1) : ring?.read(stepNow());
    const { node } = this.#options;
    return {
      stepMs: STEP_MS,
      samples: (kept ?? []).map(({ step, ...figures }) => ({ atMs: step * STEP_MS, node, ...figures })),
      processors: request.of === "role" ? null : (hostProcessors()?.count ?? null),
      memoryBytes: request.of === "role" ? null : totalmem(),
      diskBytes: ring?.diskBytes ?? null,
    };
  }

  async #sample(step: number | null): Promise<void> {
    const { node, roles } = await runInSlices(this.#meter.measure(this.#running()));
    if (step === null) return;
    const { directory } = this.#options;
    const disks = this.#running().filter(({ mountPoint }) => mountPoint !== "");
    const spaces = await this.#spaces.measure([directory, ...disks.map(({ mountPoint }) => mountPoint)]);
    const own = spaces.get(directory);
    this.#node.put(step, { ...node, diskUsedBytes: own?.usedBytes ?? null }, own?.sizeBytes ?? null);
    const disksOfRoles = Map.groupBy(disks, ({ role }) => role);
    this.#roles.expire(step);
    for (const [role, metered] of roles) {
      const space = totalOf((disksOfRoles.get(role) ?? []).map(({ mountPoint }) => spaces.get(mountPoint)));
      this.#roles.put(role, step, { ...metered, diskUsedBytes: space?.usedBytes ?? null }, space?.sizeBytes ?? null);
    }
  }

  /** The resources of this node. A mount point of "" = it is no mounted disk. */
  #running(): (MeteredResource & { readonly mountPoint: string })[] {
    const running = this.#options.running();
    return (running?.inventory ?? []).flatMap(({ resource: id, state, generation, processId }) => {
      const record = running!.state.tables.resources.get(id);
      if (record === undefined || state === "offline" || state === "failed") return [];
      const mountPoint = state === "online" ? mountPointOf(record) : "";
      return [
        { id, role: originalId(record.group), processId, stage: `${generation} ${state} ${processId}`, mountPoint },
      ];
    });
  }
}
