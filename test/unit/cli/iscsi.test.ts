import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createProgram } from "../../../src/cli/program.ts";
import { run } from "../../../src/cli/run.ts";
import { describeIscsiTargets } from "../../../src/core/index.ts";
import { iscsiServers } from "../../../src/core/state/iscsi.ts";
import { ISCSI_TARGET_SERVER, writeOutcome } from "../../../src/model/storage/iscsi.ts";
import { FacadeOfCore } from "../api/facade.ts";
import { serveLocally } from "../api/local-api.ts";
import { addServers, serverRole } from "../api/servers.ts";
import { openInProcess } from "./in-process.ts";

const GIB = 1024 ** 3;
const REJECTED = { message: /no room/, next: /Nothing was changed/ };

test("the command finds the role, waits for its server, and takes back what does not fit", async (t) => {
  const facade = new FacadeOfCore();
  const directory = mkdtempSync(join(tmpdir(), "muster-iscsi-"));
  const close = await serveLocally(facade, join(directory, "api.sock"));
  // The servers have space for disks of 1G.
  const timer = setInterval(() => {
    for (const { server, settings } of iscsiServers(facade.state())) {
      const problems = settings.disks.filter((one) => one.sizeBytes > GIB).map((one) => [one, "no room"] as const);
      const memo = writeOutcome(server.privateProperties, settings, new Map(problems));
      void facade.command({ verb: "core.record", memos: [[server.id, memo]] });
    }
  }, 100);
  t.after(async () => {
    clearInterval(timer);
    await close();
    rmSync(directory, { recursive: true });
  });
  const iscsi = (line: string) =>
    run(["iscsi", ...line.split(" "), "--connect", `unix:${directory}/api.sock`], createProgram);
  const disks = (): string[] =>
    describeIscsiTargets(facade.state()).flatMap(({ role, disks }) =>
      disks.map(({ name, sizeBytes }) => `${role} ${name} ${sizeBytes / GIB}`),
    );

  await assert.rejects(iscsi("target add db"), /--template iscsi-target/);
  for (const group of ["one", "two"]) {
    await facade.command({ verb: "group.create", name: group });
    await facade.command({ verb: "resource.create", name: `${group} server`, group, type: ISCSI_TARGET_SERVER });
    await facade.command({ verb: "group.online", group });
  }
  await assert.rejects(iscsi("target add db"), /--role: specify which/);
  await iscsi("target add db --role TWO");
  await assert.rejects(iscsi("disk add data --target db --size 2G"), REJECTED);
  await iscsi("disk add data --target db --size 1G --dry-run");
  assert.deepEqual(disks(), []);
  await iscsi("disk add data --target db --size 512M");
  await assert.rejects(iscsi("disk grow data --size 2G"), REJECTED);
  assert.deepEqual(disks(), ["two data 0.5"]);
  await iscsi("disk grow data --size 1G");
  assert.deepEqual(disks(), ["two data 1"]);
  await iscsi("disk remove data");
  await iscsi("target remove db");
  assert.deepEqual(describeIscsiTargets(facade.state()), []);
});

test("input that means nothing is refused, and the lists take --role", async (t) => {
  const { facade, muster, close } = await openInProcess();
  const stop = await addServers(facade);
  t.after(() => (stop(), close()));
  for (const command of serverRole("other", "iscsi-target", "192.0.2.63")) await facade.command(command);
  assert.match(await muster("iscsi target add db --role san --initiators iqn.2026-01.org:a --no-chap"), /without CHAP/);
  assert.match(await muster("iscsi target set db --remove-initiators ''"), /--remove-initiators: give at least one/);
  assert.match(await muster("iscsi target add x --role san --iqn iqn.2026-01..."), /iqn: .* is not valid/);
  assert.match(await muster("iscsi disk remove .. --role san"), /disk: '..' is not a name/);
  assert.match(await muster("iscsi target list --role SAN"), /^san +db/m);
  assert.match(await muster("iscsi target list --role other"), /There are no iSCSI targets/);
  assert.match(await muster("iscsi disk list --role files"), /'files' is not an iSCSI Target Server/);
});
