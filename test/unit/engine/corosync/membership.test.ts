import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { ErrorCode } from "../../../../src/model/errors.ts";
import { TestNetwork, whyNot } from "./network.ts";
import type { TestHost } from "./network.ts";
import { clock, median, nodesOf, pause, startMember } from "./process.ts";
import type { TestProcess } from "./process.ts";

/** Who is here, with real corosync: three machines, one link. */

const skip = whyNot();
let network: TestNetwork;
let hosts: TestHost[] = [];
let members: TestProcess[] = [];
const ALL = [1, 2, 3];

before(() => {
  if (skip !== false) return;
  network = new TestNetwork();
  hosts = network.hosts;
  for (const host of hosts) host.startCorosync();
});
after(async () => {
  if (skip === false) await network.end();
});

test("three nodes form, and each receives the same from every node, itself included", { skip }, async () => {
  members = hosts.map((host) => startMember(host));
  await Promise.all(members.map((member) => member.membership(ALL)));
  await Promise.all(members.map((member) => member.event((event) => event.event === "started")));
  for (const member of members) member.send({ do: "multicast", text: `from ${member.host.node}` });
  for (const member of members) {
    for (const node of ALL)
      await member.event(
        (event) => event.event === "message" && event["text"] === `from ${node}` && event.from?.node === node,
      );
    for (const event of member.events.filter((one) => one.event === "members")) {
      assert.deepEqual(
        nodesOf(event),
        nodesOf(event).toSorted((a, b) => a - b),
        "sorted by node",
      );
      assert.ok(nodesOf(event).includes(member.host.node), "self is in it");
    }
  }
});

test("messages of each sender come in order, without gaps", { skip }, async () => {
  const count = 3_000;
  for (const member of members) {
    member.send({ do: "quiet", quiet: true });
    member.send({ do: "expect", count: count * members.length });
  }
  const marks = members.map((member) => member.mark);
  for (const member of members) member.send({ do: "stream", count, bytes: 400, window: 50 });
  for (const [position, member] of members.entries()) {
    await member.event((event) => event.event === "reached", marks[position]);
    const counted = await member.ask({ do: "count" }, "count");
    assert.equal(counted["gaps"], 0);
    assert.equal(counted["seen"], count * members.length);
    member.send({ do: "quiet", quiet: false });
  }
});

test(
  "kill -9 of a process is a membership change at once, and its successor is another incarnation",
  { skip },
  async (t) => {
    const times: number[] = [];
    for (let trial = 0; trial < 5; trial++) {
      const [one, two, three] = members as [TestProcess, TestProcess, TestProcess];
      const marks = [one.mark, two.mark];
      const killedAt = three.signal("SIGKILL");
      const changes = await Promise.all(
        [one, two].map((member, position) => member.membership([1, 2], marks[position])),
      );
      times.push(...changes.map((change) => change.at - killedAt));
      members[2] = startMember(three.host);
      const back = await Promise.all(members.map((member) => member.membership(ALL)));
      const incarnations = new Set(back.map((event) => event.members?.[2]?.incarnation));
      assert.equal(incarnations.size, 1);
    }
    t.diagnostic(
      `kill -9 of a process: ${median(times).toFixed(1)} ms (median of ${times.length}) to onMembers, at most ` +
        `${Math.max(...times).toFixed(1)}`,
    );
    assert.ok(median(times) < 5_000, "corosync tells it, nobody waits for a silence");
  },
);

test("a process that goes and comes inside of one membership of corosync is noticed", { skip }, async () => {
  const [one, two, three] = members as [TestProcess, TestProcess, TestProcess];
  const mark = one.mark;
  three.send({ do: "stop" });
  members[2] = startMember(three.host);
  await Promise.all(
    members.map((member, position) =>
      member.event(
        (event) =>
          event.event === "members" &&
          event.members?.[2] !== undefined &&
          nodesOf(event).join() === "1,2,3" &&
          event.members[2].incarnation > (incarnationOf(three) ?? 0),
        position === 0 ? mark : 0,
      ),
    ),
  );
  assert.ok(one.events.slice(mark).filter((event) => event.event === "members").length >= 1);
  await three.exited;
  assert.equal(
    two.events.some((event) => event.event === "lost"),
    false,
  );
});

test("stop: the others see it at once, and the process exits", { skip }, async (t) => {
  const [one, two, three] = members as [TestProcess, TestProcess, TestProcess];
  const mark = one.mark;
  const stopped = await three.ask({ do: "stop" }, "stopped");
  const left = await one.membership([1, 2], mark);
  t.diagnostic(
    `left ${(left.at - stopped.at).toFixed(0)} ms after stop() was done, which took ` +
      `${Number(stopped["tookMs"]).toFixed(0)} ms`,
  );
  assert.equal(await three.exited, 0);
  members[2] = startMember(three.host);
  await Promise.all(members.map((member) => member.membership(ALL)));
  assert.equal(
    two.events.some((event) => event.event === "lost"),
    false,
  );
});

