import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { LateRenewals } from "../../../src/consensus/lease/rules/late-renewals.ts";
import { isRealTime } from "../../../src/platform/real-time.ts";
import { leaseFindings } from "../../../src/service/checks/lease-findings.ts";

/** What a node reports about its lease, word by word: it is read in `muster status`. */

const MINUTE_MS = 60_000;

function lateBy(leftMs: number): LateRenewals {
  const renewals = new LateRenewals();
  for (const minute of [0, 1, 2]) renewals.add({ atMs: minute * MINUTE_MS, leftMs, leaseMs: 750 });
  return renewals;
}

test("all is healthy: nothing is found", () => {
  const lease = { late: new LateRenewals(), realTimeProblem: null };
  assert.deepEqual(leaseFindings("n3", lease, true, 0), []);
  // corosync is just starting, or the nodes are not machines.
  assert.deepEqual(leaseFindings("n3", lease, null, 0), []);
});

test("a lease that is renewed late has a command that gives it more time", () => {
  const [finding, more] = leaseFindings("n3", { late: lateBy(40), realTimeProblem: null }, true, 2 * MINUTE_MS);
  assert.deepEqual(finding, {
    code: "lease",
    text:
      "The lease of n3 is repeatedly renewed late, and has nearly expired. While it is expired, clients do not " +
      "reach the roles of n3. The machine or its network is overloaded. If that cannot be changed, increase " +
      "DetectionTime.",
    command: "muster cluster set DetectionTime=2.2s --dry-run",
  });
  assert.equal(more, undefined);
  const [ranOut] = leaseFindings("n3", { late: lateBy(-40), realTimeProblem: null }, true, 2 * MINUTE_MS);
  assert.match(ranOut!.text, /renewed late, and has expired\./);
});

test("a refusal of real-time priority is reported for the process that requested it", () => {
  const messageOf = (problem: string | null, isEngine: boolean): string | undefined =>
    leaseFindings("n3", { late: new LateRenewals(), realTimeProblem: problem }, isEngine, 0)[0]?.text;
  const start = "When the machine of n3 is busy, its roles may pause or move: the system refused real-time priority to";
  assert.equal(messageOf("refused", true), `${start} its lease.`);
  assert.equal(messageOf(null, false), `${start} corosync.`);
  assert.equal(messageOf("refused", false), `${start} corosync and its lease.`);
});

test("the kernel reports which process has real-time priority", async (context) => {
  assert.equal(isRealTime(process.pid), false);
  assert.equal(isRealTime(2 ** 30), null);
  const child = spawn("chrt", ["-r", "1", "sleep", "60"], { stdio: "ignore" });
  const gone = once(child, "exit").catch(() => [1]);
  const isAllowed = await Promise.race([
    gone.then(() => false),
    new Promise((resolve) => setTimeout(resolve, 500, true)),
  ]);
  try {
    if (isAllowed === false) return context.skip("real-time priority is not allowed here");
    assert.equal(isRealTime(child.pid!), true);
  } finally {
    child.kill();
    await gone;
  }
});
