import assert from "node:assert/strict";
import { test } from "node:test";
import { changesBackTo, describeBackup, describeDocument, describeUsers } from "../../../src/core/index.ts";
import type { ClusterBackup } from "../../../src/model/cluster-backup.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { Forms } from "../console/forms.ts";

/** Rights do not grow by accident: in the forms of the console, at the real API and core. */

async function open(...commands: Command[]) {
  const forms = new Forms();
  const run = async (...all: Command[]): Promise<void> => {
    for (const one of all) await forms.api.command(one);
  };
  await run({ verb: "group.create", name: "web" }, { verb: "group.create", name: "db" }, ...commands);
  return {
    forms,
    run,
    rights: () => describeUsers(forms.facade.state()).map(({ name, access, roles }) => `${name} ${access} ${roles}`),
    backup: async () => (await forms.submit("cluster backup", [])).download!.text,
    restore: async (file: string, more = {}) =>
      (await forms.submit("cluster restore", [], { file, ...more })).warnings!.join("\n"),
  };
}

const EVE = { verb: "user.create", name: "eve", access: "Full" } as const;
const ADA = { verb: "user.create", name: "ada", access: "Operate", roles: ["web"] } as const;

test("a restore gives back only the revoked rights of the users that it names", async () => {
  const { forms, run, rights, backup, restore } = await open(
    EVE,
    { ...ADA, roles: ["db", "web"] },
    { ...EVE, name: "bob" },
    { ...EVE, name: "tool", certificate: "a".repeat(64) },
    { ...ADA, name: "zoe" },
    { verb: "realm.create", name: "corp", type: "Ldap", url: "ldaps://ldap.example.org" },
  );
  const file = await backup();
  await run(
    { verb: "user.delete", user: "eve" },
    { verb: "user.set", user: "ada", roles: ["web"] },
    { verb: "user.set", user: "bob", access: "Read", name: "bert" },
    { verb: "user.set", user: "tool", certificate: "b".repeat(64) },
    { verb: "user.set", user: "zoe", access: "Full" },
    { verb: "realm.set", realm: "corp", userFilter: "(ou=staff)" },
  );
  const warnings = await restore(file, { delete: "yes" });
  assert.deepEqual(rights(), ["ada Operate web", "bert Read null", "tool Full null", "zoe Operate web"]);
  const { users, realms } = describeDocument(forms.facade.state());
  assert.deepEqual([users!["tool"]!.certificate, realms!["corp"]!.userFilter], ["b".repeat(64), "(ou=staff)"]);
  assert.deepEqual(warnings.match(/(?<=--readmit )\w+/g)?.toSorted(), ["ada", "bert", "corp", "eve", "tool"]);
  await assert.rejects(restore(file, { readmit: "eva" }), /no user or realm 'eva'/);
  await restore(file, { readmit: "Eve,ada" });
  assert.deepEqual(rights().slice(0, 3), ["ada Operate db,web", "bert Read null", "eve Full null"]);
});

test("a new cluster gets all users, but not again after it has deleted one", async () => {
  const saved = JSON.parse(await (await open(EVE, ADA)).backup()) as ClusterBackup;
  const file = JSON.stringify({ ...saved, clusterId: "another" });
  const { run, rights, restore } = await open();
  await restore(file);
  assert.deepEqual(rights(), ["ada Operate web", "eve Full null"]);
  await run({ verb: "user.delete", user: "eve" });
  assert.match(await restore(file), /'eve' was deleted, and stays deleted/);
  assert.deepEqual(rights(), ["ada Operate web"]);
});

test("roles are refused for an access that ignores them, except in an old backup", async () => {
  const { forms, run, rights } = await open(ADA);
  const ignored = /roles.*only to operate access/;
  await assert.rejects(forms.submit("user create", [], { name: "eve", access: "full", roles: "web" }), ignored);
  await assert.rejects(run({ verb: "user.set", user: "ada", access: "Read", roles: ["db"] }), ignored);
  const saved = describeBackup(forms.facade.state());
  const document = { ...saved.document, users: { old: { access: "Read", roles: ["web"] } } } as const;
  await run(...changesBackTo(forms.facade.state(), { ...saved, document }, { deletes: false }).commands);
  assert.deepEqual(rights(), ["ada Operate web", "old Read null"]);
});

test("a former operator of some roles gets the roles that are chosen, and none by default", async () => {
  const { forms, run, rights } = await open(ADA);
  await forms.submit("user set", ["ada"], { access: "read" });
  assert.deepEqual(describeDocument(forms.facade.state()).users, { ada: { access: "Read" } });
  await assert.rejects(run({ verb: "user.set", user: "ada", access: "Operate" }), /--roles web/);
  await assert.rejects(forms.submit("user set", ["ada"], { access: "operate" }), /roles/i);
  await forms.submit("user set", ["ada"], { access: "operate", roles: "all" });
  assert.deepEqual(rights(), ["ada Operate null"]);
});
