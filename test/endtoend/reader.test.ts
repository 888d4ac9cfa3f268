import assert from "node:assert/strict";
import { ChildProcess } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, mock, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createApi } from "../../src/api/server.ts";
import type { Command } from "../../src/model/inputs.ts";
import type { ApiServer } from "../../src/platform/http/http-server.ts";
import { Secrets } from "../../src/platform/security/secrets.ts";
import { MonitorWithFiles } from "../../src/service/checkpoints/monitor-with-files.ts";
import { createCluster } from "../../src/service/directory/cluster-files.ts";
import { ClusterService } from "../../src/service/service.ts";
import { PATIENCE_MS } from "../support/patience.ts";

/** A real service in this process, so that the test can see what a read-only user makes it do. */

const BLOCKED_MS_MAX = 100;
const ROLES = 200;
const APPLICATION = "Generic Application";
const AGENT = "ocf:heartbeat:Dummy";

const directory = mkdtempSync(join(tmpdir(), "muster-reader-"));
let service: ClusterService;
let api: ApiServer;
const tokens = new Map<string, string>();

before(async () => {
  const configuration = createCluster(join(directory, "c"), "test", ["n1"]);
  service = new ClusterService({
    directory: join(directory, "c"),
    configuration,
    node: "n1",
    workingDirectory: directory,
    log: () => undefined,
  });
  api = await createApi(service, { token: "root-token" });
  await service.start();
  const send = (command: Command): Promise<unknown> => service.command(command, PATIENCE_MS);
  const privateProperties = { CommandLine: "sleep 600", Environment: ["DB_PASSWORD=hunter2"] };
  for (const name of ["web", ...Array.from({ length: ROLES }, (_, number) => `role${number}`)]) {
    await send({ verb: "group.create", name });
    await send({
      verb: "resource.create",
      name: `${name}-program`,
      group: name,
      type: APPLICATION,
      privateProperties,
      force: true,
    });
  }
  for (const name of ["reader", "greedy", "other"]) {
    await send({ verb: "user.create", name, access: "Read" });
    const headers = { authorization: "Bearer root-token" };
    const made = await api.inject({ method: "POST", url: `/v1/users/${name}/token`, headers, payload: {} });
    tokens.set(name, made.json<{ token: string }>().token);
  }
});

after(async () => {
  await api.close();
  await service.stop("the test is over");
  rmSync(directory, { recursive: true });
});

interface Request {
  readonly method: string;
  readonly url: string;
  readonly body?: object;
}

async function statusOf(user: string, { method, url, body }: Request): Promise<number> {
  const headers = { authorization: `Bearer ${tokens.get(user)}`, "content-type": "application/json" };
  const payload = method === "GET" ? undefined : (serialized.get(body) ?? "{}");
  const answer = await api.inject({
    method: method as "GET",
    url,
    headers,
    payloadAsStream: true,
    ...(payload && { payload }),
  });
  answer.raw.res.destroy();
  return answer.statusCode;
}

/** What the requests make the service do, and the most processor time that its event loop spent in one turn. */
async function observe(ask: () => Promise<unknown>): Promise<{ readonly did: string[]; readonly blockedMs: number }> {
  const spies = {
    "started a process": mock.method(ChildProcess.prototype as unknown as { spawn(): void }, "spawn"),
    "had the monitor examine values": mock.method(MonitorWithFiles.prototype, "examine"),
    "opened a secret": mock.method(Secrets.prototype, "open"),
  };
  let last = process.threadCpuUsage();
  let blockedMs = 0;
  const sampler = setInterval(() => {
    const { user, system } = process.threadCpuUsage(last);
    blockedMs = Math.max(blockedMs, (user + system) / 1_000);
    last = process.threadCpuUsage();
  }, 1);
  try {
    await ask();
    await sleep(5);
    return { did: Object.entries(spies).flatMap(([what, spy]) => (spy.mock.callCount() > 0 ? [what] : [])), blockedMs };
  } finally {
    clearInterval(sampler);
    mock.restoreAll();
  }
}

