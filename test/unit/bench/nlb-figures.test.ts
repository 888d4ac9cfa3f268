import assert from "node:assert/strict";
import { test } from "node:test";
import { ENGINES, figuresOf } from "../../../bench/nlb-figures.ts";
import type { Contender, Turn } from "../../../bench/nlb-figures.ts";

function turns(contender: Contender, perSecond: number, trafficUs: number, servicesUs: number): Turn[] {
  return ENGINES.map((engine) => ({
    engine,
    kind: "new",
    contender,
    requests: 1,
    errors: 0,
    perSecond,
    trafficUs,
    servicesUs,
  }));
}

const NOW = [
  ...turns("one server", 2_000, 100, 5),
  ...turns("3 hosts", 1_540, 130, 10),
  ...turns("haproxy", 1_000, 200, 20),
];

function verdicts(earlier: readonly Turn[] | null): (readonly [number | null, boolean | null])[] {
  const { goals } = figuresOf(NOW, earlier === null ? null : { name: "earlier", turns: earlier });
  return goals.filter(({ name }) => name.startsWith("XDP")).map(({ value, met }) => [value, met]);
}

test("the services count against the hosts alone, and a machine that was slower does not flatter this build", () => {
  const earlier = [...turns("one server", 1_000, 200, 50), ...turns("3 hosts", 500, 280, 120)];
  assert.deepEqual(verdicts(earlier), [
    [0.55, true],
    [0.4, true],
  ]);
});

test("no goal is met against a build that seemed to add nothing", () => {
  const earlier = [...turns("one server", 1_000, 200, 0), ...turns("3 hosts", 500, 190, 0)];
  assert.deepEqual(verdicts(earlier)[1], [null, null]);
});

test("a build that is slower than the earlier one misses both limits", () => {
  const earlier = [...turns("one server", 1_000, 100, 0), ...turns("3 hosts", 1_000, 120, 0)];
  assert.deepEqual(verdicts(earlier), [
    [1.36, false],
    [2, false],
  ]);
});

test("without an earlier build the limits are not measured", () => {
  assert.deepEqual(verdicts(null), [
    [null, null],
    [null, null],
  ]);
});
