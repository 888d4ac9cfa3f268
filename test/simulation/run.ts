import { BrokenInvariant } from "./checker.ts";
import { createFaults, endFaults, forceQuorum } from "./faults.ts";
import { World } from "./world.ts";
import type { WorldOptions } from "./world.ts";

export interface RunResult {
  readonly seed: number;
  readonly error: Error | null;
  readonly trace: string;
  readonly acknowledged: number;
  readonly virtualMs: number;
  /** How often each rule was needed. */
  readonly coverage: Readonly<Record<string, number>>;
}

/** Time within which a healed cluster must be whole again. */
const RECOVERY_MS = 20_000;
/** Added for each learner. They are admitted one at a time, and each takes a view and three changes of the weights. */
const ADMISSION_MS = 3_000;
/** Longer than any step of a membership is on its way. */
const QUIET_MS = 400;
const START_MS = 300;
const FINAL_CHECKS = 6;

/** Longest silence that is noticed only after the faults have stopped. */
const SILENCE_MS = 1_500;

const REQUESTS_WAITING_MAX = 60;
const BURST_MAX = 50;
const DISTURB_EVERY_MAX_MS = 120;

/** A part of a run. It yields each time until which the world is to run. */
export type Steps<Result = void> = Generator<number, Result>;

export interface RunHooks {
  /** Called before anything has been started. */
  readonly begin?: (world: World) => void;
  /** Runs when all nodes have joined, before the first fault. */
  readonly prepare?: (world: World) => Steps;
  /** Runs when the cluster answers again. */
  readonly finish?: (world: World) => Steps;
  /** Leaves out the faults that can lead to a forced start. */
  readonly keepsLog?: boolean;
  /** More load or faults of the kind of cluster that is run. */
  readonly disturb?: (world: World) => void;
  /** Schedules the faults of a fixed scenario. Then there are no random faults and no `disturb`, only load. */
  readonly script?: ((world: World) => void) | undefined;
  /** How long to wait between two updates at most. */
  readonly updateEveryMaxMs?: number;
  /** Few updates and reads: the run is about something else than the log. */
  readonly isLoadLight?: boolean;
  /** Mean times between two faults; each seed draws one. */
  readonly faultPacesMs?: readonly number[];
  /** How long the cluster gets before `settled` is called. */
  readonly settleMs?: number;
  /** Called when all faults have stopped. */
  readonly calm?: (world: World) => void;
  /** Throws when the cluster is not as it should be once it has recovered. */
  readonly settled?: (world: World) => void;
}

/** Runs one seed: load and faults for a while, then peace; checks that everything recovered. */
export function runSeed(
  options: Omit<WorldOptions, "trace">,
  trace: boolean,
  faultsMs: number,
  hooks: RunHooks = {},
): RunResult {
  const world = new World({ ...options, trace });
  try {
    for (const untilMs of stepsOf(world, faultsMs, hooks)) world.runUntil(untilMs);
    return resultOf(options.seed, world, null);
  } catch (error) {
    return resultOf(options.seed, world, error);
  }
}

/** As {@link runSeed}, for code with promises. All their reactions run between two steps, so a seed stays one run. */
export async function runSeedWithPromises(
  ...[options, trace, faultsMs, hooks = {}]: Parameters<typeof runSeed>
): Promise<RunResult> {
  const world = new World({ ...options, trace });
  try {
    // From within a microtask, the next tick comes only when no microtask is left.
    await Promise.resolve();
    for (const untilMs of stepsOf(world, faultsMs, hooks))
      while (world.scheduler.nowMs < untilMs && world.scheduler.runNext())
        await new Promise((resolve) => process.nextTick(resolve));
    return resultOf(options.seed, world, null);
  } catch (error) {
    return resultOf(options.seed, world, error);
  }
}

function* stepsOf(world: World, faultsMs: number, hooks: RunHooks): Steps {
  for (const slot of world.slots) world.scheduler.after(world.random.next() * START_MS, () => world.start(slot));
  hooks.begin?.(world);
  if (hooks.prepare !== undefined) {
    yield START_MS;
    yield* untilWholeForAWhile(world, 0);
    yield* hooks.prepare(world);
  }
  const calmAtMs = world.scheduler.nowMs + faultsMs;
  disturb(world, calmAtMs, hooks);
  yield calmAtMs;
  endFaults(world);
  hooks.calm?.(world);
  yield* recover(world, calmAtMs, hooks);
}

