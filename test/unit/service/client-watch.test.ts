import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { CLIENT_CHECK_MS, ClientCheck } from "../../../src/model/status/client-checks.ts";
import type { ClientResult, ProbeOutcome } from "../../../src/model/status/client-checks.ts";
import { ClientWatch } from "../../../src/service/checks/client-watch.ts";
import { addRole, clusterWithRole, dutiesOf, problemsOf } from "../core/client-checks-rig.ts";
import type { ServedRole } from "../core/client-checks-rig.ts";
import { ControllerBench } from "./controller-bench.ts";

const CONTROL_PORT = 3343;

/** node2 checks a role on node1, over a network that the test controls. */
class Checker {
  readonly driver;
  readonly reports: (readonly ClientResult[])[] = [];
  readonly #bench: ControllerBench;
  role: ProbeOutcome = "open";
  control: ProbeOutcome = "open";
  losesReports = false;
  probes = 0;

  constructor(role: ServedRole = {}) {
    const driver = (this.driver = clusterWithRole(2, role));
    driver.do({ verb: "group.set", group: "web", properties: { ClientCheck: ClientCheck.report } });
    const watch = new ClientWatch({
      self: 2,
      controlPort: CONTROL_PORT,
      probe: async (endpoints) => {
        this.probes += endpoints.length;
        return endpoints.map(({ port }) => (port === CONTROL_PORT ? this.control : this.role));
      },
      report: (results) => {
        this.reports.push(results);
        if (!this.losesReports) driver.step({ kind: "clientChecks", from: driver.member(2), results });
      },
    });
    this.#bench = new ControllerBench([watch], driver);
  }

  async rounds(count: number, everyMs = CLIENT_CHECK_MS): Promise<void> {
    for (let round = 0; round < count; round++) await this.#bench.after(everyMs);
    this.driver.settle();
  }

  get isAlarmed(): boolean {
    return problemsOf(this.driver).length > 0;
  }
}

test("results come in one report, which is repeated only until the state shows it", async () => {
  const checker = new Checker();
  addRole(checker.driver, { name: "mail", address: "10.0.0.101" });
  checker.losesReports = true;
  await checker.rounds(1);
  checker.losesReports = false;
  await checker.rounds(20);
  assert.deepEqual(
    checker.reports.map(({ length }) => length),
    [2, 2],
  );
});

test("short failures are not reported, even if the process stalls, and a lasting one is reported once", async () => {
  const checker = new Checker();
  for (const outcome of ["open", "silent", "open", "silent", "open"] as const) {
    checker.role = outcome;
    await checker.rounds(2, 60_000);
  }
  assert.equal(checker.reports.length, 1);
  checker.role = "silent";
  await checker.rounds(20);
  assert.deepEqual([checker.reports.length, checker.isAlarmed], [2, true]);
  checker.role = "open";
  await checker.rounds(1);
  assert.equal(checker.isAlarmed, false);
});

test("a closed port waits for the owner's health check", async () => {
  const checker = new Checker({ values: { CommandLine: "server", HealthCheckUrl: "tcp://%ADDRESS%:80" } });
  await checker.rounds(1);
  checker.role = "refused";
  await checker.rounds(1 + dutiesOf(checker.driver)[0]!.patienceMs / CLIENT_CHECK_MS);
  assert.equal(checker.isAlarmed, false);
  await checker.rounds(20);
  assert.equal(checker.isAlarmed, true);
});

test("failures before a restart do not count after it", async () => {
  const checker = new Checker();
  await checker.rounds(1);
  checker.role = "silent";
  await checker.rounds(2);
  checker.driver.do({ verb: "group.restart", group: "web" });
  await checker.rounds(2);
  assert.equal(checker.reports.length, 1);
});

test("the role moves only after another node has answered in two rounds", async () => {
  const checker = new Checker();
  checker.driver.do({ verb: "group.set", group: "web", properties: { ClientCheck: ClientCheck.failover } });
  await checker.rounds(1);
  checker.role = checker.control = "silent";
  await checker.rounds(10);
  checker.control = "open";
  await checker.rounds(1);
  assert.equal(checker.driver.groupState("web"), "Online node1");
  await checker.rounds(1);
  assert.equal(checker.driver.groupState("web"), "Online node2");
});

test("a firewall that has always been there is probed rarely, and its removal is noticed", async () => {
  const checker = new Checker();
  const hour = 3_600_000 / CLIENT_CHECK_MS;
  checker.role = "silent";
  await checker.rounds(hour);
  assert.ok(checker.probes < 20, `${checker.probes} probes`);
  assert.deepEqual([checker.reports.length, checker.isAlarmed], [1, false]);
  checker.role = "open";
  await checker.rounds(hour / 4);
  assert.equal(core.describeRole(checker.driver.state, "web").clientCheck?.state, "reachable");
});
