import type { Generation } from "../../model/identifiers.ts";
import type { ResourceRecord } from "../../model/objects.ts";
import type { ProcessEntry } from "../../platform/process-table.ts";
import type { InstanceInfo } from "../contract.ts";
import { keyAccessOf } from "../key-access.ts";
import type { MonitorOptions } from "../options.ts";
import type { Guard } from "../processes/guard.ts";
import { Offspring } from "../processes/offspring.ts";
import { limitsOf } from "../processes/program-limits.ts";
import type { ProgramLimits } from "../processes/program-limits.ts";
import { processesToStop } from "../processes/role-processes.ts";
import { stopProcesses } from "../processes/stopping.ts";
import type { ResourceType, RoleProcess, SpawnOptions } from "../resource-type.ts";
import type { FreezeWatch } from "./freeze-watch.ts";
import type { RoleOutput } from "./role-output.ts";
import { RoleTree } from "./role-tree.ts";

export interface RoleProgramsOptions {
  readonly monitor: MonitorOptions;
  readonly type: Pick<ResourceType, "startsNoPrograms" | "privateProperties" | "isInfrastructure">;
  readonly resource: ResourceRecord;
  readonly groupName: string;
  readonly instance: InstanceInfo | null;
  readonly generation: Generation;
  readonly guard: Guard;
  /** The freeze watch; null = its programs are never frozen. */
  readonly freezeWatch: FreezeWatch | null;
}

/** The interface between a program's start and its lifecycle. */
export interface Surrounding {
  readonly output: RoleOutput;
  readonly lockDescriptor: number;
}

/** Longest time for one proof that nothing is left. */
const END_LIMIT_MS = 5_000;

/** The programs of one lifecycle of a resource. They get its identity, and are proven gone afterwards. */
export class RolePrograms {
  readonly #options: RoleProgramsOptions;
  /** The limits that its properties set at the start. */
  readonly limits: ProgramLimits;
  #tree: RoleTree;
  /** The process people look for; null when there is none, or no longer. */
  processId: number | null = null;

  constructor(options: RoleProgramsOptions) {
    this.#options = options;
    this.limits = limitsOf(options.type.privateProperties, options.resource.privateProperties);
    this.#tree = this.#newTree(options.freezeWatch);
  }

  get isUsed(): boolean {
    return this.#tree.isUsed;
  }

  get freezerProblem(): string | null {
    return this.#tree.groups.freezerProblem;
  }

  get workDirectories(): readonly string[] {
    return this.#tree.groups.workDirectories;
  }

  workGroup(output: RoleOutput): string {
    return this.#tree.workGroup((problem) => output.log(problem));
  }

  isHelper(entry: ProcessEntry): boolean {
    return this.#tree.isHelper(entry);
  }

  capture(strays: readonly ProcessEntry[]): void {
    this.#tree.capture(strays);
  }

  /** @throws MusterError as {@link RoleTree.spawn} does */
  spawn(
    command: string,
    args: readonly string[],
    options: SpawnOptions,
    { output, lockDescriptor }: Surrounding,
  ): RoleProcess {
    const { monitor, type, groupName, instance, generation } = this.#options;
    if (type.startsNoPrograms === true) throw new Error("a type with startsNoPrograms cannot start programs");
    const offspring = new Offspring();
    const child = this.#tree.spawn({
      command,
      words: args,
      currentDirectory: options.currentDirectory ?? monitor.workingDirectory,
      environment: {
        ...(options.isBare !== true && keyAccessOf(monitor, this.#options.resource.id)),
        ...options.environment,
        ...offspring.environment,
        MUSTER_CLUSTER: monitor.clusterName,
        MUSTER_NODE: monitor.nodeName,
        // The same names in all instances.
        // The names at its start: after a rename, a check or a stop must still find what was started under them.
        MUSTER_GROUP: withoutInstance(groupName),
        MUSTER_RESOURCE: withoutInstance(this.#options.resource.name),
        ...(instance === null
          ? {}
          : { MUSTER_INSTANCE: String(instance.number), MUSTER_PRIMARY: instance.isPrimary ? "1" : "0" }),
        MUSTER_GENERATION: String(generation),
      },
      isBare: options.isBare === true,
      outputDescriptor: options.capture === true ? null : output.descriptorFor(options.user ?? null),
      user: options.user ?? null,
      limits: Object.keys(options.limits ?? {}).length === 0 ? null : options.limits!,
      isControl: options.isControl === true,
      onProblem: (problem) => output.log(problem),
      lockDescriptor,
      isHelper: options.main === false,
      neverFreezes: options.neverFreezes === true,
    });
    if (options.main ?? this.processId === null) {
      this.processId = child.processId;
      output.log(
        `started process ${child.processId}, generation ${generation}: ${[command, ...args].join(" ").slice(0, 400)}`,
      );
    }
    offspring.processId = child.processId;
    return {
      ...child,
      killAll: () => (child.signalGroup("SIGKILL"), offspring.kill()),
      stopAll: async (limitMs, abort) =>
        (await stopProcesses(() => offspring.find(), { signal: "SIGTERM", limitMs, abort })).length === 0,
    };
  }

  /** Sends SIGTERM to all and waits until they have exited, or `abort`. @returns those that run after `limitMs` */
  async stop(limitMs: number, abort: AbortSignal): Promise<readonly ProcessEntry[]> {
    if (!this.#tree.isUsed) return [];
    const { monitor, resource, generation } = this.#options;
    const selector = { clusterId: monitor.clusterId, resource: resource.id, generationMax: generation };
    return stopProcesses(() => processesToStop(selector), { signal: "SIGTERM", limitMs, abort });
  }

  /** Sends SIGKILL to all; nothing more is started. */
  killNow(): void {
    this.#tree.killNow();
  }

  /** After the end something may have to be taken away with a program. That must work without a lease. */
  reopen(): void {
    this.#tree = this.#newTree(null);
  }

  /** Resolves when nothing is left, however long that takes. @param onProblem gets the processes that do not exit */
  async proveGone(onProblem: (problem: string) => void): Promise<void> {
    while (this.#tree.isUsed) {
      const { remaining } = await this.#tree.end(END_LIMIT_MS);
      if (remaining.length === 0) return;
      onProblem(`process ${remaining.join(", ")} does not exit`);
    }
  }

  #newTree(freezeWatch: FreezeWatch | null): RoleTree {
    const { monitor, resource, generation, guard, type } = this.#options;
    const token = { clusterId: monitor.clusterId, resource: resource.id, generation };
    return new RoleTree(token, guard, freezeWatch, type.isInfrastructure ? null : this.limits);
  }
}

/** The second instance of web is called web#2. */
function withoutInstance(name: string): string {
  return name.replace(/#.*$/, "");
}
