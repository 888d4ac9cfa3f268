import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, beforeEach, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { claimUnit, claimedUnits, endRoleUnits } from "../../../src/monitor/processes/role-units.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { checkSafety } from "../../support/safety.ts";
import { until } from "../../support/until.ts";
import { Workbench, runs } from "../../unit/monitor/helpers.ts";
import type { TestHost } from "../../unit/monitor/helpers.ts";
import { ServiceProcess } from "../../unit/monitor/service.ts";

/** Runs in a host whose first process is systemd (../units.test.ts): its units are this file's alone. */

const UNITS = "/etc/systemd/system";
/** Records in a file that it runs, and which of its earlier copies it has seen alive. */
const PROGRAM = "/usr/local/sbin/counted";
const COPIES = "/run/copies";
const OVERLAP = "/run/overlap";
let generation = 0;

function outcomeOf(command: string): { readonly code: number | null; readonly text: string } {
  const { status, stdout, stderr } = spawnSync("sh", ["-c", command], { encoding: "utf8" });
  return { code: status, text: stdout + stderr };
}

/** A unit of its own for each test: systemd remembers how one has exited. */
function unit(name: string, ...lines: readonly string[]): string {
  const hasProgram = lines.some((line) => line.startsWith("ExecStart="));
  const text = ["[Service]", ...(hasProgram ? [] : [`ExecStart=${PROGRAM}`]), ...lines];
  writeFileSync(`${UNITS}/${name}.service`, `${text.join("\n")}\n`);
  return name;
}

function stateOf(name: string): string {
  return outcomeOf(`systemctl show --property=ActiveState --value ${name}`).text.trim();
}

function mainProcess(name: string): number {
  return Number(outcomeOf(`systemctl show --property=MainPID --value ${name}`).text);
}

let bench: Workbench;
let host: TestHost;
/** Each fault takes one, and the next one is ready by then. */
const services: ServiceProcess[] = [];
const nextService = (): ServiceProcess => {
  const made = new ServiceProcess(bench.hostOptions(2 + services.length, { hangTimeoutMs: 1_500 }));
  services.push(made);
  return made;
};

before(async () => {
  writeFileSync(
    PROGRAM,
    `#!/bin/sh
for p in $(cat ${COPIES} 2>/dev/null); do
  { read -r s </proc/$p/stat; } 2>/dev/null && case \${s##*) } in Z*|X*) ;; *) echo "$$ saw $p" >>${OVERLAP} ;; esac
done
echo $$ >>${COPIES}
exec sleep 100000
`,
  );
  chmodSync(PROGRAM, 0o755);
  bench = new Workbench();
  nextService();
  host = await bench.host().start();
});
beforeEach(() => {
  writeFileSync(COPIES, "");
  host.reports.length = 0;
});
after(async () => {
  await Promise.all(services.map((one) => one.end()));
  await bench.close();
  assert.deepEqual(claimedUnits(), [], "no unit belongs to a role any more");
  assert.equal(outcomeOf("systemctl list-units --no-legend 'muster-*'").text, "", "no lifeline is left");
});

function service(ServiceName: string, more: PropertyBag = {}): ResourceRecord {
  return {
    ...bench.application(ServiceName, ""),
    type: "Generic Service",
    privateProperties: { ServiceName, ...more },
  };
}

/** @returns the reason, when it did not come online */
async function start(resource: ResourceRecord): Promise<string | null> {
  const order = bench.online(resource, ++generation);
  host.host.send(order);
  const report = await until(`an answer about ${resource.id}`, () =>
    host.reports.find(({ effect, state }) => effect === order.effect && (state === "online" || state === "failed")),
  );
  return report.state === "online" ? null : report.reason;
}

async function stop({ id }: ResourceRecord): Promise<void> {
  const effect = bench.effect();
  host.host.send({ kind: "offline", effect, generation, resource: id, reason: "test" });
  await host.reaches(id, "offline", effect);
}