const whatIf = (...commands: Command[]): Request => ({
  method: "POST",
  url: "/v1/what-if",
  body: { steps: commands.map((command) => ({ what: "command", command })) },
});
const documentOf = (roles: number): Request => ({
  method: "POST",
  url: "/v1/document/changes",
  body: { name: "test", roles: Object.fromEntries(Array.from({ length: roles }, (_, number) => [`r${number}`, {}])) },
});
const LONG_PLAN = whatIf(
  ...Array.from({ length: 16 }, (_, number): Command[] => [
    { verb: "group.create", name: `many${number}`, instances: 64 },
    {
      verb: "resource.create",
      name: `p${number}`,
      group: `many${number}`,
      type: APPLICATION,
      privateProperties: { CommandLine: "p" },
    },
    { verb: "group.online", group: `many${number}` },
    { verb: "group.restart", group: `many${number}` },
  ]).flat(),
);

/** Requests that reach further than an empty one, with their status. */
const CHOSEN: readonly (readonly [Request, number])[] = [
  [whatIf({ verb: "resource.set", resource: "web-program", privateProperties: { CommandLine: "/root/a" } }), 200],
  [
    whatIf({
      verb: "resource.create",
      name: "s",
      group: "web",
      type: "Generic Script",
      privateProperties: { ScriptFilepath: "/root/a" },
    }),
    200,
  ],
  [whatIf({ verb: "resource.create", name: "a", group: "web", type: AGENT }), 404],
  [{ method: "GET", url: `/v1/resource-types/${AGENT}` }, 403],
  [whatIf({ verb: "audit.record", reports: [] }), 400],
  [LONG_PLAN, 200],
  [documentOf(10_000), 200],
  [documentOf(50_000), 400],
  [documentOf(200_000), 409],
];
/** Serializing is the client's work, and must not count as the service's. */
const serialized = new Map<object | undefined, string | undefined>(
  CHOSEN.map(([{ body }]) => [body, JSON.stringify(body)]),
);

test("no operation of a read-only user starts a process, opens a secret or blocks the event loop", async (context) => {
  const { paths } = (await api.describe()) as { readonly paths: Record<string, object> };
  const all = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).flatMap((method) => {
      const url = path
        .replace("{resource}", "web-program")
        .replace("{node}", "n1")
        .replace("{type}", APPLICATION)
        .replace(/\{\w+\}|\*/g, "web");
      const query = path === "/v1/history/at" ? `?atMs=${Date.now()}` : "";
      return (method === "get" ? [query] : ["", "?dryRun=true"]).map((end) => ({
        method: method.toUpperCase(),
        url: url + end,
      }));
    }),
  );
  assert.ok(all.length > 150, `${all.length} requests`);
  let worst = { blockedMs: 0, name: "" };
  for (const [request, expected] of [...all.map((one) => [one, null] as const), ...CHOSEN]) {
    const name = `${request.method} ${request.url}`;
    let status = 0;
    const { did, blockedMs } = await observe(async () => (status = await statusOf("reader", request)));
    assert.deepEqual(did, [], name);
    assert.ok(blockedMs < BLOCKED_MS_MAX, `${name} blocked the event loop for ${blockedMs} ms`);
    if (expected !== null) assert.equal(status, expected, name);
    if (blockedMs > worst.blockedMs) worst = { blockedMs, name };
  }
  context.diagnostic(
    `${all.length + CHOSEN.length} requests; the longest turn took ${worst.blockedMs} ms: ${worst.name}`,
  );
});

test("a user who sends long queries at once spends a budget, and other users are answered", async () => {
  const statuses = new Set<number>();
  const { blockedMs } = await observe(async () => {
    for (let round = 0; round < 100 && !statuses.has(503); round++) {
      const flood = Promise.all(Array.from({ length: 12 }, () => statusOf("greedy", LONG_PLAN)));
      assert.equal(await statusOf("other", { method: "GET", url: "/v1/nodes" }), 200);
      for (const status of await flood) statuses.add(status);
    }
  });
  assert.ok(statuses.has(503), `only ${[...statuses].join()}`);
  assert.ok(blockedMs < BLOCKED_MS_MAX, `the event loop was blocked for ${blockedMs} ms`);
  assert.equal(await statusOf("other", LONG_PLAN), 200);
});
