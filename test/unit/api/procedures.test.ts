import assert from "node:assert/strict";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { ClusterClient } from "../../../src/client/cluster-client.ts";
import { describeVms, describeRoles } from "../../../src/core/index.ts";
import { invalid } from "../../../src/model/errors.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { sleepMs } from "../../../src/platform/clock.ts";
import { GIB, openSite, TOKEN } from "../interfaces/site.ts";

/** What all procedures have in common. test/unit/interfaces/procedures.test.ts has each of them. */

const VM = { name: "web", rbdPool: "p", sizeBytes: GIB };

/** @param onCreate runs while a node creates the files of a virtual machine */
function open(onCreate: () => Promise<unknown> = async () => null) {
  const site = openSite();
  const { jobs } = site.facade;
  const { "vm.create": create } = jobs;
  jobs["vm.create"] = async (node, order, control) => {
    if (!order.dryRun) await onCreate();
    return create!(node, order, control);
  };
  return site;
}

test("a procedure continues when its client is gone, and is audited", { timeout: 60_000 }, async () => {
  const gone = new AbortController();
  const { url, facade } = open(() => (gone.abort(), sleepMs(100)));
  const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify(VM), signal: gone.signal };
  await assert.rejects(fetch(`${url}/v1/machines`, request), { name: "AbortError" });
  while (facade.written.length === 0) await sleepMs(10);
  assert.deepEqual(facade.written, ["Asked: root (127.0.0.1): muster vm create web"]);
  assert.equal(describeVms(facade.state()).length, 1);
});

test("a late failure is undone, and audited as that of the procedure", async () => {
  const { client, facade } = open(() => Promise.reject(new Error("the disk is full")));
  await assert.rejects(client.procedure("vm create", VM), { message: "On n1, the disk is full." });
  assert.ok(!describeRoles(facade.state()).some(({ name }) => name === "web"));
  assert.deepEqual(facade.written, [
    "Asked: root (127.0.0.1): muster vm create web. Refused: On n1, the disk is full.",
  ]);
});

test("if an undo fails, the earlier steps stay and the error names what remains", async () => {
  const { client, facade, calls } = open(async () => {
    facade.command = () => Promise.reject(invalid("log", "it is full"));
  });
  await assert.rejects(client.procedure("vm create", VM), ({ next }: MusterError) =>
    next.endsWith("The role 'web' remains. To remove it: muster role delete web --force"),
  );
  assert.deepEqual(calls, ["create on n1"]);
});

test("a dry run changes nothing, and is not audited", async () => {
  const { client, facade, summary } = open();
  const before = summary();
  const { steps } = await client.procedure("vm create", { ...VM, start: true }, { dryRun: true });
  assert.match(steps[0]!, /^Create rbd:p\/web-disk0 with 1G/);
  assert.deepEqual([summary(), facade.written], [before, []]);
});

test("fields are checked in the body and in the query string", async () => {
  const { client } = open();
  await assert.rejects(client.procedure("vm create", { ...VM, image: "relative" }), { message: /^image: / });
  await assert.rejects(client.procedure("disk grow", { resource: "a", sizeBytes: 1 }), { message: /^sizeBytes: / });
  await assert.rejects(client.procedure("vm delete", { group: ".." }), { message: "group: '..' is not a name" });
});

test("a service that lacks the route or a field is reported as too old", async (context) => {
  const { url } = open();
  // The real refusals: of a path that does not exist, and of a body with one more field.
  const old = createServer(async (request, response) => {
    const path = request.url!.startsWith("/v1/machines") ? request.url : "/v1/absent";
    const headers = { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" };
    const answer = await fetch(`${url}${path}`, { method: "POST", headers, body: '{"name":"a","later":1}' });
    response.writeHead(answer.status).end(await answer.text());
  });
  await new Promise<void>((resolve) => old.listen(0, "127.0.0.1", resolve));
  context.after(() => old.close());
  const client = new ClusterClient({ url: `http://127.0.0.1:${(old.address() as AddressInfo).port}`, token: TOKEN });
  await assert.rejects(client.procedure("disk add", { name: "a", disk: "b" }), { code: "MUSTER_SERVICE_TOO_OLD" });
  await assert.rejects(client.procedure("vm create", VM), { code: "MUSTER_SERVICE_TOO_OLD" });
});

test("a role that is refused late is deleted, and the audit log does not quote its settings", async () => {
  const { client, facade } = open();
  const send = facade.command;
  facade.command = (command, ...rest) =>
    command.verb === "resource.create"
      ? Promise.reject(invalid("Environment", "KEY=hunter22"))
      : send(command, ...rest);
  const input = { name: "shop", program: ["/srv/shop"], settings: ["Environment=KEY=hunter22"] };
  await assert.rejects(client.procedure("role create", input), { message: "Environment: KEY=hunter22" });
  assert.ok(!describeRoles(facade.state()).some(({ name }) => name === "shop"));
  assert.match(facade.written.join(), /muster role create shop\. Refused: Environment: /);
  assert.doesNotMatch(facade.written.join(), /hunter22/);
});

test("what-if combines the commands of a procedure with other steps, and changes nothing", async () => {
  const { client, muster, summary } = open();
  await client.procedure("disk add", { name: "data", disk: "wwn:shared" });
  await client.procedure("volume add", { disk: "data" });
  await client.run("role move", { group: "data volume", node: "n1" });
  const before = summary();
  const printed = await muster("what-if volume move data --to n2 then node n2 down".split(" "));
  assert.match(printed, /from n1 to n2[^]*from n2 to n[13]/);
  assert.equal(summary(), before);
});
