import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import type { ResourceContext } from "../../../src/monitor/resource-type.ts";
import { prepareDataDirectory } from "../../../src/resources/data-directory.ts";

test("a new role on a disk starts neither with the data from before an upgrade, nor without any", async (t) => {
  const top = mkdtempSync("/dev/shm/muster-data-");
  t.after(() => rmSync(top, { recursive: true }));
  for (const [name, version] of Object.entries({ db: 15, "db-17": 17, "db-18": 18, "db-20": 15, "other-19": 19 })) {
    mkdirSync(`${top}/${name}`);
    writeFileSync(`${top}/${name}/PG_VERSION`, `${version}\n`);
  }
  const user = { name: "db", userId: process.getuid!(), groupId: process.getgid!(), home: "/", shell: "" };
  const start = (name: string, memo?: string) => {
    const context = {
      values: { DataDirectory: `${top}/${name}`, DatabaseServer: "postgresql", Environment: [] },
      providers: [{ resource: { type: "Physical Disk", privateProperties: { MountPoint: "/dev/shm" } } }],
      memo,
      workingDirectory: "/",
      spawn: () => ({ exited: Promise.resolve({ code: 0 }) }),
      setMemo: t.mock.fn(),
    };
    return prepareDataDirectory(context as unknown as ResourceContext, user);
  };
  const advice = /--template postgresql-18 DataDirectory=\S+\/db-18,/;
  await assert.rejects(start("db"), advice);
  await assert.rejects(start("db-17"), advice);
  await start("db-18");
  // An administrator has returned the role to the old version.
  await start("db", "has data");
  rmSync(`${top}/db`, { recursive: true });
  await assert.rejects(start("db"), advice);
});
