import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { lanesOf } from "../../../src/console/pages/timeline/lanes.ts";
import { createState, describeDocument, destinationInPlace, events } from "../../../src/core/index.ts";
import { configurationAfterRoles, PresentNames, presentNamesOf, savedRoleOf } from "../../../src/core/index.ts";
import type { BackupManifest } from "../../../src/model/backup-manifest.ts";
import type { RestorePlan } from "../../../src/model/cluster-backup.ts";
import { quoteWord } from "../../../src/model/text/quote.ts";
import { backupOf } from "../../../src/service/backups/cluster-backup.ts";
import { openFileSite } from "./file-site.ts";
import { CREATIONS, prepare } from "./role-kinds.ts";

/** A backup and the timeline know objects by their ids, so no rename makes two objects of one. */

async function open(...lines: readonly string[]) {
  const site = await openFileSite();
  const { facade, run } = site;
  await prepare(site);
  await run(...lines.map((line) => line.replaceAll("FOLDER", site.folder)));
  const backup = site.write("backup.json", "");
  const saveAgain = () => run(`cluster backup ${backup}`);
  await saveAgain();
  const document = () => describeDocument(facade.state(), true);
  /** The commands and obstacles of a restore. */
  const planned = async (options = ""): Promise<string[]> => {
    const { commands, obstacles } = await site.client.send<RestorePlan>("POST", "/v1/backup/changes", {
      body: JSON.parse(readFileSync(backup, "utf8")),
      query: { delete: options === "--delete" ? "true" : undefined },
    });
    return [...commands.map((one) => one.words), ...obstacles.map(({ problem }) => problem)];
  };
  const assertMatches = async (after: string): Promise<void> => {
    for (const options of ["", "--delete"]) assert.deepEqual(await planned(options), [], `${after} ${options}`);
  };
  const restore = (options = "") => run(`cluster restore ${backup} --timeout 1s ${options}`);
  return { ...site, backup, saveAgain, document, planned, assertMatches, restore };
}

const REFERENCES = [
  "role create other",
  "role set other --starts-after elder",
  "user create ann --access Operate --roles elder",
  "affinity create apart --type DifferentNode --roles elder,other --soft",
  "start-order create first --roles elder",
];

for (const creation of CREATIONS)
  test(`renames after: ${creation}`, async () => {
    const create = creation.replace("create ROLE", "create elder --no-wait").replace("ADDRESS", "192.0.2.60");
    const { run, document, assertMatches, planned, facade } = await open(create, ...REFERENCES);
    const lanes = () =>
      lanesOf(events(facade.state()), null, { fromMs: 0, untilMs: Infinity })
        .flatMap(({ kind, name }) => (kind === "role" ? name : []))
        .sort();
    const before = lanes();
    const rename = async (noun: string, from: string, to: string): Promise<void> => {
      await run(`${noun} rename ${quoteWord(from)} ${to}`);
      await assertMatches(`${noun} ${from}`);
    };

    await rename("role", "elder", "newer");
    assert.deepEqual(lanes(), before.map((name) => name.replace("elder", "newer")).sort());
    const roles = Object.entries(document().roles!).filter(([name]) => /^(newer|data)/.test(name));
    const parts = roles.flatMap(([, { resources = {} }]) => Object.keys(resources));
    for (const [at, part] of parts.entries()) await rename("resource", part, `part${at}`);
    for (const [at, [role]] of roles.toReversed().entries()) await rename("role", role, `role${at}`);
    assert.equal(lanes().length, before.length);

    await run("role create elder --no-wait --address 192.0.2.61 -- /srv/successor");
    assert.deepEqual(await planned(), []);
    assert.deepEqual(await planned("--delete"), ["muster role delete elder --force"]);
    assert.equal(lanes().length, before.length + 1);
  });

const APP = "role create app --no-wait --address 10.0.0.50 -- /srv/app";

test("the other objects that can be renamed are not created again", async () => {
  const { run, facade, saveAgain, assertMatches } = await open();
  for (const id of [1, 2, 3]) {
    const interfaces = [{ adapter: "eth0", hardwareAddress: "", addresses: [`10.0.0.${id}/24`], defaultGateway: true }];
    await facade.command({ verb: "network.discover", node: `n${id}`, interfaces });
  }
  await run(APP, "network rename 'Network 1' elder", "network set elder Description=front");
  await run("site create elder --type Site", "site create rack --type Rack --in elder", "node set n1 --site elder");
  await run("start-order create elder", "role set app --starts-after elder PreferredSite=elder");
  await run("cluster set MigrationNetwork=elder PreferredSite=elder", "resource set 'app address' Network=elder");
  await run("affinity create elder --type DifferentNode --roles app", "alert add https://10.0.0.60/ --name elder");
  await run("user create elder --access Full");
  await facade.command({ verb: "second-factor.set", user: "elder", secret: "JBSWY3DPEHPK3PXP", recoveryHashes: [] });
  await saveAgain();
  for (const noun of ["network", "site", "start-order", "affinity", "alert", "user"]) {
    await run(`${noun} rename elder newer`);
    await assertMatches(noun);
  }
});

