import type { Bug } from "./bugs.ts";
import { LeaseCluster, TwoServe } from "./cluster.ts";
import type { Droppable, Shape } from "./cluster.ts";

export interface LeaseResult {
  readonly seed: number;
  readonly error: string | null;
  readonly counts: ReadonlyMap<string, number>;
  readonly virtualMs: number;
  readonly trace: string;
}

const FAULTS_MS = 8_000;
const RECOVERY_MS = 15_000;
const ROUND_MS = 300;
const WATCHED_MS = 4_000;
/** One seed in so many pauses a machine, and has no other fault. */
const PAUSE_EVERY = 16;

/**
 * Runs one seed: faults for a while, then a network that loses nothing, on which every gate must stay open.
 * `gates.test.ts` checks how often gates close on one that does.
 */
export function runLeaseSeed(seed: number, bug: Bug | null = null, trace = false, shape: Shape = {}): LeaseResult {
  const cluster = new LeaseCluster(seed, bug, trace, shape);
  let error: string | null = null;
  try {
    if (seed % PAUSE_EVERY === 0) pauseHost(cluster);
    else disturb(cluster, seed);
    cluster.scheduler.runUntil(FAULTS_MS);
    cluster.scheduler.runUntil(Math.max(FAULTS_MS, cluster.lastFaultMs));
    calm(cluster);
    // A bug is looked for in what it breaks, not in what it delays.
    if (bug === null) recover(cluster);
  } catch (caught) {
    if (!(caught instanceof TwoServe)) throw caught;
    error = caught.message;
  }
  return { seed, error, counts: cluster.counts, virtualMs: cluster.scheduler.nowMs, trace: cluster.trace.toString() };
}

/** The others continue without a paused machine if they can. Its log learns nothing until the faults end. */
function pauseHost(cluster: LeaseCluster): void {
  const { random, scheduler, computers } = cluster;
  const paused = random.pick(computers);
  cluster.carriesLeftOut = true;
  cluster.propose(1);
  const atMs = random.integer(2_500, 3_000);
  scheduler.after(atMs, () => cluster.pause(paused, random.integer(200, 4_400), random.chance(0.7)));
  scheduler.after(atMs + 100, () => cluster.propose(1, true, paused.node));
}

function disturb(cluster: LeaseCluster, seed: number): void {
  const { random, scheduler, computers } = cluster;
  const again = (delayMs: () => number, action: () => void): void => {
    scheduler.after(delayMs(), () => {
      if (scheduler.nowMs >= FAULTS_MS) return;
      action();
      again(delayMs, action);
    });
  };
  const computer = () => random.pick(computers);
  const pace = random.pick([150, 400, 1_200]);
  cluster.delayMaxMs = random.pick([2, 10, 60]);
  cluster.lossChance = random.pick([0, 0.05, 0.3]);
  cluster.lateChance = 0.02;
  cluster.twiceChance = 0.05;
  cluster.pauseChance = random.pick([0, 0.002, 0.02]);
  cluster.pauseMaxMs = random.pick([20, 300, 1_000]);
  cluster.postLagChance = random.pick([0, 0.1, 0.5]);
  cluster.standsStillChance = random.pick([0, 0.1, 0.4]);
  cluster.diskMaxMs = random.pick([2, 50, 500]);
  cluster.faultsEndMs = FAULTS_MS;
  cluster.carriesLeftOut = seed % 3 === 0;
  if (random.chance(0.5))
    cluster.favourite = {
      step: random.pick(["readClock", "load", "store", "arm", "sendTick", "point", "post"]),
      chance: random.pick([0.05, 0.3]),
    };
  for (const { instance } of computers) if (instance !== null) cluster.setPauses(instance);
  // Half of the seeds go through exclusions one by one, the others through everything at once.
  if (seed % 2 === 1) return episode(cluster);
  // Whole at first, so that there is something to lose.
  for (let time = 1; time <= 3; time++)
    scheduler.after(100 * time, () => {
      if (!cluster.isWhole) cluster.propose(1);
    });
  again(
    () => random.integer(pace / 2, 2 * pace),
    () => cluster.propose(random.pick([0.4, 0.7, 1])),
  );
  again(
    () => random.integer(pace / 2, 2 * pace),
    () => cluster.changeWeights(),
  );
  again(
    () => random.integer(pace / 4, pace),
    () => cluster.move(computer()),
  );
  again(
    () => random.integer(pace, 6 * pace),
    () => {
      const one = computer();
      cluster.kill(one, random.chance(0.6));
      scheduler.after(random.integer(1, 1_500), () => cluster.start(one));
    },
  );
  again(
    () => random.integer(pace, 4 * pace),
    () => cut(cluster),
  );
  again(
    () => random.integer(pace, 4 * pace),
    () => freeze(cluster),
  );
  again(
    () => random.integer(pace, 4 * pace),
    () => {
      computer().clock.rate = random.pick([0.9, 0.95, 1, 1.05, 1.1]);
    },
  );
}

