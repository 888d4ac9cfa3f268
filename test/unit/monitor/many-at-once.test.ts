import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../support/until.ts";
import { Workbench } from "./helpers.ts";

const COUNT = 150;

test("a monitor that starts many resources at once is not taken for one that hangs", async () => {
  const bench = new Workbench();
  try {
    // A start takes some 10 ms; all of them take longer than the monitor may be silent.
    const node = await bench.host(1, { hangTimeoutMs: 700 }).start();
    for (let number = 0; number < COUNT; number++)
      node.host.send(bench.online(bench.application(`r${number}`, "sleep 1000"), 1));
    const online = (): number =>
      new Set(node.reports.filter(({ state }) => state === "online").map(({ resource }) => resource)).size;
    await until("all to be online", () => online() === COUNT || node.deaths.length > 0);
    assert.deepEqual(node.deaths, []);
  } finally {
    await bench.close();
  }
});
