import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { ResourceRecord } from "../../src/model/objects.ts";
import type { PropertyBag } from "../../src/model/properties/definition.ts";
import { typeOfAgent } from "../../src/resources/ocf/metadata.ts";
import { checkSafety } from "../support/safety.ts";
import { until } from "../support/until.ts";
import { CLEAR_ENVIRONMENT, Workbench, runs, untilGone } from "../unit/monitor/helpers.ts";
import type { StateReport, TestHost } from "../unit/monitor/helpers.ts";

/** Agents that are wrong in all the ways in which agents have been seen to be wrong. */

const NAME = { provider: "liar", agent: "server" };
const TYPE = typeOfAgent(
  NAME,
  `<resource-agent name="server"><shortdesc>A server</shortdesc><parameters>
    <parameter name="place" required="1"><content type="string"/></parameter>
    <parameter name="lie"><content type="string"/></parameter></parameters></resource-agent>`,
);

/**
 * Its server holds a lock, and a second copy writes that down. The file "honest" makes it stop for once, and "lie"
 * makes it begin.
 */
const AGENT = String.raw`#!/bin/sh
place=$OCF_RESKEY_place lie=$OCF_RESKEY_lie
[ -z "$OCF_RESKEY_HOME$MUSTER_TEST_SECRET" ] || exit 6
echo "$1" >> "$place/calls"
[ -e "$place/honest" ] && lie=
serve() { ${CLEAR_ENVIRONMENT} PATH="$PATH" setsid sh "$place/server" "$place" "$lie" < /dev/null > /dev/null 2>&1 & }
isThere() { [ -e "$place/pid" ] && grep -q "^State:.[RSD]" "/proc/$(cat "$place/pid")/status" 2>/dev/null; }
case $lie-$1 in
  hangs-at-start-start | hangs-at-stop-stop) sleep 1000 ;;
  hangs-*-monitor | hangs-monitor) [ ! -e "$place/lie" ] || sleep 1000 ;;
  forks-away-start) (serve &) ; sleep 0.2; rm -f "$place/pid"; exit 0 ;;
  forks-away-*) exit 0 ;;
  says-stopped-monitor) [ ! -e "$place/lie" ] || { echo "ocf-exit-reason:no pid file" >&2; exit 7; } ;;
  says-stopped-stop) exit 0 ;;
  degraded-monitor) [ ! -e "$place/lie" ] || { echo "ocf-exit-reason:one path is down" >&2; exit 190; } ;;
  ignores-term-stop) kill "$(cat "$place/pid")"; exit 0 ;;
  always-well-stop | always-well-monitor) exit 0 ;;
  writes-*) yes "a line that nobody needs" | head -c 5000000; yes error | head -c 5000000 >&2 ;;
  leaves-start) touch "$place/mounted"; exit 0 ;;
  leaves-monitor) [ -e "$place/mounted" ] && exit 0; exit 7 ;;
  mounts-start) touch "$place/mounted"; exit 0 ;;
  mounts-monitor) [ -e "$place/mounted" ] && exit 0; exit 7 ;;
  leaves-stop) echo "ocf-exit-reason:the disk is busy" >&2; exit 1 ;;
esac
case $1 in
  start) isThere || serve; until isThere; do sleep 0.05; done ;;
  stop) isThere && kill -KILL "$(cat "$place/pid")"; rm -f "$place/pid" "$place/mounted" ;;
  monitor) isThere || exit 7 ;;
esac
exit 0
`;
const SERVER = `exec 9>> "$1/only"
flock -n 9 || echo "two copies" >> "$1/two"
[ "$2" != ignores-term ] || trap '' TERM
echo $$ > "$1/pid.new"; echo $$ > "$1/last"
mv "$1/pid.new" "$1/pid"
while :; do sleep 0.2; done
`;

