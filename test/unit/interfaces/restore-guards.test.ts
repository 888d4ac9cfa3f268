import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { Repository } from "../../../src/drivers/backups/repository.ts";
import type { BackupManifest } from "../../../src/model/backup-manifest.ts";
import type { BackupPart } from "../../../src/model/backups/contents.ts";
import { confirmChanges, serverRole } from "../api/servers.ts";
import { withTarget } from "./backup-rows.ts";
import { STORED } from "./simulated-backups.ts";
import { openSite } from "./site.ts";
import type { Site } from "./site.ts";

/** Restores that would cause damage are refused. test/backups has the real restic, and test/storage the real target. */

function changePart(t: TestContext, change: Partial<BackupPart>): void {
  const { manifest } = Repository.prototype;
  // The simulated one describes the role as it is now, which may be deleted.
  let read: BackupManifest | undefined;
  t.mock.method(
    Repository.prototype,
    "manifest",
    async function (this: Repository, ...args: Parameters<typeof manifest>) {
      read ??= await manifest.apply(this, args);
      return { ...read, parts: [{ ...read.parts[0]!, ...change }] };
    },
  );
}

const restore = ({ client }: Site, more: object) => client.procedure("backup restore", { role: "app", ...more });

test("a restore in place is refused while an initiator is logged in, also one that comes late", async (t) => {
  const site = openSite();
  const { facade, client, calls } = site;
  await withTarget(site);
  await client.run("role stop", { group: "app" });
  await client.run("role delete", { group: "app" });
  for (const command of serverRole("app", "iscsi-target", "192.0.2.61")) await facade.command(command);
  await facade.command({ verb: "group.online", group: "app" });
  const timer = setInterval(() => void confirmChanges(facade), 20);
  t.after(() => clearInterval(timer));
  await client.procedure("iscsi target add", { target: "db" });
  changePart(t, { resource: "app-disk" });
  const options = { inPlace: true, backup: STORED.id };
  const has = (step: string): boolean => calls.some((call) => call.startsWith(step));
  for (const isEarly of [true, false]) {
    facade.jobs["backup.initiators"] = () => (isEarly || has("stage") ? ["iqn.2026-01.org.example:a"] : []);
    await assert.rejects(restore(site, options), { message: /logged in to 'app': iqn.2026-01.org.example:a\./ });
    assert.deepEqual([has("stage"), has("commit")], [!isEarly, false]);
  }
  facade.jobs["backup.initiators"] = () => [];
  assert.doesNotMatch((await restore(site, options)).warnings.join(), /initiators/);
  assert.ok(has("commit"));
});

test("a role gets a torn backup only with consent", async (t) => {
  const site = openSite();
  const { client } = site;
  await withTarget(site);
  changePart(t, { torn: ["shop.db"] });
  await assert.rejects(restore(site, { inPlace: true }), {
    message: /may get damaged data/,
    next: /--allow-incomplete/,
  });
  await restore(site, { inPlace: true, allowIncomplete: true });

  await client.run("role stop", { group: "app" });
  await client.run("role delete", { group: "app" });
  await assert.rejects(restore(site, { backup: STORED.id }), { message: /may get damaged data/ });
});
