import assert from "node:assert/strict";
import { test } from "node:test";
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
