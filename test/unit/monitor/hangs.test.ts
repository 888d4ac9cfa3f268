import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { timeLimits } from "../../../src/model/time-limits.ts";
import { CallJournal, closeJournal, journalOf, openJournal } from "../../../src/monitor/call-journal.ts";
import { until } from "../../support/until.ts";
import { Workbench } from "./helpers.ts";
import type { TestHost } from "./helpers.ts";

/** A type that breaks its monitor after `online` has returned, while another resource is always in a call. */
const TYPE = `
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
const loop = () => { for (;;); };
const fail = () => { throw new Error("mine"); };
const TROUBLES = {
  loop,
  fail,
  chain: async () => { for (;;) await null; },
  reject: async () => { await null; fail(); },
};
export default {
  name: "Late",
  properties: { LooksAlivePollInterval: 3_600_000, IsAlivePollInterval: 3_600_000 },
  privateProperties: ["Where", "Trouble", "File"]
    .map((name) => ({ name, type: "string", default: "", description: "Test." })),
  online({ values: { Where, Trouble, File } }) {
    if (Where === "timer") setInterval(() => existsSync(File) && TROUBLES[Trouble](), 10);
    else if (Where === "stream")
      spawn("sh", ["-c", 'until [ -e "$0" ]; do sleep 0.05; done; echo', File]).stdout.on("data", TROUBLES[Trouble]);
    else return new Promise(() => {});
  },
  looksAlive: () => true,
};`;

describe("the culprit of a dead monitor", () => {
  const bench = new Workbench();
  let node: TestHost;
  before(async () => {
    mkdirSync(bench.path("types"));
    writeFileSync(bench.path("types/late.mjs"), TYPE);
    node = await bench.host(1, { resourceTypeDirectory: bench.path("types"), hangTimeoutMs: 1_500 }).start();
  });
  after(() => bench.close());

  const start = (id: string, privateProperties = {}) =>
    bench.online({ ...bench.application(id, ""), type: "Late", privateProperties });

  for (const [Where, Trouble, what] of [
    ["timer", "loop", "loops in a timer"],
    ["stream", "loop", "loops in a stream's handler"],
    ["timer", "chain", "awaits promises without end"],
    ["stream", "fail", "throws in a stream's handler"],
    ["timer", "reject", "leaves a rejection unhandled"],
  ] as const)
    test(`is the resource that ${what}, not the one that waits in a call`, async () => {
      const id = `${Where}-${Trouble}`;
      node.host.send(start(`waits-${id}`));
      await node.reaches(`waits-${id}`, "onlinePending");
      await node.bringOnline(start(id, { Where, Trouble, File: bench.path(id) }));
      const deaths = node.losses.length;
      writeFileSync(bench.path(id), "");
      const { blamed } = await until("the death", () => node.losses[deaths]);
      assert.deepEqual(blamed, [{ resource: id, what: `online of 'Application ${id}'` }]);
    });
});

test("the journal of a monitor that another service has started can be read after its death", async () => {
  const journal = openJournal()!;
  const monitor = spawn("sleep", ["infinity"], { stdio: ["ignore", "ignore", "ignore", "ignore", journal] });
  const call = { resource: "vm", what: "online of 'vm'" };
  new CallJournal(journal).run(call);
  closeJournal(journal);
  const adopted = journalOf(monitor.pid!);
  monitor.kill("SIGKILL");
  await once(monitor, "exit");
  assert.deepEqual(closeJournal(adopted).running, call);
  assert.equal(journalOf(process.ppid), null);
});

test("a monitor that is not ready in time is reported with advice, and not as an internal error", async (t) => {
  const bench = new Workbench();
  t.after(() => bench.close());
  const node = bench.host(1, { limits: () => ({ ...timeLimits(), startMs: 1 }) });
  await assert.rejects(node.start(), {
    code: "MUSTER_COMPONENT_NOT_STARTED",
    message: /^The resource monitor of this node did not start: /,
    next: /muster node start$/,
  });
});
