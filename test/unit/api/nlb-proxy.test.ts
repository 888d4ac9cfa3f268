import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { createNlbApi } from "../../../src/nlb/api/server.ts";
import type { ClusterChange, NlbFacade } from "../../../src/nlb/host/facade.ts";
import { createLocalServer } from "../../../src/platform/http/http-server.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { FacadeOfCore } from "./facade.ts";

/** A machine that is a node and a host of a load balancing cluster: one address, two processes. */

const OWN = "token-of-the-cluster";
let directory: string;
let changes: ClusterChange[];
let node: ApiServer;

/** Only the node knows who may do what: the host lets root do everything. */
class FacadeWithHost extends FacadeOfCore {
  override readonly directory = directory;
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "muster-balancing-"));
  changes = [];
  node = await createApi(new FacadeWithHost(), { token: OWN });
});
afterEach(async () => {
  await node.close();
  rmSync(directory, { recursive: true });
});

async function withHost(run: () => Promise<void>): Promise<void> {
  const facade: Partial<NlbFacade> = {
    why: async () => [{ host: 1, text: "It serves.", next: null }],
    changeCluster: async (change) => {
      changes.push(change);
      return {} as Awaited<ReturnType<NlbFacade["changeCluster"]>>;
    },
  };
  const host = await createNlbApi(facade as NlbFacade, { token: "another" });
  await host.ready();
  const server = createLocalServer(host);
  mkdirSync(join(directory, "nlb"));
  await new Promise<void>((resolve) => server.listen(join(directory, "nlb", "api.sock"), resolve));
  try {
    await run();
  } finally {
    server.close();
    await host.close();
  }
}

async function ask(token: string, method: "GET" | "POST", url: string, payload?: object) {
  const headers = { authorization: `Bearer ${token}` };
  const answer = await node.inject({ method, url, headers, ...(payload === undefined ? {} : { payload }) });
  return { status: answer.statusCode, body: answer.json() };
}

test("a request for the load-balancing host is answered by it, for any caller with access to the node", () =>
  withHost(async () => {
    await ask(OWN, "POST", "/v1/users", { name: "ada", access: "Operate" });
    const ada = (await ask(OWN, "POST", "/v1/users/ada/token", {})).body.token as string;
    const change = { kind: "deleteRule", rule: "tcp all:80-80" };
    assert.deepEqual((await ask(ada, "GET", "/v1/nlb/why?name=1")).body, [{ host: 1, text: "It serves.", next: null }]);
    assert.equal((await ask("wrong", "GET", "/v1/nlb/why")).status, 401);
    assert.equal((await ask(ada, "POST", "/v1/nlb/changes", change)).status, 403);
    assert.deepEqual(changes, []);
    assert.equal((await ask(OWN, "POST", "/v1/nlb/changes", change)).status, 200);
    assert.deepEqual(changes, [change]);
    // Routes between hosts are not exposed to users.
    assert.equal((await ask(OWN, "POST", "/v1/nlb/leave", {})).status, 404);
    const refused = await ask(OWN, "POST", "/v1/nlb/changes", { kind: "nonsense" });
    assert.deepEqual([refused.status, refused.body.error.field], [400, "kind"], "in the words of the host");
  }));

test("a node that is not a host reports that", async () => {
  const { status, body } = await ask(OWN, "GET", "/v1/nlb/status");
  assert.deepEqual([status, body.error.code], [409, "MUSTER_NLB_NO_HOST"]);
});
