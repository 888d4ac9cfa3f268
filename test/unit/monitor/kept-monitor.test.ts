import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { hasKeptMonitor, writeKeptMonitor } from "../../../src/monitor/processes/kept-monitor.ts";
import { createMonitorHost } from "../../../src/monitor/supervisor/host.ts";

test("a record from before a reboot is discarded, and the process with its number is not killed", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "muster-kept-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  mkdirSync(join(directory, "monitors"));
  const place = { directory, nodeId: 1 };
  writeKeptMonitor(place, { token: "gone", processId: process.pid, startTicks: 1, resources: ["r1.1"] });
  const host = createMonitorHost({
    directory,
    clusterId: `kept-${process.pid}`,
    clusterName: "kept",
    node: { id: 1, name: "n1" },
    incarnation: 2,
    workingDirectory: directory,
    keepsMachines: true,
  });
  await host.start({ onReport: () => undefined, onDied: (reason) => assert.fail(reason) });
  const found = [hasKeptMonitor(place), host.inventory(), host.processIds().length];
  await host.stop({ graceful: false, reason: "the test is over" });
  assert.deepEqual(found, [false, [], 1]);
});
