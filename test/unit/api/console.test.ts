import assert from "node:assert/strict";
import type { AddressInfo } from "node:net";
import { beforeEach, describe, test } from "node:test";
import { OverviewStream } from "../../../src/api/overview-stream.ts";
import { Overviews } from "../../../src/api/overviews.ts";
import { createApi } from "../../../src/api/server.ts";
import { restoreShared, whatIf } from "../../../src/core/index.ts";
import type { Hypothesis } from "../../../src/model/explanations.ts";
import type { OverviewNews, OverviewView } from "../../../src/model/overview.ts";
import { ConsoleSessions } from "../../../src/platform/browser/sessions.ts";
import type { ApiServer } from "../../../src/platform/http/http-server.ts";
import { until } from "../../endtoend/support/until.ts";
import { FacadeOfCore } from "./facade.ts";

const OWN = "token-of-the-cluster";
const PAGE = { "muster-console": "1" };

let facade: FacadeOfCore;
let api: ApiServer;

beforeEach(async () => {
  facade = new FacadeOfCore();
  api = await createApi(facade, { token: OWN });
  for (const name of ["web", "shop"]) {
    await facade.command({ verb: "group.create", name });
    await facade.command({
      verb: "resource.create",
      name: `${name} program`,
      group: name,
      type: "Generic Application",
      privateProperties: { CommandLine: "true", Environment: ["DB_PASSWORD=hunter2", "PORT=80"] },
    });
    await facade.command({ verb: "group.online", group: name });
  }
});

interface Asked {
  readonly method?: "GET" | "POST" | "DELETE";
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
}

async function ask<Body = { readonly error?: { readonly code: string } }>({ method = "GET", url, headers }: Asked) {
  const response = await api.inject({ method, url, headers: { ...headers } });
  const cookie = String(response.headers["set-cookie"] ?? "");
  return { status: response.statusCode, headers: response.headers, cookie, body: response.json() as Body };
}

test("a deleted user receives nothing further, even on streams that are already open", async () => {
  const token = await tokenOf("ada", "Read");
  await api.listen({ port: 0, host: "127.0.0.1" });
  try {
    const { port } = api.server.address() as AddressInfo;
    const open = (path: string) => fetch(`http://127.0.0.1:${port}/v1/${path}`, { headers: bearer(token) });
    const streams = await Promise.all(["overview/stream", "events/stream", "changes"].map(open));
    await facade.command({ verb: "user.delete", user: "ada" });
    for (const { status, body } of streams) {
      assert.equal(status, 200);
      await assert.rejects(async () => {
        for await (const _ of body!);
      });
    }
  } finally {
    api.server.closeAllConnections();
    await api.close();
  }
});

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });

async function cookieOf(token: string): Promise<string> {
  const { status, cookie } = await ask({ method: "POST", url: "/v1/session", headers: bearer(token) });
  assert.equal(status, 200);
  assert.match(cookie, /; HttpOnly; SameSite=Strict/);
  return cookie.split(";")[0]!;
}

async function tokenOf(name: string, access: "Read" | "Full"): Promise<string> {
  await facade.command({ verb: "user.create", name, access });
  const answer = await api.inject({
    method: "POST",
    url: `/v1/users/${name}/token`,
    headers: bearer(OWN),
    payload: {},
  });
  return (answer.json() as { readonly token: string }).token;
}

