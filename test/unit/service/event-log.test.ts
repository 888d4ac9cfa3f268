import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, mock, test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { ClusterEvent } from "../../../src/model/events.ts";
import type { CoreInput } from "../../../src/model/inputs.ts";
import { EventLog } from "../../../src/service/events/event-log.ts";
import { OwnEvents } from "../../../src/service/events/own-events.ts";
import { selectEvents } from "../../../src/service/history/events.ts";
import type { EventQuery } from "../../../src/service/history/events.ts";
import type { RpcMethod, Rpc } from "../../../src/service/peers/rpc.ts";
import { Driver } from "../core/driver.ts";

/** Nodes that remember in memory, and ask each other by a call. */
class Nodes {
  readonly logs: EventLog[];
  readonly kept: ClusterEvent[][] = [[], [], []];
  readonly isSilent = [false, false, false];

  constructor() {
    this.logs = this.kept.map((_, at) => this.#create(at));
  }

  #create(at: number): EventLog {
    const kept = this.kept[at]!;
    const others = [0, 1, 2].filter((other) => other !== at);
    const askOthers = async (_what: RpcMethod, about: unknown): Promise<unknown> =>
      Promise.all(
        others.map(async (other) => ({
          node: `node${other + 1}`,
          answer: this.isSilent[other] === true ? null : await this.logs[other]!.known(about as EventQuery),
        })),
      );
    return new EventLog({
      store: {
        recordEvents: (events) => void kept.push(...events),
        events: async (query) => selectEvents(kept, query),
      },
      self: () => ({ id: at + 1, name: `node${at + 1}` }),
      state: () => null,
      rpc: { ask: async () => null, askOthers } as unknown as Rpc,
    });
  }
}

/** A cluster whose nodes receive only the events that they were present for. */
class Reporting extends Driver {
  present: readonly EventLog[] = [];
  isReplayed = false;

  override step(input: CoreInput): ReturnType<Driver["step"]> {
    const result = super.step(input);
    for (const log of this.present) log.onEntry(result, this.state, this.isReplayed);
    return result;
  }
}

const ids = (events: readonly ClusterEvent[]): string[] => events.map(({ id }) => id);

test("whichever node is asked, it is the same story; who does not answer is named", async () => {
  const nodes = new Nodes();
  const [first, second, third] = nodes.logs as [EventLog, EventLog, EventLog];
  const driver = new Reporting();
  driver.present = nodes.logs;
  driver.view();
  // The third one is cut off, and writes down what happens to it.
  driver.present = [first, second];
  driver.down(3);
  third.own("QuorumLost", "node3 has no majority.", { atMs: 5_000 });
  const stories = await Promise.all(nodes.logs.map((log) => log.list({ limit: 100 })));
  const [story] = stories;
  assert.ok(story!.events.some(({ code }) => code === 1135));
  assert.ok(story!.events.some(({ code, node }) => code === 1177 && node === "node3"));
  for (const one of stories) assert.deepEqual([ids(one.events), one.missing], [ids(story!.events), []]);
  nodes.isSilent[2] = true;
  const without = await first.list({ limit: 100 });
  assert.deepEqual(without.missing, ["node3"]);
  assert.ok(!without.events.some(({ code }) => code === 1177));
});

test("a node that comes back learns what it missed, and sends it to its followers", () => {
  const [log] = new Nodes().logs as [EventLog];
  const reported: string[] = [];
  log.listen(({ id }) => reported.push(id));
  const driver = new Reporting();
  driver.present = [log];
  driver.view();
  driver.present = [];
  driver.do({ verb: "group.create", name: "missed" });
  driver.present = [log];
  driver.isReplayed = true;
  const seen = reported.length;
  driver.do({ verb: "group.create", name: "read again" });
  assert.equal(reported.length, seen, "what is read again is no news");
  driver.isReplayed = false;
  driver.state = core.restore(core.snapshot(driver.state));
  driver.do({ verb: "group.create", name: "new" });
  assert.ok(reported.length > seen + 2);
  assert.deepEqual(reported, ids(core.events(driver.state)), "all of it, once and in order");
});

describe("what a node writes down for itself", () => {
  const written: string[] = [];
  const known: ClusterEvent[] = [];
  const events = {
    own: (name: string) => void written.push(name),
    known: async (query: EventQuery) => selectEvents(known, query),
  };
  beforeEach(() => {
    written.length = 0;
    mock.timers.enable({ apis: ["setTimeout", "Date"], now: 1_000_000 });
  });
  afterEach(() => mock.timers.reset());

  test("the loss of the majority, once, and not each view that forms", () => {
    const own = new OwnEvents(events, () => "n1");
    const waiting = { phase: "waiting", reason: "waiting for n2, n3" };
    own.onStatus({ phase: "active" }, () => []);
    own.onStatus(waiting, () => ["web"]);
    own.onStatus({ phase: "active" }, () => []);
    mock.timers.tick(60_000);
    assert.deepEqual(written, []);
    own.onStatus(waiting, () => ["web"]);
    own.onStatus({ phase: "forming", reason: "the membership changed" }, () => []);
    own.onStatus(waiting, () => []);
    mock.timers.tick(60_000);
    own.onStatus(waiting, () => []);
    mock.timers.tick(60_000);
    assert.deepEqual(written, ["QuorumLost"]);
  });

  test("that it had to leave, once for each reason; the rest of a stop is none", () => {
    const own = new OwnEvents(events, () => "n1");
    for (const reason of ["its disk is full", "its disk is full", "it was left out"])
      own.onStatus({ phase: "left", reason }, () => []);
    own.stopping("SIGTERM");
    own.onStatus({ phase: "left", reason: "SIGTERM" }, () => []);
    assert.deepEqual(written, ["ServiceLeft", "ServiceLeft", "ServiceStopped"]);
  });
});
