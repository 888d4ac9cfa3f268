import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { openFileSite } from "./file-site.ts";

/** Imported files on simulated nodes, with the procedures and the admission of the service. */

const SAMPLES = join(import.meta.dirname, "../import/samples");

for (const [option, sample, role] of [
  ["--pacemaker", "cib.xml", "db"],
  ["--keepalived", "keepalived.conf", "proxy"],
])
  test(`the import of ${sample} can be applied, and starts nothing`, async () => {
    const site = await openFileSite();
    await site.run(`cluster import ${site.path} ${option} ${join(SAMPLES, sample!)}`);
    await site.apply(readFileSync(site.path, "utf8"), "--force");
    const { roles } = await site.values();
    assert.ok(Object.hasOwn(roles, role!));
    assert.ok(Object.values<{ online?: boolean }>(roles).every(({ online }) => online === false));
  });

test("an imported nginx has no health check on port 80, which it did not have before", async () => {
  const site = await openFileSite();
  const cib =
    '<configuration><resources><primitive id="web" class="systemd" type="nginx"/></resources></configuration>';
  await site.run(`cluster import ${site.path} --pacemaker ${site.write("cib.xml", cib)}`);
  await site.apply(readFileSync(site.path, "utf8"), "--force");
  const stored = await site.run("cluster export --stored");
  assert.match(stored, /ServiceName: nginx/);
  assert.doesNotMatch(stored, /http:/);
});

test("one file serves before and after a takeover: it omits a node until it joins, and stops no role", async () => {
  const site = await openFileSite();
  const text = `version: 3
nodes:
  n2: { joins-later: true, properties: { Description: here } }
  old: { joins-later: true, properties: { Description: away } }
roles:
  web: { program: /srv/web, preferred-owners: [old, n2], prepared: true }
`;
  assert.match(await site.apply(text), /Apply the file again when this node has joined/);
  const { nodes, roles } = await site.values();
  assert.deepEqual([Object.keys(nodes), roles.web["preferred-owners"], roles.web.online], [["n2"], ["n2"], false]);
  await site.run("role take-over web");
  assert.deepEqual(await site.steps(text), []);
  assert.match(await site.refused(text.replaceAll("joins-later: true, ", "")), /old/);
});

test("a takeover begins only on a node where the check of the role has passed", async () => {
  const site = await openFileSite();
  await site.run("role create check --instances all --no-start -- /srv/check");
  await site.run("role create web --preferred-owners n1 --no-start -- /srv/web");
  await site.run("affinity create rule --type same-node --roles web,check");
  await assert.rejects(site.run("role take-over web"), /needs an online instance of 'check'/);
  await site.run("resource set 'check program' --possible-owners n2");
  await site.run("role start check");
  assert.match(await site.run("role take-over web"), /Move 'web' to n2, where 'check' is online.*online on n2/s);
});