function resultOf(seed: number, world: World, error: unknown): RunResult {
  return {
    seed,
    error: error === null || error instanceof Error ? error : new Error(String(error)),
    trace: world.trace.toString(),
    acknowledged: world.checker.acknowledgedCount,
    virtualMs: world.scheduler.nowMs,
    coverage: world.coverage.toRecord(),
  };
}

function disturb(world: World, faultsMs: number, hooks: RunHooks): void {
  const again = (delayMs: () => number, action: () => void): void => {
    world.scheduler.after(delayMs(), () => {
      if (world.scheduler.nowMs >= faultsMs) return;
      action();
      again(delayMs, action);
    });
  };
  const load = (everyMaxMs: number, action: () => void): void =>
    again(() => world.random.integer(1, everyMaxMs * (hooks.isLoadLight === true ? 50 : 1)), action);
  load(hooks.updateEveryMaxMs ?? 60, () => updateSomewhere(world));
  load(150, () => readSomewhere(world));
  load(6_000, () => {
    for (let count = world.random.integer(10, BURST_MAX); count > 0; count--) updateSomewhere(world);
  });
  load(6_000, () => writeInLoop(world, world.random.integer(10, BURST_MAX)));
  load(40, () => deliverLate(world));
  if (hooks.script !== undefined) return hooks.script(world);
  const pace = world.random.pick(hooks.faultPacesMs ?? [100, 400, 1_500]);
  const inflictFault = createFaults(world.random, hooks.keepsLog);
  again(
    () => world.random.integer(1, 2 * pace),
    () => inflictFault(world),
  );
  if (hooks.disturb !== undefined)
    again(
      () => world.random.integer(1, DISTURB_EVERY_MAX_MS),
      () => hooks.disturb!(world),
    );
}

function updateSomewhere(world: World): void {
  const slot = world.random.pick(world.slots);
  const { process, member } = slot;
  if (process !== null && slot.backlog === null && process.requestsWaiting < REQUESTS_WAITING_MAX)
    world.run(slot, member!, () =>
      process.update(() => {
        if (world.random.chance(0.2)) world.scheduler.after(0, () => readSomewhere(world));
      }),
    );
}

/** One update after the other, at the node that orders most often. It stops at the first that is not answered. */
function writeInLoop(world: World, count: number): void {
  const slot = world.slots.find(({ process }) => process !== null);
  if (slot === undefined || count === 0) return;
  const { process, member, backlog } = slot;
  if (backlog === null && process!.requestsWaiting < REQUESTS_WAITING_MAX)
    world.run(slot, member!, () =>
      process!.update(() => world.scheduler.after(0, () => writeInLoop(world, count - 1))),
    );
}

function readSomewhere(world: World): void {
  const slot = world.random.pick(world.slots);
  const { process, member } = slot;
  if (process === null || slot.backlog !== null) return;
  const acknowledged = world.checker.acknowledgedSequence;
  world.run(slot, member!, () =>
    process.read(() => {
      if (slot.member === member) world.checker.onRead(slot.node, process.committed, acknowledged);
    }),
  );
}

function deliverLate(world: World): void {
  const slot = world.random.pick(world.slots);
  const { process } = slot;
  if (process === null) return;
  world.network.deliverLate(slot.node, (payload) => {
    const epoch = /"epoch":(\d+)/.exec(Buffer.from(payload).toString())?.[1];
    return epoch !== undefined && Number(epoch) < process.promised;
  });
}

function* recover(world: World, faultsMs: number, hooks: RunHooks): Steps {
  // Who was not heard just before may still be taken for silent.
  yield faultsMs + SILENCE_MS;
  const stranded = world.waiterForLostMajority();
  if (stranded !== undefined) forceQuorum(world, stranded);
  const answeredMs = yield* mustAnswer(world, faultsMs);
  if (hooks.settled !== undefined) {
    yield answeredMs + (hooks.settleMs ?? 27_000);
    hooks.settled(world);
    yield* untilWhole(world, world.scheduler.nowMs);
  }
  yield* hooks.finish?.(world) ?? [];
  yield* mustBeEqual(world);
}

