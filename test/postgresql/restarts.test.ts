import assert from "node:assert/strict";
import { test } from "node:test";
import { ADDRESS, DIRECTORY, PASSWORD, PROGRAMS, ROLE, Site } from "./support/site.ts";

/** Restarts for changed settings. A client is served as soon as the command has succeeded. */

const SERVER = `'${ROLE} database'`;

async function assertServes(site: Site, port: number, address = ADDRESS): Promise<void> {
  const url = `postgresql://app:${PASSWORD}@${address}:${port}/postgres?connect_timeout=20`;
  const { stdout, stderr } = await site.lab.client.run([`${PROGRAMS}/psql`, url, "-Atc", "select to_regclass('kept')"]);
  assert.equal(stdout.trim(), "kept", stderr);
}

test("a setting that stops a server is taken back, and directory, port and address change", async (t) => {
  await Site.with({ nodes: 3 }, async (site) => {
    await site.createRole();
    await site.sql(await site.primary(), "create table kept ()");
    const { stderr: error } = await site.try(`postgresql set ${ROLE} huge_pages=on --restart --timeout 20s`);
    t.diagnostic(error);
    await assertServes(site, 5432);
    for (const line of /former settings back: (.*)/.exec(error)![1]!.split(" && "))
      await site.muster(line.replace("muster ", ""));
    await site.untilComplete();

    await site.muster(`role stop ${ROLE}`);
    for (const node of ["n1", "n2", "n3"]) await site.sh(node, `mv ${DIRECTORY} ${DIRECTORY}2`);
    t.diagnostic(await site.refused(`resource set ${SERVER} Directory=${DIRECTORY}2`));
    await site.muster(`resource set ${SERVER} Directory=${DIRECTORY}2 --data-moved`);
    await site.muster(`role start ${ROLE}`);
    await assertServes(site, 5432);
    await site.untilComplete();

    await site.muster(`resource set ${SERVER} Port=5440`);
    await site.muster(`role restart ${ROLE}`);
    await assertServes(site, 5440);
    await site.muster(`resource set ${SERVER} Port=5432`);
    await site.muster(`resource restart ${SERVER}`);
    await assertServes(site, 5432);
    await site.untilComplete();

    await site.untilWriting();
    await site.checkWrites();

    const address = ADDRESS.replace(/\d+$/, "99");
    await site.muster(`resource set '${ROLE} address' Address=${address}`);
    await site.muster(`resource restart '${ROLE} address'`);
    await assertServes(site, 5432, address);
  });
});
