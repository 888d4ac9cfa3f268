import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseWorker } from "../../../src/consensus/lease/rules/lease.ts";
import { LeaseLengths } from "../../../src/consensus/lease/rules/lengths.ts";
import { EVIDENCE_OLD } from "../../../src/consensus/lease/rules/pace.ts";
import { cutUnder, takeoverWaitFor, leaseParameters } from "../../../src/consensus/lease/rules/parameters.ts";
import type { LeaseSettings } from "../../../src/consensus/lease/rules/parameters.ts";
import { CLAIM_PATIENCE_MS } from "../../../src/consensus/witness/disk/lock.ts";
import { MusterError } from "../../../src/model/errors.ts";
import {
  detectionTimeMs,
  PROFILES,
  TOKEN_MS_MAX,
  TOKEN_MS_MIN,
  tokenOfDetectionTime,
} from "../../../src/model/heartbeat.ts";
import { NODES_MAX } from "../../../src/model/identifiers.ts";
import { clusterProperties } from "../../../src/model/properties.ts";
import { arbitrationMs, headStartMs, lossTimes, WITNESS_MS } from "../../../src/model/time-limits.ts";
import { Bench, PARAMETERS, member, terms } from "./support.ts";

test("L = 1.5 x token, P = L/8, H = L(1+rho)/(1-rho) + g, silence after 2.2 x token", () => {
  const table: readonly (readonly [
    LeaseSettings,
    leaseMs: number,
    tickMs: number,
    takeoverWaitMs: number,
    detectionMs: number,
  ])[] = [
    // The examples of the protocol.
    [{ tokenMs: 200 }, 300, 37, 397, 440],
    [{ tokenMs: 500 }, 750, 93, 947, 1_100],
    [{ tokenMs: 500, granularityMs: 70 }, 750, 93, 987, 1_100],
    [{ tokenMs: 200, driftPerMille: 0 }, 300, 37, 330, 440],
    [{ tokenMs: 200, driftPerMille: 1 }, 300, 37, 331, 440],
    [{ tokenMs: 333 }, 500, 62, 642, 733],
    [{ tokenMs: 1_000, permitMs: 1_500 }, 1_500, 187, 1_864, 2_200],
  ];
  for (const [settings, ...expected] of table) {
    const { leaseMs, tickMs, takeoverWaitMs, detectionMs } = leaseParameters(settings);
    assert.deepEqual([leaseMs, tickMs, takeoverWaitMs, detectionMs], expected, JSON.stringify(settings));
  }
});

test("the hold of a permit is counted the same way, with the time that killing takes", () => {
  assert.equal(leaseParameters({ tokenMs: 200 }).permitWaitMs, 6_112 + 30 + 1_000);
  assert.equal(leaseParameters({ tokenMs: 200, permitMs: 2_000, killBudgetMs: 0 }).permitWaitMs, 2_445 + 30);
});

test("a cut that is shorter than the token changes nothing, and a longer one stops all when the permit expires", () => {
  const profile = leaseParameters({ tokenMs: 500 });
  assert.deepEqual(cutUnder(profile, 500), { survivedMs: 500, endedMs: 6_000 });
  // Heartbeats of 2 s, 15 of them: measured were 12 s without harm.
  assert.deepEqual(cutUnder(profile, 13_636), { survivedMs: 13_636, endedMs: 61_092 });
  for (const tokenMs of [100, 500, 13_636, 60_000])
    assert.ok(cutUnder(profile, tokenMs).survivedMs < leaseParameters({ tokenMs, permitMs: 600_000 }).leaseMs);
});

