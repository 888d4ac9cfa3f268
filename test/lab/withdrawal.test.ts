import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../simulation/random.ts";
import { nowMs } from "./support/clock.ts";
import { Scene } from "./support/scene.ts";
import { watchStability } from "./support/stability.ts";

/** Nodes withdraw when they reach only some of the others. `ROUNDS=30` runs more rounds, `SEED=n` repeats the pairs. */

const ROUNDS = Number(process.env["ROUNDS"] ?? 20);
const SEED = Number(process.env["SEED"] ?? Date.now() % 1_000_000);
/** docs/safety.md, "The log". */
const PROMISED_MS = 15_000;

test("five nodes have a stable view soon after two pairs stop reaching each other", async (context) => {
  const random = new Random(SEED);
  await Scene.with({ hosts: 5, evidenceTo: process.env["EVIDENCE"] }, async (scene) => {
    const times: number[] = [];
    for (let round = 1; round <= ROUNDS; round++) {
      await scene.untilWhole();
      const left = [...scene.names];
      const draw = (): string => left.splice(random.integer(0, left.length - 1), 1)[0]!;
      const pairs = [[draw(), draw()] as const, [draw(), draw()] as const];
      for (const [one, other] of pairs) await scene.lab.cut(one, { from: other });
      const { changedMs, members } = await watchStability(scene.cluster, scene.names, nowMs());
      process.stderr.write(
        `${new Date().toISOString()} round ${round}, ${pairs.map((pair) => pair.join("-")).join(" and ")}: ` +
          `${members.join(", ")} after ${(changedMs / 1_000).toFixed(1)} s\n`,
      );
      times.push(changedMs);
      await scene.lab.heal();
      scene.forget();
    }
    const seconds = times.toSorted((a, b) => a - b).map((ms) => (ms / 1_000).toFixed(1));
    context.diagnostic(`seed ${SEED}, seconds until the stable view: ${seconds.join(" ")}`);
    assert.ok(Math.max(...times) <= PROMISED_MS, `seed ${SEED}: a round took ${seconds.at(-1)} s`);
  });
});
