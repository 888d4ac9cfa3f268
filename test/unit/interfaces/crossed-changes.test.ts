import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { findReplicaSet } from "../../../src/core/index.ts";
import { parseCommandLine } from "../../../src/model/parsing/command-line.ts";
import { serverRole } from "../api/servers.ts";
import { addReplicatedRole, CERTIFICATE, reportAll } from "./replicated-role.ts";
import { directory } from "./rows.ts";
import { openSite } from "./site.ts";

/** Renames, rotations and older files, crossed with each other. */

const EXPORT = join(directory, "crossed.yaml");
const BACKUP = join(directory, "crossed.json");
const SAVE = [`cluster export ${EXPORT} --stored`, `cluster backup ${BACKUP}`];
const GO_BACK = [`cluster apply ${EXPORT}`, `cluster restore ${BACKUP}`];

/** Makes the backup one of release 0.6.0, so that a restore has to guess at renames. */
function removeIds(): void {
  const { ids: _ids, ...backup } = JSON.parse(readFileSync(BACKUP, "utf8"));
  writeFileSync(BACKUP, JSON.stringify(backup));
}

async function open() {
  const site = openSite();
  const { facade, client } = site;
  await addReplicatedRole(facade, ["n1", "n2", "n3"]);
  for (const command of serverRole("files", "file-server", "192.0.2.61")) await facade.command(command);
  const run = async (...lines: string[]): Promise<string> => {
    let output = "";
    for (const line of lines) {
      output = await site.muster(parseCommandLine(line));
      if (line === SAVE[1]) removeIds();
    }
    return output;
  };
  const valuesOf = async (resource: string) => (await client.ask("resource show", resource)).privateProperties;
  const keepReporting = (changes: Parameters<typeof reportAll>[1]): void => {
    const send = facade.command.bind(facade);
    facade.command = (...given) => send(...given).finally(() => reportAll(facade, changes));
    reportAll(facade, changes);
  };
  return { ...site, run, valuesOf, keepReporting };
}

test("an older file does not bring back the former key of a role", async () => {
  const { run, client } = await open();
  await run(...SAVE, "postgresql rotate-key orders", ...GO_BACK.map((line) => `${line} --delete`));
  assert.notEqual((await client.ask("postgresql show", "orders")).certificate, CERTIFICATE.trim());
});

test("a rotation names the member that has not confirmed the new key", async () => {
  const { client, keepReporting } = await open();
  keepReporting({ n3: { fitness: "unfit", problem: "its disk is full", applied: "earlier" } });
  const { warnings } = await client.procedure("postgresql rotate-key", { group: "orders" });
  assert.match(warnings.join("\n"), /n3/);
});

test("an older file gives a renamed share its former name, with its options", async () => {
  for (const back of GO_BACK) {
    const { run, valuesOf } = await open();
    await run(
      "share add docs --write everyone",
      "resource set 'files server' 'SambaOptions=docs/hosts allow=10.0.0.9'",
      ...SAVE,
    );
    const before = await valuesOf("files server");
    await run("share rename docs papers", back);
    assert.deepEqual(await valuesOf("files server"), before);
    await run("share rename docs papers", "share add docs --write everyone");
    const withBoth = await valuesOf("files server");
    await run(back);
    assert.deepEqual(await valuesOf("files server"), withBoth);
  }
});

test("a share that an older file leaves alone keeps the options that shut clients out", async () => {
  const { run, valuesOf } = await open();
  await run(
    ...SAVE,
    "share add hr --write everyone",
    "resource set 'files server' 'SambaOptions=hr/hosts allow=10.0.0.9'",
    ...GO_BACK,
  );
  assert.deepEqual((await valuesOf("files server"))["SambaOptions"], ["hr/hosts allow=10.0.0.9"]);
});

