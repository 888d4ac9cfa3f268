import assert from "node:assert/strict";
import { test } from "node:test";
import { Script } from "./script.ts";

/** How often gates close while the terms change and ticks are lost (docs/safety.md, "How often a gate closes"). */

/** The shortest token. Everything scales with it, except for the latency of the network. */
const TOKEN_MS = 100;

/** How often a gate closes in that time, looked at every 2 ms. */
function closings(script: Script, ms: number): number {
  const wasOpen = script.machines.map(() => true);
  let count = 0;
  for (let passedMs = 0; passedMs < ms; passedMs += 2) {
    script.wait(2);
    for (const [at, { gate, clock }] of script.machines.entries()) {
      const isOpen = gate.isOpen(clock.exactMs);
      if (wasOpen[at] && !isOpen) count++;
      wasOpen[at] = isOpen;
    }
  }
  return count;
}

/** Two nodes are the worst case: each needs the echo of the other one. */
function twoNodes(seed: number): Script {
  return new Script(seed, { nodes: 2, hasWitness: false, tokenMs: TOKEN_MS });
}

test("no gate closes when any two of the eight ticks around a change of the terms are lost", () => {
  const closed: string[] = [];
  for (let seed = 1; seed <= 12; seed++) {
    const script = twoNodes(seed);
    for (let first = 0; first < 8; first++)
      for (let second = first + 1; second < 8; second++)
        for (const beforeMs of [0, 20, 40, 60]) {
          let sent = 0;
          script.drops = (what) => what === "TICK" && [first, second].includes(sent++);
          const before = closings(script, beforeMs);
          script.proposeTo(1, 2);
          if (before + closings(script, script.random.integer(400, 440)) > 0)
            closed.push(`seed ${seed}: ticks ${first} and ${second}, counted from ${beforeMs} ms before the change`);
        }
  }
  assert.deepEqual(closed, []);
});

test("with 5 % of the ticks lost, a gate closes in fewer than 2 of 1,000 changes of the terms", (context) => {
  let changes = 0;
  let closed = 0;
  for (let seed = 1; seed <= 50; seed++) {
    const script = twoNodes(seed);
    script.lossChance = 0.05;
    for (let time = 0; time < 100; time++) {
      script.proposeTo(1, 2);
      closed += closings(script, script.random.integer(300, 340));
    }
    changes += script.counts.get("ACTIVE")! - 1;
  }
  context.diagnostic(`${closed} closings in ${changes} changes`);
  assert.ok(closed < (2 * changes) / 1_000, `${closed} closings in ${changes} changes`);
});
