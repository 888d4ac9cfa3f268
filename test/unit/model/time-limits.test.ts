import assert from "node:assert/strict";
import { test } from "node:test";
import { PROFILES, TOKEN_MS_MAX, TOKEN_MS_MIN } from "../../../src/model/heartbeat.ts";
import { timeLimits } from "../../../src/model/time-limits.ts";

test("a short heartbeat does not shorten the limits", () => {
  for (const tokenMs of [undefined, TOKEN_MS_MIN, PROFILES.fast, PROFILES.standard])
    assert.deepEqual(timeLimits(tokenMs), {
      silenceMs: 250,
      hangMs: 3_000,
      answerMs: 5_000,
      startMs: 15_000,
      engineStartMs: 20_000,
    });
});

test("the limits grow with the heartbeat", () => {
  const slow = { silenceMs: 1_250, hangMs: 15_000, answerMs: 25_000, startMs: 75_000, engineStartMs: 100_000 };
  assert.deepEqual(timeLimits(PROFILES.slow), slow);
});

test("a node notices that its main loop hangs before systemd does, after 30 s", () => {
  assert.ok(timeLimits(TOKEN_MS_MAX).hangMs < 30_000);
});
