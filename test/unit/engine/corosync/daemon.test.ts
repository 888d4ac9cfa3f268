import assert from "node:assert/strict";
import { mkdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { readCorosyncConfiguration } from "../../../../src/consensus/engine/corosync/configuration.ts";
import { TestNetwork, whyNot } from "./network.ts";
import type { TestHost } from "./network.ts";
import { pause, startMember, startSupervisor } from "./process.ts";
import type { ProcessEvent, TestProcess } from "./process.ts";

/** corosync as a child: started, watched, started again, given another configuration. */

const skip = whyNot();
let network: TestNetwork;
let hosts: TestHost[] = [];
let supervisors: TestProcess[] = [];
let members: TestProcess[] = [];

const is = (state: string) => (event: ProcessEvent) => event.event === "state" && event["state"] === state;

before(() => {
  if (skip !== false) return;
  network = new TestNetwork({ hosts: 4, listed: 3 });
  hosts = network.hosts;
});
after(async () => {
  if (skip === false) await network.end();
});

test("files with the right content and rights; three nodes form", { skip }, async () => {
  supervisors = hosts.slice(0, 3).map((host) => startSupervisor(host));
  await Promise.all(supervisors.map((supervisor) => supervisor.event(is("running"))));
  const { directory } = hosts[0]!;
  assert.equal(statSync(join(directory, "key")).mode & 0o777, 0o400);
  assert.equal(network.key.compare(readFileSync(join(directory, "key"))), 0);
  assert.equal(readFileSync(join(directory, "corosync.conf"), "utf8"), network.configuration(hosts[0]!));
  assert.deepEqual(
    supervisors[0]!.events.filter((event) => event.event === "state").map((event) => event["state"]),
    ["starting", "running"],
  );
  members = hosts.slice(0, 3).map((host) => startMember(host));
  await Promise.all(members.map((member) => member.membership([1, 2, 3])));
});

test(
  "corosync is killed: the supervisor logs and restarts it; the engine is alone, then with all nodes",
  { skip },
  async () => {
    const [one, , three] = members as [TestProcess, TestProcess, TestProcess];
    const supervisor = supervisors[2] as TestProcess;
    const marks = { one: one.mark, three: three.mark, supervisor: supervisor.mark };
    const killed = hosts[2]!.corosyncPid()!;
    process.kill(killed, "SIGKILL");
    const failed = await supervisor.event(is("failed"), marks.supervisor);
    assert.match(String(failed["reason"]), /SIGKILL.* 0\.25 s/);
    const running = await supervisor.event(is("running"), marks.supervisor);
    assert.notEqual(running["pid"], killed);
    await three.event((event) => event.event === "members" && event.members?.length === 1, marks.three);
    await three.membership([1, 2, 3], marks.three);
    await one.membership([1, 2, 3], marks.one);
  },
);

/** Gives all corosyncs a configuration with so many nodes. @returns whether a membership changed meanwhile */
async function applyTo(listed: number): Promise<boolean> {
  const marks = members.map((member) => member.mark);
  for (const [position, supervisor] of supervisors.entries()) {
    // On a busy machine corosync may answer too late, and is asked again.
    for (let code: unknown = "MUSTER_TIMEOUT"; code === "MUSTER_TIMEOUT";) {
      const mark = supervisor.mark;
      supervisor.send({ do: "apply", configuration: network.configuration(hosts[position]!, listed) });
      const answer = await supervisor.event(({ event }) => event === "applied" || event === "notApplied", mark);
      code = answer["code"];
      assert.ok(answer.event === "applied" || code === "MUSTER_TIMEOUT", String(answer["message"]));
    }
  }
  await pause(300);
  return members.some((member, position) =>
    member.events.slice(marks[position]).some(({ event }) => event === "members"),
  );
}

test("a fourth node is added at run time, without a change of the membership before it comes", { skip }, async () => {
  // A busy machine may lose the token at that very moment, but not each time.
  for (let attempt = 1; await applyTo(4); attempt++) {
    assert.ok(attempt < 4, "each time the membership changed");
    await Promise.all(members.map((member) => member.membership([1, 2, 3])));
    await applyTo(3);
  }
  supervisors.push(startSupervisor(hosts[3]!, { configuration: network.configuration(hosts[3]!, 4) }));
  members.push(startMember(hosts[3]!));
  await Promise.all(members.map((member) => member.membership([1, 2, 3, 4])));
});

test("a configuration that corosync does not accept is not kept", { skip }, async () => {
  const supervisor = supervisors[0] as TestProcess;
  const file = join(hosts[0]!.directory, "corosync.conf");
  const good = readFileSync(file, "utf8");
  for (const bad of [good.replace("token: 500", "token: 10"), good.replace("totem {", "totem {\n broken {")]) {
    const mark = supervisor.mark;
    supervisor.send({ do: "apply", configuration: bad });
    const refused = await supervisor.event((event) => event.event === "notApplied" || event.event === "applied", mark);
    assert.equal(refused.event, "notApplied");
    assert.equal(readFileSync(file, "utf8"), good);
  }
  assert.equal(readCorosyncConfiguration(good).origin, "muster");
  const mark = supervisor.mark;
  supervisor.send({ do: "apply", configuration: "totem {\n}\n" });
  assert.equal(
    (await supervisor.event((event) => event.event === "notApplied", mark))["code"],
    "MUSTER_INVALID_ARGUMENT",
  );
});

test("a reload that corosync does not answer ends in time", { skip }, async () => {
  // SIGSTOP of a corosync that another process watches: reload of a node whose corosync stands still.
  const supervisor = supervisors[3] as TestProcess;
  const pid = hosts[3]!.corosyncPid()!;
  const mark = supervisor.mark;
  process.kill(pid, "SIGSTOP");
  try {
    supervisor.send({ do: "apply", configuration: network.configuration(hosts[3]!, 4, { profile: "fast" }) });
    const refused = await supervisor.event((event) => event.event === "notApplied", mark);
    assert.equal(refused["code"], "MUSTER_TIMEOUT");
    assert.equal(readFileSync(join(hosts[3]!.directory, "corosync.conf"), "utf8"), network.configuration(hosts[3]!, 4));
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await Promise.all(members.map((member) => member.membership([1, 2, 3, 4])));
});

test(
  "a supervisor was killed: its successor stops the old corosync first, and removes what it left",
  { skip },
  async () => {
    const supervisor = supervisors[3] as TestProcess;
    const old = hosts[3]!.corosyncPid()!;
    supervisor.signal("SIGKILL");
    await supervisor.exited;
    assert.equal(hosts[3]!.corosyncPid(), old, "it outlives its supervisor");
    const next = startSupervisor(hosts[3]!, { configuration: network.configuration(hosts[3]!, 4) });
    supervisors[3] = next;
    await next.event((event) => event.event === "notice" && String(event["text"]).includes(`(process ${old})`));
    const running = await next.event(is("running"));
    assert.notEqual(running["pid"], old);
    await members[3]!.membership([1, 2, 3, 4]);
  },
);

test("leftovers of corosyncs that are gone are removed, those of other programs are not", { skip }, async () => {
  const host = hosts[3]!;
  const supervisor = supervisors[3]!;
  const dead = 4_194_303;
  const make = (name: string, files: readonly string[]): void => {
    const path = join(host.sharedMemory, name);
    mkdirSync(path);
    for (const file of files) writeFileSync(join(path, file), "x");
    utimesSync(path, 1_000, 1_000);
  };
  make(`qb-${dead}-77-30-AbCdEf`, ["qb-request-cpg-header", "qb-request-cpg-data", "qb-event-cpg-header"]);
  make(`qb-${dead}-78-31-AbCdEf`, ["qb-request-cib_rw-header"]);
  make(`qb-${process.pid}-78-31-AbCdEf`, ["qb-request-cmap-header"]);
  make("something", []);
  writeFileSync(join(host.sharedMemory, `qb-corosync-${dead}-blackbox-data`), "x");
  utimesSync(join(host.sharedMemory, `qb-corosync-${dead}-blackbox-data`), 1_000, 1_000);
  const mark = supervisor.mark;
  const killed = host.corosyncPid()!;
  process.kill(killed, "SIGKILL");
  await supervisor.event(is("running"), mark);
  const left = host.leftovers();
  assert.deepEqual(
    left
      .filter((name) => name.includes(String(dead)) || name === "something" || name.includes(`-${process.pid}-`))
      .toSorted(),
    [`qb-${dead}-78-31-AbCdEf`, "something"],
  );
  assert.equal(
    left.some(
      (name) => name.includes(`-${killed}-`) && statSync(join(host.sharedMemory, name)).mtimeMs < Date.now() - 10_000,
    ),
    false,
  );
  await Promise.all(members.map((member) => member.membership([1, 2, 3, 4])));
});

test("a held UDP port is waited for and named; afterwards all is healthy", { skip }, async () => {
  const host = hosts[3]!;
  const supervisor = supervisors[3]!;
  await supervisor.ask({ do: "stop" }, "stopped");
  await members[0]!.membership([1, 2, 3]);
  assert.equal(host.corosyncPid(), null);
  const holder = host.run(process.execPath, [
    "-e",
    `require("node:dgram").createSocket("udp4").bind(5405, "${host.addresses[0]}", () => console.log("held"))`,
  ]);
  await new Promise((resolve) => holder.stdout?.once("data", resolve));
  const next = startSupervisor(host, { configuration: network.configuration(host, 4) });
  supervisors[3] = next;
  const waiting = await next.event((event) => is("starting")(event) && String(event["reason"]).includes("UDP port"));
  assert.match(String(waiting["reason"]), /5405 .*10\.77\.0\.4/);
  holder.kill("SIGKILL");
  await next.event(is("running"));
  await Promise.all(members.map((member) => member.membership([1, 2, 3, 4])));
});

test("another corosync on the machine is not touched, and named", { skip }, async () => {
  const host = hosts[3]!;
  await supervisors[3]!.ask({ do: "stop" }, "stopped");
  writeFileSync(join(host.directory, "other.conf"), network.configuration(host, 4));
  const other = host.run("corosync", ["-f", "-c", join(host.directory, "other.conf")]);
  await members[3]!.membership([1, 2, 3, 4]);
  const refused = startSupervisor(host, { configuration: network.configuration(host, 4) });
  const failed = await refused.event(is("failed"));
  assert.match(
    String(failed["reason"]),
    new RegExp(`\\(process ${other.pid}, .*other\\.conf\\).*systemctl disable --now corosync`),
  );
  await refused.ask({ do: "stop" }, "stopped");

  // Attached to, it is only watched.
  const attached = startSupervisor(host, { configuration: network.configuration(host, 4), mode: "attach" });
  await attached.event(is("running"));
  other.kill("SIGKILL");
  await attached.event(is("failed"));
  await attached.ask({ do: "stop" }, "stopped");
});

test(
  "a missing program, and a configuration that corosync refuses, are reported with their reasons",
  { skip },
  async () => {
    const host = hosts[3]!;
    const configuration = network.configuration(host, 4).replace("token: 500", "token: 10");
    const refused = startSupervisor(host, { configuration });
    const failed = await refused.event(is("failed"));
    assert.match(String(failed["reason"]), /\b8\b.*token timeout parameter \(10 ms\)/);
    await refused.ask({ do: "stop" }, "stopped");
    const absent = startSupervisor(host, {
      configuration: network.configuration(host, 4),
      program: "/nowhere/corosync",
    });
    assert.match(String((await absent.event(is("failed")))["reason"]), /ENOENT/);
    await absent.ask({ do: "stop" }, "stopped");
  },
);
