import { lastingIdOf, newestRecordOf } from "../../../src/core/index.ts";
import type { Repository } from "../../../src/drivers/backups/repository.ts";
import { snapshotNameOf } from "../../../src/model/backups/records.ts";
import type { BackupTask } from "../../../src/model/backups/records.ts";
import type { BackupTools } from "../../../src/service/backups/keeper.ts";
import type { TaskResult } from "../../../src/service/backups/tasks.ts";
import { runUpkeep } from "../../../src/service/backups/upkeep.ts";
import { FIGURES, ModelRepository } from "../../support/model-repository.ts";
import { drawCall } from "./service.ts";
import type { SimulatedService } from "./service.ts";

/** Takes a snapshot of the role's disk. @returns whether it still exists, whenever that is asked */
type TakeSnapshot = (name: string) => Promise<() => boolean>;

const FOREVER_MS = 1e9;

/** restic with one repository. A backup is a model; cleanups and verifications are the service's own code. */
export class SimulatedRestic {
  readonly repository = new ModelRepository();
  troubleRate = 0;
  /** What every call does from now on. */
  outage: "fails" | "hangs" | null = null;
  /** When each backup began in simulated time, by its id. */
  readonly #begunAtMs = new Map<string, number>();
  #ids = 0;

  hasBackupSince(sinceMs: number): boolean {
    return this.repository.ids.some((id) => (this.#begunAtMs.get(id) ?? 0) >= sinceMs);
  }

  readonly newId = (): string => (++this.#ids).toString(16).padStart(8, "0");

  toolsOf(service: SimulatedService, takeSnapshot: TakeSnapshot): BackupTools {
    return {
      newId: this.newId,
      removeLeftovers: () => service.sleep(10),
      run: (task, stop) =>
        this.#run(service, task, stop, takeSnapshot).catch(({ message }: Error) => ({
          outcome: stop.aborted ? "interrupted" : "failed",
          problem: message,
        })),
    };
  }

  async #run(
    service: SimulatedService,
    { work, claim }: BackupTask,
    stop: AbortSignal,
    takeSnapshot: TakeSnapshot,
  ): Promise<TaskResult> {
    const { random, scheduler, isCalm } = service.world;
    stop.throwIfAborted();
    if (work.kind === "sweep") return { outcome: "succeeded" };
    if (!isCalm && random.chance(0.05)) return { outcome: "postponed", problem: "the repository is locked" };
    if (work.kind === "test") {
      const record = newestRecordOf(service.state(), work.role, work.target);
      if (record === undefined) return { outcome: "postponed", problem: "the role has no backup" };
      await service.sleep(random.integer(50, 3_000), stop);
      await this.#call(service, stop, () => undefined);
      if (!isCalm && random.chance(0.3)) throw new Error("its copy does not start");
      return { outcome: "succeeded", restore: { backup: record.id, tookMs: 1, proofs: [] } };
    }
    if (work.kind !== "backup")
      return runUpkeep(service.state, this.#open(service, stop), work, claim!, async () => undefined);
    const { id, sinceWallMs: atWallMs, run = id } = claim!;
    const role = service.state().tables.groups.get(work.role!)!;
    const identity = { clusterId: "simulated", role: role.name, roleId: lastingIdOf(service.state(), role) };
    this.#begunAtMs.set(id, scheduler.nowMs);
    const hasSnapshot = await takeSnapshot(snapshotNameOf(id));
    await service.sleep(random.integer(50, random.chance(0.2) ? 5_000 : 1_000), stop);
    if (!hasSnapshot()) throw new Error("its snapshot is gone");
    const snapshots = await this.#call(service, stop, () => this.repository.add({ id, atWallMs, run, ...identity }));
    return { outcome: "succeeded", backup: { ...FIGURES, id, snapshots } };
  }

  /** The repository, with each method as one call of restic. */
  #open(service: SimulatedService, stop: AbortSignal): Repository {
    const get = (target: object, name: string | symbol): unknown => {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== "function") return value;
      return (...args: unknown[]) => this.#call(service, stop, () => value.apply(target, args));
    };
    return new Proxy(this.repository, { get }) as Repository;
  }

  async #call<Result>(service: SimulatedService, stop: AbortSignal, effect: () => Result): Promise<Result> {
    const { takesMs, fails } = drawCall(service.world, "restic", this.troubleRate);
    await service.sleep(this.outage === "hangs" ? FOREVER_MS : takesMs / 2, stop);
    if (fails || this.outage === "fails") throw new Error("restic has failed");
    const result = await effect();
    await service.sleep(takesMs / 2, stop);
    return result;
  }
}
