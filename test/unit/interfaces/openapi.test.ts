import assert from "node:assert/strict";
import { test } from "node:test";
import { Ajv } from "ajv";
import { queryOfCreated } from "../../../src/api/routes/created.ts";
import { PROCEDURE_NAMES, procedures } from "../../../src/model/procedures/index.ts";
import { confirmChanges, serverRole } from "../api/servers.ts";
import { rows } from "./procedure-rows.ts";
import type { Row } from "./rows.ts";
import { openSite, TOKEN } from "./site.ts";
import type { Site } from "./site.ts";

/** What generated clients and generic REST tools need from the API and its description. */

// oxlint-disable-next-line typescript/no-explicit-any
type Json = any;

async function ask({ url }: Site, request: string, body?: object, more: Record<string, string> = {}) {
  const [method, path] = request.split(" ");
  const headers = { authorization: `Bearer ${TOKEN}`, ...(body && { "content-type": "application/json" }), ...more };
  const answer = await fetch(url + path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await answer.text();
  return { status: answer.status, headers: answer.headers, body: (text === "" ? null : JSON.parse(text)) as Json };
}

const described: Json = (await ask(openSite(), "GET /openapi.json")).body;
const ajv = new Ajv({ strict: false, validateSchema: false }).addSchema({ components: described.components }, "api");
const answerOf = (operation: Json): Json => operation.responses[200].content["application/json"].schema;

/** Reads the object that an answer has announced, and checks it against its schema. */
async function follow(site: Site, { status, headers, body }: Awaited<ReturnType<typeof ask>>): Promise<Json> {
  assert.equal(status, 200, JSON.stringify(body));
  const location = headers.get("location")!;
  const [, collection, id] = /^(.*)\/([^?]*)/.exec(location)!;
  assert.equal(decodeURIComponent(id!), body.id);
  const found = await ask(site, `GET ${location}`);
  assert.equal(found.status, 200, location);
  const path = Object.keys(described.paths).find((one) => one.replace(/\{\w+}$/, "") === `${collection}/`)!;
  const schema = JSON.parse(JSON.stringify(answerOf(described.paths[path].get)).replaceAll('"#/', '"api#/'));
  assert.ok(ajv.validate(schema, found.body), `${location}: ${ajv.errorsText()}`);
  return found.body;
}

test("the description has a server, the media type of the metrics, and the schemas of load balancing", () => {
  const { servers, paths, components } = described;
  assert.equal(servers[0].url, "/");
  assert.deepEqual(Object.keys(paths["/metrics"].get.responses[200].content), ["text/plain"]);
  const forwarded = Object.keys(paths).filter((path) => path.startsWith("/v1/nlb/"));
  assert.equal(forwarded.length, 13);
  for (const path of forwarded)
    for (const [method, operation] of Object.entries<Json>(paths[path])) {
      assert.match(JSON.stringify(answerOf(operation)), /schemas\/Nlb/, path);
      assert.equal("requestBody" in operation, method !== "get", path);
    }
  for (const [, name] of JSON.stringify(described).matchAll(/"#\/components\/schemas\/(\w+)"/g))
    assert.ok(Object.hasOwn(components.schemas, name!), name);
});

test("flags and whole numbers have their types, and measured durations may have a fraction", () => {
  const parameters = Object.values<Json>(described.paths)
    .flatMap((methods) => Object.values<Json>(methods))
    .flatMap((operation) => operation.parameters ?? []);
  const typesOf = (name: string) =>
    new Set(parameters.filter((one) => one.name === name).map((one) => one.schema.type));
  for (const name of ["dryRun", "force", "consistent", "delete"])
    assert.deepEqual([...typesOf(name)], ["boolean"], name);
  for (const name of ["timeoutMs", "limit", "sinceMs"]) assert.deepEqual([...typesOf(name)], ["integer"], name);
  const { Event, Disk, Lease } = described.components.schemas;
  assert.equal(Event.properties.wallTimeMs.type, "integer");
  assert.deepEqual(Disk.properties.sizeBytes.type.toSorted(), ["integer", "null"]);
  assert.equal(Lease.properties.leaseMs.type, "number");
});

test("a command that creates an object answers with its id and path, except in a dry run", async () => {
  const site = openSite();
  const program = { group: "my groups", type: "Generic Application", privateProperties: { CommandLine: "sleep 9" } };
  for (const [path, more] of Object.entries({
    groups: {},
    resources: program,
    groupsets: {},
    "affinity-rules": { type: "DifferentNode" },
    "fault-domains": { type: "Rack" },
    users: { name: "ada", access: "Read" },
    alerts: { name: "pager", to: "/bin/true" },
    nodes: { name: "n4" },
    disks: { name: "data", id: "wwn:shared", driver: "scsi" },
    volumes: { name: undefined, cephfs: "shared" },
  })) {
    const body = { name: `my ${path}`, ...more };
    const planned = await ask(site, `POST /v1/${path}?dryRun=true`, body);
    assert.deepEqual(
      [planned.body.done, planned.body.id, planned.headers.get("location")],
      [false, undefined, null],
      path,
    );
    assert.equal((await follow(site, await ask(site, `POST /v1/${path}`, body))).name, body.name ?? "shared");
    assert.ok("Location" in described.paths[`/v1/${path}`].post.responses[200].headers);
  }
  const { id } = (await ask(site, "POST /v1/groups", { name: "old" })).body;
  await ask(site, `PATCH /v1/groups/${id}`, { name: "new" });
  assert.equal((await ask(site, `GET /v1/groups/${id}`)).body.name, "new");
});

for (const name of PROCEDURE_NAMES.filter((one) => queryOfCreated(procedures[one].api) !== undefined))
  test(`${name} answers with the id and path of the new object`, async () => {
    const site = openSite();
    const row = (rows[name] as readonly Row[]).find(({ error }) => error === undefined)!;
    await row.before?.(site);
    await follow(site, await ask(site, procedures[name].api.replace(" ", " /v1"), row.input));
  });

test("a share is found in the right file server, and missing objects are not found", async () => {
  const site = openSite();
  for (const [at, role] of ["one", "two"].entries()) {
    for (const command of serverRole(role, "file-server", `192.0.2.6${at}`)) await site.facade.command(command);
    await confirmChanges(site.facade);
    const added = await ask(site, `POST /v1/file-servers/${role}/shares`, { share: "docs", write: ["everyone"] });
    assert.equal((await follow(site, added)).role, role);
  }
  assert.equal((await ask(site, "GET /v1/shares/docs")).body.error.field, "role");
  for (const [path, code] of Object.entries({
    disks: "MUSTER_DISK_NOT_FOUND",
    volumes: "MUSTER_VOLUME_NOT_FOUND",
    shares: "MUSTER_SHARE_NOT_FOUND",
    "iscsi-targets": "MUSTER_ISCSI_TARGET_NOT_FOUND",
  })) {
    const { status, body } = await ask(site, `GET /v1/${path}/none`);
    assert.deepEqual([status, body.error.code], [404, code]);
  }
});

test("the ETag changes with the object, not with time, and a conditional change is refused", async () => {
  const site = openSite();
  await ask(site, "POST /v1/groups", { name: "web" });
  const tag = (await ask(site, "GET /v1/groups/web")).headers.get("etag")!;
  const again = () => ask(site, "GET /v1/groups/web", undefined, { "if-none-match": tag });
  const change = { properties: { Priority: 3000 } };
  site.facade.passTime(5_000);
  assert.equal((await ask(site, "PATCH /v1/groups/web", change, { "if-match": tag })).body.error.field, "If-Match");
  assert.equal((await again()).status, 304);
  await ask(site, "PATCH /v1/groups/web", change);
  assert.equal((await again()).status, 200);
});
