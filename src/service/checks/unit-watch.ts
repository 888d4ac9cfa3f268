import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { ClusterState } from "../../core/index.ts";
import { finding } from "../../model/findings.ts";
import type { NodeFinding, UnitFix } from "../../model/findings.ts";
import type { NodeId } from "../../model/identifiers.ts";
import { SERVICE_NAME, STOPS_OTHER_COPIES } from "../../model/properties/generic-service.ts";
import { claimOf, hasSystemd } from "../../monitor/processes/role-units.ts";
import type { UnitManager } from "../../resources/systemd/manager.ts";
import { unitNameOf } from "../../resources/systemd/unit-view.ts";
import type { Beside } from "../../resources/systemd/unit-view.ts";

export interface UnitWatchOptions {
  readonly self: { readonly id: NodeId; readonly name: string };
  readonly state: () => ClusterState;
  /** For tests; default: this machine's systemd. */
  readonly beside?: (unit: string, stops: boolean) => Promise<Beside | null>;
  /** For tests; default: runs the program. @throws Error when it fails */
  readonly run?: (words: readonly string[]) => Promise<void>;
}

/** What is to be left to the cluster, beside the services that are part of a role already. */
export interface UnitFixRequest {
  readonly units: readonly string[];
  readonly dryRun: boolean;
}

/** Upgrades of packages enable and start services at any time. */
const LOOK_MS = 30_000;
/** Services may take their time to stop. */
const RUN_LIMIT_MS = 60_000;

/**
 * Whether a service that belongs to a role runs, or would start, on this node without the cluster. It would be a second
 * copy that no lease ends.
 */
export class UnitWatch {
  readonly #options: UnitWatchOptions;
  #lookAtMs = Number.NEGATIVE_INFINITY;
  #isLooking = false;
  #problems: readonly string[] = [];

  constructor(options: UnitWatchOptions) {
    this.#options = options;
  }

  /** Whole sentences; "" = all is well. */
  get problem(): string {
    return this.#problems.join(" ");
  }

  findings(): NodeFinding[] {
    return finding("units", this.problem, "muster status --fix");
  }

  /** To be called often. */
  tick(nowMs: number): void {
    if (nowMs < this.#lookAtMs || this.#isLooking) return;
    this.#lookAtMs = nowMs + LOOK_MS;
    this.#isLooking = true;
    void this.#look().finally(() => (this.#isLooking = false));
  }

  /** Ends what runs or would start services of roles without the cluster. What the cluster runs goes on. */
  async fix({ units, dryRun }: UnitFixRequest): Promise<UnitFix> {
    const { self, beside = lookBeside, run = runProgram } = this.#options;
    const commands: string[] = [];
    const problems: string[] = [];
    for (const unit of new Set([...this.#units().keys(), ...units.map(unitNameOf)])) {
      try {
        for (const words of (await beside(unit, false))?.commands ?? []) {
          if (!dryRun) await run(words);
          commands.push(words.join(" "));
        }
      } catch (error) {
        problems.push(error instanceof Error ? error.message.trim() : String(error));
      }
    }
    this.#lookAtMs = Number.NEGATIVE_INFINITY;
    return { node: self.name, commands, problems };
  }

  async #look(): Promise<void> {
    const { self, beside = lookBeside } = this.#options;
    const problems: string[] = [];
    for (const [unit, stops] of this.#units()) {
      try {
        const problem = await beside(unit, stops);
        if (problem !== null) problems.push(`On ${self.name}, ${problem.text}.`);
      } catch (error) {
        const why = error instanceof Error ? error.message : String(error);
        problems.push(`On ${self.name}, systemd does not say how ${unit} is: ${why}.`);
      }
    }
    this.#problems = problems;
  }

  /** Units of resources that may run here, and whether other copies are to be stopped. */
  #units(): ReadonlyMap<string, boolean> {
    const { resources } = this.#options.state().tables;
    const units = new Map<string, boolean>();
    for (const id of resources.keys()) {
      const { type, possibleOwners, privateProperties } = resources.get(id)!;
      if (type !== "Generic Service" || possibleOwners?.includes(this.#options.self.id) === false) continue;
      const unit = unitNameOf(String(privateProperties[SERVICE_NAME] ?? ""));
      units.set(unit, units.get(unit) === true || privateProperties[STOPS_OTHER_COPIES] === 1);
    }
    return units;
  }
}

/** Loaded when there is such a resource: most nodes have none. */
async function lookBeside(unit: string, stops: boolean): Promise<Beside | null> {
  if (!hasSystemd() || process.getuid?.() !== 0) return null;
  const [{ connectSystemd }, { besideHere }] = await Promise.all([
    import("../../resources/systemd/manager.ts"),
    import("../../resources/systemd/why-not-here.ts"),
  ]);
  const manager = await connectSystemd();
  if (stops) await stopOther(manager, unit);
  return besideHere(manager, unit, false);
}

/** @throws Error with what it wrote */
async function runProgram([program = "", ...words]: readonly string[]): Promise<void> {
  await promisify(execFile)(program, words, { timeout: RUN_LIMIT_MS });
}

async function stopOther(manager: UnitManager, unit: string): Promise<void> {
  const { name, active } = await manager.view(unit);
  if (active === "active" && claimOf(name) === null) await manager.stop(name);
}