async function failure({ id }: ResourceRecord): Promise<string> {
  return (await host.reaches(id, "failed")).reason;
}

describe("a service of systemd in a role", () => {
  test("comes online, has the role's token and the settings of the resource, and goes without a trace", async () => {
    unit("words", "ExecStart=-/usr/bin/env A=1 /bin/sh -c 'echo \"$$0 $$1 $$B\" >/run/words; exec sleep 1000' one");
    const resource = service("words", { StartupParameters: "'two $B 100%'", Environment: ['B=b "c" 5%'] });
    assert.equal(await start(resource), null);
    await until("its words", () => existsSync("/run/words") && readFileSync("/run/words", "utf8") !== "");
    assert.equal(readFileSync("/run/words", "utf8"), 'one two $B 100% b "c" 5%\n');
    const process_ = mainProcess("words");
    assert.match(readFileSync(`/proc/${process_}/environ`, "latin1"), /MUSTER_ROLE_TOKEN=/);
    await stop(resource);
    assert.ok(!runs(process_));
    assert.equal(stateOf("words"), "inactive");
    assert.deepEqual(claimedUnits(), []);
    await until(
      "the unit to be as its file says",
      () => !outcomeOf("systemctl show words").text.includes("MUSTER_ROLE_TOKEN"),
    );
  });

  test("a program that is missing is a failure, although systemd answers 0", async () => {
    unit("missing", "ExecStart=/usr/bin/no-such-program");
    const reason = await start(service("missing"));
    assert.match(reason ?? "", /missing\.service exited with code 203 \(its program is missing or cannot be run\)/);
  });

  test("each refusal of systemd has its own words", async () => {
    unit("masked");
    outcomeOf(`ln -sf /dev/null ${UNITS}/masked.service; systemctl daemon-reload`);
    writeFileSync(`${UNITS}/manual.service`, "[Unit]\nRefuseManualStart=yes\n[Service]\nExecStart=/bin/true\n");
    unit("enabled", "[Install]", "WantedBy=multi-user.target");
    outcomeOf("systemctl enable enabled");
    unit("beside");
    outcomeOf("systemctl start beside");
    const problem = async (ServiceName: string): Promise<string | null | undefined> =>
      host.host.examine({ type: "Generic Service", privateProperties: { ServiceName } });
    assert.match((await problem("masked")) ?? "", /is masked\. Allow it: systemctl unmask masked\.service/);
    assert.match((await problem("nowhere")) ?? "", /there is no unit nowhere\.service\. Install its package/);
    assert.match((await problem("manual")) ?? "", /refuses to be started by hand/);
    assert.match((await problem("getty@")) ?? "", /is a template\. Name one instance/);
    assert.match((await problem("enabled")) ?? "", /starts with the machine.*disable --now enabled\.service/);
    assert.match((await problem("beside")) ?? "", /runs without the cluster.*disable --now beside\.service/);
    unit("container", "ExecStart=/bin/sh -c 'exec docker run --rm web'");
    assert.match((await problem("container")) ?? "", /runs docker.*--image IMAGE/);
    assert.match((await start(service("container"))) ?? "", /runs docker/);
    // What runs where the cluster starts it is restarted.
    const taken = service("beside");
    const before_ = mainProcess("beside");
    assert.equal(await start(taken), null);
    assert.ok(!runs(before_));
    await stop(taken);
  });
});

