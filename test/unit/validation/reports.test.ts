import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import type { ValidationReport } from "../../../src/model/validation.ts";
import { Examiner } from "../../../src/service/validation/examiner.ts";
import { reportId, Reports, REPORTS_MAX } from "../../../src/service/validation/reports.ts";
import { countOutcomes, judge } from "../../../src/service/validation/rules/judge.ts";
import { reportHtml, reportText } from "../../../src/service/validation/rules/render.ts";
import { openInProcess } from "../cli/in-process.ts";
import { observed } from "./observed.ts";

const directory = mkdtempSync(join(tmpdir(), "muster-reports-"));
after(() => rmSync(directory, { recursive: true }));

function reportAt(wallMs: number, more: Partial<ValidationReport> = {}): ValidationReport {
  const checks = judge(observed({ pendingReboot: "a new kernel" }));
  const hosts = [{ name: "n1", description: null }];
  const summary = { id: reportId(wallMs), cluster: "shop", startedAtWallMs: wallMs, durationMs: 1, machines: hosts };
  return {
    ...summary,
    counts: countOutcomes(checks),
    checks,
    previous: null,
    resolved: [],
    repairs: [],
    notKept: null,
    ...more,
  };
}

test("the newest reports are kept, and the last one even if the clock was set back", async () => {
  const reports = new Reports(join(directory, "many"));
  for (let second = 1; second <= REPORTS_MAX + 5; second++) await reports.keep(reportAt(second * 1_000));
  await reports.keep(reportAt(0));
  const times = (await reports.list()).map(({ startedAtWallMs }) => startedAtWallMs);
  assert.deepEqual([readdirSync(join(directory, "many")).length, times[0], times.at(-1)], [REPORTS_MAX, 25_000, 0]);
});

test("the previous report is an undamaged one of the same machines", async () => {
  const reports = new Reports(join(directory, "mixed"));
  await reports.keep(reportAt(1, { cluster: null }));
  await reports.keep(reportAt(2, { cluster: null, machines: [] }));
  writeFileSync(join(directory, "mixed", `${reportId(3)}.json`), "{");
  assert.equal((await reports.previous(null, ["n1"]))?.id, reportId(1));
  assert.equal(await reports.previous("shop", ["n1"]), null);
});

test("an id cannot name another file", async () => {
  writeFileSync(join(directory, "other.json"), JSON.stringify(reportAt(1, { id: "../other" })));
  await assert.rejects(new Reports(join(directory, "none")).find("../other"), /there is no report/);
});

test("the text states what is wrong, what to run where, and why", () => {
  assert.match(
    reportText(reportAt(0)),
    /WARNING +No reboot.*\n +n3 needs a reboot: a new kernel.\n +Next, on n3: muster node drain n3 .*\n +Why it/,
  );
});

test("the page escapes every text of a report, and loads nothing", () => {
  const [finding] = reportAt(0).checks.flatMap(({ findings }) => findings);
  const full = reportAt(0, {
    previous: "p",
    resolved: [finding!],
    repairs: [{ machine: "m", command: "c", problem: "p" }],
  });
  const hostile = JSON.parse(JSON.stringify(full), (key, value: unknown) =>
    typeof value === "string" && !["category", "outcome"].includes(key) ? `"'><script>&` : value,
  ) as ValidationReport;
  const page = reportHtml(hostile);
  assert.ok(page.includes("<code>&#34;&#39;&#62;&#60;script&#62;&#38;</code>"));
  assert.doesNotMatch(page, /<script|src=|href=|url\(/);
});

test("a machine runs only the repairs that it knows by name", async () => {
  const examiner = new Examiner(() => ({ directory, linkAddresses: [], watchdog: "" }), false);
  for (const about of ["true", "constructor"])
    assert.deepEqual(await examiner.answer({ name: "repair", about }), { problem: "there is no such repair" });
});

test("the command refuses options before it does anything", async () => {
  const { muster, close } = await openInProcess();
  try {
    assert.match(await muster("validate --destructive n2"), /add --yes/);
    assert.match(
      await muster("validate --with n2 --destructive n2 --yes"),
      /--destructive.*cannot be combined with --with/,
    );
    assert.match(await muster("validate --with 'n2;id'"), /--with.*host names/);
    assert.match(await muster("validate --html /dev/null/x/report.html"), /--html.*cannot be written/);
    assert.match(await muster("validate"), /Checks: [^]*The report was not kept/);
  } finally {
    await close();
  }
});