test("for every allowed setting, the permit outlasts the detection of a lost partner and the witness's answer", () => {
  const { minimum, maximum } = clusterProperties.find(({ name }) => name === "DetectionTime")!;
  assert.deepEqual([minimum!, maximum!].map(tokenOfDetectionTime), [TOKEN_MS_MIN, TOKEN_MS_MAX]);
  const lengths = new LeaseLengths(leaseParameters({ tokenMs: PROFILES.standard }));
  for (let tokenMs = TOKEN_MS_MIN; tokenMs <= TOKEN_MS_MAX; tokenMs++) {
    const weights = [{ version: 1, votes: [], witness: null, tokenMs, hasLongPermit: true as const }];
    const { tickMs, leaseMs, freezeMs, permitMs, detectionMs } = lengths.acting(weights);
    const { witnessMs, formingMs } = lossTimes(tokenMs);
    assert.ok(witnessMs - headStartMs(tokenMs) >= WITNESS_MS);
    assert.ok(witnessMs - 2 * headStartMs(tokenMs) >= 1_500);
    const detectedMs = EVIDENCE_OLD * tickMs + Math.max(detectionMs, detectionTimeMs(tokenMs, NODES_MAX));
    const ascending = [
      [tokenMs, leaseMs, freezeMs, permitMs, lengths.waiting(weights).permitWaitMs],
      [detectedMs + formingMs + witnessMs, permitMs],
      [2 * CLAIM_PATIENCE_MS, witnessMs, arbitrationMs(tokenMs, 1)],
    ];
    for (const times of ascending)
      if (times.some((ms, at) => ms < (times[at - 1] ?? 0))) assert.fail(`token ${tokenMs}: ${times.join(" <= ")}`);
  }
});

test("a node uses the long permit only when no node can run release 0.4, and always waits for it", () => {
  const lengths = new LeaseLengths(leaseParameters({ tokenMs: PROFILES.slow }));
  const short = { version: 1, votes: [], witness: null };
  const long = { ...short, version: 2, hasLongPermit: true as const };
  const inForce = [[], [short], [long, short], [long]];
  assert.deepEqual(
    inForce.map((weights) => lengths.acting(weights).permitMs),
    [5_000, 5_000, 5_000, 13_320],
  );
  for (const weights of inForce) {
    assert.equal(lengths.waiting(weights).permitMs, 13_320);
    assert.equal(lengths.acting(weights).freezeMs, 5_000, "as release 0.4 expects");
  }
});

test("a hold outlasts a lease that began at the same moment, by the slowest clock and the fastest", () => {
  for (let leaseMs = 1; leaseMs < 2_000; leaseMs += 7) {
    for (const drift of [0, 1, 50, 100, 333, 500]) {
      // In thousandths of real milliseconds, as fractions with one denominator.
      const leaseEnds = leaseMs * (1_000 + drift);
      const holdEnds = takeoverWaitFor(leaseMs, drift, 0) * (1_000 - drift);
      assert.ok(holdEnds >= leaseEnds, `${leaseMs} ${drift}`);
      assert.ok(holdEnds - leaseEnds < 1_000, `${leaseMs} ${drift}: no longer than needed`);
    }
  }
});

test("nonsense is refused and names the field", () => {
  const table: readonly (readonly [LeaseSettings, string])[] = [
    [{ tokenMs: 0 }, "tokenMs"],
    [{ tokenMs: 49 }, "tokenMs"],
    [{ tokenMs: 60_001 }, "tokenMs"],
    [{ tokenMs: 200.5 }, "tokenMs"],
    [{ tokenMs: Number.NaN }, "tokenMs"],
    [{ tokenMs: 200, driftPerMille: -1 }, "driftPerMille"],
    [{ tokenMs: 200, driftPerMille: 1_000 }, "driftPerMille"],
    [{ tokenMs: 200, granularityMs: 0 }, "granularityMs"],
    [{ tokenMs: 200, permitMs: 99 }, "permitMs"],
    [{ tokenMs: 200, killBudgetMs: -5 }, "killBudgetMs"],
  ];
  for (const [settings, field] of table) {
    assert.throws(
      () => leaseParameters(settings),
      (error) =>
        error instanceof MusterError && error.code === "MUSTER_PROPERTY_RANGE" && error.details["field"] === field,
      JSON.stringify(settings),
    );
  }
});

test("a kernel with HZ 100 arms its gate for 40 ms less, because the others allow only 30 ms for its timers", () => {
  const timeoutWith = (kernelTickMs: number): number | undefined => {
    const bench = new Bench(1, new LeaseWorker(member(1), PARAMETERS, { kernelTickMs, isPhysical: false }));
    bench.under(terms());
    bench.nowMs += PARAMETERS.leaseMs;
    let timeoutMs: number | undefined;
    bench.run(bench.worker.timer(), (step) => {
      if (step.do === "arm") timeoutMs = step.timeoutMs;
    });
    return timeoutMs;
  };
  assert.deepEqual([1, 4, 10].map(timeoutWith), [300, 300, 260]);
});
