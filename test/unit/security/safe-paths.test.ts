import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { fileAccessProblems } from "../../../scripts/file-access.ts";
import { readFiles } from "../../../src/drivers/checkpoints/read.ts";
import { IdRecord } from "../../../src/drivers/file-servers/id-record.ts";
import { checkSharePaths, checksInTurn } from "../../../src/drivers/file-servers/share-paths.ts";
import { inspectAdoptable } from "../../../src/drivers/postgresql/adoption.ts";
import { declaredPaths, volumeDirectory } from "../../../src/model/containers/volumes.ts";
import type { Share } from "../../../src/model/file-servers/settings.ts";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import * as safe from "../../../src/platform/safe-files.ts";
import { ENTER_SAFELY } from "../../../src/platform/safe-path.ts";
import { prepareVolume } from "../../../src/resources/containers/former-volumes.ts";
import { prepareDataDirectory } from "../../../src/resources/data-directory.ts";
import { sizeOfFile } from "../../../src/resources/iscsi-target/disk-files.ts";

/** A directory that all can write to, with links to a private one. The test fails if that one changes. */
function plant(t: TestContext) {
  const top = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/muster-safe-`));
  const open = `${top}/open`;
  const closed = `${top}/closed`;
  for (const path of [open, closed]) fs.mkdirSync(path, 0o700);
  fs.chmodSync(open, 0o777);
  fs.writeFileSync(`${closed}/canary`, "canary", { mode: 0o600 });
  fs.symlinkSync(closed, `${open}/link`);
  fs.symlinkSync(`${closed}/canary`, `${open}/file`);
  const state = () => [closed, `${closed}/canary`].map((path) => fs.statSync(path, { throwIfNoEntry: false })?.ctimeMs);
  const before = state();
  t.after(() => {
    const after = state();
    fs.rmSync(top, { recursive: true });
    assert.deepEqual(after, before);
  });
  return { top, open, closed };
}

test("no operation follows another user's link, or waits for a pipe", async (t) => {
  const { open } = plant(t);
  const canary = `${open}/link/canary`;
  for (const operation of [
    () => safe.readText(canary),
    () => safe.readText(`${open}/file`),
    () => safe.openFile(`${open}/file`, fs.constants.O_WRONLY | fs.constants.O_CREAT),
    () => safe.createFile(`${open}/link/new`, ""),
    () => safe.makeDirectory(`${open}/link`, { mode: 0o777 }),
    () => safe.setAccess(`${open}/file`, "file", { mode: 0o666 }),
    () => safe.moveEntry(canary, `${open}/taken`),
    () => safe.removeFile(canary),
    () => safe.removeTree(canary),
    () => readFiles([canary]),
    () => sizeOfFile(`${open}/file`),
  ])
    await assert.rejects(operation, /is a symbolic link/, String(operation));
  spawnSync("mkfifo", [`${open}/pipe`]);
  await assert.rejects(safe.readText(`${open}/pipe`), /neither a regular file/);
  await safe.removeTree(open);
  assert.equal(fs.existsSync(open), false);
});

test("an administrator's link is followed, and one that appears during the work is not", async (t) => {
  const { top, open, closed } = plant(t);
  fs.symlinkSync(closed, `${top}/own`);
  assert.equal(await safe.readText(`${top}/own/canary`), "canary");
  await safe.makeDirectory(`${open}/a`);
  await safe.withEntry(`${open}/a/new`, async (entry) => {
    fs.renameSync(`${open}/a`, `${open}/b`);
    fs.renameSync(`${open}/link`, `${open}/a`);
    fs.writeFileSync(entry, "");
  });
  assert.deepEqual(fs.readdirSync(`${open}/b`), ["new"]);
});

const AS_ROOT = { skip: process.geteuid!() !== 0 && "it needs root" };

test("the directory of a share is not created through a link", AS_ROOT, async (t) => {
  const { open } = plant(t);
  assert.equal(spawnSync("sh", ["-c", `${ENTER_SAFELY}; cd -P ${open}; enter /link/new create`]).status, 1);
  const shares = [
    { id: 1, protocol: "smb", path: `${open}/a b/*` },
    { id: 2, protocol: "nfs", path: `${open}/a b/*/c` },
  ] as Share[];
  const { modes } = await checkSharePaths(shares, [open], () => true, checksInTurn(t.signal));
  assert.deepEqual([...modes.values()], [0o2770, 0o1777]);
});

test("an adopted server's configuration cannot include a file that its owner cannot read", AS_ROOT, async (t) => {
  const { top, open, closed } = plant(t);
  fs.chmodSync(top, 0o755);
  fs.chownSync(open, 65_534, 65_534);
  fs.mkdirSync(`${open}/pg_wal`);
  fs.writeFileSync(`${open}/PG_VERSION`, "15");
  fs.writeFileSync(`${open}/postgresql.conf`, `include '${closed}/canary'`);
  await assert.rejects(inspectAdoptable(open, `${top}/home`), /cannot read .*canary/);
});

test("the volumes of an image are siblings, and none of its text is in a path of the node", () => {
  for (const path of ["/../x", "/a:/b", "/%DATA%", "/"]) assert.throws(() => declaredPaths([path]), /not a plain path/);
  assert.match(
    declaredPaths(["/w/", "/w/a/b"])
      .map((path) => volumeDirectory(path))
      .join(),
    /^volume-\w+,volume-\w+$/,
  );
});

test("volumes of release 0.5.0 keep their data, but no link or .. leads out of them", async (t) => {
  const { top, closed } = plant(t);
  const data = `${top}/container`;
  const own = (path: string): string => `${data}/${volumeDirectory(path)}:${path}`;
  fs.mkdirSync(`${data}/w`, { recursive: true });
  fs.symlinkSync(closed, `${data}/w/a`);
  for (const word of [`${data}/w:/w`, own("/w")]) assert.equal(await prepareVolume(word, data), `${data}/w:/w`);
  assert.equal(await prepareVolume(`${own("/new")}:ro`, data), `${own("/new")}:ro,U`);
  for (const word of [`${data}/w/a:/a`, `--volume=${data}/w/a/b:/b`, `type=bind,src=${data}/w/a,dst=/a`, own("/w/a")])
    await assert.rejects(prepareVolume(word, data), /symbolic link/);
  await assert.rejects(prepareVolume(`${data}/../closed:/x`, data), /leaves/);
});

test("the lint finds access by name in drivers and resource types, unless it was reviewed", () => {
  const count = (text: string, file = "src/drivers/a.ts"): number =>
    fileAccessProblems(file, text, { reason: { "drivers/b.ts": "chown" } }).length;
  const chown = 'import {\n  chownSync as give,\n  statSync,\n} from "node:fs";\ngive(statSync(path));';
  const read = 'import { readFile } from "node:fs/promises";\nreadFile("/proc/uptime");';
  for (const text of [
    chown,
    `${read} readFile(path);`,
    'import fs from "fs";',
    'import("node:fs")',
    'run(["rm", path])',
    "`cd $1; chmod 777 a`",
  ])
    assert.deepEqual([count(text), count(text, "src/resources/a.ts"), count(text, "src/cli/a.ts")], [1, 1, 0], text);
  assert.deepEqual([count(read), count(chown, "src/drivers/b.ts"), count("", "src/drivers/b.ts")], [0, 0, 1]);
});

test("the records of a file server follow no link on its volume", async (t) => {
  const { open, closed } = plant(t);
  await assert.rejects(new IdRecord(`${open}/link/last-id`).raise(7), /symbolic link/);
  assert.equal(await new IdRecord(`${open}/own/last-id`).raise(7), 7);
  fs.chmodSync(`${open}/own`, 0o777);
  assert.equal(await new IdRecord(`${open}/own/last-id`).raise(3), 7);
  assert.equal(fs.statSync(`${open}/own`).mode & 0o777, 0o700);
  fs.symlinkSync(`${closed}/new`, `${open}/own/applied.lock`);
  await assert.rejects(new IdRecord(`${open}/own/applied`).raise(7), /symbolic link/);
  safe.removeTreeSync(open);
  assert.equal(fs.existsSync(open), false);
});

test("a database that has had data begins again in an empty directory only on request, and once", async (t) => {
  const top = fs.mkdtempSync("/dev/shm/muster-data-");
  t.after(() => fs.rmSync(top, { recursive: true }));
  const data = `${top}/moved`;
  const user = { name: "db", userId: process.getuid!(), groupId: process.getgid!(), home: "/", shell: "" };
  const context = {
    values: { DataDirectory: data, DatabaseServer: "mariadb", CommandLine: "mariadbd", Environment: [] },
    providers: [{ resource: { type: "Physical Disk", privateProperties: { MountPoint: "/dev/shm" } } }],
    memo: "has data",
    workingDirectory: "/",
    spawn: () => ({ exited: Promise.resolve({ code: 0 }) }),
    progress: t.mock.fn(),
    log: t.mock.fn(),
    setMemo: t.mock.fn(),
  } as unknown as ResourceContext;
  const start = () => prepareDataDirectory(context, user);
  await assert.rejects(start(), /is gone/);
  fs.mkdirSync(data);
  await assert.rejects(start(), /is gone.*touch \S+moved.begin-empty$/);
  fs.writeFileSync(`${data}.begin-empty`, "");
  await start();
  fs.rmSync(`${data}/my.cnf`);
  await assert.rejects(start(), /is gone/);
});
