import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi } from "../../src/api/server.ts";
import { createProgram } from "../../src/cli/program.ts";
import { run } from "../../src/cli/run.ts";
import { Repository } from "../../src/drivers/backups/repository.ts";
import { BACKUP_FILES_MAX } from "../../src/model/backups/files.ts";
import type { BackupFiles } from "../../src/model/backups/files.ts";
import type { Command } from "../../src/model/commands/index.ts";
import { sealCommand } from "../../src/service/admission/secret-values.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";
import { capturePrinted } from "../unit/cli/in-process.ts";
import { Bench } from "./support/bench.ts";

/** `backup files` with real restic, the real API and the real command line. */

const FILL = String.raw`cd disk; mkdir -p 'hr/[2026] *' hr/archive many; echo plan > 'hr/[2026] */plan.ods'
  touch hr/$'it\'s\ttwo\nlines'; mount -t tmpfs tmpfs hr/archive`;

test("backup files", async (context) => {
  const bench = await Bench.open(context);
  await bench.sh(FILL);
  const first = await bench.backUp();
  const facade = new FacadeOfCore({ directory: bench.top });
  const send = (command: Command) => facade.command(sealCommand(facade.state(), facade.secrets, command));
  await send({ verb: "backuptarget.create", ...bench.target });
  const api = await createApi(facade, { token: "root" });
  context.after(() => api.close());
  Object.assign(process.env, {
    MUSTER_CONNECT: await api.listen({ host: "127.0.0.1", port: 0 }),
    MUSTER_TOKEN: "root",
  });
  const muster = (...args: string[]) => capturePrinted(() => run(args, createProgram));
  const get = (query: Record<string, string>, token = "root") =>
    api.inject({ url: "/v1/backup-files", query, headers: { authorization: `Bearer ${token}` } });
  const list = async (query: Record<string, string>) => (await get({ role: "files", ...query })).json<BackupFiles>();
  const pathsOf = async (query: Record<string, string>) => (await list(query)).files.map(({ path }) => path);

  await context.test("lists a directory or one file, by the paths of the role", async () => {
    assert.deepEqual(await pathsOf({}), ["/srv/data/hr", "/srv/data/many"]);
    const path = "/srv/data/hr/[2026] */plan.ods";
    assert.deepEqual(await pathsOf({ path }), [path]);
    await assert.rejects(muster("backup", "files", "files", "/srv/data/hr/archive/a"), /has no .*another file system/);
  });

  await context.test("prints paths that a shell reads back, and what is left out", async () => {
    const text = await muster("backup", "files", "files", "/srv/data/hr/", "--recursive");
    assert.match(text, /^file .* '\/srv\/data\/hr\/\[2026\] \*\/plan.ods'$/m);
    assert.match(text, /\(partial\)[^]*\/srv\/data\/hr\/archive is left out/);
    assert.equal(await bench.sh(`printf %s ${/\$'.*/.exec(text)![0]}`), "/srv/data/hr/it's\ttwo\nlines");
  });

  await context.test("stops at its limit, and finds an older backup", async () => {
    await bench.sh(`cd disk/many; seq ${BACKUP_FILES_MAX + 100} | xargs touch`);
    await bench.backUp({ backup: { id: "0000beef", clusterId: "c1", job: "j", role: "files", atWallMs: Date.now() } });
    const { files, isTruncated } = await list({ path: "/srv/data/many" });
    assert.deepEqual([files.length, isTruncated], [BACKUP_FILES_MAX, true]);
    const older = await list({ path: "/srv/data/many", before: "1d" });
    assert.deepEqual([older.backup.id, older.files, older.isTruncated], [first.id, [], false]);
  });

  await context.test("finds the backup of a role's volume, at its present path", async () => {
    await send({ verb: "disk.add", name: "data", id: "wwn:1", driver: "scsi" });
    await send({ verb: "volume.add", name: "vol", disk: "data" });
    await send({ verb: "group.create", name: "web" });
    const privateProperties = { Volume: "vol" };
    await send({ verb: "resource.create", name: "access", group: "web", type: "Volume Access", privateProperties });
    const { groups, resources } = facade.state().tables;
    const role = groups.get(resources.get(facade.state().resourceIdNamed("data")!)!.group)!.name;
    await bench.sh("rm -r disk/many");
    await bench.backUp({ backup: { id: "0000cafe", clusterId: "c1", job: "j", role, atWallMs: 9 } });
    assert.deepEqual(await pathsOf({ role: "web", fromCluster: "c1" }), ["/ClusterStorage/vol/hr"]);
  });

  await context.test("shows the parts of a guest", async ({ mock }) => {
    const parts = [{ kind: "disk", resource: "guest", name: "disk0.img", sizeBytes: 1_024 }];
    mock.method(Repository.prototype, "manifest", async () => ({ notes: [], parts }));
    assert.match(await muster("backup", "files", "files"), /^disk +1 KiB +guest +disk0.img/m);
  });

  await context.test("is not for users who may only read", async () => {
    await send({ verb: "user.create", name: "ada", access: "Read" });
    const headers = { authorization: "Bearer root" };
    const { token } = (await api.inject({ method: "POST", url: "/v1/users/ada/token", headers, payload: {} })).json();
    assert.equal((await get({ role: "files" }, token)).statusCode, 403);
  });
});
