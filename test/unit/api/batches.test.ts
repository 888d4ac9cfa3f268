import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { createApi } from "../../../src/api/server.ts";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { databaseValue } from "../../../src/core/index.ts";
import type { DatabaseOperation } from "../../../src/model/inputs.ts";
import { FacadeOfCore } from "./facade.ts";

/** Many batches in one request, and the writer of the client, over real connections. */

const set = (value: number): DatabaseOperation[] => [{ operation: "set", key: "a", value: { type: "number", value } }];

async function serve(context: TestContext) {
  const facade = new FacadeOfCore();
  const api = await createApi(facade, { token: "t" });
  await api.ready();
  const seen = { connections: 0 };
  const server = createServer(api.routing).on("connection", () => seen.connections++);
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new ClusterClient({ url, token: "t" });
  const userWith = async (access: string): Promise<ClusterClient> => {
    await client.send("POST", "/v1/users", { body: { name: access, access } });
    const { token } = await client.send<{ token: string }>("POST", `/v1/users/${access}/token`, { body: {} });
    return new ClusterClient({ url, token });
  };
  const post = async (body: string, type = "application/x-ndjson"): Promise<string> => {
    const headers = { authorization: "Bearer t", "content-type": type };
    return (await fetch(`${url}/v1/database/batches`, { method: "POST", headers, body })).text();
  };
  return { facade, server, seen, post, client, userWith, value: () => databaseValue(facade.state(), "a")?.value };
}

test("a writer keeps its order and its connection, also after a condition that fails", async (context) => {
  const { client, seen, value } = await serve(context);
  const writer = client.writer();
  await assert.rejects(writer.write([{ operation: "exists", key: "a" }]), { code: "MUSTER_CONDITION_FAILED" });
  const answers = await Promise.all([1, 2, 3].map((number) => writer.write(set(number))));
  assert.deepEqual(
    answers.map(({ at }) => at!.index - answers[0]!.at!.index),
    [0, 1, 2],
  );
  assert.deepEqual([value(), seen.connections], [3, 1]);
});

test("a writer begins a new request before the node would close the old one", async (context) => {
  const { client, seen, value } = await serve(context);
  const writer = client.writer();
  await writer.write(set(1));
  const laterMs = performance.now() + 61_000;
  context.mock.method(performance, "now", () => laterMs);
  await writer.write(set(2));
  assert.deepEqual([value(), seen.connections], [2, 2]);
});

test("each line has its answer, and a wrong one names its field and changes nothing", async (context) => {
  const { post, value } = await serve(context);
  const good = Array.from({ length: 3_000 }, (_, at) => JSON.stringify({ operations: set(at) }));
  const wrong = [
    "nonsense",
    "",
    '{"operations":[{"operation":"delete"}]}',
    JSON.stringify({ verb: "x", operations: set(0) }),
  ];
  const lines = (await post([...good, ...wrong].join("\r\n")))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  assert.deepEqual(
    lines.map(({ done, error }) => done ?? error.details.field),
    [...good.map(() => true), "body", "operations.0.key", "verb"],
  );
  assert.equal(value(), 2_999);
});

test("a batch that is too long is refused, and the writer continues", async (context) => {
  const { client, value } = await serve(context);
  const writer = client.writer();
  await assert.rejects(writer.write(Array.from({ length: 50_000 }, () => set(1)).flat()), { code: "MUSTER_LIMIT" });
  await writer.write(set(2));
  assert.equal(value(), 2);
});

test("a line without an end, and a body of another type, are refused with what is wanted", async (context) => {
  const { post } = await serve(context);
  assert.match(await post("x".repeat(66_000)), /MUSTER_LIMIT/);
  assert.match(await post("{}", "application/json"), /application\/x-ndjson is required/);
});

test("lines that are refused at once do not hold the node's loop", async (context) => {
  const { facade, post } = await serve(context);
  let [inTurn, most] = [0, 0];
  context.mock.method(facade.history.events.repeated, "add", () => {
    most = Math.max(most, ++inTurn);
    setImmediate(() => (inTurn = 0));
  });
  await post("x\n".repeat(50));
  assert.equal(most, 1);
});

test("a dry run changes nothing, and is not written down", async (context) => {
  const { facade, client, value } = await serve(context);
  const { done } = await client.writer({ dryRun: true }).write(set(1));
  assert.deepEqual([done, value(), facade.written], [false, undefined, []]);
});

test("each batch needs full access at that moment, and is written down under its user", async (context) => {
  const { facade, client, userWith, value } = await serve(context);
  await assert.rejects((await userWith("Operate")).writer().write(set(9)), { code: "MUSTER_FORBIDDEN" });
  const writer = (await userWith("Full")).writer();
  await writer.write(set(1));
  assert.equal(facade.written.at(-1), "Asked: Full (127.0.0.1): database.batch");
  await client.send("DELETE", "/v1/users/Full");
  await assert.rejects(writer.write(set(2)), { code: "MUSTER_UNAUTHORIZED" });
  assert.equal(value(), 1);
});

for (const fault of ["lost", "late"])
  test(`a batch whose answer is ${fault} is not sent again, and the next one reconnects`, async (context) => {
    const { facade, server, client, value } = await serve(context);
    const command = context.mock.method(facade, "command");
    command.mock.mockImplementationOnce(() => new Promise(() => fault === "lost" && server.closeAllConnections()));
    const writer = client.writer({ timeoutMs: 500 });
    await Promise.all([assert.rejects(writer.write(set(1)), { code: "MUSTER_TIMEOUT" }), writer.write(set(2))]);
    assert.deepEqual([value(), command.mock.callCount()], [2, 2]);
  });
