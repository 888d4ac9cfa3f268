import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterClient } from "../../../src/client/cluster-client.ts";
import { settle } from "../../../src/client/settle.ts";
import * as core from "../../../src/core/index.ts";
import type { ClusterEvent } from "../../../src/model/events.ts";
import { Driver } from "../core/driver.ts";

/** A waiting move reports why its outcome differed, even if nothing failed. */

async function progressOf(meanwhile: (driver: Driver) => void, report?: (text: string) => void): Promise<string> {
  const driver = Driver.started(3);
  driver.role("web", { preferred: ["node1"] });
  const events: ClusterEvent[] = [];
  const step = driver.step.bind(driver);
  driver.step = (input) => {
    const result = step(input);
    events.push(...result.events);
    return result;
  };
  const asked = driver.command({ verb: "group.move", group: "web", node: "node2" });
  const [epoch = 0, index = 0] = asked.events[0]!.id.split(".").map(Number);
  meanwhile(driver);
  driver.settle();
  driver.wait(60_000);
  driver.state.lookedAtMs = driver.now;
  const client = {
    ask: async (what: string, name: string) =>
      what === "role show" ? core.describeRole(driver.state, name) : core.describeResource(driver.state, name),
    listEvents: async (query: { level: string }) =>
      events.filter(({ level }) => query.level === "information" || level !== "information"),
  } as unknown as ClusterClient;
  const sent = {
    settled: "moved",
    noun: "role",
    name: "web",
    node: "node2",
    before: ["node1"],
    at: { epoch, index },
  } as const;
  return settle(client, sent, { limitMs: Number.POSITIVE_INFINITY, report }).then(
    String,
    (error: Error) => error.message,
  );
}

test("a move that another one replaced names that move", async () => {
  const output = await progressOf((driver) => driver.command({ verb: "group.move", group: "web", node: "node3" }));
  assert.match(
    output,
    /web is not on node2\. It is online on node3\. Role 'web' moves from node1 to node3 instead of node2/,
  );
});

test("a move that was cancelled reports that", async () => {
  const output = await progressOf((driver) => driver.command({ verb: "group.cancel", group: "web" }));
  assert.match(
    output,
    /web is not on node2\. It is online on node1\. .*starts again on node1: the move to node2 was cancelled/,
  );
});

test("a failure on the way is reported, although the move succeeds", async () => {
  const reported: string[] = [];
  const output = await progressOf(
    (driver) => {
      driver.settle();
      driver.fails(core.describeRole(driver.state, "web").resources[0]!, "it went to the background");
    },
    (text) => reported.push(text),
  );
  assert.equal(output, "web is online on node2");
  assert.equal(reported.length, 1);
  assert.match(reported[0]!, /it went to the background/);
});

test("a warning that the command has caused is reported", async () => {
  const reported: string[] = [];
  const warnWhileStopping = (driver: Driver): void => {
    const { id: effect, resource, generation } = driver.orders[0]!;
    const status = { warning: { number: 1, source: "type", text: "the guest is turned off" } } as const;
    const about = { from: driver.member(1), resource: resource.id, generation, effect, reason: "", processId: null };
    driver.step({ kind: "report", ...about, state: "offlinePending", status });
  };
  assert.equal(await progressOf(warnWhileStopping, (text) => reported.push(text)), "web is online on node2");
  assert.match(reported.join(), /the guest is turned off/);
});
