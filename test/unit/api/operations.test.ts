import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { operationDuties } from "../../../src/core/index.ts";
import type { JobControl } from "../../../src/model/operations.ts";
import { CANCELLED } from "../../../src/model/vms/requests.ts";
import { Jobs } from "../../../src/service/operations/jobs.ts";
import type { NamedJob } from "../../../src/service/peers/jobs.ts";
import { until } from "../../support/until.ts";
import { withServers } from "../interfaces/replica-rows.ts";
import { ROLE } from "../interfaces/replicated-role.ts";
import { GIB, openSite } from "../interfaces/site.ts";

/** Procedures as operations, with simulated nodes. test/vms/operations.test.ts has real ones. */

const VM = { name: "web", rbdPool: "p", sizeBytes: GIB };

/** The order with this name does not finish until `finish` is called or it is cancelled. */
function open(slowJob?: "vm.create" | "vm.snapshot" | "vm.resize" | "vm.remove") {
  const site = openSite();
  const { facade, client } = site;
  const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  if (slowJob !== undefined) {
    const usual = facade.jobs[slowJob]!;
    facade.jobs[slowJob] = async (node: string, order: object, control: JobControl) => {
      if ("dryRun" in order && order.dryRun) return usual(node, order as never, control);
      control.progress(0.25);
      started.resolve();
      await Promise.race([finished.promise, once(control.signal, "abort")]);
      if (control.signal.aborted) throw new Error(CANCELLED);
      return usual(node, order as never, control);
    };
  }
  return {
    ...site,
    started: started.promise,
    finish: finished.resolve,
    newest: async () => (await client.ask("operation list")).at(-1)!,
    broken: async () => (await client.ask("cluster show")).health.broken,
    /** The service of n1 restarts, and the orderer does its duties. */
    async restartNode(): Promise<void> {
      facade.changeView([2, 1, 1]);
      for (const duty of operationDuties(facade.state())) await facade.command(duty);
    },
  };
}

test("a long procedure is an operation with progress", async () => {
  const { client, started, finish, newest } = open("vm.create");
  const created = client.procedure("vm create", VM);
  await started;
  await until("its progress is known", async () => (await newest()).progress?.fraction === 0.25);
  finish();
  await created;
  const { title, status } = await newest();
  assert.deepEqual([title, status], ["Create the virtual machine 'web'", "succeeded"]);
});

test("an upgrade of PostgreSQL shows each step that it waits for", async () => {
  const site = open();
  const { facade, client, newest } = site;
  await withServers(site);
  const shown: (string | null)[] = [];
  const [send, job] = [facade.command, facade.answers.job!];
  facade.command = async (command, ...rest) => {
    if (command.verb === "replica.upgrade") shown.push((await newest()).waitsFor);
    return send(command, ...rest);
  };
  facade.answers.job = async (node, request) => {
    if ((request.start as NamedJob).name === "postgresql.analyze") shown.push((await newest()).waitsFor);
    return job(node, request);
  };
  await client.procedure("postgresql upgrade", { group: ROLE, to: 17 });
  assert.deepEqual(
    [...shown, (await newest()).waitsFor],
    ["the primary upgrades its data to PostgreSQL 17", "the statistics are being rebuilt", null],
  );
});

test("a cancelled procedure runs until its steps are undone", async () => {
  const { client, started, newest, summary } = open("vm.create");
  const before = summary();
  const created = assert.rejects(client.procedure("vm create", VM), { code: "MUSTER_CANCELLED" });
  await started;
  await client.run("operation cancel", { operation: "1" });
  await created;
  assert.deepEqual([(await newest()).status, summary()], ["cancelled", before]);
});

test("a revert cannot be cancelled", async () => {
  const { client, facade } = open();
  await client.procedure("vm create", VM);
  await client.procedure("vm snapshot create", { group: "web", snapshot: "a" });
  facade.jobs["vm.snapshot"] = async () => {
    await assert.rejects(client.run("operation cancel", { operation: "3" }), /its steps cannot be undone/);
    return null;
  };
  await client.procedure("vm snapshot revert", { group: "web", snapshot: "a" });
});

test("the health of the cluster names a procedure whose node was lost, until it is dismissed", async () => {
  const { client, started, restartNode, broken } = open("vm.create");
  const created = assert.rejects(client.procedure("vm create", VM));
  await started;
  const { id } = await client.ask("role show", "web");
  const removal = "rbd --id muster rm p/web-disk0 || true";
  assert.deepEqual(await broken(), []);
  await restartNode();
  assert.deepEqual(await broken(), [
    {
      text: "Operation 1 (Create the virtual machine 'web') may be half done. n1 went down or was restarted meanwhile.",
      command: `${removal} && muster role delete ${id} --force && muster operation dismiss 1`,
    },
  ]);
  await created;
  await client.command({ verb: "group.create", name: "web" });
  assert.equal((await broken())[0]!.command, `${removal} && muster operation dismiss 1`, "a later role is left alone");
  await client.run("operation dismiss", { operation: "1" });
  assert.deepEqual(await broken(), []);
});

test("the removal of a disk is not offered if the last step had attached it", async () => {
  const { client, facade, restartNode, broken, newest } = open();
  await client.procedure("vm create", VM);
  const send = facade.command;
  facade.command = async (command, ...rest) => {
    facade.command = command.verb === "operation.finish" ? send : facade.command;
    if (command.verb === "operation.finish") await restartNode();
    return send(command, ...rest);
  };
  await client.procedure("vm set", { group: "web", addDiskBytes: GIB });
  assert.deepEqual([(await newest()).status, await broken()], ["failed", []]);
  await restartNode();
  assert.equal((await newest()).recovery, undefined);
});

test("a job that its node has lost is reported, until the procedure is repeated", async () => {
  const { client, facade, broken } = open();
  await client.procedure("vm create", VM);
  const { "vm.snapshot": snapshot } = facade.jobs;
  delete facade.jobs["vm.snapshot"];
  await assert.rejects(client.procedure("vm snapshot create", { group: "web", snapshot: "a" }), /does not answer/);
  assert.match((await broken())[0]!.text, /^Operation 2 \(Create the snapshot 'a' of 'web'\) may be half done/);
  facade.jobs["vm.snapshot"] = snapshot;
  await client.procedure("vm snapshot create", { group: "web", snapshot: "a" });
  assert.deepEqual(await broken(), []);
});

test("a job starts once, and is cancelled when its caller is gone", async () => {
  const jobs = new Jobs<string, boolean>(3_000);
  const signals: AbortSignal[] = [];
  const ask = (start?: string) =>
    jobs.answer(
      { id: "a", start },
      (_order, { signal }) => (signals.push(signal), once(signal, "abort").then(Boolean)),
    );
  await Promise.all([ask("copy"), ask("copy")]);
  assert.equal(signals.length, 1);
  await until("it is cancelled", () => signals[0]!.aborted);
  assert.deepEqual(await ask(), { kind: "unknown" });
});