describe("when it exits, or is controlled from outside the cluster", () => {
  test("its end is the cluster's business: systemd does not start it again", async () => {
    const resource = service(unit("again", "Restart=always", "RestartSec=0"));
    assert.equal(await start(resource), null);
    process.kill(mainProcess("again"), "SIGKILL");
    assert.match(await failure(resource), /again\.service was killed by signal 9/);
    await sleepMs(300);
    assert.equal(stateOf("again"), "inactive");
  });

  test("an exit with code 0, and a manual stop, are failures with that reason", async () => {
    const ends = service(unit("ends", "ExecStart=/bin/sleep 2"));
    assert.equal(await start(ends), null);
    assert.match(await failure(ends), /ends\.service exited by itself, with code 0/);
    const stopped = service(unit("stopped"));
    assert.equal(await start(stopped), null);
    outcomeOf("systemctl stop stopped");
    assert.match(await failure(stopped), /stopped\.service was stopped, and not by the cluster/);
  });

  test("a restart by hand, as upgrades of packages do it, is no failure", async () => {
    const resource = service(unit("upgraded"));
    assert.equal(await start(resource), null);
    outcomeOf("systemctl restart upgraded");
    const process_ = mainProcess("upgraded");
    await sleepMs(500);
    assert.equal(host.reports.findLast(({ resource: id }) => id === "upgraded")?.state, "online");
    assert.match(readFileSync(`/proc/${process_}/environ`, "latin1"), /MUSTER_ROLE_TOKEN=/);
    await stop(resource);
    assert.ok(!runs(process_));
  });

  test("a stop and a start by hand, as scripts do it, is no failure either", async () => {
    const resource = service(unit("scripted"));
    assert.equal(await start(resource), null);
    assert.equal(outcomeOf("systemctl stop scripted; sleep 0.3; systemctl start scripted").code, 0);
    await until("the restart to be noticed", () => bench.output("scripted").includes("It runs again"), {
      limitMs: 20_000,
    });
    assert.equal(host.reports.findLast(({ resource: id }) => id === "scripted")?.state, "online");
    assert.match(readFileSync(`/proc/${mainProcess("scripted")}/environ`, "latin1"), /MUSTER_ROLE_TOKEN=/);
    await stop(resource);
  });

  test("processes that left the unit with su are killed with it", async () => {
    unit(
      "leaves",
      "ExecStart=/bin/sh -c 'su - games -s /bin/sh -c \"echo \\$\\$ >/tmp/left; exec sleep 1000\" & exec sleep 1000'",
    );
    outcomeOf("rm -f /tmp/left");
    const resource = service("leaves");
    assert.equal(await start(resource), null);
    const left = await until(
      "the process to leave",
      () => existsSync("/tmp/left") && Number(readFileSync("/tmp/left", "utf8")),
    );
    assert.doesNotMatch(readFileSync(`/proc/${left}/environ`, "latin1"), /MUSTER_ROLE_TOKEN=/, "it has no token");
    await stop(resource);
    assert.ok(!runs(left), "it is gone");
  });

  test("a job that systemd cancels is not the end", async () => {
    const resource = service(unit("slow", "ExecStop=/bin/sleep 1"));
    assert.equal(await start(resource), null);
    const process_ = mainProcess("slow");
    const stopped = stop(resource);
    await until("it to stop", () => stateOf("slow") === "deactivating");
    // Starting it now cancels the cluster's job.
    outcomeOf("systemctl start --no-block slow");
    await stopped;
    assert.equal(stateOf("slow"), "inactive");
    assert.ok(!runs(process_));
    const cancelled = service(unit("cancelled", "ExecStartPre=/bin/sleep 5"));
    const started = start(cancelled);
    await until("it to start", () => stateOf("cancelled") === "activating");
    outcomeOf("systemctl stop cancelled");
    assert.match((await started) ?? "", /cancelled\.service/);
  });
});

/** An empty unit, and the instance that does its work. @returns the name of the instance */
function emptyUnit(name: string, ...lines: readonly string[]): string {
  unit(name, "ExecStart=/bin/true", "Type=oneshot", "RemainAfterExit=yes", "[Unit]", `Wants=${name}@a.service`);
  unit(`${name}@`, ...lines);
  return `${name}@a`;
}

