import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import { Cron } from "croner";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { privateValuesOf } from "../../../src/monitor/resource-type.ts";
import { missedRun, scheduledTask } from "../../../src/resources/scheduled-task.ts";
import { until } from "../../support/until.ts";
import type { StateReport, TestHost } from "../monitor/helpers.ts";
import { Workbench, runs, untilGone } from "../monitor/helpers.ts";

const EVERY_SECOND = "* * * * * *";
const LAST_MINUTE = "0 0 1 1 *";

test("a schedule and a time zone are checked before anything is created", () => {
  const check = (values: PropertyBag): unknown => privateValuesOf(scheduledTask, { CommandLine: "true", ...values });
  for (const Schedule of ["0 2 * * *", "@daily", EVERY_SECOND]) check({ Schedule, TimeZone: "Europe/Berlin" });
  for (const Schedule of ["every day", "61 * * * *", "0 0 31 2 *"])
    assert.throws(() => check({ Schedule }), /Schedule/);
  assert.throws(() => check({ Schedule: "@daily", TimeZone: "Berlin" }), /TimeZone/);
});

test("which run a new node catches up on", () => {
  const daily = new Cron("0 2 * * *", { timezone: "UTC" });
  const at = (time: string): Date => new Date(`2026-03-01T${time}Z`);
  assert.deepEqual(missedRun(daily, at("01:00:00").getTime(), at("09:00:00")), at("02:00:00"));
  assert.deepEqual(missedRun(daily, at("01:00:00").getTime(), at("02:00:00.300")), at("02:00:00"));
  assert.equal(missedRun(daily, at("01:00:00").getTime(), at("01:59:59.900")), null);
  assert.equal(missedRun(daily, at("02:00:05").getTime(), at("02:00:30")), null);
});

test("a daily run is neither skipped nor repeated when the clocks change", () => {
  const daily = new Cron("30 2 * * *", { timezone: "Europe/Berlin" });
  const next = (after: string): string => daily.nextRun(new Date(after))!.toISOString();
  assert.equal(next("2027-03-27T12:00:00Z"), "2027-03-28T01:00:00.000Z");
  assert.equal(next("2027-10-30T12:00:00Z"), "2027-10-31T00:30:00.000Z");
  for (const time of ["00:30:00", "01:10:00"]) assert.equal(next(`2027-10-31T${time}Z`), "2027-11-01T01:30:00.000Z");
});

