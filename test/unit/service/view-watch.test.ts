import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { CommandOutcome } from "../../../src/consensus/node/environment.ts";
import { MusterError } from "../../../src/model/errors.ts";
import type { Command } from "../../../src/model/inputs.ts";
import type { ServiceStatus } from "../../../src/service/facade.ts";
import { sendCommand } from "../../../src/service/sending.ts";
import { ViewWatch } from "../../../src/service/view-watch.ts";

/** How long a request waits on a node without a view. */

const DETECTION_MS = 200;
const ACTIVE: ServiceStatus = { phase: "active", epoch: 1, members: ["n1"], orderer: "n1" };
const WAITING: ServiceStatus = { phase: "waiting", reason: "too few nodes" };
const FORMING: ServiceStatus = { phase: "forming", reason: "the membership changed" };

describe("the view of a node", () => {
  let nowMs = 1_000;
  const watch = (...statuses: readonly ServiceStatus[]): ViewWatch => {
    const view = new ViewWatch(
      () => DETECTION_MS,
      () => nowMs,
    );
    for (const status of statuses) view.onStatus(status);
    return view;
  };

  test("it is known since when there is none", () => {
    const view = watch(FORMING);
    assert.equal(view.lostForMs, null, "not since the service started");
    view.onStatus(ACTIVE);
    nowMs += 50;
    view.onStatus(FORMING);
    nowMs += 70;
    view.onStatus(WAITING);
    assert.equal(view.lostForMs, 70);
  });

  test("nodes that are missing are waited for as long as a silent one is", () => {
    const view = watch(ACTIVE, WAITING);
    assert.equal(view.isHopeless(), false);
    nowMs += DETECTION_MS;
    assert.equal(view.isHopeless(), true);
    assert.equal(view.isHopeless(nowMs), false, "who asks later waits for himself: they may just be coming");
    view.onStatus(FORMING);
    assert.equal(view.isHopeless(), false, "there are enough nodes");
  });

  test("a question waits for a view that is changing, and for no other", async () => {
    const view = new ViewWatch(() => DETECTION_MS);
    view.onStatus(ACTIVE);
    view.onStatus(FORMING);
    const begunMs = performance.now();
    setTimeout(() => view.onStatus(ACTIVE), DETECTION_MS / 4);
    await view.settled();
    assert.ok(performance.now() - begunMs >= DETECTION_MS / 4 - 2);
    assert.equal(watch(ACTIVE).lostForMs, null);
    const lost = watch(ACTIVE, WAITING);
    nowMs += DETECTION_MS;
    await lost.settled();
  });
});

describe("a command without a majority", () => {
  const command: Command = { verb: "group.offline", group: "web" };

  /** A node that keeps commands, as long as it has no view. */
  function nodeWith(isQueued: boolean) {
    const forgotten: number[] = [];
    let done: (outcome: CommandOutcome) => void = () => undefined;
    const node = {
      command: (_command: Command, then: (outcome: CommandOutcome) => void) => {
        done = then;
        return 7;
      },
      isQueued: () => isQueued,
      forget: (ticket: number) => {
        forgotten.push(ticket);
        return isQueued;
      },
    };
    return { incarnation: { node } as unknown as Parameters<typeof sendCommand>[0], forgotten, answer: () => done };
  }
  const send = (one: ReturnType<typeof nodeWith>, status: ServiceStatus, timeoutMs: number) => {
    const view = new ViewWatch(() => DETECTION_MS);
    view.onStatus(status);
    return sendCommand(one.incarnation, command, { timeoutMs, view, reason: () => "too few nodes" });
  };
  const code =
    (wanted: string) =>
    (error: unknown): boolean =>
      error instanceof MusterError && error.code === wanted;

  test("it is refused after one detection time, and is not carried out later", async () => {
    const node = nodeWith(true);
    const begunMs = performance.now();
    await assert.rejects(send(node, WAITING, 60_000), code("MUSTER_NO_QUORUM"));
    assert.ok(performance.now() - begunMs >= DETECTION_MS - 2);
    assert.deepEqual(node.forgotten, [7]);
  });

  test("one that is in the log already is waited for: it may take effect", async () => {
    await assert.rejects(send(nodeWith(false), WAITING, 2 * DETECTION_MS), code("MUSTER_TIMEOUT"));
  });

  test("a view that forms is waited for", async () => {
    const node = nodeWith(true);
    const sent = send(node, FORMING, 60_000);
    setTimeout(() => node.answer()({ error: null, note: null, at: { epoch: 1, index: 1 } }), 2 * DETECTION_MS);
    assert.equal((await sent).error, null);
  });
});