describe("a service whose work other units do", () => {
  test("they get its settings, and their failure is its failure", async () => {
    const instance = emptyUnit("group");
    const resource = service("group", { Environment: ["B=b"] });
    assert.equal(await start(resource), null);
    assert.match(readFileSync(`/proc/${mainProcess(instance)}/environ`, "latin1"), /\0B=b\0/);
    process.kill(mainProcess(instance), "SIGKILL");
    assert.match(await failure(resource), /group@a\.service was killed by signal 9/);
    emptyUnit("broken", "ExecStart=/bin/false", "Type=forking");
    assert.match((await start(service("broken"))) ?? "", /broken@a\.service failed: one of its commands/);
  });

  test("one that is a resource itself is left to that resource", async () => {
    // They run side by side, so they are not counted as copies.
    unit("base", "ExecStart=/bin/sleep 1000", "[Unit]", "Wants=upper.service");
    unit("upper", "ExecStart=/bin/sleep 1000", "[Unit]", "PartOf=base.service");
    const [base, upper] = [service("base"), service("upper")];
    assert.equal(await start(base), null);
    assert.equal(await start(upper), null);
    await stop(upper);
    assert.equal(await start(upper), null);
    assert.equal(host.reports.findLast(({ resource }) => resource === "base")?.state, "online");
    await stop(upper);
    await stop(base);
  });

  test("they stop when the monitor and the service are killed", async () => {
    const instance = emptyUnit("orphan");
    const first = await services.at(-1)!.started();
    nextService();
    await first.online(bench.online(service("orphan"), ++generation));
    const process_ = mainProcess(instance);
    assert.ok(runs(process_));
    for (const victim of [first.monitorProcessId, first.processId]) process.kill(victim, "SIGKILL");
    await until("the instance to stop", () => !runs(process_));
    await until("the claims to go", () => claimedUnits().every(({ unit: name }) => !name.startsWith("orphan")));
  });
});

describe("when its monitor or its service is gone", () => {
  test("an order that reaches systemd after the end of its monitor is refused", async () => {
    const token = { clusterId: bench.clusterId, resource: "late", generation: 1 };
    claimUnit({ unit: `${unit("late")}.service`, lifeline: "muster-late.scope", token });
    assert.notEqual(outcomeOf("systemctl start late").code, 0);
    assert.equal(stateOf("late"), "inactive");
    assert.equal(await endRoleUnits(({ resource }) => resource === "late"), "ended");
    assert.equal(await endRoleUnits(({ resource }) => resource === "late"), "none");
  });

  for (const fault of ["kill monitor", "kill service", "kill both", "stop monitor", "kill while it starts"] as const)
    test(`never two copies: ${fault}`, async () => {
      const name = fault.replaceAll(" ", "-");
      const resource = service(unit(name, ...(fault === "kill while it starts" ? ["ExecStartPre=/bin/sleep 1"] : [])));
      const first = await services.at(-1)!.started();
      const second = nextService();
      const order = bench.online(resource, ++generation);
      let process_ = 0;
      if (fault === "kill while it starts") {
        first.send(order);
        // On a busy machine the look may come when it has started.
        await until("it to start", () => ["activating", "active"].includes(stateOf(name)));
      } else {
        await first.online(order);
        process_ = mainProcess(name);
        assert.ok(runs(process_));
      }
      const monitor = first.monitorProcessId;
      if (fault === "stop monitor") process.kill(monitor, "SIGSTOP");
      if (fault === "kill monitor" || fault === "kill both") process.kill(monitor, "SIGKILL");
      if (fault !== "kill monitor" && fault !== "stop monitor") process.kill(first.processId, "SIGKILL");
      // The unit must stop even though no node takes over.
      await until("the unit to end", () => ["inactive", "failed"].includes(stateOf(name)));
      assert.ok(process_ === 0 || !runs(process_));
      await second.started();
      await second.online(bench.online(resource, ++generation));
      checkSafety("two owners", () =>
        assert.ok(!existsSync(OVERLAP), existsSync(OVERLAP) ? readFileSync(OVERLAP, "utf8") : ""),
      );
      const next = mainProcess(name);
      assert.ok(runs(next));
    });
});