test("a revoked rule that an older file brings back is named, with the newer rule that it overrides", async () => {
  const { run } = await open();
  const [allow, reject] = ["host all guest all scram-sha-256", "host all guest all reject"];
  await run(`postgresql allow orders '${allow}' --first`, ...SAVE, `postgresql disallow orders '${allow}'`);
  const output = await run(`postgresql allow orders '${reject}'`, `${GO_BACK[0]} --dry-run`);
  assert.match(output, /adds the rule 'host all guest all scram/);
  assert.match(output, /guest all scram-sha-256' is added ahead of 'host all guest all reject'/);
});

test("a file from before a rename does not delete the database with --delete", async () => {
  for (const back of GO_BACK) {
    const { run, facade } = await open();
    const before = findReplicaSet(facade.state(), "orders");
    await run(...SAVE, "role rename orders sales");
    await assert.rejects(run(`${back} --delete`), /muster role rename sales orders/);
    await run("role rename sales orders", `${back} --delete`);
    const after = findReplicaSet(facade.state(), "orders");
    assert.deepEqual([after.role.id, after.ledger], [before.role.id, before.ledger]);
  }
});

test("removing and adding an item in one command does not move its data", async () => {
  const { run, valuesOf } = await open();
  await run("vm create web --rbd pool --size 1G --no-start");
  const [disk] = (await valuesOf("web machine"))["Disks"] as [string];
  const exchange = `'Disks-=${disk}' 'disks+=${disk.replace("rbd:pool", "rbd:other")}'`;
  await assert.rejects(run(`resource set 'web machine' ${exchange} --force`), /would no longer find them/);
});

test("the disk of a deleted role can be mounted elsewhere by a new one", async () => {
  const { run, valuesOf } = await open();
  await run(
    "pool create main --device n1:/dev/sdd --device n2:/dev/sdd",
    "role create old --size 1G --no-wait -- /srv/app",
    "role delete old --force",
    "role create new --disk old-data:/srv/other --template file-server --address 192.0.2.66 --no-wait",
  );
  assert.equal((await valuesOf("old-data"))["MountPoint"], "/srv/other");
});

test("a start in a directory without the data creates no database, and fails", async () => {
  const { run, facade, keepReporting } = await open();
  await run("role stop orders", "resource set 'orders database' Directory=/big/empty --data-moved");
  const empty = { copy: null, fitness: "unfit", problem: "it has no data", activity: "waiting" } as const;
  keepReporting({ n1: empty, n2: empty, n3: empty });
  await assert.rejects(run("role start orders --timeout 1s"), /does not serve/);
  // A member creates a database only if it is chosen.
  assert.equal(findReplicaSet(facade.state(), "orders").ledger.chosen, null);
});

test("a renamed share leaves no restart pending, whose way back would take its options away", async () => {
  const { run, client } = await open();
  await run("share add docs --write everyone", "resource set 'files server' 'SambaOptions=docs/hosts allow=10.0.0.9'");
  await run("role start files", "share rename docs papers");
  assert.equal((await client.ask("role show", "files")).restartPending, undefined);
  await run("resource set 'files server' SambaOptions+=deadtime=5", "share rename papers texts");
  const { formerSettings } = await client.ask("role show", "files");
  assert.match(formerSettings![0]!.command!, /'SambaOptions=texts\/hosts allow=10\.0\.0\.9'/);
});

test("a share is not renamed to a name whose leftover options would replace its own", async () => {
  const { run, valuesOf } = await open();
  const options = "'SambaOptions=hr/hosts allow=10.0.0.9,docs/hosts allow=ALL'";
  await run(
    "share add hr --write everyone",
    "share add docs --write everyone",
    `resource set 'files server' ${options}`,
    "share remove docs",
  );
  const refusal = await run("share rename hr docs").catch(({ message }: Error) => message);
  await run(/muster (resource set .*?)\.?$/.exec(refusal)?.[1] ?? assert.fail(refusal), "share rename hr docs");
  assert.deepEqual((await valuesOf("files server"))["SambaOptions"], ["docs/hosts allow=10.0.0.9"]);
});

test("a file from before the rename of a resource neither deletes it nor creates it twice", async () => {
  const { run, summary } = await open();
  await run("vm create web --rbd pool --size 1G --no-start", ...SAVE);
  for (const name of ["'orders database'", "'files server'", "'web machine'"]) {
    await run(`resource rename ${name} own`);
    const before = summary();
    for (const back of [GO_BACK[0]!, ...GO_BACK.map((line) => `${line} --delete`)])
      await assert.rejects(run(back), new RegExp(`muster resource rename own ${name}`));
    assert.match(await run(GO_BACK[1]!), /not restored\. Its resource .* is now named 'own'/);
    assert.equal(summary(), before);
    await run(`resource rename own ${name}`);
  }
});

test("a renamed role is also recognized by a resource with a name of its own", async () => {
  const { run, summary } = await open();
  await run("resource rename 'orders database' own", ...SAVE, "role rename orders sales");
  const before = summary();
  for (const back of GO_BACK) await assert.rejects(run(`${back} --delete`), /muster role rename sales orders/);
  assert.equal(summary(), before);
});

test("an older file gives nothing to the role that has taken a name since, and its advice works", async () => {
  const { run, summary } = await open();
  const create = (name: string): string => `vm create ${name} --rbd pool --size 1G --no-start`;
  await run(create("web"), create("next"), "user create ann --access Operate --roles next", ...SAVE);
  await run("vm rename web old", "vm rename next web", "vm rename old next");
  const before = summary();
  for (const back of GO_BACK) await assert.rejects(run(back), /exists under the name/);
  assert.equal(summary(), before);
  for (let round = 0; round < 2; round++) {
    const refusal = await run(GO_BACK[0]!).catch(({ message }: Error) => message);
    await run(...refusal.match(/role rename [\w-]+ [\w-]+/g)!);
  }
  assert.match(await run(GO_BACK[0]!), /matches the file/);
});

test("a role that is created again from a backup names its key, and is incomplete without a primary", async () => {
  const { run } = await open();
  await run(...SAVE, "postgresql rotate-key orders");
  assert.doesNotMatch(await run(GO_BACK[1]!), /rotate-key/);
  await run("role stop orders", "role delete orders");
  assert.match(await run(`${GO_BACK[1]} --timeout 1s`), /rotate-key orders\nThe restore is incomplete/);
  process.exitCode = 0;
});

test("a renamed role is recognized by its data, and not by an address that another has taken", async () => {
  const { run } = await open();
  await run(...SAVE, "resource set 'files address' Address=192.0.2.62");
  await run("resource set 'orders address' Address=192.0.2.61", "role rename orders shop", "role rename files office");
  const output = await run(`${GO_BACK[1]} --timeout 1s`);
  assert.deepEqual(output.match(/muster role rename \w+ \w+/g)?.sort(), [
    "muster role rename office files",
    "muster role rename shop orders",
  ]);
  assert.doesNotMatch(output, /Delete that role|role files, role files/);
  await assert.rejects(run(GO_BACK[0]!), /muster role rename (shop orders|office files)/);
});

test("a restore names the restarts that it leaves pending", async () => {
  const { run } = await open();
  await run("role start files", ...SAVE, "resource set 'files address' Address=192.0.2.62", "role restart files");
  assert.match(await run(GO_BACK[1]!), /Restart pending: Address 192.0.2.62 → 192.0.2.61. Next: muster resource rest/);
});

test("PersistentState does not start a role whose data are half replaced", async () => {
  const { run, facade } = await open();
  const [id, exchange] = ["0000000a", { replacements: [], hardware: [] }];
  await run("role stop files");
  await facade.command({ verb: "formerdata.create", id, group: "files", node: "n1", operation: 99, exchange });
  await facade.command({ verb: "formerdata.set", id, phase: "exchanging" });
  await assert.rejects(run("role set files PersistentState=1"), /may be half replaced/);
});