describe("agents that are wrong", { skip: process.getuid?.() !== 0 }, () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    const agents = bench.path("ocf/resource.d/liar");
    mkdirSync(agents, { recursive: true });
    writeFileSync(join(agents, "server"), AGENT);
    chmodSync(join(agents, "server"), 0o755);
    process.env["OCF_ROOT"] = bench.path("ocf");
    process.env["MUSTER_TEST_SECRET"] = "not for agents";
    node = await bench.host().start();
  });
  after(async () => {
    delete process.env["OCF_ROOT"];
    delete process.env["MUSTER_TEST_SECRET"];
    await bench.close();
  });

  const place = (lie: string): string => bench.path(lie);
  const read = (lie: string, file: string): string => {
    const path = join(place(lie), file);
    return existsSync(path) ? readFileSync(path, "utf8").trim() : "";
  };
  /** How often it was asked since its start; a probe comes before that. */
  const checks = (lie: string): number => read(lie, "calls").split("start").at(-1)!.split("monitor").length - 1;
  const server = (lie: string): number => Number(read(lie, "last"));

  function resource(lie: string, properties: PropertyBag = {}): ResourceRecord {
    mkdirSync(place(lie), { recursive: true });
    writeFileSync(join(place(lie), "server"), SERVER);
    return {
      ...bench.application(lie, ""),
      type: TYPE.name,
      properties: { LooksAlivePollInterval: 200, IsAlivePollInterval: 600, ...properties },
      privateProperties: { place: place(lie), lie, HealthCheckTimeout: 1_000, StopTimeout: 1_000 },
    };
  }

  async function start(lie: string, generation = 1): Promise<StateReport> {
    return node.bringOnline(bench.online(resource(lie), generation, { type: TYPE }));
  }

  async function stop(lie: string, generation = 1): Promise<StateReport> {
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation, resource: lie, reason: "test" });
    return node.reaches(lie, "offline", effect);
  }

  /** It runs, is stopped and starts again, and there is never more than one. */
  async function comesAndGoes(lie: string): Promise<void> {
    for (const generation of [1, 2]) {
      await start(lie, generation);
      const processId = await until(`the server of ${lie}`, () => server(lie));
      assert.ok(runs(processId));
      await stop(lie, generation);
      checkSafety("two owners", () => assert.ok(!runs(processId), "the old copy runs on"));
    }
    checkSafety("two owners", () => assert.equal(read(lie, "two"), ""));
  }

  test("a degraded service keeps running, and is reported until it has recovered", async () => {
    await start("degraded");
    const processId = server("degraded");
    const report = (): StateReport => node.reports.findLast((one) => one.resource === "degraded")!;
    writeFileSync(join(place("degraded"), "lie"), "");
    const before = checks("degraded");
    await until("five checks", () => checks("degraded") > before + 5 || report().state !== "online");
    assert.deepEqual([report().state, runs(processId)], ["online", true]);
    assert.match(report().status!.conditions![0]!.text, /one path is down/);
    rmSync(join(place("degraded"), "lie"));
    await until("the recovery", () => report().status?.conditions?.length === 0);
    await stop("degraded");
  });

  test("an honest agent is called to start and to stop, and for nothing else without need", async () => {
    await comesAndGoes("honest");
    const calls = read("honest", "calls").split("\n");
    assert.deepEqual(
      calls.filter((call) => call !== "monitor"),
      ["start", "stop", "start", "stop"],
    );
  });

  test("a server that was started by hand is restarted, so that it has the token of the role", async () => {
    resource("by-hand");
    const env = { PATH: process.env["PATH"], OCF_RESKEY_place: place("by-hand") };
    spawnSync(bench.path("ocf/resource.d/liar/server"), ["start"], { env, stdio: "ignore" });
    const byHand = server("by-hand");
    try {
      assert.ok(runs(byHand));
      await start("by-hand");
      assert.notEqual(server("by-hand"), byHand);
      assert.ok(runs(server("by-hand")));
      await untilGone(byHand);
    } finally {
      await stop("by-hand");
    }
  });

  test("a start that hangs is killed, and that is reported", async () => {
    const limited = resource("hangs-at-start", { PendingTimeout: 1_000 });
    node.host.send(bench.online(limited, 1, { type: TYPE }));
    const { reason } = await node.reaches("hangs-at-start", "failed");
    assert.match(reason, /PendingTimeout|did not answer in time/);
  });

  for (const lie of ["hangs-at-stop", "forks-away", "ignores-term"])
    test(`${lie}: nothing of it is left when it is offline`, async () => {
      await comesAndGoes(lie);
      if (lie === "ignores-term") assert.match(bench.output(lie), /stopped, and \d+ of its processes still run/);
    });

  test("an agent that reports 'stopped' for a running server does not stop it, neither when asked to", async () => {
    await start("says-stopped");
    const processId = server("says-stopped");
    await until("a first check", () => checks("says-stopped") > 0);
    await until("it was seen", () => checks("says-stopped") >= 2);
    writeFileSync(join(place("says-stopped"), "lie"), "");
    await until("the doubt", () => /no pid file .*left alone/.test(bench.output("says-stopped")));
    await until("more checks", () => checks("says-stopped") >= 6);
    assert.ok(runs(processId));
    assert.equal((await node.reaches("says-stopped", "online")).state, "online");
    await stop("says-stopped");
    assert.ok(!runs(processId));
  });

  test("a check that hangs once is no reason to stop it; one that hangs on is", async () => {
    await start("hangs");
    const processId = server("hangs");
    await until("it was seen twice", () => checks("hangs") >= 3);
    writeFileSync(join(place("hangs"), "lie"), "");
    await until("the doubt", () => /did not answer in time.*left alone/.test(bench.output("hangs")));
    rmSync(join(place("hangs"), "lie"));
    const calls = read("hangs", "calls").split("monitor").length;
    await until("more checks", () => read("hangs", "calls").split("monitor").length > calls + 2);
    assert.ok(runs(processId));
    writeFileSync(join(place("hangs"), "lie"), "");
    assert.match((await node.reaches("hangs", "failed")).reason, /the agent did not answer in time/);
    assert.ok(!runs(processId));
  });

  test("one that is always well is not believed when its server has died", async () => {
    await start("always-well");
    await until("it was seen twice", () => checks("always-well") >= 3);
    process.kill(server("always-well"), "SIGKILL");
    const { reason } = await node.reaches("always-well", "failed");
    assert.equal(reason, "its processes are gone, although the agent reports that it runs");
    await start("always-well", 2);
    checkSafety("two owners", () => assert.equal(read("always-well", "two"), ""));
    await stop("always-well", 2);
  });

  test("one that writes without end fills neither the disk nor the memory", async () => {
    await start("writes");
    await until("three checks", () => checks("writes") >= 3);
    await stop("writes");
    assert.ok(bench.output("writes").length < 20 * 1024 * 1024);
    await untilGone(server("writes"));
  });

  test("what cannot be taken away keeps the role where it is, with the reason, until it is gone", async () => {
    await start("leaves");
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation: 1, resource: "leaves", reason: "test" });
    const pending = await until("the reason", () =>
      node.reports.findLast(({ resource: id, reason }) => id === "leaves" && reason.includes("the disk is busy")),
    );
    assert.equal(pending.state, "offlinePending");
    assert.match(pending.reason, /it could not be stopped: the disk is busy \(exit code 1 of the agent\)/);
    writeFileSync(join(place("leaves"), "honest"), "");
    await node.reaches("leaves", "offline", effect);
    assert.ok(!existsSync(join(place("leaves"), "mounted")));
  });

  test("state other than processes is removed before the death of its monitor is reported", async () => {
    await start("mounts");
    const mounted = join(place("mounts"), "mounted");
    assert.ok(existsSync(mounted));
    const deaths = node.deaths.length;
    process.kill(node.monitorProcessId, "SIGKILL");
    await until("the death", () => node.deaths.length > deaths);
    assert.ok(!existsSync(mounted), "another node would mount it a second time");
  });
});