describe("Scheduled Task", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    node = await bench.host(1).start();
  });
  after(() => bench.close());

  function task(id: string, script: string, privateProperties: PropertyBag = {}): ResourceRecord {
    return {
      ...bench.application(id, ""),
      type: "Scheduled Task",
      privateProperties: {
        Schedule: EVERY_SECOND,
        CommandLine: `sh -c '${script}'`,
        Environment: [`NOTES=${bench.path(id)}`],
        ...privateProperties,
      },
    };
  }

  function notes(id: string): string {
    try {
      return readFileSync(bench.path(id), "utf8");
    } catch {
      return "";
    }
  }

  const statusOf = (id: string): string | null | undefined =>
    node.reports.findLast(({ resource }) => resource === id)?.status?.embeddedFailure === true
      ? node.reports.findLast(({ resource }) => resource === id)!.reason
      : null;

  test("it runs again and again, and no more when it is offline", async () => {
    await node.bringOnline(bench.online(task("ticks", "echo run >> $NOTES"), 1));
    await until("three runs", () => notes("ticks").split("\n").length > 3);
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation: 1, resource: "ticks", reason: "asked" });
    await node.reaches("ticks", "offline", effect);
    const count = notes("ticks").length;
    await new Promise((resolve) => setTimeout(resolve, 1_500));
    assert.equal(notes("ticks").length, count);
  });

  test("the log has the next run in the time zone of the schedule", async () => {
    await node.bringOnline(bench.online(task("zoned", "true", { Schedule: "30 2 1 1 *", TimeZone: "Asia/Tokyo" }), 1));
    await until("the line", () => /the next run/.test(bench.output("zoned")));
    assert.match(bench.output("zoned"), /the next run is at \d{4}-01-01 02:30:00 \(Asia\/Tokyo\)/);
  });

  test("a run that fails is reported with its last line, and the task stays online", async () => {
    await node.bringOnline(bench.online(task("fails", "echo the tape is full; exit 3"), 1));
    await until("the failure to be told", () => /code 3 .*the tape is full/.test(statusOf("fails") ?? ""));
    assert.equal(node.reports.findLast(({ resource }) => resource === "fails")?.state, "online");
  });

  test("runs do not overlap; one that takes too long is killed, as is one that runs when the task stops", async () => {
    await node.bringOnline(bench.online(task("slow", "echo $$ >> $NOTES; sleep 1000"), 1));
    await until("a run to be left out", () => /still under way/.test(statusOf("slow") ?? ""));
    assert.equal(notes("slow").split("\n").length, 2);
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation: 1, resource: "slow", reason: "asked" });
    await node.reaches("slow", "offline", effect);
    const running = Number(notes("slow"));
    await untilGone(running);
    assert.ok(!runs(running));
    await node.bringOnline(bench.online(task("limited", "sleep 1000", { TimeLimit: 300 }), 1));
    await until("the limit to be told", () => /TimeLimit/.test(statusOf("limited") ?? ""));
  });

  test("an administrator runs it now; it is busy until the run has finished", async () => {
    const resource = task("now", "echo run >> $NOTES; sleep 0.2", { Schedule: LAST_MINUTE });
    const quick = { ...resource, properties: { LooksAlivePollInterval: 50 } };
    await node.bringOnline(bench.online(quick, 1));
    assert.equal(notes("now"), "");
    const privateProperties = { ...quick.privateProperties, RunRequest: 1 };
    node.host.send({ kind: "update", resource: { ...quick, privateProperties } });
    const isBusy = (): boolean | undefined => node.reports.findLast((one) => one.resource === "now")?.status?.busy;
    await until("the run", () => isBusy() === true);
    await until("its end", () => isBusy() === false);
    assert.equal(notes("now"), "run\n");
  });

  const lastStatus = (id: string): StateReport["status"] => node.reports.findLast((one) => one.resource === id)?.status;

  /** Stops the task and starts it with the memo that it left, set back by some time. */
  async function restart(resource: ResourceRecord, backMs: number): Promise<void> {
    const [schedule, untilMs, ...outcome] = lastStatus(resource.id)!.memo!.split(" ");
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: resource.id, reason: "asked" });
    await node.reaches(resource.id, "offline");
    await node.bringOnline(
      bench.online(resource, 1, { memo: [schedule, Number(untilMs) - backMs, ...outcome].join(" ") }),
    );
  }

  test("a requested run begins at once, so that a stop right after it does not drop it", async () => {
    const resource = task("urgent", "echo run >> $NOTES; exit 3", { Schedule: LAST_MINUTE, WaitForRun: 60_000 });
    const slow = { ...resource, properties: { LooksAlivePollInterval: 60_000, IsAlivePollInterval: 60_000 } };
    await node.bringOnline(bench.online(slow, 1));
    const privateProperties = { ...slow.privateProperties, RunRequest: 1 };
    const effect = bench.effect();
    node.host.send({ kind: "update", resource: { ...slow, privateProperties } });
    node.host.send({ kind: "offline", effect, generation: 1, resource: "urgent", reason: "asked" });
    await node.reaches("urgent", "offline", effect);
    assert.equal(notes("urgent"), "run\n");
    assert.match(bench.output("urgent"), /warning: its run .*code 3/);
  });

  test("a stop lets a run finish within WaitForRun, and interrupts a longer one", async () => {
    for (const [id, seconds, WaitForRun, expected] of [
      ["awaited", 2, 60_000, "begun\nfinished\n"],
      ["overdue", 1_000, 300, "begun\n"],
    ] as const) {
      const script = `echo begun >> $NOTES; sleep ${seconds}; echo finished >> $NOTES`;
      await node.bringOnline(bench.online(task(id, script, { WaitForRun }), 1));
      await until("the run", () => notes(id) !== "");
      const effect = bench.effect();
      node.host.send({ kind: "offline", effect, generation: 1, resource: id, reason: "asked" });
      await node.reaches(id, "offline", effect);
      assert.equal(notes(id), expected);
      const isRecorded = node.reports.some(({ resource, status }) => resource === id && status?.busy === false);
      assert.equal(isRecorded, id === "awaited");
    }
  });

  test("by default a planned stop waits for the run", async () => {
    await node.bringOnline(bench.online(task("planned", "echo begun >> $NOTES; sleep 1; echo finished >> $NOTES"), 1));
    await until("the run", () => notes("planned") !== "");
    const effect = bench.effect();
    const order = { effect, generation: 1, resource: "planned", reason: "asked", letsRunFinish: true } as const;
    node.host.send({ kind: "offline", ...order });
    await node.reaches("planned", "offline", effect);
    assert.match(notes("planned"), /finished\n$/);
  });

  test("a further stop order cancels that wait, and the run gets its signal", async () => {
    const script = 'trap "echo signal >> $NOTES; exit" TERM; echo begun >> $NOTES; sleep 1000 & wait';
    await node.bringOnline(bench.online(task("hurried", script), 1));
    await until("the run", () => notes("hurried") !== "");
    const order = { kind: "offline", generation: 1, resource: "hurried", reason: "asked" } as const;
    node.host.send({ ...order, effect: bench.effect(), letsRunFinish: true });
    await until("the wait", () => bench.output("hurried").includes("waits up to"));
    const effect = bench.effect();
    node.host.send({ ...order, effect });
    await node.reaches("hurried", "offline", effect);
    assert.equal(notes("hurried"), "begun\nsignal\n");
  });

  for (const [id, script, problem] of [
    ["cut", "sleep 1000", /was interrupted/],
    ["unlucky", "exit 3", /has failed/],
  ] as const)
    test(`a run that ${problem.source} stays a problem after a move, until one succeeds`, async () => {
      const resource = task(id, `echo run >> $NOTES; [ -e $NOTES.fixed ] || ${script}`, { Schedule: LAST_MINUTE });
      const request = (RunRequest: number): ResourceRecord => ({
        ...resource,
        privateProperties: { ...resource.privateProperties, RunRequest },
      });
      await node.bringOnline(bench.online(resource, 1));
      node.host.send({ kind: "update", resource: request(1) });
      await until("the run", () => notes(id) !== "" && lastStatus(id)?.busy === (id === "cut"));
      await restart(request(1), 0);
      await until("the problem", () => problem.test(statusOf(id) ?? ""));
      assert.equal(notes(id), "run\n", "it is not repeated unasked");
      writeFileSync(bench.path(`${id}.fixed`), "");
      node.host.send({ kind: "update", resource: request(2) });
      await until("the end of the problem", () => statusOf(id) === null && lastStatus(id)?.busy === false);
      assert.equal(lastStatus(id)!.memo!.split(" ").length, 2);
    });

  function dueLately(id: string, CatchUp: number): ResourceRecord {
    const lately = new Date(Date.now() - 90_000);
    return task(id, "echo run >> $NOTES", { Schedule: `${lately.getMinutes()} ${lately.getHours()} * * *`, CatchUp });
  }

  test("a run that fell into an outage is caught up, and one that has finished is not repeated", async () => {
    const resource = dueLately("caught", 3_600_000);
    await node.bringOnline(bench.online(resource, 1));
    assert.equal(lastStatus("caught")?.busy, undefined, "a new task has missed nothing");
    await restart(resource, 600_000);
    await until("the run", () => lastStatus("caught")?.busy === false);
    await restart(resource, 0);
    assert.equal(lastStatus("caught")?.busy, undefined);
    assert.equal(notes("caught"), "run\n");
  });

  test("a missed run that is older than CatchUp is reported once", async () => {
    const resource = dueLately("missed", 60_000);
    await node.bringOnline(bench.online(resource, 1));
    await restart(resource, 600_000);
    assert.match(lastStatus("missed")?.warning?.text ?? "", /the run of \d{4}-.*:00(Z|[+-][\d:]+) was missed/);
    await restart(resource, 0);
    assert.equal(lastStatus("missed")?.warning, undefined);
    assert.equal(notes("missed"), "");
  });

  test("on hold no run starts; a run that exceeds TimeLimit gets SIGTERM", async () => {
    node.host.send({ kind: "hold", resources: ["held"] });
    const script = 'trap "echo stopped >> $NOTES; exit" TERM; sleep 1000 & wait';
    await node.bringOnline(bench.online(task("held", script, { TimeLimit: 1_000 }), 1));
    await until("a run to be due", () => /not started, because the task is on hold/.test(bench.output("held")));
    assert.equal(lastStatus("held")?.busy, undefined);
    node.host.send({ kind: "hold", resources: [] });
    await until("the orderly stop", () => notes("held").includes("stopped"));
  });
});