test("process.exit without stop, and an uncaught exception, terminate the process as usual", { skip }, async () => {
  for (const [command, code] of [
    [{ do: "exit", code: 7 }, 7],
    [{ do: "fail" }, 1],
    [{ do: "exit", code: 0 }, 0],
  ] as const) {
    const [one, two, three] = members as [TestProcess, TestProcess, TestProcess];
    // With messages under way the thread is in the middle of its work.
    for (const member of [one, two]) member.send({ do: "stream", count: 2_000, bytes: 200, window: 50 });
    for (const member of members) member.send({ do: "quiet", quiet: true });
    three.send(command);
    assert.equal(await three.exited, code, three.errors);
    await one.membership([1, 2]);
    members[2] = startMember(three.host);
    await Promise.all(members.map((member) => member.membership(ALL)));
    for (const member of members) member.send({ do: "quiet", quiet: false });
  }
});

test(
  "corosync is killed and comes back: alone, then with all nodes again, as the same incarnation",
  { skip },
  async () => {
    const [one, , three] = members as [TestProcess, TestProcess, TestProcess];
    const marks = members.map((member) => member.mark);
    three.host.corosync?.kill("SIGKILL");
    await three.membership([3], marks[2]);
    await one.membership([1, 2], marks[0]);
    // Alone, it still hears itself.
    three.send({ do: "multicast", text: "to myself" });
    await three.event((event) => event.event === "message" && event["text"] === "to myself", marks[2]);
    three.host.startCorosync();
    const back = await three.membership(ALL, marks[2]);
    assert.equal(back.members?.[2]?.incarnation, incarnationOf(three));
    await one.membership(ALL, marks[0]);
    three.send({ do: "multicast", text: "back" });
    await one.event((event) => event.event === "message" && event["text"] === "back", marks[0]);
    assert.equal(
      three.events.some((event) => event.event === "lost"),
      false,
    );
  },
);

test(
  "corosync hangs: this node's main loop keeps running and learns that it is alone; the others continue without it",
  { skip },
  async (t) => {
    const [one, two, three] = members as [TestProcess, TestProcess, TestProcess];
    const marks = members.map((member) => member.mark);
    three.send({ do: "delay" });
    const stoppedAt = clock();
    three.host.corosync?.kill("SIGSTOP");
    try {
      const lost = await one.membership([1, 2], marks[0]);
      await two.membership([1, 2], marks[1]);
      t.diagnostic(`the others noticed after ${(lost.at - stoppedAt).toFixed(0)} ms (token 500)`);
      three.send({ do: "multicast", text: "into the void" });
      const alone = await three.membership([3], marks[2]);
      t.diagnostic(`it was told that it is alone after ${(alone.at - stoppedAt).toFixed(0)} ms`);
      await pause(2_000);
      const delay = await three.ask({ do: "delay" }, "delay");
      t.diagnostic(`largest delay of its event loop: ${Number(delay["maximumMs"]).toFixed(0)} ms`);
      assert.ok(Number(delay["maximumMs"]) < 1_500, "it stood still for 2,000 ms or more");
    } finally {
      three.host.corosync?.kill("SIGCONT");
    }
    for (const [position, member] of members.entries()) await member.membership(ALL, marks[position]);
    three.send({ do: "multicast", text: "after the pause" });
    await one.event((event) => event.event === "message" && event["text"] === "after the pause", marks[0]);
    assert.equal(
      members.some((member) => member.events.some((event) => event.event === "lost")),
      false,
    );
  },
);

test("corosync hung for a moment: a node that was away is notified again", { skip }, async () => {
  const three = members[2] as TestProcess;
  const marks = members.map((member) => member.mark);
  three.host.corosync?.kill("SIGSTOP");
  await members[0]!.membership([1, 2], marks[0]);
  three.host.corosync?.kill("SIGCONT");
  for (const [position, member] of members.entries()) await member.membership(ALL, marks[position]);
});

test("stop and exit are not held up by a corosync that stands still", { skip }, async (t) => {
  for (const command of [{ do: "stop" }, { do: "exit", code: 5 }, { do: "fail", code: 1 }]) {
    const [one, , three] = members as [TestProcess, TestProcess, TestProcess];
    const mark = one.mark;
    three.host.corosync?.kill("SIGSTOP");
    try {
      // Long enough for the thread to wait for the states of the links.
      await pause(600);
      const at = clock();
      three.send(command);
      assert.equal(await three.exited, command.code ?? 0, three.errors);
      if (command.do === "fail") assert.match(three.errors, /on purpose/, "the uncaught error is printed");
      t.diagnostic(`${command.do}: ended after ${(clock() - at).toFixed(0)} ms`);
    } finally {
      three.host.corosync?.kill("SIGCONT");
    }
    members[2] = startMember(three.host);
    await members[2].membership(ALL);
    await one.membership(ALL, mark);
  }
});

