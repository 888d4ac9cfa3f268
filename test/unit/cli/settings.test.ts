import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { openInProcess } from "./in-process.ts";

const { muster, close } = await openInProcess();
const directory = mkdtempSync(join(tmpdir(), "muster-settings-"));
const file = join(directory, "cluster.yaml");
after(() => close().then(() => rmSync(directory, { recursive: true })));

await muster("role create app --address 127.0.0.63 --port 8080 Environment=A=1 -- /srv/app");

test("every set prints old and new values", async () => {
  assert.match(
    await muster("role set app Priority=high --preferred-owners n2,n1"),
    /preferred-owners \(none\) → n2,n1\n +Priority medium → high/,
  );
  assert.match(await muster("role set app Priority=high"), /Nothing was changed/);
  assert.match(await muster("cluster set QuarantineDuration=forever"), /QuarantineDuration 2h → forever/);
  assert.match(await muster("node set n1 NodeCapacity=4"), /NodeCapacity unlimited → 4/);
  assert.match(await muster("role set app Priority=low --dry-run"), /Priority high → low/);
  const printed = await muster("resource set 'app program' StopTimeout=30s");
  assert.match(printed, /StopTimeout 5s → 30s/);
  assert.doesNotMatch(printed, /Restart pending/, "it is read at the stop");
});

test("a changed address is pending everywhere until apply --restart", async () => {
  await muster(`cluster export ${file}`);
  const exported = readFileSync(file, "utf8");
  assert.equal(exported.split("127.0.0.63").length, 2, "the address is in the file once");
  writeFileSync(file, exported.replace("127.0.0.63", "127.0.0.73"));
  const pending = /Restart pending: Address 127\.0\.0\.63 → 127\.0\.0\.73/;
  const lines = ["status", "role show app", "resource show 'app address'", `cluster diff ${file}`];
  for (const line of [`cluster apply ${file}`, ...lines]) assert.match(await muster(line), pending, line);
  assert.deepEqual(JSON.parse(await muster("role show app --json")).restartPending, [
    { resource: "app address", name: "Address", from: "127.0.0.63", to: "127.0.0.73" },
  ]);
  assert.match(await muster(`cluster apply ${file} --restart`), /app is online/);
  for (const line of lines) assert.doesNotMatch(await muster(line), /Restart pending/, line);
});

test("+= keeps the other variables, secrets stay hidden, and a change that is taken back is not pending", async () => {
  const printed = await muster("resource set 'app program' Environment+=DB_PASSWORD=hunter2");
  assert.match(printed, /Restart pending: Environment A=1 → A=1,DB_PASSWORD=\(set\)/);
  assert.doesNotMatch(printed + (await muster("role show app --json")), /hunter2/);
  assert.doesNotMatch(await muster("resource set 'app program' Environment-=DB_PASSWORD"), /Restart pending/);
});

test("+= and -= change the lists of options", async () => {
  await muster("role create lists --preferred-owners n1");
  assert.match(await muster("role set lists --preferred-owners +=n3,N1"), /preferred-owners n1 → n1,n3\n/);
  assert.match(await muster("role set lists --preferred-owners -=n1"), /preferred-owners n1,n3 → n3\n/);
  assert.match(await muster("role set lists --preferred-owners -=n1"), /'n1' is not in the list/);
  assert.match(await muster("role set lists --starts-after +=app"), /starts-after \(none\) → app\n/);
  assert.match(await muster("resource set 'app program' --possible-owners +=n1"), /Nothing was changed/);
  assert.match(await muster("resource set 'app program' --possible-owners -=n3"), /possible-owners all → n1,n2\n/);
});

test("a refused command has changed nothing", async () => {
  const before = await muster("cluster export");
  assert.match(await muster("role set app missing Priority=low"), /missing/);
  assert.match(await muster("role create one ONE"), /ONE/);
  assert.match(await muster("role set app --preferred-owners n1 --preferred-owners n3"), /given twice/);
  assert.match(await muster("role create two --user a User=b -- /srv/app"), /User: it is given twice/);
  const roles = Array.from({ length: 70 }, (_, at) => `  r${at}: { online: false }\n`).join("");
  writeFileSync(file, `name: test\nroles:\n${roles}  last: { preferredOwners: [n9] }\n`);
  assert.match(await muster(`cluster apply ${file}`), /n9/);
  assert.equal(await muster("cluster export"), before);
});

test("errors point to what was meant", async () => {
  assert.match(await muster("role set app User=www"), /Next: muster resource set 'app program' User=www/);
  assert.match(await muster("drain n1"), /muster node drain n1/);
  writeFileSync(file, "name: test\nroles:\n  app:\n    prefered: [n1]\n");
  assert.match(await muster(`cluster diff ${file}`), /:4:5: roles\.app\.prefered: .*Did you mean preferred-owners/);
});