describe("a session of a browser", () => {
  test("has the rights of its token, and expires with it", async () => {
    const token = await tokenOf("ada", "Read");
    const cookie = await cookieOf(token);
    assert.ok(!cookie.includes(token));
    const { body } = await ask<{ readonly user: string; readonly access: string }>({
      url: "/v1/session",
      headers: { cookie },
    });
    assert.deepEqual([body.user, body.access], ["ada", "Read"]);
    const refused = await ask({ method: "POST", url: "/v1/groups/web/offline", headers: { cookie, ...PAGE } });
    assert.equal(refused.body.error?.code, "MUSTER_FORBIDDEN");
    // The next token revokes this one, and with it the session.
    await api.inject({ method: "POST", url: "/v1/users/ada/token", headers: bearer(OWN), payload: {} });
    assert.equal((await ask({ url: "/v1/session", headers: { cookie } })).status, 401);
  });

  test("other sites change nothing with it", async () => {
    const cookie = await cookieOf(OWN);
    const url = "/v1/groups/web/offline";
    const form = await ask({ method: "POST", url, headers: { cookie } });
    assert.equal(form.body.error?.code, "MUSTER_OTHER_SITE");
    for (const site of ["cross-site", "same-site"]) {
      const headers = { cookie, ...PAGE, "sec-fetch-site": site };
      assert.equal((await ask({ method: "POST", url, headers })).body.error?.code, "MUSTER_OTHER_SITE");
    }
    assert.equal((await ask({ method: "POST", url, headers: { cookie, ...PAGE } })).status, 200);
  });

  test("a code logs in once; a pass at every node, and is no cookie", async () => {
    const revocations = { has: () => false, add: async () => undefined };
    const sessions = new ConsoleSessions(() => OWN, revocations);
    const shown = { token: OWN, certificate: null, login: null };
    const { code } = sessions.lend(shown);
    assert.deepEqual([sessions.redeem(code), sessions.redeem(code)], [shown, null]);
    const pass = sessions.pass(shown);
    const other = new ConsoleSessions(() => OWN, revocations);
    assert.deepEqual([other.redeem(pass), other.redeem(pass)], [shown, null]);
    assert.equal(other.read(`${other.cookieName}=${pass.replace("muster-pass-", "")}`), null);
    assert.deepEqual(other.read(sessions.begin(shown, "root"))?.token, OWN, "it goes on at another node");
    assert.equal(new ConsoleSessions(() => "another cluster", revocations).read(sessions.begin(shown, "root")), null);
    await cookieOf(other.pass(shown));
  });

  for (const user of ["root", "ada"])
    test(`of ${user} is revoked on every node by logging out, with its renewals and passes`, async () => {
      const token = user === "root" ? OWN : await tokenOf(user, "Read");
      const [cookie, otherBrowser] = [await cookieOf(token), await cookieOf(token)];
      const headers = { cookie, "muster-console": "1" };
      const renewed = String((await api.inject({ method: "POST", url: "/v1/session", headers })).headers["set-cookie"]);
      const pass = (await api.inject({ method: "POST", url: "/v1/session/pass", headers })).json<{ code: string }>();
      const otherNode = await createApi(facade, { token: OWN });
      const statusWith = async (shown: Record<string, string>): Promise<number> =>
        (await otherNode.inject({ url: "/v1/groups", headers: shown })).statusCode;
      assert.equal(await statusWith({ cookie }), 200);

      assert.equal((await api.inject({ method: "DELETE", url: "/v1/session", headers })).statusCode, 200);
      assert.equal(await statusWith({ cookie }), 401);
      assert.equal(await statusWith({ cookie: renewed.split(";")[0]! }), 401);
      assert.equal(await statusWith({ authorization: `Bearer ${pass.code}` }), 401);
      assert.equal(await statusWith({ cookie: otherBrowser }), 200);
    });

  test("that has expired locks no user out", async () => {
    const cookie = await cookieOf(await tokenOf("ada", "Read"));
    await facade.command({ verb: "user.delete", user: "ada" });
    for (let time = 0; time < 30; time++) await ask({ url: "/v1/session", headers: { cookie } });
    assert.equal((await ask({ url: "/v1/session", headers: bearer(OWN) })).status, 200);
  });
});

describe("everything at one glance", () => {
  const overview = async (since?: string): Promise<OverviewView> => {
    const url = `/v1/overview${since === undefined ? "" : `?since=${since}`}`;
    return (await ask<OverviewView>({ url, headers: bearer(OWN) })).body;
  };

  test("then only what has changed", async () => {
    const first = await overview();
    assert.deepEqual(
      [first.isWhole, first.nodes.length, first.roles.map(({ name }) => name)],
      [true, 3, ["shop", "web"]],
    );
    await facade.command({ verb: "group.offline", group: "web" });
    const next = await overview(first.at);
    assert.deepEqual(
      [next.isWhole, next.nodes, next.roles.map(({ name, state }) => [name, state])],
      [false, [], [["web", "Offline"]]],
    );
    const { id } = next.roles[0]!;
    await facade.command({ verb: "group.delete", group: "web" });
    assert.deepEqual((await overview(next.at)).gone, [id]);
    assert.deepEqual((await overview((await overview()).at)).roles, []);
  });

  test("a node without a majority sends everything, marked as its last known state", async () => {
    const { at } = await overview();
    facade.status = { phase: "waiting", reason: "it hears nobody" };
    const { isWhole, answeredBy } = await overview(at);
    assert.deepEqual([isWhole, answeredBy.phase], [true, "waiting"]);
  });
});