test("roles that have exchanged their names get their own settings back", async () => {
  const { run, document, restore } = await open(
    APP,
    "role create next --no-wait -- /srv/next",
    "role set app Priority=low",
  );
  await run("role rename app old", "role rename next app", "role rename old next");
  const before = document();
  await run("role set next Priority=high", "resource delete 'app program' --force");
  const printed = await restore();
  assert.deepEqual(document(), before);
  assert.match(printed, /The role 'app' is now 'next', and keeps that name/);
});

test("--role takes the name in the backup or the present one, and reports on that role", async () => {
  const { run, document, restore } = await open(APP);
  await run("role rename app shop");
  const before = document();
  for (const name of ["app", "shop"]) {
    await run("role set shop Priority=high");
    assert.match(await restore(`--role ${name}`), /^shop +Online/m);
    assert.deepEqual(document(), before);
  }
});

test("a deleted role is not restored onto the one that has its name now, and the advice works", async () => {
  const { run, document, restore } = await open(APP, "role create next --no-wait -- /srv/next");
  const saved = document();
  await run("role delete app --force", "role rename next app");
  const before = document();
  const refusal = await restore().catch(({ message }: Error) => message);
  await restore("--role next");
  assert.deepEqual(document(), before);
  await run(/First run: muster (.*?)\.?$/.exec(refusal)?.[1] ?? assert.fail(refusal));
  await restore();
  assert.deepEqual(document(), saved);
});

test("a job that is created again has the renamed role", async () => {
  const target = "backup target add nas /srv/backups --password-file FOLDER/password";
  const { run, restore, facade } = await open(
    "role create app --no-wait --disk spare:/srv/app -- /srv/app",
    target,
    "backup job add nightly --roles app",
  );
  await run("role rename app shop", "backup job remove nightly");
  await restore();
  assert.deepEqual(backupOf(facade.state()).backups!.jobs[0]!.roles, ["shop"]);
});

test("the ids of another cluster mean nothing here", async () => {
  const { run, backup, write, planned } = await open("role create app");
  write("backup.json", JSON.stringify({ ...JSON.parse(readFileSync(backup, "utf8")), clusterId: "another" }));
  await run("role rename app shop");
  assert.match((await planned()).join("\n"), /muster role create app/);
});

test("below functional level 8 a backup has no ids, which earlier nodes would refuse", () => {
  const at = (level: number) => backupOf(createState({ clusterId: "c", clusterName: "c", nodes: [], level }));
  assert.deepEqual(["ids" in at(7), "ids" in at(8)], [false, true]);
});

test("the backup of a role's data finds its renamed databases, and the roles that it starts after", async () => {
  const { run, facade, client, document } = await open(
    APP,
    "role create db --no-wait --template mariadb --disk spare:/srv/db",
    "role set db --starts-after app",
  );
  const { type, privateProperties: values } = await client.ask("resource show", "db database");
  const privateProperties = { ...values, DataDirectory: "/srv/db/second", Port: 3307 };
  await facade.command({ verb: "resource.create", group: "db", name: "second", type, privateProperties });
  const whole = backupOf(facade.state());
  const role = savedRoleOf(whole, "db");
  await run(
    "role rename app shop",
    "role create app",
    "resource rename second own",
    "resource rename 'db database' second",
  );
  const saved = { clusterId: whole.clusterId, ids: role.ids };
  const found = presentNamesOf(facade.state(), saved, "resources");
  const options = { prefix: "", isFree: () => true };
  const { names } = destinationInPlace(document().roles!["db"]!, { role } as BackupManifest, options, found);
  assert.deepEqual(names, { spare: "spare", "db database": "second", second: "own" });
  assert.deepEqual(new PresentNames(facade.state(), saved).references(role.document).startsAfter, ["shop"]);
});

test("the restore of a whole cluster is repeated after a restored role was renamed", async () => {
  const { run, facade } = await open(APP, "user create ann --access Operate --roles app");
  const saved = { ...backupOf(facade.state()), clusterId: "lost" };
  await facade.command({ verb: "restore.link", group: "app", roleId: `lost/${saved.ids!.roles!["app"]}` });
  await run("role rename app shop");
  const { roles, users } = configurationAfterRoles(facade.state(), saved, ["app"]).document;
  assert.deepEqual(Object.keys(roles!["shop"]!.resources!), ["shop address", "shop program"]);
  assert.deepEqual(["app" in roles!, users!["ann"]!.roles], [false, ["shop"]]);
});
