import assert from "node:assert/strict";
import { test } from "node:test";
import { describeHealth } from "../../../src/core/index.ts";
import { isInRegistry, isPinned, podmanImageOf } from "../../../src/model/containers/images.ts";
import { finding } from "../../../src/model/findings.ts";
import { openSite, TOKEN } from "./site.ts";

/** What lists, logs and metrics show of roles and risks. */

function open() {
  const site = openSite();
  return { ...site, run: (line: string) => site.muster(line.split(" ")) };
}

test("status and the metrics count the same roles", async () => {
  const { run, url } = open();
  await run("cluster set-address 192.0.2.50");
  for (const name of ["web", "idle"]) await run(`role create ${name} --no-wait -- /srv/app`);
  await run("role stop idle");
  assert.match(await run("status"), / 1 of 2 roles online/);
  const metrics = await (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${TOKEN}` } })).text();
  for (const state of ["Online", "Offline"]) assert.match(metrics, new RegExp(`muster_groups\\S*"${state}"} 1\n`));
});

test("a certificate is a risk before it expires, and a problem afterwards", () => {
  const { facade } = open();
  const health = () => describeHealth(facade.state(), { risks: [], accepted: 0 });
  facade.reportFindings(finding("certificate", "It expires."));
  assert.equal(health().level, "atRisk");
  facade.reportFindings([...finding("certificateExpired", "It expired."), ...finding("certificate", "It expired.")]);
  assert.deepEqual([health().level, health().risks], ["broken", []]);
});

test("a risk that comes from a node being down is not offered for acceptance", () => {
  const { facade } = open();
  facade.loseLastNode();
  assert.deepEqual(
    facade.risks()!.risks.map(({ accept }) => accept),
    [undefined],
  );
});

test("a role with only an address has that kind, and its log takes --since", async (context) => {
  const { run, facade } = open();
  await run("role create front --address 192.0.2.60 --no-wait");
  assert.match(await run("role list"), /front .*Address/);
  const list = context.mock.method(facade.output, "list");
  await run("role log front --since 2026-05-04T02:00Z");
  assert.equal(list.mock.calls[0]!.arguments[0].sinceMs, Date.UTC(2026, 4, 4, 2));
});

test("a local image keeps its name, and runs by its id", () => {
  const id = `sha256:${"a".repeat(64)}`;
  const named = `localhost/app:2=${id}`;
  assert.deepEqual(
    [isPinned(named), isInRegistry(named), podmanImageOf(named), podmanImageOf(id)],
    [true, false, id, id],
  );
});
