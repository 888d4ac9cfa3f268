import assert from "node:assert/strict";
import { test } from "node:test";
import { checkSafety } from "../support/safety.ts";
import { CANNOT } from "../unit/network/test-network.ts";
import { describePlanned, formPlanned, plannedChanges } from "./support/planned.ts";

const SEED = 3;
/** `npm run soak -- nlb` makes two hundred, of more kinds. */
const CHANGES = 20;

test(
  `${CHANGES} planned changes under load: no connection breaks, no client is answered twice`,
  { skip: CANNOT },
  async (context) => {
    const cluster = await formPlanned(false);
    try {
      const outcome = await plannedChanges(cluster, {
        seed: SEED,
        changes: CHANGES,
        isLong: false,
        report: () => undefined,
      });
      for (const line of describePlanned(outcome).split("\n")) context.diagnostic(line);
      checkSafety("two owners", () => {
        assert.deepEqual(outcome.doubles, []);
        assert.equal(outcome.datagrams.twice, 0);
      });
      assert.deepEqual(outcome.broken, []);
      assert.deepEqual(outcome.sessions.problems, []);
      assert.ok(
        outcome.connections > 200 && outcome.sessions.answers > 500,
        `${outcome.connections} connections, ${outcome.sessions.answers} answers`,
      );
    } finally {
      await cluster.close();
    }
  },
);