/**
 * Waits until the cluster is whole, and sends an update to every node.
 *
 * A node learns that a lazy write has failed only at its next write, as with the real database, and then leaves. If one
 * of these updates is that write, the cluster was not healthy yet, and answers can be lost in the change of the view.
 * Only then is the check repeated, once.
 *
 * @returns when the answers were due
 */
function* mustAnswer(world: World, sinceMs: number, isRepeated = false): Steps<number> {
  const untilMs = yield* untilWholeForAWhile(world, sinceMs);
  const hasFailedWrite = world.slots.some(({ disk }) => disk.hasFailed);
  if (hasFailedWrite) world.coverage.count("failed lazy write outlasts the faults");
  const acknowledged = new Set<number>();
  for (const slot of world.slots) slot.process!.update(() => acknowledged.add(slot.node));
  // A change of the view that was on its way may cost a round of fetches.
  const answeredMs = untilMs + 3_000 + 3 * world.network.fetchDelayMaxMs;
  yield answeredMs;
  const unanswered = world.slots.find(({ node }) => !acknowledged.has(node));
  if (unanswered === undefined) return answeredMs;
  if (hasFailedWrite && !isRepeated) return yield* mustAnswer(world, untilMs, true);
  throw new BrokenInvariant(`node ${unanswered.node} got no answer in a healthy cluster`);
}

/** A recent update may still be in flight, so several moments are checked. */
function* mustBeEqual(world: World): Steps {
  for (let attempt = 1; ; attempt++) {
    yield world.scheduler.nowMs + 500;
    const texts = new Set(world.slots.map((slot) => slot.process!.stateText()));
    const disks = new Set(world.slots.map((slot) => slot.disk.rowsText()));
    if (texts.size === 1 && disks.size === 1) return;
    if (attempt < FINAL_CHECKS) continue;
    if (texts.size > 1)
      throw new BrokenInvariant(`copies differ in the end: ${[...texts].join(" / ").slice(0, 2_000)}`);
    throw new BrokenInvariant(`disks differ in the end: ${[...disks].join(" / ").slice(0, 2_000)}`);
  }
}

/** Steps of a membership that were on their way when all nodes were back may close the view once more. */
function* untilWholeForAWhile(world: World, sinceMs: number): Steps<number> {
  const learners = new Set<number>();
  for (;;) {
    yield* untilWhole(world, sinceMs, learners);
    const { status } = world.slots[0]!.process!;
    yield world.scheduler.nowMs + QUIET_MS;
    if (isWhole(world) && world.slots[0]!.process!.status === status) return world.scheduler.nowMs;
    if (world.scheduler.nowMs > sinceMs + recoveryMs(learners))
      throw new BrokenInvariant(`views end ${recoveryMs(learners)} ms after the faults ended: ${describe(world)}`);
  }
}

function recoveryMs(learners: ReadonlySet<number>): number {
  return RECOVERY_MS + learners.size * ADMISSION_MS;
}

/** @param learners collects the nodes that were learners meanwhile. @returns when all nodes were back */
function* untilWhole(world: World, sinceMs: number, learners = new Set<number>()): Steps<number> {
  let untilMs = world.scheduler.nowMs;
  while (!isWhole(world)) {
    untilMs += 500;
    for (const { process } of world.slots)
      if (process?.status.phase === "active") for (const node of process.status.learners) learners.add(node);
    if (untilMs > sinceMs + recoveryMs(learners))
      throw new BrokenInvariant(`not whole ${recoveryMs(learners)} ms after the faults ended: ${describe(world)}`);
    for (const slot of world.slots) if (slot.process === null && slot.restartAtMs === null) world.start(slot);
    yield untilMs;
  }
  return untilMs;
}

function isWhole(world: World): boolean {
  const [first] = world.slots;
  const status = first!.process?.status;
  if (status?.phase !== "active" || status.members.length !== world.slots.length || status.learners.length > 0)
    return false;
  return world.slots.every(
    (slot) =>
      slot.backlog === null &&
      slot.fuse === null &&
      slot.process?.status.phase === "active" &&
      slot.process.status.epoch === status.epoch &&
      slot.process.storeIsAdmitted,
  );
}

function describe(world: World): string {
  return world.slots
    .map((slot) => `n${slot.node} ${slot.process === null ? "down" : JSON.stringify(slot.process.status)}`)
    .join("; ");
}
