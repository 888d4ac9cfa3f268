import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../../support/until.ts";
import { openSite } from "./site.ts";

test("the audit log keeps only the host and the path of an image's URL", async () => {
  const { client, muster } = openSite({ isAudited: true });
  await assert.rejects(client.procedure("image add", { source: "https://example.org/a.iso?Signature=hush" }));
  await until("it is audited", async () => (await muster(["audit", "--json"])).includes("example.org/a.iso"));
  assert.doesNotMatch(await muster(["audit", "--json"]), /hush/);
});
