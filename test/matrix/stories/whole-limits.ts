import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import { install } from "../../../scripts/testing/packages.ts";
import { WHOLE_PROGRAMS } from "../../../scripts/testing/suites.ts";
import { formCluster } from "../../../src/cli/lab-cluster.ts";
import type { LabHost } from "../../../src/lab/lab.ts";
import type { DebianRelease } from "../../../src/lab/whole/image.ts";
import { PROGRAMS_SCOPE, ROLE_SLICE, ROLE_SLICE_DIRECTORY } from "../../../src/platform/role-slice.ts";
import { expectExit } from "../../lab/support/exits.ts";
import { withLab } from "../../lab/support/with-lab.ts";
import { checkSafety } from "../../support/safety.ts";
import { untilWith } from "../../support/until.ts";
import { PROFILE } from "../site.ts";
import { report } from "./pool-site.ts";
import { DETECTION_TIME, sh } from "./whole-site.ts";

/**
 * On a whole machine, one role takes all memory and another starts processes without end. Neither has a limit set. Then
 * the service is killed, and the roles must be gone before the watchdog is disarmed.
 *
 * Options: `--debian 12`, and `--package FILE` for the packages of another build.
 */

const until = untilWith({ limitMs: 180_000, everyMs: 2_000 });
const SERVICE = "/sys/fs/cgroup/system.slice/muster.service";
const SCOPE = `${ROLE_SLICE_DIRECTORY}/${PROGRAMS_SCOPE}`;
const NEIGHBOURS = "pgrep -f '^(/bin/)?sleep 900[12]$' || true";

/** Each program waits for its file. User-mode Linux kills a process of more than 256 MB, so `greedy` has several. */
const PROGRAMS = String.raw`
cat > /srv/greedy <<'END'
use POSIX;
sleep 1 until unlink "/run/greedy";
until (waitpid(-1, WNOHANG) > 0) {
  pipe my $reader, my $writer;
  if (!fork) { my $memory = "x"; $memory x= 100 << 20; close $writer; sleep }
  close $writer; <$reader>;
}
exit 1;
END
cat > /srv/forks <<'END'
sleep 1 until unlink "/run/forks";
for (;;) { my $child = fork; if (!defined $child) { sleep 1 } elsif (!$child) { sleep } }
END
printf '[Service]\nExecStart=/bin/sleep 9002\nTasksMax=infinity\n' > /etc/systemd/system/neighbour.service
# Each process of user-mode Linux is one of the real machine too. The default limit is 15% of this.
sysctl -q kernel.threads-max=2000
systemctl daemon-reload`;

async function muster(host: LabHost, line: string): Promise<string> {
  const output = await sh(host, `muster ${line} 2>&1`);
  report(`muster ${line}\n${output}`);
  return output;
}

async function createRoles(n1: LabHost): Promise<void> {
  const roles = ["web -- sleep 9001", "unit --unit neighbour MemoryMax=64M"];
  for (const role of [...roles, "greedy -- perl /srv/greedy", "forks -- perl /srv/forks"])
    await muster(n1, `role create --timeout 5m ${role}`);
}

async function checkGroups(n1: LabHost): Promise<void> {
  const neighbours = (await sh(n1, NEIGHBOURS)).split("\n");
  assert.equal(neighbours.length, 2);
  for (const id of neighbours) {
    const group = `/sys/fs/cgroup${(await sh(n1, `cat /proc/${id}/cgroup`)).slice("0::".length)}`;
    assert.ok(group.includes(ROLE_SLICE), group);
    assert.equal(await sh(n1, `cat /proc/${id}/oom_score_adj ${group}/pids.max`), "0\n300");
  }
  assert.equal(await sh(n1, `cat ${ROLE_SLICE_DIRECTORY}/neighbour.service/memory.max`), String(64 * 1024 ** 2));
  assert.equal(await sh(n1, `cat ${SERVICE}/cpu.weight ${ROLE_SLICE_DIRECTORY}/cpu.weight`), "1000\n100");
  assert.doesNotMatch(await sh(n1, `cat ${SERVICE}/memory.low ${SERVICE}/../memory.low`), /^0$/m);
  assert.match(await sh(n1, "cat /proc/$(pgrep -x corosync)/cgroup"), /muster\.service$/);
}

