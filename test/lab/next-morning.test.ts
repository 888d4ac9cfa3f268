import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { ClusterEvent } from "../../src/model/events.ts";
import { EventCatalogue } from "../../src/model/events.ts";
import type { NodeExplanation } from "../../src/model/explanations.ts";
import type { OutputLine, PastView } from "../../src/model/history.ts";
import * as faults from "./support/faults.ts";
import { Scene, sleep } from "./support/scene.ts";

/** What can be known tomorrow of a bad night: a node is cut off, comes back, and later all machines lose power. */

const { NodeDown, QuorumLost } = EventCatalogue;
const HOUR = ["--since", "1h", "--lines", "1000"];

const shown = (events: readonly ClusterEvent[]): string[] =>
  events.map(({ id, wallTimeMs, text }) => `${new Date(wallTimeMs).toISOString()} ${id} ${text}`);

describe("the next morning", () => {
  test("every node shows the same history, including events that only one of them knew", async (context) => {
    await Scene.with({ hosts: 3 }, async (scene) => {
      const { cluster } = scene;
      const [first = ""] = scene.names;
      await cluster.muster(first, "role", "create", "talker", "--", "sh", "-c", "while :; do echo here; sleep 1; done");
      const { ownerNode: lost = "" } = await cluster.untilOnline(first, "talker");
      const other = scene.others(lost!)[0]!;
      const messageOf = async (name: string, ...args: readonly string[]): Promise<readonly ClusterEvent[]> =>
        cluster.json<readonly ClusterEvent[]>(name, "events", ...HOUR, ...args);

      const undo = await faults.cutOff(scene, lost!);
      await cluster.untilOnline(other, "talker", { notOn: lost! });
      const { stdout, stderr } = await cluster.try(other, "events");
      context.diagnostic(`on ${other}, while ${lost} is cut off:\n${stdout}${stderr}`);
      assert.match(stderr, new RegExp(`${lost} does not answer: its own events are missing`));
      await cluster.until("it writes down that it is alone", async () =>
        (await messageOf(lost!)).some(({ code, text }) => code === QuorumLost.code && text.includes("talker")),
      );
      const alone = await cluster.try(lost!, "events", "--lines", "5");
      context.diagnostic(`on ${lost}:\n${alone.stdout}${alone.stderr}`);
      const atMs = Date.now();
      await sleep(1_000);
      await undo?.();
      await scene.untilWhole();

      let stories: readonly (readonly string[])[] = [];
      await cluster.until(
        "all tell the same",
        async () => {
          stories = (await Promise.all(scene.names.map((name) => messageOf(name)))).map(shown);
          return stories.every((story) => JSON.stringify(story) === JSON.stringify(stories[0]));
        },
        () => stories.map((story) => story.slice(-25).join("\n")).join("\n\n"),
      );
      const before = await messageOf(first);
      for (const code of [NodeDown.code, QuorumLost.code])
        assert.ok(
          before.some((event) => event.code === code && event.node === lost),
          `${code}\n${stories[0]!.join("\n")}`,
        );

      // By default, the lines of the first owner would be left out a minute after the failover.
      const wholeLog = ["role", "log", "talker", "--lines", "1000"];
      const log = await cluster.json<{ readonly lines: readonly OutputLine[] }>(lost!, ...wholeLog);
      const nodes = new Set(log.lines.map(({ node }) => node));
      assert.ok(nodes.has(lost!) && nodes.size > 1, JSON.stringify(log.lines));
      assert.ok(log.lines.every(({ atMs: at }, place) => place === 0 || at >= log.lines[place - 1]!.atMs));
      context.diagnostic(await cluster.muster(other, "role", "log", "talker", "-n", "5"));

      const why = ["why", lost!, "--at", new Date(atMs).toISOString()];
      const past = await cluster.json<NodeExplanation>(lost!, ...why);
      assert.equal(past.state, "Down", "another node is asked for the time it was away");
      context.diagnostic(await cluster.muster(lost!, ...why));

      await scene.lab.powerOffAll();
      await sleep(1_000);
      const darkMs = Date.now();
      await sleep(1_000);
      await scene.lab.powerOnAll();
      await scene.untilWhole();
      const dark = ["history", "replay", "--at", new Date(darkMs).toISOString()];
      const { restartedMs } = await cluster.json<PastView>(first, ...dark);
      assert.ok(restartedMs !== null && restartedMs > darkMs, "nobody knows how it was while no node ran");
      for (const name of scene.names) {
        const known = shown(await messageOf(name));
        assert.deepEqual(
          shown(before).filter((event) => !known.includes(event)),
          [],
          `${name} has forgotten`,
        );
      }
    });
  });
});
