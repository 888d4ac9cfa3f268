import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { describeNodes, lockDuties, operationDuties } from "../../../src/core/index.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { pollUntil } from "../../../src/platform/clock.ts";
import { PATIENCE_MS } from "../../support/patience.ts";
import { withTarget } from "./backup-rows.ts";
import { holdAt } from "./holding.ts";
import { openSite, TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

/** What users see of the lock of a role. crossed-procedures.test.ts has all pairs. */

const READING = "backup.replace stage";
const EXCHANGE = "backup.replace commit";
const HOLDER = /operation \d+ \(Restore the role 'app'\)/;

async function run(site: Site, ...lines: string[]): Promise<void> {
  for (const line of lines) await site.muster(parseCommandLine(line));
}

/** A restore in place of the running role `app`, held before a step. */
async function restoring(step: string, before?: (site: Site) => Promise<void>) {
  const site = openSite({ isAudited: true });
  await withTarget(site);
  await site.client.run("role start", { group: "app" });
  await before?.(site);
  const hold = holdAt(site, (one) => one === step);
  const restore = site.client.procedure("backup restore", { role: "app", inPlace: true });
  await Promise.race([hold.reached, restore]);
  return { ...site, finish: () => (hold.release(), restore) };
}

const roleOf = ({ client }: Site) => client.ask("role show", "app");
const locksOf = ({ facade }: Site) => facade.state().tables.locks.keys();
const until = async (check: () => boolean) => assert.ok(await pollUntil(check, { everyMs: 5, limitMs: PATIENCE_MS }));

test("a second request reports what it waits for, and then runs", async () => {
  const site = await restoring(EXCHANGE);
  const waits = Promise.withResolvers<string>();
  site.client.onWait = waits.resolve;
  const rename = site.client.run("role set", { group: "app", name: "shop" });
  assert.match(await waits.promise, new RegExp(`^Role 'app' is in use by ${HOLDER.source}`));
  assert.equal((await site.finish()).name, "app");
  await rename;
  assert.equal((await site.client.ask("role show", "shop")).lock, undefined);
  assert.deepEqual(locksOf(site), []);
  const audited = await site.client.get<unknown[]>("/v1/audit");
  assert.doesNotMatch(JSON.stringify(audited), /in use by|token/);
});

test("at its time limit, a command or a procedure has changed nothing, and names the operation", async () => {
  const site = await restoring(EXCHANGE);
  const before = site.summary();
  for (const line of ["role delete app --force", "disk grow data"])
    await assert.rejects(site.muster([...line.split(" "), "--timeout", "50ms"]), {
      code: "MUSTER_ROLE_BUSY",
      message: HOLDER,
      next: /muster operation wait \d+/,
    });
  assert.equal(site.summary(), before);
  await site.finish();
});

test("a plain HTTP request waits without a limit, and does not run after its client has gone", async () => {
  const site = await restoring(EXCHANGE);
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  const set = (properties: object, signal?: AbortSignal) =>
    fetch(`${site.url}/v1/groups/app`, { method: "PATCH", headers, body: JSON.stringify({ properties }), signal });
  const patient = set({ Description: "waited" });
  await assert.rejects(set({ FailoverThreshold: 77 }, AbortSignal.timeout(300)), { name: "TimeoutError" });
  await roleOf(site);
  await site.finish();
  assert.equal((await patient).status, 200);
  const { properties } = await roleOf(site);
  assert.equal(properties["Description"], "waited");
  assert.notEqual(properties["FailoverThreshold"], 77);
});

test("role show names the holder, and only the exchange keeps others from moving the role", async () => {
  const reading = await restoring(READING);
  assert.match(await reading.muster(["role", "show", "app"]), /In use by operation .*\. Other changes wait for it\./);
  await reading.client.run("role restart", { group: "app" });
  await reading.finish();
  const exchanging = await restoring(EXCHANGE);
  assert.match(await exchanging.muster(["role", "show", "app"]), /Other changes, starts, stops and moves wait/);
  await assert.rejects(exchanging.client.run("role move", { group: "app" }, { timeoutMs: 50 }), { message: HOLDER });
  await exchanging.finish();
});

/** A restore in place of `app`, whose first readings each run a line, and end only when they are cancelled. */
async function readingSlowly(count: number, ...lines: string[]) {
  const site = openSite();
  await withTarget(site);
  await run(site, "role start app");
  const replace = site.facade.jobs["backup.replace"]!;
  const readers: string[] = [];
  site.facade.jobs["backup.replace"] = async (node, order, control) => {
    if (order.step !== "stage" || readers.push(node) > count) return replace(node, order, control);
    await run(site, lines[readers.length - 1] ?? lines[0]!);
    await until(() => control.signal.aborted);
    throw new Error("restic failed: no such file or directory");
  };
  return { ...site, readers, outcome: site.client.procedure("backup restore", { role: "app", inPlace: true }) };
}

test("a restore reads its backup again where the role has moved", async () => {
  const site = await readingSlowly(1, "role move app");
  assert.match((await site.outcome).warnings.join(), /the backup was read again/);
  const { state, ownerNode } = await roleOf(site);
  assert.notEqual(site.readers[0], ownerNode);
  assert.deepEqual([state, site.readers.slice(1)], ["Online", [ownerNode]]);
});

test("a role that is stopped while its backup is read is restored, and stays stopped", async () => {
  const site = await readingSlowly(1, "role stop app");
  await site.outcome;
  assert.deepEqual([(await roleOf(site)).state, site.readers.length], ["Offline", 2]);
});

test("a role that is stopped and then moved while its backup is read leaves its disk unmounted", async () => {
  const site = await readingSlowly(2, "role stop app", "role move app");
  await site.outcome;
  assert.deepEqual([(await roleOf(site)).state, site.readers.length], ["Offline", 3]);
});

test("a stopped role that is started while its backup is read keeps running afterwards", async () => {
  const site = await restoring(READING, (one) => run(one, "role stop app"));
  await run(site, "role start app");
  await site.finish();
  assert.equal((await roleOf(site)).state, "Online");
});

test("a restore gives up on a role that keeps moving, and names the cause", async () => {
  const site = await readingSlowly(Infinity, "role move app");
  await assert.rejects(site.outcome, { message: /unmounted 4 times/, next: /muster role stop app/ });
  assert.deepEqual([(await roleOf(site)).state, locksOf(site)], ["Online", []]);
});

test("a move that would take the role along waits too", async () => {
  const site = await restoring(READING);
  await site.client.procedure("role create", { name: "friend", program: ["/srv/friend"] });
  await site.client.command({ verb: "affinity.create", name: "both", type: "SameNode", groups: ["app", "friend"] });
  const holder = site.facade.state().tables.locks.get((await roleOf(site)).id)!;
  await site.facade.command({ verb: "lock.take", ...holder, subjects: [], strength: "running" });
  await assert.rejects(site.client.run("role move", { group: "friend" }, { timeoutMs: 50 }), { message: HOLDER });
  await site.finish();
});

test("a drain waits for the exchange, reports that, and then moves the role", async () => {
  const site = await restoring(EXCHANGE);
  const owner = (await roleOf(site)).ownerNode!;
  const node = () => describeNodes(site.facade.state()).find(({ name }) => name === owner)!;
  await site.client.run("node drain", { node: owner });
  assert.equal((await roleOf(site)).ownerNode, owner);
  assert.equal(node().drainStatus, "InProgress");
  assert.match(node().reason.text, new RegExp(`'app' moves when ${HOLDER.source} has finished`));
  await site.finish();
  const { ownerNode, state } = await roleOf(site);
  assert.notEqual(ownerNode, owner);
  assert.deepEqual([state, node().drainStatus], ["Online", "Completed"]);
});

const withFriend = (site: Site) =>
  run(
    site,
    "role create friend --no-start -- /srv/friend",
    "affinity create both --type SameNode --roles app,friend",
    "role start friend",
  );
const ownerOf = async ({ client }: Site, role = "app") => (await client.ask("role show", role)).ownerNode!;
const drainOf = ({ facade }: Site, node: string) =>
  describeNodes(facade.state()).find(({ name }) => name === node)!.drainStatus;

test("a role returns to a resumed node only after the exchange", async () => {
  let home = "";
  const site = await restoring(EXCHANGE, async (one) => run(one, `node drain ${(home = await ownerOf(one))}`));
  await site.client.command({ verb: "node.resume", node: home, failback: true });
  assert.notEqual(await ownerOf(site), home);
  await site.finish();
  assert.equal(await ownerOf(site), home);
});

test("a queued move that would take the role along begins after the exchange", async () => {
  const site = await restoring(EXCHANGE, async (one) => {
    await withFriend(one);
    one.facade.reportStatus("friend program", { locked: true });
    await one.client.command({ verb: "group.move", group: "friend", queue: true });
  });
  const owner = await ownerOf(site);
  site.facade.reportStatus("friend program", { locked: false });
  assert.equal(await ownerOf(site), owner);
  await site.finish();
  assert.notEqual(await ownerOf(site), owner);
  assert.equal(await ownerOf(site, "friend"), await ownerOf(site));
});

test("a start preempts the role only after the exchange", async () => {
  const site = await restoring(EXCHANGE, async (one) => {
    const node = await ownerOf(one);
    await run(one, "role set app Priority=low", "role create big --no-start Priority=high -- /srv/big");
    await run(one, `resource set 'big program' --possible-owners ${node}`, `node set ${node} NodeCapacity=1`);
  });
  const owner = await ownerOf(site);
  await site.client.command({ verb: "group.online", group: "big" });
  assert.equal(await ownerOf(site), owner);
  await site.finish();
  assert.equal((await site.client.ask("role show", "big")).state, "Online");
});

const withProxy = (site: Site) =>
  run(
    site,
    "role create proxy --instances all -- /srv/proxy",
    "affinity create near --type SameNode --roles app,proxy",
    "role restart app",
  );

test("a command that would stop the instances that the role needs waits", async () => {
  const site = await restoring(EXCHANGE, withProxy);
  for (const line of ["role stop proxy", "role restart proxy", "resource stop 'proxy program'"])
    await assert.rejects(run(site, `${line} --timeout 50ms`), { code: "MUSTER_ROLE_BUSY", message: HOLDER }, line);
  await run(site, "role start proxy", "role set proxy Description=front");
  await site.finish();
});

test("a drain leaves the instance that the role needs until after the exchange", async () => {
  const site = await restoring(EXCHANGE, withProxy);
  const node = await ownerOf(site);
  await site.client.run("node drain", { node });
  assert.equal(await ownerOf(site), node);
  await site.finish();
  assert.equal(drainOf(site, node), "Completed");
});

test("a drain moves a role as soon as no rule ties it to the locked one", async () => {
  const site = await restoring(EXCHANGE, withFriend);
  const node = await ownerOf(site);
  await site.client.run("node drain", { node });
  await run(site, "affinity delete both");
  assert.notEqual(await ownerOf(site, "friend"), node);
  await site.finish();
  assert.equal(drainOf(site, node), "Completed");
});

test("a drain moves the partner of a role that its procedure deletes", async () => {
  const site = openSite();
  await site.client.procedure("vm create", { name: "app", rbdPool: "p", sizeBytes: 2 ** 30 });
  await run(site, "role start app");
  await withFriend(site);
  const node = await ownerOf(site);
  const holder = { token: "t", procedure: "vm delete", node: "n1", incarnation: 1, strength: "running" } as const;
  await site.facade.command({ verb: "lock.take", ...holder, subjects: [{ kind: "role", name: "app" }] });
  await site.client.run("node drain", { node });
  await site.facade.command({ verb: "group.delete", group: "app", force: true });
  assert.equal(drainOf(site, node), "Completed");
});

const PYTHON = `
import os, sys, threading
from muster.connection import Connection
connection = Connection(*sys.argv[1:])
calls, call = [], connection._call_once
connection._call_once = lambda *args: calls.append(args) or call(*args)
threading.Timer(1.5, lambda: (print(len(calls), flush=True), os._exit(0))).start()
connection.run("share add", {"role": "app", "share": "docs", "path": "/srv/app/docs"}, 0)
`;

test("the Python client repeats a request once a second, also with a timeout of 0", async () => {
  const site = await restoring(EXCHANGE);
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, "../../../packaging/python") };
  const { stdout } = await promisify(execFile)("python3", ["-B", "-c", PYTHON, site.url, TOKEN], { env });
  assert.match(stdout, /^[12]\n$/);
  await site.finish();
});

