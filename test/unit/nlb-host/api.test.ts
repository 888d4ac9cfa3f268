import assert from "node:assert/strict";
import { test } from "node:test";
import { createNlbApi } from "../../../src/nlb/api/server.ts";
import type { HostChange, NlbFacade, PeerRequest } from "../../../src/nlb/host/facade.ts";
import { host } from "../nlb/support.ts";

const HEADERS = { authorization: "Bearer secret" };

interface Described {
  readonly paths: Readonly<Record<string, Readonly<Record<string, { readonly operationId?: string }>>>>;
}

/** The API of host 1, which notes what it does itself and what it passes on. */
async function apiOfHost1() {
  const changed: HostChange[] = [];
  const passed: (PeerRequest & { readonly host: number })[] = [];
  const facade: Partial<NlbFacade> = {
    configuration: { host: host(1) } as NlbFacade["configuration"],
    changeHost: async (change) => {
      changed.push(change);
      return host(1);
    },
    passOn: async (to, request) => {
      passed.push({ host: to, ...request });
      return { id: to };
    },
  };
  const api = await createNlbApi(facade as NlbFacade, { token: "secret" });
  return { api, changed, passed };
}

test("what is for another host is passed on to it; what is for this one is done here", async () => {
  const { api, changed, passed } = await apiOfHost1();
  const payload = { name: "web" };
  const set = async (url: string): Promise<unknown> =>
    (await api.inject({ method: "PATCH", url, headers: HEADERS, payload })).json();
  assert.deepEqual(await set("/v1/nlb/host?host=2&dryRun=true"), { id: 2 });
  assert.deepEqual(passed, [{ host: 2, method: "PATCH", path: "/v1/nlb/host?dryRun=true", body: payload }]);
  assert.deepEqual(changed, []);
  await set("/v1/nlb/host?host=1");
  await set("/v1/nlb/host");
  assert.deepEqual(changed, [payload, payload]);
  assert.equal(passed.length, 1);
  await api.close();
});

test("a word that is not allowed is answered with those that are", async () => {
  const { api } = await apiOfHost1();
  const change = { kind: "setRule", rule: "tcp all:80-80", values: { affinity: "foo" } };
  const answer = await api.inject({ method: "POST", url: "/v1/nlb/changes", headers: HEADERS, payload: change });
  assert.equal(answer.statusCode, 400);
  assert.match(answer.json<{ error: { message: string } }>().error.message, /affinity.*none, single, network/);
  await api.close();
});

test("each operation has a name of its own, from which generators make a function", async () => {
  const { api } = await apiOfHost1();
  await api.ready();
  const names = Object.values(((await api.describe()) as Described).paths).flatMap((methods) =>
    Object.values(methods).map(({ operationId }) => operationId),
  );
  assert.ok(names.length > 15 && names.every((name) => name !== undefined));
  assert.equal(new Set(names).size, names.length);
  await api.close();
});
