import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { PATIENCE_MS } from "../../../support/patience.ts";
import { TestNetwork, whyNot } from "./network.ts";
import { clock, pause, TestProcess } from "./process.ts";

/** The group of the lease, whose requests Muster writes itself, with real corosync and beside its own library. */

/** Messages are lost until both have joined. */
async function reaches(from: TestProcess, to: TestProcess, text: string): Promise<void> {
  for (const untilMs = clock() + PATIENCE_MS; !to.events.some(({ event }) => event === text); await pause(100)) {
    assert.ok(clock() < untilMs, `${text.slice(0, 20)} did not arrive: ${from.errors}${to.errors}`);
    from.tell({ text });
  }
}

test("it talks with libcpg, after a backlog, and after corosync has ended", { skip: whyNot() }, async (context) => {
  const network = new TestNetwork({ machines: 1 });
  context.after(() => network.end());
  const machine = network.machines[0]!;
  const corosync = machine.startCorosync();
  const small = new TestProcess(machine, "./echo-member.ts", "small");
  const library = new TestProcess(machine, "./echo-member.ts", "libcpg");
  await reaches(small, library, "odd");
  await reaches(library, small, "x".repeat(4_096));

  // Twice what its buffer holds.
  const text = "y".repeat(2_000);
  const count = 128;
  small.signal("SIGSTOP");
  for (let one = 1; one <= count; one++) await library.ask({ text }, text);
  small.signal("SIGCONT");
  await small.event(() => small.events.filter(({ event }) => event === text).length === count);

  corosync.kill("SIGKILL");
  await once(corosync, "close");
  machine.startCorosync();
  await reaches(small, small, "again");
});
