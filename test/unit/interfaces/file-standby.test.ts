import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { pairingOf } from "../../../src/core/index.ts";
import { openFileSite } from "./file-site.ts";
import { TOKEN as ROOT } from "./site.ts";
import { asStandby, TOKEN, withTargets } from "./standby-rows.ts";

/** A standby in the cluster file, and in the metrics. */

test("a file pairs a cluster and changes its settings, and the export has no secret", async () => {
  const site = await openFileSite();
  await withTargets(site);
  const values = await site.values();
  assert.match(await site.refused(stringify({ ...values, standby: { "keep-in": "own" } })), /not paired yet/);
  await site.apply(stringify({ ...values, standby: { token: TOKEN, "keep-in": "own" } }));
  const paired = await site.values();
  assert.doesNotMatch(await site.exported(), /muster-standby/);
  assert.deepEqual(await site.steps(stringify(paired)), []);
  await site.apply(stringify({ ...paired, standby: { ...paired.standby, "test-days": 7 } }));
  const { side, keepIn, testDays } = pairingOf(site.facade.state())!;
  assert.deepEqual([side, keepIn, testDays], ["standby", "own", 7]);
});

test("the metrics have the side, the link and the age of each role", async () => {
  const site = await openFileSite();
  await asStandby(site);
  const text = await (await fetch(`${site.url}/metrics`, { headers: { authorization: `Bearer ${ROOT}` } })).text();
  assert.match(text, /^muster_standby_side\{.*side="standby"\} 1$/m);
  assert.match(text, /^muster_standby_link_up\{.*\} 1$/m);
  assert.match(text, /^muster_standby_data_age_seconds\{.*role="app"\} \d+$/m);
});
