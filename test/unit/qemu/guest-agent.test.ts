import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { GuestAgent } from "../../../src/drivers/qemu/guest-agent.ts";
import { Qmp } from "../../../src/drivers/qemu/qmp.ts";
import { withinMs } from "../../../src/platform/clock.ts";

/** The real guests are in test/vms/hostile-guests.test.ts. */

type Answer = (id: string, command: string) => string;

async function listen(t: TestContext, answer: Answer): Promise<{ path: string; accepted: Promise<Socket[]> }> {
  const directory = mkdtempSync(join(tmpdir(), "muster-agent-"));
  const path = join(directory, "socket");
  const server = createServer((socket) => {
    t.after(() => socket.destroy());
    createInterface({ input: socket })
      .on("error", () => undefined)
      .on("line", (line) => {
        const { id, execute } = JSON.parse(line) as { id: string; execute: string };
        socket.write(answer(id, execute));
      });
  });
  t.after(() => (server.close(), rmSync(directory, { recursive: true, force: true })));
  await once(server.listen(path), "listening");
  return { path, accepted: once(server, "connection") };
}

async function guest(t: TestContext, answer: Answer) {
  const { path, accepted } = await listen(t, answer);
  const violations: string[] = [];
  const agent = await GuestAgent.connect(path, ({ message }) => violations.push(message));
  t.after(() => agent.close());
  return { agent, violations, port: (await accepted)[0]! };
}

const lineOf = (message: object): string => `${JSON.stringify(message)}\n`;

test("the answers to earlier requests, and the rest of a line, are skipped", async (t) => {
  const stale = `urn": {}}\n${lineOf({ id: "old", return: {} }).repeat(500)}`;
  const { agent, violations } = await guest(t, (id) => stale + lineOf({ id, return: {} }));
  assert.deepEqual([await agent.ping(), await agent.ping(), violations], [true, true, []]);
});

test("a guest that writes while no request waits has to wait", async (t) => {
  const { agent, port } = await guest(t, (id) => lineOf({ id, return: {} }));
  assert.equal(await agent.ping(), true);
  const written = new Promise((resolve) => port.write("x".repeat(1024 ** 2), () => resolve("read")));
  assert.equal(await withinMs(written, 500, "waits"), "waits");
});

test("too many lines or bytes, and fields of another type, are violations", async (t) => {
  const status =
    (result: object): Answer =>
    (id, command) =>
      lineOf({ id, return: command === "guest-exec" ? { pid: 1 } : result });
  const cases: readonly (readonly [Answer, string])[] = [
    [() => "y\n".repeat(2_000), "more than 1024 lines for one request"],
    [() => "y".repeat(200_000), "more than 128 KiB for one request"],
    [(id) => lineOf({ id, error: { desc: { toString: 0 } } }), "an invalid answer to guest-exec"],
    [(id) => lineOf({ id, return: { pid: "1" } }), "an invalid answer to guest-exec"],
    [status({ exited: "yes" }), "an invalid answer to guest-exec-status"],
    [status({ exited: true, "out-data": [] }), "an invalid answer to guest-exec-status"],
  ];
  for (const [answer, what] of cases) {
    const { agent, violations } = await guest(t, answer);
    await assert.rejects(agent.run("true", []), { message: `the guest agent sent ${what}` });
    assert.equal(violations.length, 1);
  }
});

test("a refusal is not a violation, and its reason is short and printable", async (t) => {
  const { agent, violations } = await guest(t, (id) => lineOf({ id, error: { desc: "no\n\u001b]".repeat(999) } }));
  await assert.rejects(agent.setTime(), { message: /^the guest agent refused guest-set-time: [no \]]{200}$/ });
  assert.deepEqual(violations, []);
});

test("a QEMU that sends something other than JSON is disconnected", async (t) => {
  const { path } = await listen(t, (id, command) => (command === "stop" ? "y\n" : "") + lineOf({ id, return: {} }));
  const qmp = await Qmp.connect(path, 60_000);
  t.after(() => qmp.close());
  await assert.rejects(qmp.execute("stop"), /is closed/);
});

test("other work continues between the events of a flood", async (t) => {
  const events = lineOf({ event: "RESET" }).repeat(200_000);
  const { path } = await listen(t, (id, command) => (command === "stop" ? events : "") + lineOf({ id, return: {} }));
  const qmp = await Qmp.connect(path, 60_000);
  t.after(() => qmp.close());
  let [inThisTurn, most] = [0, 0];
  qmp.onEvent(() => {
    if (inThisTurn++ === 0) setImmediate(() => (inThisTurn = 0));
    most = Math.max(most, inThisTurn);
  });
  await qmp.execute("stop", undefined, { limitMs: 60_000 });
  // One read of 64 KiB has 3,641, and two can fall between these resets.
  assert.ok(most <= 7_500, `${most} events in one turn`);
});
