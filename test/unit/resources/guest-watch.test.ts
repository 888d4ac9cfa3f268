import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { AGENT_DEVICE } from "../../../src/drivers/qemu/arguments.ts";
import { GuestAgent } from "../../../src/drivers/qemu/guest-agent.ts";
import type { QmpListener } from "../../../src/drivers/qemu/qmp.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import { GuestWatch } from "../../../src/resources/vms/guest-watch.ts";
import type { QemuProcess } from "../../../src/resources/vms/qemu-process.ts";

/** A watched guest whose QEMU, like the real one, reports "running" from `cont` until the repeated write fails. */
async function watchedGuest(t: TestContext) {
  const seen = { warnings: 0, recoveries: 0, retries: 0, clockSettings: 0 };
  let [status, seconds] = ["running", 0];
  let emit: QmpListener;
  const heartbeat = { isOpen: true, changes: 0 };
  const agent = { ping: async () => true, setTime: async () => void seen.clockSettings++ };
  t.mock.method(GuestAgent, "connect", async () => agent);
  t.mock.method(process, "hrtime", () => [seconds, 0]);
  const qmp = {
    onEvent: (listener: QmpListener) => (emit = listener),
    async execute(command: string): Promise<unknown> {
      if (command === "query-chardev") return [{ label: AGENT_DEVICE, "frontend-open": heartbeat.isOpen }];
      if (command === "cont") [status, seen.retries] = ["running", seen.retries + 1];
      return { status };
    },
  };
  const qemu = { qmp, spec: { uuid: "", disks: [], networks: [] }, exited: new Promise(() => {}) };
  const context = {
    values: {},
    groupName: "web",
    setCondition: (_kind: string, condition: object | null) => (seen.warnings += Number(condition !== null)),
    log: (line: string) => (seen.recoveries += Number(line.includes("has space again"))),
    setStatus: () => heartbeat.changes++,
    signalFailure: assert.fail,
  };
  const watch = await GuestWatch.open(context as unknown as ResourceContext, qemu as unknown as QemuProcess);
  watch.activate(false);
  await settled();
  return {
    seen,
    heartbeat,
    async togglePort(): Promise<void> {
      heartbeat.isOpen = !heartbeat.isOpen;
      emit("VSERPORT_CHANGE", {});
      await settled();
    },
    async failWrite(): Promise<void> {
      status = "io-error";
      emit("BLOCK_IO_ERROR", { "node-name": "disk0", nospace: true, reason: "No space left on device" });
      emit("STOP", {});
      await settled();
    },
    /** Polls once a second. */
    async poll(count: number): Promise<void> {
      for (let done = 0; done < count; done++) {
        seconds++;
        watch.check(false);
        await settled();
      }
    },
  };
}

test("a disk that stays full is reported once, even if each repeated write takes several polls to fail", async (t) => {
  const { seen, failWrite, poll } = await watchedGuest(t);
  for (let round = 0; round < 20; round++) {
    await failWrite();
    await poll(3);
  }
  assert.deepEqual([seen.warnings, seen.recoveries, seen.retries], [1, 0, 20]);
});

test("a guest whose disk has space again gets the time at once, and a later full disk is reported", async (t) => {
  const { seen, failWrite, poll } = await watchedGuest(t);
  await failWrite();
  await poll(2);
  assert.equal(seen.clockSettings, 1);
  await poll(60);
  assert.deepEqual(seen, { warnings: 1, recoveries: 1, retries: 1, clockSettings: 1 });
  await failWrite();
  assert.equal(seen.warnings, 2);
});

test("a guest that opens and closes its agent's port causes one report between two polls", async (t) => {
  const { heartbeat, togglePort, poll } = await watchedGuest(t);
  heartbeat.changes = 0;
  for (let count = 0; count < 100; count++) await togglePort();
  assert.equal(heartbeat.changes, 1);
  await poll(1);
  await togglePort();
  assert.equal(heartbeat.changes, 3);
});