test("a service that stops does not wait, also if its drain has", async () => {
  const site = await restoring(EXCHANGE);
  const node = (await roleOf(site)).ownerNode!;
  await site.client.command({ verb: "node.shutdown", node });
  assert.equal((await roleOf(site)).ownerNode, node);
  await site.facade.command({ verb: "node.shutdown", node, final: true });
  assert.notEqual((await roleOf(site)).ownerNode, node);
  await site.finish().catch(() => undefined);
});

test("a cancellation passes, and the lock is released after the undo", async () => {
  const site = await restoring(READING);
  await site.client.command({ verb: "operation.cancel", operation: String((await roleOf(site)).lock!.operation) });
  await assert.rejects(site.finish(), { code: "MUSTER_CANCELLED" });
  assert.deepEqual(locksOf(site), []);
});

test("a target is not removed while a restore reads it", async () => {
  const site = await restoring(READING);
  const removal = site.client.procedure("backup target remove", { target: "nas" }, { timeoutMs: 50 });
  await assert.rejects(removal, { message: /^Backup target 'nas' is in use by operation/ });
  await site.finish();
  await site.client.procedure("backup target remove", { target: "nas" });
});

test("a role fails over under its lock, and the lock is released when the node of its procedure is lost", async () => {
  const site = openSite();
  const { client, facade } = site;
  await client.procedure("role create", { name: "app", program: ["/srv/app"] });
  await client.run("role start", { group: "app", node: "n3" });
  if ((await roleOf(site)).ownerNode !== "n3") await client.run("role move", { group: "app", node: "n3" });
  const holder = { token: "t", procedure: "vm resize", node: "n3", incarnation: 1, strength: "running" } as const;
  await facade.command({ verb: "lock.take", ...holder, subjects: [{ kind: "role", name: "app" }] });
  assert.deepEqual(lockDuties(facade.state()), []);
  facade.changeView([1, 1]);
  facade.passTime(60_000);
  const { ownerNode, state, lock } = await roleOf(site);
  assert.deepEqual([ownerNode === "n3", state, lock?.holder], [false, "Online", "'muster vm resize' on n3"]);
  for (const duty of [...operationDuties(facade.state()), ...lockDuties(facade.state())]) await facade.command(duty);
  assert.deepEqual(locksOf(site), []);
});

