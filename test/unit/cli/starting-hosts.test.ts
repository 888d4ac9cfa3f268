import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ApiClient } from "../../../src/client/api-client.ts";
import { joinBalancingCluster } from "../../../src/host/balanced-host.ts";
import { tryJoin } from "../../../src/host/join.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { formatJoinToken } from "../../../src/platform/security/join-token.ts";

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

test("node join waits longer for a node that accepts connections, but not for ever", async (context) => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  let neededMs = 20_000;
  context.mock.method(ApiClient.prototype, "get", async (_path: string, { timeoutMs }: { timeoutMs: number }) => {
    if (timeoutMs < neededMs) throw new MusterError("MUSTER_TIMEOUT", { timeoutMs });
  });
  const token = formatJoinToken({ clusterName: "office", addresses: [address], authority: "a", id: "i", secret: "s" });
  const options = { directory, node: "n2", addresses: [], token, onNotice: String };
  assert.equal((await tryJoin(options)).cluster, "office");
  neededMs = Infinity;
  await assert.rejects(tryJoin(options), /no answer arrives/);
});
