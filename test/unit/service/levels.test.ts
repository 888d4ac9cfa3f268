import assert from "node:assert/strict";
import { test } from "node:test";
import { BEGUN_PER_RESEND, Levels } from "../../../src/consensus/node/levels.ts";
import type { CoreInput } from "../../../src/model/inputs.ts";

function levelsOf(sent: CoreInput[], isWithdrawingMount = (): boolean => false): Levels {
  return new Levels(
    { node: 1, incarnation: 1 },
    {
      nowMs: () => 0,
      inventory: () => [],
      holdOver: () => null,
      isWithdrawingMount,
      submit: (input) => sent.push(input),
    },
  );
}

test("the end of a life that is heard several times is one entry in a view, and is repeated until it is one", () => {
  const sent: CoreInput[] = [];
  const levels = levelsOf(sent);
  const dead = { node: 2, incarnation: 7 };
  levels.release(dead);
  levels.release(dead);
  assert.equal(sent.length, 1);
  levels.sendAgain(true);
  assert.equal(sent.length, 2);
  levels.seen(sent[0]!);
  levels.release(dead);
  levels.sendAgain(true);
  assert.equal(sent.length, 2);
  levels.viewActive();
  levels.release(dead);
  assert.equal(sent.length, 3);
});

test("a start in progress is reported only if it lasts", () => {
  const sent: CoreInput[] = [];
  const levels = levelsOf(sent);
  const report = { kind: "state", generation: 1, effect: "1.1.0", reason: "", processId: null } as const;
  const reported = (): unknown[] => sent.map((one) => one.kind === "report" && `${one.resource} ${one.state}`);
  for (const resource of ["quick", "slow"]) levels.report({ ...report, resource, state: "onlinePending" });
  levels.report({ ...report, resource: "quick", state: "online" });
  assert.deepEqual(reported(), ["quick online"]);
  levels.seen(sent[0]!);
  levels.sendAgain(true);
  assert.deepEqual(reported(), ["quick online", "slow onlinePending"]);
});

test("starts in progress take only a few entries at a time, and never hold back a result", () => {
  const sent: CoreInput[] = [];
  const levels = levelsOf(sent);
  const report = { kind: "state", generation: 1, effect: "1.1.0", reason: "", processId: null } as const;
  for (let at = 0; at <= BEGUN_PER_RESEND; at++)
    levels.report({ ...report, resource: `r${at}`, state: "onlinePending" });
  levels.report({ ...report, resource: "done", state: "online" });
  const repeat = (): unknown[] => {
    sent.length = 0;
    levels.sendAgain(true);
    for (const input of sent) levels.seen(input);
    return sent.map((one) => one.kind === "report" && one.resource);
  };
  assert.deepEqual(repeat().slice(BEGUN_PER_RESEND), ["done"]);
  assert.deepEqual(repeat(), [`r${BEGUN_PER_RESEND}`]);
});

test("the loss of a monitor is reported only when the log has the withdrawal of the mount, also in a new view", () => {
  const sent: CoreInput[] = [];
  let isWithdrawing = true;
  const levels = levelsOf(sent, () => isWithdrawing);
  const access = { resource: "access", generation: 1, effect: "1.1.0", state: "online", processId: null } as const;
  levels.monitorDied("it was killed", [access]);
  levels.viewActive();
  levels.sendAgain(true);
  assert.equal(sent.length, 0);
  isWithdrawing = false;
  levels.sendAgain(true);
  assert.deepEqual(
    sent.map(({ kind }) => kind),
    ["inventory", "report"],
  );
});
