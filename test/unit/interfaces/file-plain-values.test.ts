import assert from "node:assert/strict";
import { test } from "node:test";
import { Rehearsal } from "../../../src/core/answers/rehearsal.ts";
import { shareState } from "../../../src/core/answers/shared-state.ts";
import { describeDocument } from "../../../src/core/documents/document.ts";
import { describeAudit, describeResource, hasUnsortedValues } from "../../../src/core/index.ts";
import type { ClusterState } from "../../../src/core/index.ts";
import { restore, snapshot } from "../../../src/core/state/storage.ts";
import type { Command } from "../../../src/model/commands/index.ts";
import { withoutFormerValues } from "../../../src/model/secret-quotes.ts";
import { openResource, sealCommand } from "../../../src/service/admission/secret-values.ts";
import { nextSealing } from "../../../src/service/unsorted-values.ts";
import { openFileSite } from "./file-site.ts";

const TARGET = "targets: {vault: {repository: /srv/office, password: {file: vault.txt}}}";
const environmentOf = (state: ClusterState): unknown =>
  describeResource(state, "shop program").privateProperties["Environment"];

test("an export has a value only if it is known or marked to be plain, and matches its cluster", async () => {
  const site = await openFileSite();
  await site.run(
    "role create shop --no-start Environment=NONCE_SALT=hush,TZ=UTC,MODE=plain:fast,API_KEY=plain:hush -- /srv/shop",
    "role create db --no-start --template postgresql-15 --replicas 1 --address 192.0.2.63 " +
      "Settings=work_mem=8MB,app.jwt=hush,archive_command=hush",
    "resource set 'db database' 'AccessRules+=host all all samenet ldap ldapserver=a ldapbindpasswd=hush'",
    "backup target add vault /srv/office",
    "backup job add nightly --all --before 'curl hush' --after plain:sync",
  );
  assert.deepEqual(environmentOf(site.facade.state()), ["NONCE_SALT=(set)", "TZ=UTC", "MODE=fast", "API_KEY=(set)"]);
  const exported = await site.exported();
  assert.doesNotMatch(exported + site.facade.durable(), /hush/);
  for (const shown of [/MODE: fast/, /work_mem: 8MB/, /after: sync/]) assert.match(exported, shown);
  assert.deepEqual(await site.steps(exported), []);

  await site.run(
    `resource set 'shop program' Environment+=CA=${"a".repeat(4_093)}`,
    "resource set 'shop program' Environment-=CA",
  );
  await site.run("resource set 'shop program' 'Environment+=NONCE_SALT=plain:(set),MODE=slow'");
  assert.deepEqual(environmentOf(site.facade.state()), ["NONCE_SALT=hush", "TZ=UTC", "MODE=(set)", "API_KEY=(set)"]);
});

test("what a cluster file has in clear text is plain, and what it refers to is secret", async () => {
  const site = await openFileSite();
  site.write("salt", "hush");
  const fileOf = (mode: string): string => `version: 3
roles:
  shop: {program: /srv/shop, properties: {Environment: {MODE: ${mode}, SALT: {file: salt}, DB_PASSWORD: hush}}}
backups:
  ${TARGET}
  jobs: {nightly: {all: true, before: {file: salt}, after: echo ${mode}}}
`;
  for (const mode of ["fast", "slow"]) {
    await site.apply(fileOf(mode));
    assert.deepEqual(environmentOf(site.facade.state()), [`MODE=${mode}`, "SALT=(set)", "DB_PASSWORD=(set)"]);
    const exported = await site.exported();
    assert.doesNotMatch(exported + site.facade.durable(), /hush/);
    assert.match(exported, new RegExp(`after: echo ${mode}`));
    assert.deepEqual(await site.steps(exported), []);
  }
  await site.run("resource set 'shop program' Environment+=MODE=secret:slow");
  assert.deepEqual(await site.steps(fileOf("slow")), [], "a secret with the same value stays one");
});

test("clear values of an earlier release are hidden at once, and encrypted at level 8 while they run", async () => {
  const site = await openFileSite();
  const { facade } = site;
  await site.run(
    "role create shop --no-wait Environment=SALT=plain:hush1 -- /srv/shop",
    "backup target add vault /srv/office",
  );
  const set = (...Environment: string[]): Command => ({
    verb: "resource.set",
    resource: "shop program",
    privateProperties: { Environment },
  });
  const job = { verb: "backupjob.create", name: "nightly", target: "vault", roles: null, before: "hush3" } as const;
  facade.commit(job);
  facade.commit({ verb: "node.set", node: "n1", properties: { FenceParameters: ["ip=192.0.2.9", "community=hush4"] } });
  await site.run("role create pending --no-wait Environment=SALT=plain:hush5 -- /srv/other");
  facade.commit({ ...set("SALT=hush6"), resource: "pending program" } as Command);
  const stored = snapshot(facade.state());
  const older = restore(stored.replaceAll('"level":8', '"level":7'), true);
  const shown = (state: ClusterState): string =>
    JSON.stringify([
      describeDocument(state),
      describeResource(state, "pending program"),
      describeAudit(state, { limit: 99 }),
    ]) + shareState(state);
  assert.doesNotMatch(shown(older), /hush/);
  assert.match(shown(older), /ip=192\.0\.2\.9/);
  assert.equal(nextSealing(older, facade.secrets), null);
  assert.deepEqual(sealCommand(older, facade.secrets, set("SALT=(set)", "B=plain:b")), set("SALT=hush1", "B=b"));
  assert.deepEqual(sealCommand(older, facade.secrets, job), job, "a node of that release must be able to run it");

  const raised = new Rehearsal(restore(snapshot(older).replaceAll('"level":7', '"level":8'), true));
  assert.equal(raised.assume({ what: "command", command: nextSealing(raised.after, facade.secrets)! }), null);
  const state = raised.after;
  assert.ok(!hasUnsortedValues(state));
  assert.doesNotMatch(snapshot(state) + shown(state), /hush/);
  const { id, restartPending } = describeResource(state, "shop program");
  assert.equal(restartPending, undefined);
  assert.equal(describeResource(state, "pending program").restartPending?.length, 1);
  const opened = openResource(state, facade.secrets, state.tables.resources.get(id)!);
  assert.deepEqual(opened.privateProperties["Environment"], ["SALT=hush1"]);
});

test("a former line of the audit log loses its values, and keeps the rest", () => {
  const line =
    String.raw`muster resource set web Environment+=A=hush 'Settings=a=it'\''s hush' ` +
    `Port=80 dsn=hush 'Environment=B=hu sh…`;
  const hidden =
    "muster resource set web 'Environment+=(set)' 'Settings=(set)' Port=80 'dsn=(set)' 'Environment=(set)'";
  assert.equal(withoutFormerValues(line), hidden);
  assert.equal(withoutFormerValues(hidden), hidden);
});
