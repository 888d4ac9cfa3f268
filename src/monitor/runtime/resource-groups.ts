import { existsSync } from "node:fs";
import { killAllIn, removeDirectory } from "../../platform/control-group.ts";
import { makeFreezerGroup, setFrozen } from "../../platform/freezer.ts";
import { freezerGroupName } from "../processes/freezer.ts";
import type { Guard } from "../processes/guard.ts";
import { keepLimits } from "../processes/program-limits.ts";
import type { KeptLimits, ProgramLimits } from "../processes/program-limits.ts";
import { formatRoleToken } from "../processes/token.ts";
import type { RoleToken } from "../processes/token.ts";
import type { FreezeWatch } from "./freeze-watch.ts";

/** The group of a resource's work, and that of its checks and stops, which must run when the first is at a limit. */
export const GroupPart = { Work: "all", Control: "control" } as const;

/** A control group of a resource. */
export interface ResourceGroup extends KeptLimits {
  /** All that a process must enter: version 1 has a directory for each kind of limit. */
  readonly directories: readonly string[];
  /** The one of them that is frozen; null = none is. */
  readonly freezer: string | null;
}

/** The control groups of one start of a resource. Each is made for its first process. */
export class ResourceGroups {
  readonly #token: RoleToken;
  readonly #guard: Guard;
  readonly #freezeWatch: FreezeWatch | null;
  readonly #groups = new Map<string, ResourceGroup>();
  #needsGroups = false;
  /** Why this machine cannot freeze them; null = it can. */
  freezerProblem: string | null = null;

  /** @param freezeWatch null = they are never frozen */
  constructor(token: RoleToken, guard: Guard, freezeWatch: FreezeWatch | null) {
    this.#token = token;
    this.#guard = guard;
    this.#freezeWatch = freezeWatch;
  }

  get workDirectories(): readonly string[] {
    return this.#groups.get(GroupPart.Work)?.directories ?? [];
  }

  /**
   * The group for a new process. It is frozen if the node has no lease.
   *
   * @param part letters and digits
   * @param onProblem gets the limits that this machine cannot enforce, once
   */
  prepare(part: string, limits: ProgramLimits, onProblem?: (problem: string) => void): ResourceGroup {
    let group = this.#groups.get(part);
    // systemd removes it if the scope of the roles is stopped.
    if (group === undefined || !group.directories.every((directory) => existsSync(directory))) {
      const freezer = this.#makeFreezer(part);
      const kept = keepLimits(limits, this.#token, part, freezer !== null);
      const directories = [...new Set([...(freezer === null ? [] : [freezer]), ...(kept.group?.directories ?? [])])];
      for (const directory of directories) this.#guard.made(formatRoleToken(this.#token), directory);
      if (kept.problem !== null) onProblem?.(kept.problem);
      group = { ...kept, directories, freezer };
      this.#groups.set(part, group);
    }
    if (this.#freezeWatch?.isFrozen === true) for (const directory of group.directories) setFrozen(directory, true);
    return group;
  }

  /** The group of the resource's work in version 2, also where nothing freezes or limits it. @throws Error */
  prepareUnified(limits: ProgramLimits, onProblem: (problem: string) => void): string {
    this.#needsGroups = true;
    const { freezer } = this.prepare(GroupPart.Work, limits, onProblem);
    if (freezer === null) throw new Error(this.freezerProblem ?? "its first program has no control group");
    return freezer;
  }

  /** Sends SIGKILL to their processes, also to those that fork faster than a search finds them. */
  killNow(): void {
    for (const directory of this.#directories()) killAllIn(directory);
  }

  /** Removes them after their processes have exited. */
  async remove(): Promise<void> {
    await Promise.all(this.#directories().map(removeDirectory));
    this.#groups.clear();
  }

  #directories(): string[] {
    return [...this.#groups.values()].flatMap(({ directories }) => directories);
  }

  #makeFreezer(part: string): string | null {
    if (this.#freezeWatch === null && !this.#needsGroups) return null;
    try {
      const directory = makeFreezerGroup(freezerGroupName(this.#token, part));
      // An earlier start of this generation may have left it frozen.
      setFrozen(directory, this.#freezeWatch?.isFrozen === true);
      return directory;
    } catch (error) {
      this.freezerProblem = `its node cannot freeze a control group (${(error as Error).message})`;
      return null;
    }
  }
}
