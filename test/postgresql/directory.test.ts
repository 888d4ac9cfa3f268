import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { replace } from "../../src/drivers/backups/restore.ts";
import { Directory } from "../../src/drivers/postgresql/directory.ts";
import { programsOf } from "../../src/model/replicas/postgresql.ts";
import type { ResourceContext, RoleProcess } from "../../src/monitor/resource-type.ts";
import { findUser } from "../../src/platform/users.ts";
import { Bench } from "../backups/support/bench.ts";
import { until } from "../support/until.ts";
import { PlainServer } from "./support/plain-server.ts";

/** The directory of a member, with real servers and their tools, and without a cluster. */

const programs = programsOf({ Version: 15 });
const user = (await findUser("postgres"))!;

/** @param wrapper runs each program as root */
async function openDirectory(path: string, wrapper: readonly string[] = []) {
  const started: RoleProcess[] = [];
  const start: ResourceContext["spawn"] = (program, args, options) => {
    const command = [...wrapper, "setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups", program, ...args];
    const child = spawn(command[0]!, command.slice(1), { cwd: "/", env: options!.environment!, detached: true });
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (data: Buffer) => (output += String(data)));
    const running = {
      exited: once(child, "close").then(([code, signal]) => ({ code, signal })),
      signalGroup: (signal: NodeJS.Signals) => void process.kill(-child.pid!, signal),
      output: async () => output,
    } as RoleProcess;
    started.push(running);
    return running;
  };
  const values = { Directory: path, DataId: "1", Version: 15, Port: 5_544 };
  const directory = new Directory({ values, nodeName: "n2", spawn: start } as unknown as ResourceContext, user);
  await directory.open();
  return { directory, started };
}

test("a fresh copy removes what an interrupted one has written to a tablespace, and nothing else", async (t) => {
  const primary = await PlainServer.create(t, programs);
  const { top } = primary;
  await primary.sh("mkdir space other");
  await primary.sql(`create tablespace space location '${top}/space';
    create table large tablespace space as select n, repeat('x', 500) from generate_series(1, 200000) n;
    select pg_create_physical_replication_slot('muster_2')`);
  // As on another node, the member has its own directory at that path.
  const elsewhere = ["unshare", "--mount", "sh", "-c", `mount --bind ${top}/other ${top}/space && exec "$@"`, "sh"];
  const { directory, started } = await openDirectory(`${top}/member`, elsewhere);
  const copy = () => directory.copyFrom(`${primary.address} dbname=postgres`, "muster_2", 0, t.signal);

  await primary.sh("mkdir other/PG_15_1; touch other/PG_15_1/foreign");
  await assert.rejects(copy(), /the directory of a tablespace is not empty/);
  await assert.rejects(copy(), /the directory of a tablespace is not empty/);
  await primary.sh("rm other/PG_15_1/foreign; rmdir other/PG_15_1");

  const interrupted = copy();
  await until("it writes to the tablespace", async () => (await primary.sh("ls other")) !== "", { everyMs: 1 });
  started.at(-1)!.signalGroup("SIGKILL");
  await assert.rejects(interrupted);
  await until(
    "its senders have exited",
    async () => (await primary.sql("select count(*) from pg_stat_replication")) === "0",
  );
  await copy();
  assert.equal(directory.kind, "whole");
  assert.equal(await primary.sh("ls member"), "data\nmember.json");
});

test("the data of another role are restored without its subscriptions, in a member and on a disk", async (t) => {
  const publisher = await PlainServer.create(t, programs, "wal_level = logical");
  const original = await PlainServer.create(t, programs);
  await publisher.sql("create table news (id int); create publication news for table news");
  await original.sql(`create table news (id int);
    create subscription news connection '${publisher.address} dbname=postgres' publication news`);
  const bench = await Bench.open(t);
  await bench.useCheapKey();
  const { data, socket } = original.local;
  const place = { programs, user: "postgres" };
  const made = await bench.backUp({
    sources: [{ kind: "postgresql", resource: "db", isReplicated: false, directory: data, socket, ...place }],
  });
  const parts = await bench.partsOf(made);
  const backup = { target: bench.target, id: made.id, parts, snapshots: made.snapshots.slice(0, -1) };
  await original.stop();

  const cases = [true, false].flatMap((isMember) => [false, true].map((isCopy) => ({ isMember, isCopy })));
  for (const { isMember, isCopy } of cases) {
    const home = `${original.top}/restored-${isMember}-${isCopy}`;
    if (!isMember) await original.sh('mkdir "$1"', home);
    const member = { directory: `${home}/data`, ...(isMember && { dataId: "1" }), part: 0, log: 1, isCopy };
    const replacements = [{ kind: "database", server: "postgresql", ...place, ...member }] as const;
    for (const step of ["stage", "commit"] as const)
      await replace(
        bench.repository,
        { backup, replacements, token: "a", staged: "b", step },
        { signal: t.signal, progress: () => undefined },
      );
    if (isMember) await (await openDirectory(home)).directory.create("", `${data}/postgresql.conf`);
    original.data = member.directory;
    await original.start();
    assert.equal(await original.sql("select subenabled, subslotname from pg_subscription"), isCopy ? "f|" : "t|news");
    if (isCopy) await original.sql("drop subscription news");
    await original.stop();
  }
  assert.equal(await publisher.sql("select slot_name from pg_replication_slots where slot_name = 'news'"), "news");
});
