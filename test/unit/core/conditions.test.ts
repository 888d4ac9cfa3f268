import assert from "node:assert/strict";
import { test } from "node:test";
import { stateWord } from "../../../src/client/where.ts";
import { describeOverview } from "../../../src/core/answers/overview.ts";
import * as core from "../../../src/core/index.ts";
import type { StepResult } from "../../../src/core/index.ts";
import { callsPerson, EventCatalogue } from "../../../src/model/events.ts";
import type { ReportedStatus, ReportInput } from "../../../src/model/inputs.ts";
import { OpenConsole } from "../../stories/open-console.ts";
import { Driver } from "./driver.ts";

const { ConditionBegan, ConditionEnded } = EventCatalogue;
const WORN = { conditions: [{ kind: "degraded", text: "the tape is worn", command: "muster why db" }] } as const;

function cluster(): Driver {
  const driver = Driver.started(2);
  driver.role("db", { preferred: ["node1"] });
  return driver;
}

function report(driver: Driver, status: ReportedStatus, state: ReportInput["state"] = "online"): StepResult {
  const resource = core.describeResource(driver.state, "db-program").id;
  const { generation } = core.describeGroup(driver.state, "db");
  const level = { resource, generation, effect: null, state, reason: "", processId: null };
  return driver.step({ kind: "report", from: driver.member(1), ...level, status });
}

/** The state that each view shows. */
function shown({ state }: Driver): string[] {
  const why = core.explainRole(state, "db");
  const views = [core.describeRole(state, "db"), core.describeResource(state, "db-program"), why, why.resources[0]!];
  return [
    ...new Set([...views, describeOverview(state, null).roles.find(({ name }) => name === "db")!].map(stateWord)),
  ];
}

const codesOf = ({ events }: StepResult): number[] => events.map(({ code }) => code);
const problems = ({ state }: Driver): string => core.describeCluster(state).problems.join();

test("a condition is in every view for as long as it lasts, with one event at each end", () => {
  const driver = cluster();
  assert.deepEqual(codesOf(report(driver, WORN)), [ConditionBegan.code]);
  assert.deepEqual(codesOf(report(driver, WORN)), []);
  assert.deepEqual(shown(driver), ["Degraded"]);
  const { text, command } = core.describeRole(driver.state, "db").reason;
  assert.deepEqual([text, command], ["The tape is worn.", "muster why db"]);
  assert.match(core.explainRole(driver.state, "db").summary, /The tape is worn/);
  assert.equal(problems(driver), "'db-program' of role db: The tape is worn.");
  assert.deepEqual(codesOf(report(driver, { conditions: [] })), [ConditionEnded.code]);
  assert.deepEqual([shown(driver), problems(driver)], [["Online"], ""]);
});

test("a paused guest and a full disk call a person", () => {
  for (const kind of ["guestPaused", "diskFull"] as const) {
    const { events } = report(cluster(), { conditions: [{ kind, text: "it has no space", command: "df -h" }] });
    assert.deepEqual(
      events.map(({ code, level, next }) => [callsPerson(code), level, next]),
      [[true, "error", "df -h"]],
    );
  }
});

test("storage that does not answer is a condition too", () => {
  const driver = cluster();
  report(driver, { storageStalled: true });
  assert.deepEqual(shown(driver), ["Stalled"]);
  report(driver, { storageStalled: false });
  assert.deepEqual(shown(driver), ["Online"]);
});

test("a stop clears the conditions of the run, and can have its own", () => {
  const driver = cluster();
  report(driver, WORN);
  assert.ok(codesOf(driver.command({ verb: "group.offline", group: "db" })).includes(ConditionEnded.code));
  assert.equal(problems(driver), "");
  report(driver, WORN, "offlinePending");
  assert.match(problems(driver), /The tape is worn/);
  assert.match(core.describeRole(driver.state, "db").reason.text, /The tape is worn/);
  driver.settle();
  assert.deepEqual([shown(driver), problems(driver)], [["Offline"], ""]);
});

test("an open console sees a condition begin and end, although the role stays online", () => {
  const [driver, watcher] = [cluster(), new OpenConsole()];
  for (const status of [{}, WORN, { conditions: [] }, WORN]) {
    report(driver, status);
    watcher.follow(driver.state);
  }
  assert.deepEqual(watcher.stale, []);
});
