import type { SeedResult } from "../seed-command.ts";
import { Adversary } from "./adversary.ts";
import { Member } from "./member.ts";
import { REAL_RULES } from "./rules.ts";
import type { Rules } from "./rules.ts";
import { Violation, World } from "./world.ts";

const FAULTS_MS = 12_000;
/** A replica that was too slow several times is on probation for about a minute. */
const RECOVERY_MS = 100_000;
/** Requests from the time of the faults have arrived by then. */
const LATE_MS = 1_500;

/** Weakened rules fail only by a lost commit. */
export function runReplicaSeed(seed: number, rules: Rules = REAL_RULES, isTraced = false): SeedResult {
  const world = new World<Member>(seed, rules, isTraced);
  world.isStrict = rules === REAL_RULES;
  for (const { node } of world.assignment.members) world.members.push(new Member(world, node));
  world.note(null, "seeds", world.assignment);
  let error: string | null = null;
  try {
    run(world);
  } catch (thrown) {
    if (!(thrown instanceof Violation)) throw new Error(`seed ${seed} has crashed`, { cause: thrown });
    error = thrown.message;
  }
  return { error, trace: world.trace.toString(), virtualMs: world.nowMs, counts: world.counts };
}

function run(world: World<Member>): void {
  const runFor = (forMs: number): void => {
    for (const untilMs = world.nowMs + forMs; world.nowMs < untilMs; world.check()) world.scheduler.runNext();
  };
  const adversary = new Adversary(world);
  for (const member of world.members) member.powerOn();
  adversary.begin();
  runFor(FAULTS_MS);
  if (!world.isStrict) return;
  adversary.calm();
  runFor(LATE_MS);
  const recover = (): void => {
    for (let problem = whyNotRecovered(world); problem !== null; problem = whyNotRecovered(world)) {
      world.require(world.nowMs < FAULTS_MS + RECOVERY_MS, `it does not recover: ${problem}`);
      runFor(100);
    }
  };
  recover();
  world.member(world.assignment.ledger.node)!.server!.commit();
  recover();
}

function whyNotRecovered(world: World<Member>): string | null {
  const { ledger, members } = world.assignment;
  const primary = world.member(ledger.node);
  if (primary?.promotion?.memory.phase !== "open") return "no primary is open";
  if (ledger.upgrade?.phase === "requested" || primary.prepared !== null) return "its upgrade is not finished";
  if (primary.server!.waiting.length > 0) return "commits wait";
  if (world.members.some((one) => one !== primary && (one.server?.timeline ?? 0) > 0)) return "there are two primaries";
  if (ledger.rebuilds.length > 0) return `${ledger.rebuilds.join(", ")} got no fresh copy`;
  for (const { node, isSynchronous } of members) {
    const { copy, wal } = world.member(node)!;
    if (wal.at(-1) !== primary.wal.at(-1)) return `${node} does not follow`;
    if (isSynchronous !== ledger.complete.includes(copy)) return `${node} is ${isSynchronous ? "not " : ""}complete`;
  }
  return null;
}