test("an engine that starts while corosync hangs is alone, and joins when corosync resumes", { skip }, async () => {
  const three = members[2] as TestProcess;
  await three.ask({ do: "stop" }, "stopped");
  await three.exited;
  three.host.corosync?.kill("SIGSTOP");
  try {
    members[2] = startMember(three.host, { hangTimeoutMs: 600 });
    await members[2].membership([3]);
    await members[2].event((event) => event.event === "started");
  } finally {
    three.host.corosync?.kill("SIGCONT");
  }
  await members[2].membership(ALL);
});

test("a link is cut and healed", { skip }, async (t) => {
  const marks = members.map((member) => member.mark);
  const cutAt = clock();
  network.cut(hosts[2]!, 0);
  const [lost] = await Promise.all([
    members[0]!.membership([1, 2], marks[0]),
    members[1]!.membership([1, 2], marks[1]),
    members[2]!.membership([3], marks[2]),
  ]);
  network.heal(hosts[2]!, 0);
  await Promise.all(members.map((member, position) => member.membership(ALL, marks[position])));
  t.diagnostic(`noticed after ${(lost.at - cutAt).toFixed(0)} ms (token 500)`);
  members[2]!.send({ do: "multicast", text: "healed" });
  await members[0]!.event((event) => event.event === "message" && event["text"] === "healed", marks[0]);
});

test(
  "a node of another version is refused by name of both versions, and the cluster stays as it is",
  { skip },
  async () => {
    const three = members[2] as TestProcess;
    await three.ask({ do: "stop" }, "stopped");
    await members[0]!.membership([1, 2]);
    const marks = members.map((member) => member.mark);
    const stranger = startMember(three.host, { protocolVersion: 2 });
    assert.match(await refusal(stranger, "MUSTER_VERSION_MISMATCH"), /\b[12]\b.* 1\b.* 2\b/);
    await members[0]!.event(
      (event) => event.event === "notice" && String(event["text"]).includes("protocol version 2"),
      marks[0],
    );
    assert.equal(
      members[0]!.events.slice(marks[0]).some((event) => event.event === "members"),
      false,
    );
    await stranger.exited;
    members[2] = startMember(three.host);
    await Promise.all(members.map((member) => member.membership(ALL)));
  },
);

test("a newer incarnation of a node replaces the older one, which is notified", { skip }, async () => {
  const [one, , three] = members as [TestProcess, TestProcess, TestProcess];
  const mark = one.mark;
  members[2] = startMember(three.host);
  const lost = await three.event((event) => event.event === "lost");
  assert.match(String(lost["reason"]), /incarnation/);
  // The older one may be notified before the newer one has seen a peer.
  await members[2].membership(ALL);
  const newer = incarnationOf(members[2]);
  await one.event(
    (event) =>
      event.event === "members" && nodesOf(event).join() === "1,2,3" && event.members?.[2]?.incarnation === newer,
    mark,
  );
  three.signal("SIGKILL");
});

test("the same incarnation started twice: the second one is refused", { skip }, async () => {
  const [one, , three] = members as [TestProcess, TestProcess, TestProcess];
  const mark = one.mark;
  const twin = startMember(three.host, { self: { node: 3, incarnation: incarnationOf(three) ?? 0 } });
  await refusal(twin, "MUSTER_NODE_IN_USE");
  assert.equal(
    three.events.some((event) => event.event === "lost"),
    false,
  );
  three.send({ do: "multicast", text: "still here" });
  await one.event((event) => event.event === "message" && event["text"] === "still here", mark);
  await twin.exited;
});

test("an engine for another node than corosync's is refused", { skip }, async () => {
  const wrong = startMember(hosts[0]!, { self: { node: 9, incarnation: 1 } });
  assert.match(await refusal(wrong, "MUSTER_INVALID_ARGUMENT"), /node 1\b.*node 9\b/);
  await wrong.exited;
});

function incarnationOf(member: TestProcess): number | undefined {
  return member.events
    .findLast((event) => event.event === "members")
    ?.members?.find((one) => one.node === member.host.node)?.incarnation;
}

/** On a busy machine a node may start alone, and be refused when it hears of the others. @returns why */
async function refusal(member: TestProcess, code: ErrorCode): Promise<string> {
  const refused = await member.event(({ event }) => event === "notStarted" || event === "lost");
  if (refused.event === "lost") return String(refused["reason"]);
  assert.equal(refused["code"], code);
  return String(refused["message"]);
}
