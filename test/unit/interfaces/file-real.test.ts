import assert from "node:assert/strict";
import { test } from "node:test";
import type { FilePlan } from "../../../src/model/cluster-file/plan.ts";
import { composeOf } from "./container-rows.ts";
import { openFileSite, POOL } from "./file-site.ts";

/** The faults of the cluster file that the change matrix has found on real components. */

test("a part that is renamed with its role is not created again under its former name", async () => {
  const site = await openFileSite();
  await site.run(
    POOL,
    "disk create db-data --size 32M",
    "role create db --disk db-data:/var/db --no-wait -- /bin/db",
    "resource create 'db service' --role db --type 'Generic Application' CommandLine=/bin/helper",
  );
  const renamed = (await site.exported()).replace("  db:\n", "  shop:\n    renamed-from: db\n");
  const message = await site.refused(renamed, "--delete");
  assert.match(message, /disks\.db-data: .*Write 'shop-data'/);
  assert.match(message, /resources\.db service: .*Write 'shop service'/);
  await site.apply(renamed.replaceAll("db-data", "shop-data").replaceAll("db service", "shop service"), "--delete");
});

test("no disk is formatted while the step of another one probes all devices", async () => {
  const { client } = await openFileSite();
  const disks = { a: { disk: "wwn:shared" }, b: { copies: ["n1:/dev/sdb", "n2:/dev/sdb"] } };
  const { steps } = await client.send<FilePlan>("POST", "/v1/file/plans", { body: { file: { disks } } });
  assert.equal(steps.length, 2);
  assert.equal(steps[0]!.lane, steps[1]!.lane);
});

test("a file takes back what was set on a container beyond its compose file", async () => {
  const site = await openFileSite();
  site.write("compose.yaml", composeOf("web"));
  const text = "roles: {a: {address: 192.0.2.60, compose: compose.yaml}}";
  await site.apply(text);
  await site.run("resource set 'a container web' Description=changed");
  assert.match((await site.steps(text)).join("\n"), /resource set 'a container web' Description=/);
  assert.deepEqual(await site.steps(await site.exported()), []);
});

test("the export states that a network without a gateway is for clients", async () => {
  const site = await openFileSite();
  const interfaces = [{ adapter: "eth0", hardwareAddress: "", addresses: ["192.0.2.1/24"], defaultGateway: false }];
  await site.facade.command({ verb: "network.discover", node: "n1", interfaces });
  await site.run("network set 'Network 1' Role=both");
  const text = await site.exported();
  await site.run("network set 'Network 1' Role=cluster");
  assert.match((await site.steps(text)).join("\n"), /network set 'Network 1' Role=both/);
});
