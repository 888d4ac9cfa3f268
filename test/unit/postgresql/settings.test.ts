import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { inspectAdoptable } from "../../../src/drivers/postgresql/adoption.ts";
import { copyNamed, namesOf, settingLines } from "../../../src/drivers/postgresql/configuration.ts";
import { formatPosition, parsePosition } from "../../../src/drivers/postgresql/rules/log.ts";
import { checkAccessRule, settingsOf } from "../../../src/model/replicas/postgresql-settings.ts";

test("settings that could lose commits or stop replication are refused by name", () => {
  for (const [pair, message] of [
    ["Synchronous_Standby_Names=", /synchronous_standby_names: it cannot be set/],
    ["synchronous_commit=remote_write", /a failover loses commits/],
    ["archive_mode=on", /gap in the archive/],
    ["restore_command=cp", /restore_command/],
    ["max_wal_senders=2", /at least 10/],
    ["max_connections=0x80", /whole number/],
    ["include=/etc/other.conf", /include: it cannot be set/],
    ["work_mem=4MB\nfsync=off", /one line/],
    ["work mem=4MB", /not the name of a setting/],
    ["work_mem", /NAME=VALUE/],
  ] as const)
    assert.throws(() => settingsOf([pair]), message);
  const accepted = settingsOf(["Work_Mem=4MB", "auto_explain.log_min_duration=1s", "constructor=a=b"]);
  assert.deepEqual([...accepted.values()], ["4MB", "1s", "a=b"]);
});

test("a value cannot leave its quotes", () => {
  assert.equal(settingLines([["archive_command", "cp '%p' \\"]]), "archive_command = 'cp ''%p'' \\\\'\n");
});

test("access rules are checked for their form", () => {
  for (const rule of [
    "local all all peer map=staff",
    'hostssl "my db" +readers 10.0.0.0/8 scram-sha-256',
    "host all all 10.0.0.0 255.0.0.0 md5",
    "host all all fd00::/8 cert",
    'host all all .example.org ldap ldapprefix="cn= "',
  ])
    checkAccessRule(rule);
  for (const [rule, message] of [
    ["host all all 10.0.0.1 md5", /prefix length/],
    ["host all all md5", /no known method/],
    ["include more.conf", /must begin with/],
    ["host all all all md5 \\", /one line/],
    ["host all all all md5 yes", /NAME=VALUE/],
  ] as const)
    assert.throws(() => checkAccessRule(rule), message);
});

test("the name of a standby counts for one generation and one set of data", () => {
  const members = [{ id: 2, node: "db-2", isSynchronous: true, isUp: true, address: null }];
  const [name, placeholder] = namesOf(["db-2:ab12", null], members, 7);
  assert.equal(copyNamed(name!, members, 7), "db-2:ab12");
  assert.equal(copyNamed(name!, members, 8), null);
  assert.equal(copyNamed(placeholder!, members, 7), null);
  assert.equal(formatPosition(parsePosition("1F/A0000028")), "1F/A0000028");
});

function dataDirectory(t: TestContext, files: Readonly<Record<string, string>>): string {
  const root = mkdtempSync(join(tmpdir(), "muster-adoption-"));
  t.after(() => rmSync(root, { recursive: true, force: true }));
  for (const [name, text] of Object.entries({ PG_VERSION: "16\n", "pg_wal/x": "", ...files })) {
    mkdirSync(dirname(join(root, "data", name)), { recursive: true });
    writeFileSync(join(root, "data", name), text);
  }
  return join(root, "data");
}

test("an adopted server keeps its settings, in the order in which it reads them", async (t) => {
  const data = dataDirectory(t, {
    "postgresql.conf":
      "port = 5544\nwork_mem 1MB # small\n#fsync = off\ninclude_dir 'conf.d'\nfsync = off\narchive_mode = on",
    "conf.d/a.conf": "work_mem = '2MB'\nlog_line_prefix = 'it''s #1 '\ntimezone = 'UTC'",
    "conf.d/b.conf.off": "work_mem = 3MB",
    "postgresql.auto.conf": "timezone = 'CET'",
    "pg_hba.conf": '# none\nhost  "a#b"  all \\\n  10.0.0.0/8  md5 # office\n',
  });
  const { version, port, values, warnings } = await inspectAdoptable(data, `${data}-new/role`);
  assert.deepEqual([version, port], [16, 5544]);
  assert.deepEqual(values["AccessRules"], ['host "a#b" all 10.0.0.0/8 md5']);
  assert.deepEqual(Object.fromEntries(settingsOf(values["Settings"]!)), {
    work_mem: "2MB",
    log_line_prefix: "it's #1 ",
    timezone: "CET",
    archive_mode: "always",
  });
  assert.match(warnings.join(), /archive_mode becomes 'always'.*are not kept: fsync\./);
});

test("a directory that a replica could not copy, or that may lack commits, is not adopted", async (t) => {
  for (const [files, message] of [
    [{ PG_VERSION: "13" }, /Upgrade it/],
    [{ PG_VERSION: "none" }, /not a data directory/],
    [{ "standby.signal": "" }, /Adopt the primary/],
    [{ "pg_tblspc/16384": "" }, /tablespaces/],
    [{ "postgresql.conf": "include 'postgresql.conf'" }, /includes itself/],
  ] as const) {
    const data = dataDirectory(t, files);
    await assert.rejects(inspectAdoptable(data, `${data}-new`), message);
  }
  const data = dataDirectory(t, {});
  await assert.rejects(inspectAdoptable(data, "/proc/none/role"), /another file system/);
  rmSync(join(data, "pg_wal"), { recursive: true });
  symlinkSync(tmpdir(), join(data, "pg_wal"));
  await assert.rejects(inspectAdoptable(data, `${data}-new`), /symbolic link/);
});