describe("live updates for consoles", () => {
  interface Reported {
    readonly event: string;
    readonly data: OverviewNews;
  }

  class Slow extends Overviews {
    override answer(since: string | undefined): OverviewView {
      return { ...super.answer(since), askAgainMs: 600_000 };
    }
  }

  /** @returns what one of them has received so far */
  function reader(stream: OverviewStream): { readonly reported: Reported[]; readonly stop: () => void } {
    const reported: Reported[] = [];
    const write = (text: string): void => {
      const [, event = "", data = "null"] = /event: (.*)\ndata: (.*)\n/.exec(text) ?? [];
      if (event !== "pulse") reported.push({ event, data: JSON.parse(data) as OverviewNews });
    };
    return { reported, stop: stream.add({ write, send: () => assert.fail("it is written once for all") }) };
  }

  test("everything first, then what has changed; all of it when the node loses its majority", async () => {
    const stream = new OverviewStream(facade, new Slow(facade));
    const [first, second] = [reader(stream), reader(stream)];
    assert.deepEqual(
      [first.reported[0]!.data.overview.isWhole, first.reported[0]!.data.overview.roles.length],
      [true, 2],
    );
    await facade.command({ verb: "group.offline", group: "web" });
    await until("both hear of it", () => first.reported.length > 1 && second.reported.length > 1);
    const { overview, changes } = first.reported[1]!.data;
    assert.deepEqual([overview.isWhole, overview.roles.map(({ name }) => name)], [false, ["web"]]);
    assert.ok(changes!.some(({ object, name }) => object === "role" && name === "web"));
    // The health is computed again much later: that keeps no change waiting.
    await facade.command({ verb: "group.online", group: "web" });
    const isOnline = (): boolean => first.reported.at(-1)!.data.overview.roles[0]?.state === "Online";
    await until("the next one, too", isOnline, { limitMs: 10_000 });
    // Too many changes to name are no reason to send the roles that have none.
    for (let time = 0; time < 100; time++) await facade.command({ verb: "group.restart", group: "web" });
    await until("many are told", () => first.reported.at(-1)!.data.changes === null);
    assert.deepEqual(
      first.reported.at(-1)!.data.overview.roles.map(({ name }) => name),
      ["web"],
    );
    facade.status = { phase: "waiting", reason: "it hears nobody" };
    await until("it is told", () => first.reported.at(-1)!.data.overview.answeredBy.phase === "waiting");
    assert.deepEqual([first.reported.at(-1)!.data.overview.isWhole, first.reported.at(-1)!.data.changes], [true, null]);
    first.stop();
    second.stop();
  });

  test("a problem arrives although no object has changed", async (t) => {
    const { reported, stop } = reader(new OverviewStream(facade, new Overviews(facade)));
    t.after(stop);
    facade.reportFindings([{ code: "clock", text: "The clock of n1 is wrong.", command: null }]);
    const isShown = (): boolean => JSON.stringify(reported.at(-1)!.data.overview.health).includes("The clock of n1");
    await until("the health has it", isShown, { limitMs: 10_000 });
  });
});

describe("the state for a rehearsal in the browser", () => {
  test("gives the same plans as the cluster, and holds no secrets", async () => {
    await tokenOf("ada", "Full");
    const text = (await api.inject({ url: "/v1/state", headers: bearer(OWN) })).body;
    assert.ok(!/hunter2|sealed:|"hash"/.test(text));
    assert.match(text, /DB_PASSWORD=\(set\)/);
    const queries: readonly (readonly Hypothesis[])[] = [
      [{ what: "nodeDown", node: "n1" }],
      [{ what: "nodesDown", nodes: ["n1", "n2"] }],
      [{ what: "resourceFails", resource: "web program" }],
      [{ what: "command", command: { verb: "node.pause", node: "n2", drain: true } }],
    ];
    for (const steps of queries) {
      const answer = await api.inject({ method: "POST", url: "/v1/what-if", headers: bearer(OWN), payload: { steps } });
      assert.deepEqual(JSON.parse(JSON.stringify(whatIf(restoreShared(text), steps))), answer.json());
    }
  });
});

test("a request for an unknown page gets an error; unauthenticated clients do not learn where nodes are", async () => {
  const { status, body } = await ask({ url: "/nothing" });
  assert.deepEqual([status, body.error?.code], [404, "MUSTER_INVALID_ARGUMENT"]);
  assert.equal((await ask({ url: "/assets/..%2Findex.js" })).status, 404);
  assert.equal((await ask({ url: "/elsewhere.js" })).status, 401);
});
