import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";
import type { ResourceRecord } from "../../../src/model/objects.ts";
import type { PropertyBag } from "../../../src/model/properties/definition.ts";
import { runTest } from "../../../src/service/program-control.ts";
import { until } from "../../support/until.ts";
import type { TestHost } from "../monitor/helpers.ts";
import { Workbench, runs } from "../monitor/helpers.ts";

/** Processes that have left the process group of their program, as `timeout` and `setsid` make them do. */

describe("every process of a role", () => {
  let bench: Workbench;
  let node: TestHost;
  before(async () => {
    bench = new Workbench();
    node = await bench.host(1).start();
  });
  after(() => bench.close());

  function script(name: string, text: string): string {
    writeFileSync(bench.path(name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    return bench.path(name);
  }

  const linesOf = (name: string): string[] =>
    existsSync(bench.path(name)) ? readFileSync(bench.path(name), "utf8").split("\n").slice(0, -1) : [];

  /** A child that notes its id in `NAME.ids`, and sleeps. */
  const sleeper = (name: string): string =>
    script(`${name}-child`, `echo $$ >> ${bench.path(`${name}.ids`)}; exec sleep 1000`);

  /** A worker that needs a while to save its state, with a program that a second signal would kill. */
  function worker(name: string): string {
    const notes = bench.path(`${name}.notes`);
    const save = (signal: string): string =>
      `trap 'echo ${signal} >> ${notes}; timeout 60 sleep 0.5 && echo saved >> ${notes}; exit' ${signal}`;
    return script(name, `${save("TERM")}\n${save("USR1")}\necho ready >> ${notes}\nwhile :; do sleep 0.05; done`);
  }

  async function stop(id: string): Promise<void> {
    const effect = bench.effect();
    node.host.send({ kind: "offline", effect, generation: 1, resource: id, reason: "asked" });
    await node.reaches(id, "offline", effect);
  }

  async function notesAfterStop(resource: ResourceRecord): Promise<string[]> {
    await node.bringOnline(bench.online(resource));
    await until("the worker", () => linesOf(`${resource.id}.notes`).length > 0);
    await stop(resource.id);
    return linesOf(`${resource.id}.notes`).slice(1);
  }

  const SLOW = { StopTimeout: 60_000 };
  for (const [id, values, signal] of [
    ["default", SLOW, "TERM"],
    ["signal", { ...SLOW, StopSignal: "SIGUSR1" }, "USR1"],
  ] as const)
    test(`a worker in another session gets ${signal} and its time`, async () => {
      const resource = bench.application(id, `sh -c 'setsid ${worker(id)} & wait'`, values);
      assert.deepEqual(await notesAfterStop(resource), [signal, "saved"]);
    });

  test("it gets them after a StopCommand too", async () => {
    const id = bench.path("command.id");
    const line = `sh -c 'echo $$ > ${id}; setsid ${worker("command")} & wait'`;
    const resource = bench.application("command", line, { ...SLOW, StopCommand: `sh -c 'kill $(cat ${id})'` });
    assert.deepEqual(await notesAfterStop(resource), ["TERM", "saved"]);
  });

  test("a signal of the program's own choice reaches no other session while the program stops", async () => {
    const notes = bench.path("own.notes");
    const main = script(
      "own-main",
      `setsid ${worker("own")} &\ntrap 'sleep 0.5; echo main >> ${notes}; exit' USR1\nwait`,
    );
    const resource = bench.application("own", main, { ...SLOW, StopSignal: "SIGUSR1" });
    assert.deepEqual(await notesAfterStop(resource), ["main", "USR1", "saved"]);
  });

  test("what the stop of a script has left gets SIGTERM and its time", async () => {
    const path = script("left-script", `[ "$1" != online ] || { setsid ${worker("left")} & }`);
    const resource = { ...bench.application("left", ""), type: "Generic Script" };
    const notes = await notesAfterStop({ ...resource, privateProperties: { ScriptFilepath: path } });
    assert.deepEqual(notes, ["TERM", "saved"]);
  });

  test("a worker that outlives its main program gets SIGTERM and its time", async () => {
    const resource = bench.application("orphan", `sh -c 'setsid ${worker("orphan")} & wait'`, {
      ...SLOW,
      StopSignal: "SIGUSR1",
    });
    const { processId } = await node.bringOnline(bench.online(resource));
    await until("the worker", () => linesOf("orphan.notes").length > 0);
    process.kill(processId!, "SIGKILL");
    assert.match((await node.reaches("orphan", "failed")).reason, /SIGKILL/);
    assert.deepEqual(linesOf("orphan.notes"), ["ready", "TERM", "saved"]);
  });

  test("a worker that has to be killed is named", async () => {
    const deaf = script("deaf", `trap '' TERM; echo $$ >> ${bench.path("deaf.ids")}; while :; do sleep 0.05; done`);
    await node.bringOnline(
      bench.online(bench.application("deaf", `sh -c 'setsid ${deaf} & wait'`, { StopTimeout: 300 })),
    );
    await until("the worker", () => linesOf("deaf.ids").length > 0);
    await stop("deaf");
    assert.match(bench.output("deaf"), new RegExp(`warning: process .*${linesOf("deaf.ids")[0]} \\(deaf\\)`));
    assert.equal(node.reports.findLast(({ resource }) => resource === "deaf")?.exceeded, "StopTimeout");
  });

  /** The first runs leave a child each. When a later one has begun, those must be gone. */
  async function leavesNone(name: string, resource: ResourceRecord, runsWanted = 3): Promise<void> {
    await node.bringOnline(bench.online(resource));
    await until("some runs", () => linesOf(`${name}.ids`).length >= runsWanted);
    assert.equal(runs(Number(linesOf(`${name}.ids`)[0])), false);
    await stop(resource.id);
  }

  const OFTEN = { HealthCheckThreshold: 10, IsAlivePollInterval: 100, LooksAlivePollInterval: 100 };
  const hasNoted = (name: string): string =>
    `until grep -sqx "$(cat ${bench.path(`${name}.last`)})" ${bench.path(`${name}.ids`)}; do sleep 0.01; done`;
  /** Starts the child in a session of its own, from a parent that exits at once. */
  const detach = (name: string): string =>
    `(setsid ${sleeper(name)} > /dev/null 2>&1 & echo $! > ${bench.path(`${name}.last`)}); ${hasNoted(name)}`;

  for (const [name, how] of [
    ["timeout", (): string => `timeout 600 ${sleeper("timeout")}`],
    ["detached", (): string => `${detach("detached")}; sleep 1000`],
    ["passing", (): string => detach("passing")],
  ] as const)
    test(`a health check leaves no child: ${name}`, async () => {
      // The first one passes, so that the resource comes online.
      const first = bench.path(`${name}.first`);
      const check = script(`${name}-check`, `[ -e ${first} ] || exec touch ${first}\n${how()}`);
      const values: PropertyBag = { HealthCheckCommand: check, HealthCheckTimeout: 1_000 };
      await leavesNone(name, bench.application(name, "sleep 1000", values, OFTEN));
    });

  test("nor does the check of a script", async () => {
    const path = script("checked-script", `[ "$1" != isalive ] || { ${detach("checked")}; }`);
    const resource = { ...bench.application("checked", "", {}, OFTEN), type: "Generic Script" };
    await leavesNone("checked", { ...resource, privateProperties: { ScriptFilepath: path } });
  });

  test("nor a ConfigTestCommand", async () => {
    assert.equal(await runTest({ command: [script("config", detach("config"))] }, {}), null);
    assert.equal(runs(Number(linesOf("config.ids")[0])), false);
  });

  test("a run that exceeds its TimeLimit is stopped with all its processes", async () => {
    const CommandLine = `sh -c 'setsid ${worker("task")} & wait'`;
    const privateProperties = { Schedule: "0 0 1 1 *", CommandLine, TimeLimit: 2_000, StopTimeout: 60_000 };
    const resource = { ...bench.application("task", ""), type: "Scheduled Task", privateProperties };
    await node.bringOnline(bench.online(resource));
    node.host.send({
      kind: "update",
      resource: { ...resource, privateProperties: { ...privateProperties, RunRequest: 1 } },
    });
    await until("the report", () =>
      node.reports.some((one) => one.resource === "task" && /TimeLimit/.test(one.reason)),
    );
    assert.deepEqual(linesOf("task.notes"), ["ready", "TERM", "saved"]);
  });
});