/**
 * A whole view; some hear the rest late; perhaps other votes; then a view without some, who do not know it; then all
 * again.
 */
function episode(cluster: LeaseCluster): void {
  const { random, scheduler, computers, lagMs } = cluster;
  lagMs.clear();
  cluster.drops = () => false;
  if (scheduler.nowMs >= FAULTS_MS - 1_000) return;
  cluster.count("episode");
  let atMs = 0;
  const then = (delayMs: number, action: () => void): void => {
    atMs += delayMs;
    scheduler.after(atMs, action);
    // Peace begins only after the last step of an episode.
    cluster.lastFaultMs = scheduler.nowMs + atMs;
  };
  cluster.lossChance = 0;
  cluster.delayMaxMs = random.pick([1, 5]);
  cluster.pauseChance = random.pick([0, 0, 0.002]);
  cluster.diskMaxMs = random.pick([1, 1, 100]);
  cluster.standsStillChance = 0;
  for (const { instance } of computers) if (instance !== null) cluster.setPauses(instance);
  for (let time = 0; time < 4; time++)
    then(100, () => {
      for (const computer of computers) cluster.start(computer);
      if (!cluster.isWhole) cluster.propose(1);
    });
  then(random.integer(350, 600), () => {
    cluster.count(cluster.isWhole ? "episode from a whole view" : "episode from another view");
    cluster.standsStillChance = random.pick([0, 0.3]);
    cluster.postLagChance = random.pick([0, 0.8]);
    const lagging = random.pick([0.2, 0.2, 0.7]);
    for (const { node } of computers) if (random.chance(lagging)) lagMs.set(node, random.integer(50, 1_000));
    if (random.chance(0.3)) random.pick(computers).clock.rate = random.pick([0.9, 1.1]);
  });
  if (random.chance(cluster.hasHalves ? 0.5 : 0.1)) return interruptedJoin(cluster, then);
  if (random.chance(0.25)) return changedToken(cluster, then);
  for (let time = random.integer(0, 1); time > 0; time--) then(random.integer(0, 100), () => cluster.changeWeights());
  for (let time = random.integer(1, 2); time > 0; time--)
    then(random.pick([0, 20, 150]), () => cluster.propose(0, true));
  then(random.integer(500, 1_200), () => episode(cluster));
}

/**
 * Another token; a node that hears of it late, or not at all, is left out; the others may have begun a new incarnation
 * just before.
 */
function changedToken(cluster: LeaseCluster, then: (delayMs: number, action: () => void) => void): void {
  const { random, computers, lagMs } = cluster;
  const left = random.pick(computers);
  // The others echo under the new token and lose it with their services. That needs all of these together.
  const isForgotten = random.chance(0.4);
  const isLate = !isForgotten && random.chance(0.5);
  const haveRestarted = isForgotten || random.chance(0.5);
  // Slots come round as long as it ticks: only who stands still, or is dead, leaves one open for its whole length.
  const standsStill = isForgotten || random.chance(0.5);
  const watchMs = random.integer(isForgotten ? 600 : 60, 900);
  cluster.diskMaxMs = isForgotten ? 2_000 : random.pick([2, 600]);
  if (isForgotten) then(0, () => void (cluster.postLagChance = cluster.standsStillChance = 0));
  then(0, () => {
    lagMs.clear();
    if (isLate) lagMs.set(left.node, 2_000);
    cluster.count(cluster.changeToken() ? "episode of a token" : "episode of a token that settles");
  });
  then(random.integer(20, 250), () => {
    if (standsStill && left.instance !== null)
      left.instance.workerThread.pausedUntilMs = cluster.scheduler.nowMs + random.integer(200, 1_500);
    for (const computer of computers) {
      if (!haveRestarted || computer === left) continue;
      cluster.kill(computer, false);
      cluster.start(computer);
    }
  });
  for (let time = 0; time < 3; time++) then(20, () => cluster.propose(1, true, left.node));
  then(watchMs, () => episode(cluster));
}

/**
 * Half of the nodes continue, on a claim if there is a witness. The others return, but some nodes miss a step of the
 * formations that follow. Then the half that returned tries to continue alone.
 */
