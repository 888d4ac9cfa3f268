import assert from "node:assert/strict";
import { test } from "node:test";
import { TickPace } from "../../../src/consensus/lease/rules/pace.ts";
import { Bench, PARAMETERS, members, terms, tick } from "./support.ts";

const { tickMs, leaseMs } = PARAMETERS;

/** One that owns an address, long after the terms changed, with evidence for what it armed at 0. */
function holder(): TickPace {
  const pace = new TickPace();
  pace.own(true);
  pace.armed(0);
  pace.sent(0);
  pace.evidenced(0, true);
  return pace;
}

test("while all is healthy there is a tick every two P", () => {
  const pace = holder();
  assert.equal(pace.isDue(tickMs, tickMs), false);
  assert.equal(pace.isDue(2 * tickMs - 1, tickMs), true, "timers may be early");
});

test(
  "who owns something and has no answer asks again after P; who owns nothing waits, unless terms have changed or " +
    "evidence is old",
  () => {
    const pace = holder();
    pace.armed(2 * tickMs);
    assert.equal(pace.isDue(3 * tickMs, tickMs), true);
    pace.own(false);
    assert.equal(pace.isDue(3 * tickMs, tickMs), false);
    assert.equal(pace.isDue(4 * tickMs, tickMs), true);
    pace.press(3 * tickMs, leaseMs);
    assert.equal(pace.isDue(3 * tickMs, tickMs), true);
    const late = holder();
    late.own(false);
    late.armed(5 * tickMs);
    assert.equal(late.isDue(5 * tickMs, tickMs), false);
    assert.equal(late.isDue(6 * tickMs, tickMs), true, "evidence of six P ago");
  },
);

test("who owns nothing lets the others go first", () => {
  const pace = holder();
  assert.equal(pace.beatMs(80), 80);
  pace.own(false);
  assert.equal(pace.beatMs(80), 90);
});

test("who owns nothing leaves out the beat between two ticks, until it has something to lose", () => {
  const beatMs = new TickPace().beatMs(tickMs);
  const calm = (): Bench => {
    const bench = new Bench();
    bench.under(terms());
    for (let number = 1; number <= 8; number++) {
      bench.round(2 * beatMs);
      bench.run(bench.worker.tick(tick(2, 1, { heard: [[1, number]] })));
    }
    return bench;
  };
  const waitMs = ({ worker, nowMs }: Bench): number => worker.nextBeatAtMs(nowMs, nowMs) - nowMs;
  assert.equal(waitMs(calm()), 2 * beatMs);
  const owner = calm();
  owner.run(owner.worker.changeOwned(["10.0.0.7"], 1));
  assert.equal(waitMs(owner), tickMs);
  const pressed = calm();
  pressed.under(terms({ number: 2, epoch: 6 }));
  assert.equal(waitMs(pressed), beatMs);
  const unanswered = calm();
  unanswered.round(2 * beatMs);
  assert.equal(waitMs(unanswered), beatMs);
});

test("an answer is given at once, but not sooner than a P after the last message", () => {
  const pace = holder();
  assert.equal(pace.answer(tickMs / 2, tickMs), "nothing");
  assert.equal(pace.answer(tickMs, tickMs), "echoes");
  assert.equal(pace.answer(2 * tickMs, tickMs), "tick", "it would be due soon");
});

test("a peer's tick is answered with the same number and newer echoes, which get no answer", () => {
  const bench = new Bench();
  bench.under(terms());
  const own = bench.sent.at(-1)!;
  bench.nowMs += tickMs;
  bench.steps.length = 0;
  bench.run(bench.worker.tick(tick(2, 7, { heard: [[1, 1]] })));
  assert.equal(bench.isOpen, true);
  assert.deepEqual(bench.sent.at(-1), { ...own, heard: [[2, 7]] });
  assert.deepEqual(
    bench.steps.filter((step) => /arm|lastEcho|excludedAt|load terms|sendTick/.test(step)),
    ["load excludedAt", "store lastEcho", "load excludedAt", "load terms", "sendTick"],
    "by the echo rule, and without a new slot",
  );
  bench.nowMs += tickMs;
  const count = bench.sent.length;
  bench.run(bench.worker.tick(tick(2, 7, { heard: [[1, 1]] })));
  assert.equal(bench.sent.length, count, "it was not new");
});

test("new terms begin with a round at once, and the first tick of a peer under them is answered at once", () => {
  const bench = new Bench();
  bench.under(terms());
  bench.under(terms({ number: 2, epoch: 6 }));
  assert.deepEqual(bench.sent.at(-1), tick(1, 2, { epoch: 6 }));
  bench.run(bench.worker.tick(tick(2, 1, { epoch: 6, heard: [[1, 1]] })));
  assert.equal(bench.isOpen, false, "a number from before these terms is no evidence");
  assert.deepEqual(bench.sent.at(-1), tick(1, 2, { epoch: 6, heard: [[2, 1]] }));
  bench.run(bench.worker.tick(tick(2, 2, { epoch: 6 })));
  assert.equal(bench.sent.length, 3, "the second one waits for the next message");
});

test("the answers at once are limited in a large cluster", () => {
  const nodes = Array.from({ length: 64 }, (_, position) => position + 1);
  const bench = new Bench();
  bench.under(terms({ members: members(...nodes) }));
  for (const node of nodes) bench.run(bench.worker.tick(tick(node, 1)));
  assert.equal(bench.sent.length, 1 + 8);
});

test("two that own nothing and tick out of turn find together, whatever lies between their ticks", () => {
  const endMs = 100 * tickMs;
  for (let apartMs = 1; apartMs < 2 * tickMs; apartMs++) {
    const nodes = [0, apartMs].map((armedMs) => {
      const pace = new TickPace();
      pace.armed(armedMs);
      pace.sent(armedMs);
      pace.evidenced(armedMs, true);
      return { pace, armedMs };
    });
    let messages = 0;
    const send = (from: number, isTick: boolean, nowMs: number): void => {
      const [own, other] = [nodes[from]!, nodes[1 - from]!];
      messages++;
      own.pace.sent(nowMs);
      other.pace.evidenced(other.armedMs, true);
      if (!isTick) return;
      own.pace.armed((own.armedMs = nowMs));
      const answer = other.pace.answer(nowMs, tickMs);
      if (answer !== "nothing") send(1 - from, answer === "tick", nowMs);
    };
    for (let nowMs = apartMs + 1; nowMs < endMs; nowMs++)
      for (const [from, { pace, armedMs }] of nodes.entries())
        if (nowMs > armedMs && (nowMs - armedMs) % pace.beatMs(tickMs) === 0 && pace.isDue(nowMs, tickMs))
          send(from, true, nowMs);
    assert.ok(messages <= endMs / tickMs, `${apartMs} ms apart: ${messages} messages`);
  }
});
