import assert from "node:assert/strict";
import { test } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import type { DocumentChanges } from "../../../src/model/cluster-document.ts";
import { Secrets } from "../../../src/platform/security/secrets.ts";
import { FacadeOfCore } from "./facade.ts";

test("a backup from before a rotation differs only in the secrets that have changed", async (context) => {
  const [oldKey, newKey] = [Buffer.alloc(32, 1), Buffer.alloc(32, 2)];
  let keys = [oldKey];
  const facade = Object.assign(new FacadeOfCore(), { secrets: new Secrets(() => keys, "c") });
  const api = await createApi(facade, { token: "t" });
  context.after(() => api.close());
  const headers = { authorization: "Bearer t" };
  const setPassword = (password: string): Promise<unknown> =>
    facade.command({
      verb: "node.set",
      node: "n1",
      properties: { FenceParameters: [`password=${facade.secrets.seal(password)}`] },
    });
  await setPassword("hunter2");
  const payload = (await api.inject({ url: "/v1/backup", headers })).json<object>();
  const changes = async (): Promise<string[]> => {
    const answer = await api.inject({ method: "POST", url: "/v1/backup/changes", headers, payload });
    return answer.json<DocumentChanges>().commands.map(({ command }) => command.verb);
  };
  keys = [newKey, oldKey];
  await setPassword("hunter2");
  assert.deepEqual(await changes(), []);
  await setPassword("another");
  assert.deepEqual(await changes(), ["node.set"]);
});