test("of two procedures that create a role of one name, the second waits and is then refused", async () => {
  const site = openSite();
  const input = { name: "web", rbdPool: "p", sizeBytes: 2 ** 30 };
  const hold = holdAt(site, (_step, number) => number === 0);
  const first = site.client.procedure("vm create", input);
  await hold.reached;
  let hasWaited = false;
  site.client.onWait = () => (hasWaited = true);
  const second = assert.rejects(site.client.procedure("vm create", { ...input, name: "WEB" }), /'web'|'WEB'/);
  await until(() => hasWaited);
  hold.release();
  await first;
  const calls = site.calls.length;
  await second;
  assert.equal(site.calls.length, calls);
});

test("unused disks are locked one by one", async () => {
  const site = openSite();
  await site.client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  const hold = holdAt(site, (step) => step === "disk.fenceStep");
  const fenceTest = site.client.procedure("disk fence-test", { resource: "data" });
  await Promise.race([hold.reached, fenceTest]);
  await site.client.procedure("disk create", { name: "other", rbd: "p", sizeBytes: 2 ** 30 });
  const move = site.client.procedure(
    "role create",
    { name: "app", disks: ["data"], program: ["/a"] },
    { timeoutMs: 50 },
  );
  await assert.rejects(move, { message: /^Resource 'data' is in use by 'muster disk fence-test' on n1/ });
  hold.release();
  await fenceTest;
  assert.equal(site.facade.state().groupIdNamed("app"), undefined);
});
