import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi } from "../../src/api/server.ts";
import type { BackupFiles } from "../../src/model/backups/files.ts";
import type { BackupList } from "../../src/model/backups/views.ts";
import { sealCommand } from "../../src/service/admission/secret-values.ts";
import { FacadeOfCore } from "../unit/api/facade.ts";
import { Bench } from "./support/bench.ts";

/** A new cluster has no record of its backups. `backup files` chooses one as a restore does. With real restic. */

test("a new cluster never takes an older backup unasked", async (t) => {
  const bench = await Bench.open(t);
  await bench.useCheapKey();
  await bench.sh("echo 1 > disk/file");
  const [older, newer] = [await bench.backUp(), await bench.backUp()];
  const [part, manifest] = newer.snapshots.map((id) => `repo/snapshots/${id}`);
  await bench.sh("cp -a repo sound");
  const facade = new FacadeOfCore({ directory: bench.top });
  await facade.command(sealCommand(facade.state(), facade.secrets, { verb: "backuptarget.create", ...bench.target }));
  const api = await createApi(facade, { token: "root" });
  t.after(() => api.close());
  const get = (url: string, query = {}) => api.inject({ url, query, headers: { authorization: "Bearer root" } });
  const chosen = async (query = {}): Promise<string> => {
    const answer = await get("/v1/backup-files", { role: "files", ...query });
    return answer.statusCode === 200 ? answer.json<BackupFiles>().backup.id : answer.body;
  };
  const list = async () => (await get("/v1/backups")).json<BackupList>();
  const harm = (text: string) =>
    bench.sh(`rm -rf repo; cp -a sound repo; find . -path '*cache*' -name snapshots -prune -exec rm -r {} +; ${text}`);
  assert.equal(await chosen(), newer.id);

  for (const [name, file] of Object.entries({ manifest, part }))
    await t.test(`the snapshot of the newest ${name} is damaged`, async () => {
      await harm(`printf XXXX | dd of=${file} bs=1 seek=40 conv=notrunc status=none`);
      assert.match(await chosen(), new RegExp(`cannot read 1 snapshot \\(${file!.slice(15, 23)}\\).*--backup`));
      assert.match(String((await list()).unreadable), /cannot read 1 snapshot/);
      assert.equal(await chosen({ backup: older.id }), older.id);
    });

  await t.test("the snapshot of the newest part is gone", async () => {
    await harm(`rm ${part}`);
    assert.match(await chosen(), new RegExp(`Backup ${newer.id} cannot be read`));
    assert.deepEqual(
      (await list()).backups.map(({ state }) => state),
      ["whole", "damaged"],
    );
  });
});
