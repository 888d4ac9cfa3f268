import assert from "node:assert/strict";
import { test } from "node:test";
import { neighboursOf } from "../../../src/platform/network/neighbour-table.ts";
import { OutsideWatch } from "../../../src/platform/network/outside-watch.ts";

/** Machines outside of the cluster that an adapter may reach. */

const ROUTES = `Iface	Destination	Gateway 	Flags	RefCnt	Use	Metric	Mask		MTU	Window	IRTT
eth0	00000000	FE004D0A	0003	0	0	0	00000000	0	0	0
eth0	00004D0A	00000000	0001	0	0	0	00FFFFFF	0	0	0
eth1	0000000A	01004E0A	0003	0	0	0	000000FF	0	0	0
`;
const TABLE = `IP address       HW type     Flags       HW address            Mask     Device
10.77.0.254      0x1         0x2         02:4d:4c:00:00:fe     *        eth0
10.77.0.250      0x1         0x2         02:4d:4c:00:00:fa     *        eth0
10.77.0.9        0x1         0x0         00:00:00:00:00:00     *        eth0
10.78.0.2        0x1         0x2         02:4d:4c:00:01:02     *        eth1
`;

const NO_HOSTS = { outside: () => [], isInside: () => false };

test("gateways come first, and machines that never answered are left out", () => {
  assert.deepEqual(neighboursOf("eth0", ROUTES, TABLE), ["10.77.0.254", "10.77.0.250"]);
  assert.deepEqual(neighboursOf("eth1", ROUTES, TABLE), ["10.78.0.1", "10.78.0.2"]);
  assert.deepEqual(neighboursOf("eth2", ROUTES, TABLE), []);
  assert.deepEqual(neighboursOf("eth0", "", ""), []);
});

test("a silence counts after three rounds, an answer at once, and nothing is asked unless it is needed", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let nowMs = 0;
  let isThere = false;
  let rounds = 0;
  const watch = new OutsideWatch({
    neighboursOf: (adapter) => (adapter === "eth0" ? ["10.77.0.254"] : []),
    ask: (_, neighbours) => {
      rounds++;
      return Promise.resolve(isThere ? neighbours : []);
    },
    nowMs: () => nowMs,
  });
  const second = async (): Promise<void> => {
    nowMs += 1_000;
    t.mock.timers.tick(1_000);
    // What waits for the timer and for the answer.
    for (let turn = 0; turn < 10; turn++) await Promise.resolve();
  };
  assert.equal(rounds, 0);
  const seen: (boolean | null)[] = [];
  for (let round = 0; round < 5; round++) {
    seen.push(watch.isAnswered("eth0", "gateway", NO_HOSTS));
    await second();
  }
  // The first round is asked at once.
  assert.deepEqual(seen, [null, null, false, false, false]);
  isThere = true;
  await second();
  assert.equal(watch.isAnswered("eth0", "gateway", NO_HOSTS), true);
  assert.equal(watch.isAnswered("eth1", "gateway", NO_HOSTS), null);
  for (let round = 0; round < 8; round++) await second();
  const before = rounds;
  await second();
  assert.equal(rounds, before, "it is no longer asked for");
  assert.equal(watch.isAnswered("eth0", "gateway", NO_HOSTS), null, "an old answer says nothing");
});

test("the witness is asked also if the kernel has forgotten it, and other nodes are never asked", () => {
  const asked: (readonly string[])[] = [];
  const watch = new OutsideWatch({
    neighboursOf: (_, by) => (by === "gateway" ? [] : ["10.77.0.2"]),
    ask: (_, neighbours) => (asked.push(neighbours), new Promise(() => undefined)),
  });
  watch.isAnswered("eth0", "neighbour", { outside: () => ["10.77.0.3"], isInside: (one) => one === "10.77.0.2" });
  assert.deepEqual(asked, [["10.77.0.3"]]);
});
