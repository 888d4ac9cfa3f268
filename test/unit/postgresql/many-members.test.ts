import assert from "node:assert/strict";
import { test } from "node:test";
import { slotOf } from "../../../src/drivers/postgresql/configuration.ts";
import { BUSY_MS, Pace } from "../../../src/drivers/postgresql/parts.ts";
import type { Parts } from "../../../src/drivers/postgresql/parts.ts";
import { Upstream } from "../../../src/drivers/postgresql/upstream.ts";
import type { OwnReading } from "../../../src/drivers/postgresql/upstream.ts";
import type { AssignedMember, ReplicaAssignment } from "../../../src/model/replicas/members.ts";
import { ReplicaLinks } from "../../../src/monitor/runtime/replica-links.ts";

/** When many replicated roles fail over together, their members leave the processors to the servers. */

test("a member is woken only by a change of its own role", () => {
  const links = new ReplicaLinks(() => undefined);
  const woken: string[] = [];
  for (const role of ["g1.1", "g1.2"])
    links.linkOf(role, new AbortController().signal, () => undefined).watch(() => woken.push(role));
  const assign = (...primaries: (string | null)[]): string[] => {
    const assignments = primaries.map((primary, at) => ({ role: `g1.${at + 1}`, primary }) as ReplicaAssignment);
    links.handle({ kind: "replicas", assignments });
    return woken.splice(0);
  };
  assert.deepEqual(assign("n1", "n1"), ["g1.1", "g1.2"]);
  assert.deepEqual(assign("n1", null), ["g1.2"]);
  assert.deepEqual(assign("n1"), ["g1.2"]);
});

test("busy members share one rate of steps, and one that is alone has all of it", () => {
  const pace = new Pace();
  const members = Array.from({ length: 10 }, () => ({}));
  const stepsPerSecond = (some: readonly object[]): number => {
    for (const member of some) pace.pauseMs(member, BUSY_MS);
    return Math.round(some.reduce<number>((sum, member) => sum + 1_000 / pace.pauseMs(member, BUSY_MS), 0));
  };
  assert.equal(stepsPerSecond(members.slice(0, 2)), stepsPerSecond(members));
  assert.equal(pace.pauseMs(members[0]!, 0), 0);
  for (const member of members.slice(1)) assert.equal(pace.pauseMs(member, 500), 500);
  assert.equal(pace.pauseMs(members[0]!, BUSY_MS), BUSY_MS);
});

test("a standby opens a connection for its timeline only when it has replayed more, or has restarted", async () => {
  const members = [1, 2].map((id) => ({ id, node: `n${id}`, address: `10.0.0.${id}` }) as AssignedMember);
  const primary = { timeline: 2, flushed: 200, slots: [{ name: slotOf(members[1]!), position: 100 }] };
  let connections = 0;
  const close = (): void => undefined;
  const server = {
    starts: 1,
    isRunning: true,
    startedAtMs: Infinity,
    session: () => ({ row: async () => (connections++, { timeline: "1" }), close }),
    sessionWith: () => ({ poll: async () => ({ server: primary }), row: async () => ({ text: "1\t0/C8\n" }), close }),
  };
  const assignment = { members, primary: "n1", ledger: { generation: 2 } };
  const upstream = new Upstream({ server, assignment, context: { nodeName: "n2" } } as unknown as Parts);
  upstream.follow();
  await upstream.poll();
  const step = async (replayed: number): Promise<unknown[]> => {
    const own = { replayed, receivedTimeline: null, isReplayDone: true } as OwnReading;
    return [(await upstream.compare(own, { isStreaming: false, isFresh: false }))?.kinship, connections];
  };
  assert.deepEqual([await step(100), await step(100)].flat(), ["fits", 1, "fits", 1]);
  assert.deepEqual(await step(300), ["diverged", 2]);
  server.starts++;
  assert.deepEqual(await step(300), ["diverged", 3]);
});