function interruptedJoin(cluster: LeaseCluster, then: (delayMs: number, action: () => void) => void): void {
  const { random, computers } = cluster;
  const nodes = random.shuffle(computers.map((computer) => computer.node));
  const returning = nodes.splice(0, Math.floor(nodes.length / 2));
  const missed = random.pick<Droppable>(["INSTALL", "ACTIVE", "ACTIVE", "BEGUN"]);
  const missing = random.chance(0.7) ? nodes : [random.pick(computers).node];
  const slow = random.pick(nodes);
  then(0, () => {
    cluster.count("episode of an interrupted join");
    cluster.lagMs.clear();
    for (const node of returning) cluster.kill(computers[node - 1]!, true);
    cluster.proposeTo(...nodes);
  });
  if (random.chance(0.35)) {
    const lagMs = random.integer(200, 500);
    then(random.integer(100, 600), () => {
      for (const computer of computers) cluster.start(computer);
      for (const node of nodes) cluster.lagMs.set(node, lagMs);
      cluster.drops = (what, from, to) => what === "TICK" && returning.includes(from) !== returning.includes(to);
      cluster.proposeTo(...returning, ...nodes);
    });
    // PROPOSE, INSTALL and ACTIVE are each late, so the view has only just been confirmed.
    then(3 * lagMs + random.integer(20, 80), () => cluster.proposeTo(...returning));
    return then(random.integer(500, 1_200), () => episode(cluster));
  }
  then(random.integer(100, 600), () => {
    for (const computer of computers) cluster.start(computer);
    if (random.chance(0.7)) cluster.drops = (what, _from, to) => what === missed && missing.includes(to);
    else cluster.lagMs.set(slow, random.integer(100, 500));
  });
  then(0, () => cluster.proposeTo(...returning, ...nodes));
  if (random.chance(0.4)) {
    then(40, () => cluster.giveAllVotes(returning[0]!));
    then(40, () => cluster.proposeTo(...returning, ...nodes));
  }
  then(random.integer(40, 1_500), () => cluster.proposeTo(...returning));
  then(random.integer(500, 1_200), () => episode(cluster));
}

/** A node, or a direction, or a half of all, for a while. */
function cut(cluster: LeaseCluster): void {
  const { random, computers, cuts } = cluster;
  const side = new Set(computers.filter(() => random.chance(random.pick([0.2, 0.5]))).map((computer) => computer.node));
  const isOneDirectional = random.chance(0.3);
  cluster.count(isOneDirectional ? "one-way cut" : "cut");
  for (const { node: from } of computers) {
    for (const { node: to } of computers) {
      if (side.has(from) && !side.has(to)) cuts.add(`${from}>${to}`);
      if (!isOneDirectional && side.has(to) && !side.has(from)) cuts.add(`${from}>${to}`);
    }
  }
  cluster.scheduler.after(random.integer(50, 1_500), () => cuts.clear());
}

/** SIGSTOP of the service, or its main loop alone stands still. */
function freeze(cluster: LeaseCluster): void {
  const { random, scheduler } = cluster;
  const { instance } = random.pick(cluster.computers);
  if (instance === null) return;
  const untilMs = Math.min(FAULTS_MS, scheduler.nowMs + random.pick([100, 500, 1_000, 4_500]) * random.next());
  instance.mainThread.pausedUntilMs = untilMs;
  if (random.chance(0.5)) instance.workerThread.pausedUntilMs = untilMs;
  cluster.count(instance.workerThread.pausedUntilMs === untilMs ? "service frozen" : "main loop frozen");
}

function calm(cluster: LeaseCluster): void {
  cluster.delayMaxMs = 4;
  cluster.lateChance = 0;
  cluster.drops = () => false;
  cluster.lossChance = 0;
  cluster.pauseChance = 0;
  cluster.favourite = null;
  cluster.postLagChance = 0;
  cluster.standsStillChance = 0;
  cluster.diskMaxMs = 5;
  cluster.cuts.clear();
  cluster.lagMs.clear();
  for (const computer of cluster.computers) {
    cluster.start(computer);
    if (computer.instance !== null) cluster.setPauses(computer.instance);
  }
}

function recover(cluster: LeaseCluster): void {
  const untilMs = cluster.scheduler.nowMs + RECOVERY_MS;
  let wholeSinceMs: number | null = null;
  while (wholeSinceMs === null || cluster.scheduler.nowMs - wholeSinceMs < cluster.longestWaitMs + ROUND_MS) {
    if (cluster.scheduler.nowMs > untilMs) throw new TwoServe(`not whole ${RECOVERY_MS} ms after the faults ended`);
    for (const computer of cluster.computers) cluster.start(computer);
    if (cluster.isWhole) {
      wholeSinceMs ??= cluster.scheduler.nowMs;
    } else {
      wholeSinceMs = null;
      cluster.propose(1);
    }
    cluster.scheduler.runUntil(cluster.scheduler.nowMs + 150);
  }
  const watchedMs = cluster.scheduler.nowMs + WATCHED_MS;
  let isChanged = false;
  while (cluster.scheduler.nowMs < watchedMs) {
    // A change of the token must interrupt no role.
    isChanged ||= cluster.scheduler.nowMs > watchedMs - WATCHED_MS + 300 && cluster.changeToken();
    const problem = cluster.findProblem();
    if (problem !== null) throw new TwoServe(`in peace: ${problem} at ${cluster.scheduler.nowMs.toFixed(1)} ms`);
    cluster.scheduler.runUntil(cluster.scheduler.nowMs + 7);
  }
}
