import type { ClusterNode } from "../../../src/consensus/node/node.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import type { Member } from "../../../src/model/identifiers.ts";
import type { Slot, World } from "../world.ts";

/** The clock of controllers runs this much faster than the log's, so that a short run reaches their limits. */
const SPEED = 5;

/** One incarnation of a service, as its controllers and the models of their tools see it. */
export class SimulatedService {
  readonly world: World;
  readonly slot: Slot;
  readonly member: Member;
  readonly node: ClusterNode;
  readonly name: string;

  constructor(world: World, member: Member, node: ClusterNode) {
    this.world = world;
    this.slot = world.slots[member.node - 1]!;
    this.member = member;
    this.node = node;
    this.name = `n${member.node}`;
  }

  readonly state = (): ClusterState => this.node.stateMachine.state;
  readonly nowMs = (): number => SPEED * this.world.clockOf(this.slot).nowMs;
  readonly wallMs = (): number => this.world.clockOf(this.slot).wallTimeMs;
  readonly log = (line: string): void => this.world.trace.add(this.world.scheduler.nowMs, this.slot.node, "log", line);

  /** Runs the action as a step of its own, where no controller can catch a failed check. A pause delays it. */
  after(delayMs: number, action: () => void): void {
    this.world.scheduler.after(delayMs, () => this.world.run(this.slot, this.member, action));
  }

  /** Resolves after the delay, or never if the incarnation is over by then. Rejects when the signal is aborted. */
  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const abort = (): void => this.after(0, () => reject(signal!.reason));
      signal?.addEventListener("abort", abort);
      this.after(delayMs, () => {
        signal?.removeEventListener("abort", abort);
        resolve();
      });
    });
  }
}

/** How one call of a tool goes. During the faults it may be slow, fail, or hang for longer than the limits. */
export function drawCall({ random, coverage, isCalm }: World, tool: string, troubleRate: number) {
  const trouble = isCalm || !random.chance(troubleRate) ? null : random.pick(TROUBLES);
  if (trouble !== null) coverage.count(`${tool} ${trouble}`);
  const longestMs = trouble === "hangs" ? 14_000 : trouble === "is slow" ? 1_500 : 30;
  return { takesMs: random.integer(longestMs / 2, longestMs), fails: trouble === "fails" };
}

const TROUBLES = ["is slow", "is slow", "is slow", "fails", "fails", "fails", "hangs"] as const;