async function exhaust(n1: LabHost, n2: LabHost): Promise<void> {
  const own = "systemctl show -p MainPID muster; pgrep -x corosync; pgrep -f 'muster-guar[d]'";
  const observe = async (): Promise<string[]> => [
    await sh(n1, `${NEIGHBOURS}; ${own}`),
    await sh(n2, "corosync-cmapctl runtime.members"),
  ];
  const before = await observe();
  const causes = { greedy: /took most of the \S+ that the node has for roles/, forks: /default of TasksMax \(300\)/ };
  for (const [role, cause] of Object.entries(causes)) {
    await sh(n1, `touch /run/${role}`);
    await until(`an event names ${role}`, async () => cause.test(await sh(n2, `muster events --role ${role}`)));
    assert.match((await muster(n2, `why ${role} || true`)).replaceAll(/\s+/g, " "), cause);
    const after = await observe();
    checkSafety("untouched role restarted", () => assert.deepEqual(after, before, `${role} has disturbed its node`));
  }
  assert.match(await muster(n2, "status || true"), /forks.*TasksMax/);
}

/** systemd stops a unit when the kernel has killed one of its processes. */
async function exhaustUnit(n1: LabHost): Promise<void> {
  const old = await sh(n1, NEIGHBOURS);
  const enter = `echo 0 > ${ROLE_SLICE_DIRECTORY}/neighbour.service/cgroup.procs; echo 0 > /proc/self/oom_score_adj`;
  await sh(n1, `(${enter}; perl -e '$m = "x"; $m x= 100 << 20') || true`);
  const cause = /is online on n1\. .* after it (ran out of memory|reached MemoryMax)/;
  await until("why names the unit", async () => cause.test(await muster(n1, "why unit || true")));
  assert.notEqual(await sh(n1, NEIGHBOURS), old);
}

/** The unit writes its "V" to a terminal here, which prints whether the scope of the roles has processes by then. */
const KILL = String.raw`
import os, pty, subprocess, sys
device, other = pty.openpty()
subprocess.run("systemctl kill -s STOP muster; " + sys.argv[1], shell=True)
open("/var/lib/muster/watchdog", "w").write(os.ttyname(other) + "\n")
subprocess.Popen("systemctl kill -s KILL muster", shell=True)
written = os.read(device, 1).decode()
try: events = open("${SCOPE}/cgroup.events").read()
except OSError: events = ""
print(written, "populated 1" in events)`;

/** @param before a command that runs while the service, its monitors and their guards are stopped */
async function killService(n1: LabHost, before: string): Promise<void> {
  const old = (await sh(n1, NEIGHBOURS)).split("\n");
  expectExit(n1);
  const seen = await sh(n1, `timeout 120 python3 - '${before}'`, { input: KILL });
  const left = (await sh(n1, NEIGHBOURS)).split("\n").filter((id) => old.includes(id));
  checkSafety("two owners", () => assert.deepEqual([seen, left], ["V False", []], "roles outlive the watchdog"));
  await until("the neighbours run again", async () => (await sh(n1, NEIGHBOURS)).split("\n").length === 2);
  await checkGroups(n1);
  report("The roles were gone before the watchdog was disarmed, and are back in their groups.");
}

const { values } = parseArgs({ options: { debian: { type: "string", default: "13" }, package: { type: "string" } } });
install(WHOLE_PROGRAMS);
const whole = { release: values.debian as DebianRelease, ...(values.package && { packageFile: values.package }) };
const kernel = { whole, memoryMb: 1_280, progress: report };
await withLab({ hosts: ["n1", "n2"], kernel }, async (lab) => {
  const n1 = lab.host("n1");
  const n2 = lab.host("n2");
  await Promise.all(lab.hosts.map((host) => sh(host, PROGRAMS)));
  await formCluster(lab, PROFILE);
  await muster(n1, `cluster set DetectionTime=${DETECTION_TIME} QuarantineThreshold=0 --timeout 5m`);
  await muster(n1, "node pause n2");
  await createRoles(n1);
  await checkGroups(n1);
  await exhaust(n1, n2);
  await exhaustUnit(n1);
  await killService(n1, "true");
  // Without the sentinel, and with a process that no search finds, because it has no token.
  const stray = `(echo 0 > ${SCOPE}/copies/cgroup.procs; setsid -f sleep 9003) >/dev/null 2>&1`;
  await killService(n1, `echo 1 > ${SCOPE}/sentinel/cgroup.kill; ${stray}`);
});
