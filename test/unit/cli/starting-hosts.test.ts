import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ApiClient } from "../../../src/client/api-client.ts";
import { joinBalancingCluster } from "../../../src/host/balanced-host.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { formatJoinToken } from "../../../src/security/join-token.ts";

const directory = mkdtempSync(join(tmpdir(), "muster-starting-"));
after(() => rmSync(directory, { recursive: true, force: true }));

test("nlb join with the token of a failover cluster names the right command", async (context) => {
  context.mock.method(ApiClient.prototype, "send", () => Promise.reject(new MusterError("MUSTER_UNAUTHORIZED")));
  const token = formatJoinToken({
    clusterName: "office",
    addresses: ["127.0.0.1:3343"],
    authority: "a",
    id: "i",
    secret: "s",
  });
  const host = { directory, adapter: "lo", name: "web2", id: null, dedicatedAddresses: [] };
  await assert.rejects(joinBalancingCluster(host, token), /muster nlb token/);
});
