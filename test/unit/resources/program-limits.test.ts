import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { Guard } from "../../../src/monitor/processes/guard.ts";
import type { KeptLimits } from "../../../src/monitor/processes/program-limits.ts";
import { ControlGroup } from "../../../src/platform/control-group.ts";
import { until } from "../../support/until.ts";
import type { StateReport, TestHost } from "../monitor/helpers.ts";
import { Workbench } from "../monitor/helpers.ts";

const MEBIBYTE = 1024 ** 2;

/** What this machine can limit for all processes of a program together. */
const probe = new ControlGroup(`muster-test-${process.pid}`, {
  memoryBytes: 64 * MEBIBYTE,
  processorPercent: 50,
  tasks: 10,
});
await probe.remove();
const cannot = (limit: "memoryBytes" | "processorPercent" | "tasks"): string | false =>
  probe.refused.get(limit) ?? false;

/** Takes memory a mebibyte at a time. */
const GREEDY = `perl -e 'my @a; push @a, "x" x 1048576 for 1 .. 400; sleep 1000'`;

describe("what a program may take", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    node = await bench.host().start();
  });
  after(() => bench.close());

  async function fails(id: string, line: string, values: PropertyBag): Promise<StateReport> {
    node.host.send(bench.online(bench.application(id, line, values)));
    return node.reaches(id, "failed");
  }

  /** Control groups of the resource g1 that are there. */
  const groups = (): string[] =>
    probe.directories
      .map((directory) => dirname(directory))
      .flatMap((parent) => readdirSync(parent).map((name) => join(parent, name)))
      .filter((path) => path.includes(`${bench.clusterId}:g1:`));

  test("MemoryMax kills it when all its processes together need more, and the reason shows that", async (t) => {
    if (cannot("memoryBytes") !== false) return t.skip(String(cannot("memoryBytes")));
    const alone = await fails("m1", GREEDY, { MemoryMax: 64 * MEBIBYTE });
    assert.match(alone.reason, /^it reached MemoryMax \(64M\).* killed by SIGKILL/);
    assert.equal(alone.exceeded, "MemoryMax");
    // Each of the two is below the limit.
    const half = `perl -e 'my $a = "x" x 41943040; sleep 1000'`;
    const together = await fails("m2", `sh -c "${half.replaceAll("$", "\\$")} & ${half} & wait; exit 1"`, {
      MemoryMax: 64 * MEBIBYTE,
    });
    assert.equal(together.exceeded, "MemoryMax", together.reason);
  });

  test("a program that survives when one of its processes was killed: the role's log reports it", async (t) => {
    if (cannot("memoryBytes") !== false) return t.skip(String(cannot("memoryBytes")));
    const line = `sh -c "perl -e 'my \\$a = 1 x 209715200'; echo done; sleep 1000"`;
    const resource = bench.application("m3", line, { MemoryMax: 64 * MEBIBYTE }, { LooksAlivePollInterval: 50 });
    await node.bringOnline(bench.online(resource));
    await until("the line", () => /reached MemoryMax \(64M\), and a process of it was killed/.test(bench.output("m3")));
    // It exits later, for another reason.
    await new Promise((resolve) => setTimeout(resolve, 2_100));
    process.kill(Number(node.reports.findLast((report) => report.resource === "m3")?.processId), "SIGTERM");
    assert.equal((await node.reaches("m3", "failed")).exceeded, undefined);
  });

  test("TasksMax refuses it another process", async (t) => {
    if (cannot("tasks") !== false) return t.skip(String(cannot("tasks")));
    const line = `perl -e 'for (1 .. 10) { my $p = fork; defined $p or die "no fork: $!"; $p or sleep 1000 }'`;
    const failed = await fails("t1", line, { TasksMax: 5 });
    assert.match(failed.reason, /it reached TasksMax \(5\).* last output: no fork/);
    assert.equal(failed.exceeded, "TasksMax");
  });

  test("a script has the same limits, is still checked at them, and reports the one that it has reached", async (t) => {
    if (cannot("tasks") !== false) return t.skip(String(cannot("tasks")));
    const ScriptFilepath = join(bench.directory, "forks.sh");
    const forks = "perl -e 'sleep 1; for (1 .. 10) { (fork // 1) or last } sleep 1000'";
    writeFileSync(ScriptFilepath, `#!/bin/sh\nif [ $1 = online ]; then ${forks} & else /bin/true; fi`, { mode: 0o755 });
    const resource = {
      ...bench.application("s1", "", {}, { LooksAlivePollInterval: 50, HealthCheckThreshold: 1 }),
      type: "Generic Script",
      privateProperties: { ScriptFilepath, TasksMax: 5 },
    };
    await node.bringOnline(bench.online(resource));
    const last = () => node.reports.findLast((report) => report.resource === "s1")!;
    const condition = await until("the condition", () => last().status?.conditions?.[0]);
    assert.equal(condition.text, "it reached TasksMax (5), and was refused a process");
    assert.match(condition.command!, /^muster resource set .* TasksMax=10$/);
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: "s1", reason: "test" });
    assert.equal((await node.reaches("s1", "offline")).stopProblem, undefined);
    assert.doesNotMatch(bench.output("s1"), /cannot fork/i);
  });

  test("LimitNOFILE holds for each of its processes", async () => {
    const line = `perl -e 'for (1 .. 100) { open my $f, "<", "/dev/null" or die "open: $!"; push @a, $f }'`;
    const failed = await fails("f1", line, { LimitNOFILE: 20 });
    assert.match(failed.reason, /it reached LimitNOFILE \(20\).* last output: open: Too many open files/);
    assert.equal(failed.exceeded, "LimitNOFILE");
  });

  test("CPUQuota leaves it its share of the processor's time", async (t) => {
    if (cannot("processorPercent") !== false) return t.skip(String(cannot("processorPercent")));
    // It prints how long a fifth of a second of the processor's time takes it.
    const line = `perl -MTime::HiRes=time -e '$s = time; 1 while (times)[0] < 0.2; print time - $s, "\\n"; sleep 1000'`;
    await node.bringOnline(
      bench.online(bench.application("c1", line.replace("-e '", "-e '$| = 1; "), { CPUQuota: 20 })),
    );
    const printed = await until("the time", () => /^[\d.]+$/m.exec(bench.output("c1"))?.[0]);
    assert.ok(Number(printed) > 0.6, `${printed} s`);
  });

  test("the group that limits it holds its children as well, and is removed when it has exited", async (t) => {
    if (cannot("tasks") !== false) return t.skip(String(cannot("tasks")));
    const values = { TasksMax: 50, MemoryMax: 256 * MEBIBYTE, HealthCheckCommand: "true" };
    const order = bench.online(bench.application("g1", "sh -c 'sleep 1000 & wait'", values));
    const online = await node.bringOnline(order);
    const inside = await until("its child", () => {
      const found = readFileSync(join(groups()[0]!, "cgroup.procs"), "utf8").trim().split("\n");
      return found.length === 2 && found;
    });
    assert.ok(inside.includes(String(online.processId)));
    node.host.send({ kind: "offline", effect: bench.effect(), generation: 1, resource: "g1", reason: "test" });
    await node.reaches("g1", "offline");
    assert.deepEqual(groups(), []);

    await node.bringOnline(bench.online(order.resource, 2));
    assert.notDeepEqual(groups(), []);
    process.kill(node.monitorProcessId, "SIGKILL");
    await until("them to be removed by the service", () => groups().length === 0);
  });

  test("when the monitor and its service are gone, the guard removes it", async (t) => {
    if (cannot("tasks") !== false) return t.skip(String(cannot("tasks")));
    const group = new ControlGroup(`muster-test-${process.pid}`, { tasks: 5 });
    const guard = new Guard(`${bench.clusterId}:1:1`);
    guard.start();
    guard.expect("role", 0n);
    for (const directory of group.directories) guard.made("role", directory);
    // Its pipe closes, as with the monitor.
    await guard.stop();
    assert.deepEqual(
      group.directories.filter((directory) => existsSync(directory)),
      [],
    );
  });

  test("without control groups memory is limited for each process, and what is not limited is named", async (t) => {
    if (process.getuid?.() !== 0) return t.skip("only root can take the control groups away from a process");
    const { href } = new URL("../../../src/monitor/processes/program-limits.ts", import.meta.url);
    const token = { clusterId: bench.clusterId, resource: "n1", generation: 1 };
    const limits = `{ memoryBytes: ${64 * MEBIBYTE}, tasks: 5 }`;
    const script =
      `import { keepLimits } from ${JSON.stringify(href)};` +
      `console.log(JSON.stringify(keepLimits(${limits}, ${JSON.stringify(token)}, "all")))`;
    const without = ["--mount", "sh", "-c", 'umount --lazy /sys/fs/cgroup; exec "$@"', "sh", process.execPath];
    const output = execFileSync("unshare", [...without, "--input-type=module", "-e", script], { encoding: "utf8" });
    const { options, problem } = JSON.parse(output) as KeptLimits;
    assert.match(problem ?? "", /^memory is limited for each process, .*, the number of processes is not limited, /);
    const run = (mebibytes: number): string =>
      spawnSync("prlimit", [...options, "perl", "-e", `$a = "x" x (${mebibytes} << 20); print "done"`], {
        encoding: "utf8",
      }).stdout;
    assert.deepEqual([run(20), run(100)], ["done", ""]);
  });
});
