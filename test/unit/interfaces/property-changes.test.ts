import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { expectedOf, settle } from "../../../src/client/settle.ts";
import { holderText, resourceWithAddress } from "../../../src/core/index.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { serverRole } from "../api/servers.ts";
import { addReplicatedRole } from "./replicated-role.ts";
import { directory } from "./rows.ts";
import { openSite } from "./site.ts";

/** `set`, `apply` and `restore` obey what properties declare about their changes. */

const EXPORT = join(directory, "changes.yaml");
const BACKUP = join(directory, "changes.json");
const failure = (work: Promise<unknown>) =>
  work.then(
    () => assert.fail("it succeeded"),
    (error: MusterError) => error,
  );

async function open() {
  const site = openSite();
  await addReplicatedRole(site.facade, ["n1", "n2"]);
  const run = (line: string): Promise<string> => site.muster(parseCommandLine(line));
  const follow = async (advice: string): Promise<void> => {
    for (const [, line] of advice.matchAll(/muster (.*?)(?= && |$)/gm)) await run(line!);
  };
  const valuesOf = async (resource: string) => (await site.client.ask("resource show", resource)).privateProperties;
  return { ...site, run, follow, valuesOf };
}

test("a file that would separate a role from its data is refused, and changes nothing", async () => {
  const { run, facade, summary } = await open();
  for (const command of [
    ...serverRole("files", "file-server", "192.0.2.61"),
    ...serverRole("san", "iscsi-target", "192.0.2.62"),
  ])
    await facade.command(command);
  for (const line of [
    "share add docs --write everyone",
    "iscsi target add first",
    "iscsi disk add lun7 --target first --size 10M",
    "vm create web --rbd pool --size 1G --no-start",
    "resource create box --role files --type 'Generic Application' 'CommandLine=podman run -v /srv/a:/a %IMAGE%'",
    `cluster export ${EXPORT} --stored`,
  ])
    await run(line);
  const text = readFileSync(EXPORT, "utf8");
  const before = summary();
  for (const place of [
    /\/srv\/orders/,
    /MountPoint: \S+/,
    /DiskId: \S+/,
    /path=\S+/,
    /lun7/,
    /source=rbd:pool/,
    /\/srv\/a/,
    /DataId: "1/,
  ]) {
    writeFileSync(EXPORT, text.replace(place, "$&2"));
    const { message } = await failure(run(`cluster apply ${EXPORT} --delete --force --restart`));
    assert.match(message, /would no longer find them|cannot change/, String(place));
    assert.equal(summary(), before);
  }
  await run("resource set box 'CommandLine=podman run --init --volume=/srv/a:/a:U -v /srv/b:/b %IMAGE%'");
});

test("data that were moved by hand are declared while the role is stopped, and a restore leaves them", async () => {
  const { run, follow, valuesOf } = await open();
  const set = "resource set 'orders database' Directory=/big/orders";
  const { message, next } = await failure(run(set));
  assert.match(message, /finds its data by \/srv\/orders/);
  await assert.rejects(run(`${set} --data-moved`), /may lack the latest writes/);
  await run("role stop orders");
  await run(`cluster backup ${BACKUP}`);
  await follow(next);
  await assert.rejects(run(`${set}2`), /would no longer find them/);
  assert.match(await run(`cluster restore ${BACKUP}`), /Directory stays as it is/);
  assert.equal((await valuesOf("orders database"))["Directory"], "/big/orders");
});

test("an older file removes rules and settings of PostgreSQL only with --delete", async () => {
  const { run, valuesOf } = await open();
  for (const line of [
    `cluster export ${EXPORT}`,
    `cluster backup ${BACKUP}`,
    "postgresql allow orders 'hostssl shop shop 10.2.0.0/16 scram-sha-256'",
    "postgresql allow orders 'host all guest all reject' --first",
    "postgresql set orders statement_timeout=1h",
  ])
    await run(line);
  const before = await valuesOf("orders database");
  assert.match(await run(`cluster apply ${EXPORT}`), /left alone: the setting statement_timeout .*the rule 'hostssl/);
  await run(`cluster restore ${BACKUP}`);
  assert.deepEqual(await valuesOf("orders database"), before);
  assert.match(await run(`cluster apply ${EXPORT} --delete --restart`), /removes the rule 'hostssl shop shop /);
  assert.deepEqual((await valuesOf("orders database"))["Settings"], []);
});

test("a restart that fails has the command that brings the former settings back", async () => {
  const { run, follow, valuesOf, client } = await open();
  await run("role create app -- /srv/app --name 'a b'");
  const before = await valuesOf("app program");
  await run("resource set 'app program' CommandLine=/srv/new HealthCheckCommand=/srv/check Environment+=A=1");
  const restart = { verb: "resource.restart", resource: "app program" } as const;
  const expected = await expectedOf(client, restart);
  const { at } = await client.command(restart);
  await run("role stop app");
  const { next } = await failure(settle(client, { ...expected!, at }, {}));
  await follow(next.split("\n").at(-1)!);
  assert.deepEqual([await valuesOf("app program"), (await client.ask("role show", "app")).state], [before, "Online"]);
});

test("a file that corrects a failed role starts it with --restart", async () => {
  const { run, client } = await open();
  await run("role create app -- /srv/app");
  await run("resource set 'app program' RestartAction=none");
  await run(`cluster export ${EXPORT}`);
  await run("resource set 'app program' CommandLine=/srv/wrong");
  await client.command({ verb: "resource.fail", resource: "app program" });
  assert.equal((await client.ask("role show", "app")).state, "Failed");
  await run(`cluster apply ${EXPORT} --restart`);
  assert.equal((await client.ask("role show", "app")).state, "Online");
});

test("the connections of a database have the port and the address in force until its restart", async () => {
  const { run, client } = await open();
  const connections = async () => (await client.ask("replica list"))[0]!.connections;
  const before = await connections();
  await run("resource set 'orders database' Port=5440");
  await run("resource set 'orders address' Address=192.0.2.71");
  assert.deepEqual(await connections(), before);
  await run("role stop orders");
  assert.match(String((await connections())!.writers), /192\.0\.2\.71.*5440/);
});

test("the error of a start gives the reason of a failure once, in whole sentences", async () => {
  const { run, client } = await open();
  await run("resource set 'orders database' RestartAction=none");
  const { at } = await client.command({ verb: "group.online", group: "orders" });
  await client.command({ verb: "resource.fail", resource: "orders database#2" });
  const sent = { settled: "online", noun: "role", name: "orders", node: null, before: [], at } as const;
  const { message } = await failure(settle(client, sent, { limitMs: 1_000 }));
  assert.match(message, /has failed\. .*simulated a failure.*\. Resource 'orders database#2' failed on n\d\.$/);
  assert.doesNotMatch(message, /\.\./);
});

test("the holder of an address is named with its role, and not with the group of its primary", async () => {
  const state = (await open()).facade.state();
  assert.match(holderText(state, resourceWithAddress(state, "192.0.2.70")!), /of the role 'orders'$/);
});
