import assert from "node:assert/strict";
import { test } from "node:test";
import { Script } from "./script.ts";

/** The check of a recovery allows `longestWaitMs`, which must be enough and no more than is needed. */

for (const tokenMs of [100, 200, 600])
  test(`with a token of ${tokenMs} ms, all roles of a lost node are served after the longest takeover wait`, () => {
    let longestUsed = 0;
    for (let seed = 1; seed <= 8; seed++) {
      const script = new Script(seed, { nodes: 3, hasWitness: false, tokenMs });
      script.wait(4_000);
      script.switchOff(1);
      script.form(2, 3);
      const isServed = (): boolean => script.roles.every((role) => script.computers.some((one) => one.serves(role)));
      let waitedMs = 0;
      for (; !isServed(); waitedMs += 10) {
        assert.ok(waitedMs <= script.longestWaitMs, `seed ${seed}`);
        script.wait(10);
      }
      longestUsed = Math.max(longestUsed, waitedMs / script.longestWaitMs);
    }
    assert.ok(longestUsed > 0.7, `${longestUsed}`);
  });
