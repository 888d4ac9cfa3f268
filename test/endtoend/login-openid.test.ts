import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Configuration } from "oidc-provider";
import { OPENID_RETURN_PATH } from "../../src/model/logins/realms.ts";
import { CONFIRM_AFTER_MS, CONFIRMED_FOR_MS } from "../../src/service/logins/realm-sessions.ts";
import { openDesk, ORIGIN } from "../support/login-desk.ts";
import type { PageClient } from "../support/login-desk.ts";
import { CLIENT, startProvider } from "../support/openid-provider.ts";

/** Logins at the real API, against a real OpenID provider. */

const [REFUSED, ENDED] = ["MUSTER_LOGIN_REFUSED", "MUSTER_UNAUTHORIZED"];

async function open(context: TestContext, configuration: Configuration = {}, path = "") {
  const desk = await openDesk(context);
  const provider = await startProvider([ORIGIN + OPENID_RETURN_PATH], configuration, path);
  context.after(provider.stop);
  const { url, authority } = provider;
  await desk.command({ verb: "realm.create", name: "sso", type: "Openid", url, authority, ...CLIENT });
  await desk.command({ verb: "user.create", name: "admins", access: "Full", realm: "sso", membersOf: "admins" });
  /** @returns the answer of the provider */
  const begin = async (client: PageClient, name: string): Promise<string> => {
    const answer = await client.send("POST", "/login/openid", { realm: "sso" });
    assert.equal(answer.statusCode, 200, desk.audited());
    return provider.visit(answer.json().url, name);
  };
  const logIn = async (name: string, client = desk.client()) => finish(client, await begin(client, name));
  return { ...desk, provider, begin, logIn };
}

async function finish(client: PageClient, query: string): Promise<string> {
  const answer = await client.send("POST", "/login/openid/answer", { query });
  return answer.statusCode === 200 ? client.who() : answer.json().error.code;
}

test("a login that one node begins, another finishes, and only once and in the same browser", async (context) => {
  const desk = await open(context);
  const [alice, thief] = [desk.client(), desk.client()];
  const query = await desk.begin(alice, "alice");
  const cookies = new Map(alice.cookies);
  assert.equal(await finish(thief, query), REFUSED);
  const state = new URLSearchParams(await desk.begin(thief, "dave")).get("state")!;
  const own = new Map(thief.cookies);
  assert.equal(await finish(thief, query), REFUSED);
  assert.match(desk.audited(), /state/);
  thief.cookies = own;
  assert.equal(await finish(thief, query.replace(/state=[^&]+/, `state=${state}`)), REFUSED, "PKCE");
  assert.match(desk.audited(), /invalid_grant/);
  alice.node = desk.nodes[1];
  assert.equal(await finish(alice, query), "alice@sso Full");
  thief.cookies = cookies;
  assert.equal(await finish(thief, query), REFUSED, "a replay, even with the cookie");
  assert.match(desk.audited(), /invalid_grant/);
});

test("a wrong issuer, audience, nonce, expiry or signature is refused", async (context) => {
  const desk = await open(context);
  const { faults } = desk.provider;
  faults.claims = {};
  assert.equal(await desk.logIn("alice"), "alice@sso Full");
  for (const claims of [{ iss: "https://other.example.org" }, { aud: "other" }, { nonce: "other" }, { exp: 1 }]) {
    faults.claims = claims;
    assert.equal(await desk.logIn("alice"), REFUSED);
    assert.match(desk.audited(), new RegExp(`"${Object.keys(claims)[0]}"`));
  }
  Object.assign(faults, { claims: {}, hasOtherKey: true });
  assert.equal(await desk.logIn("alice"), REFUSED);
  assert.match(desk.audited(), /signature/);
  faults.claims = null;
  const client = desk.client();
  assert.equal(await finish(client, (await desk.begin(client, "alice")).replace(/iss=[^&]+/, "iss=other")), REFUSED);
  assert.equal(await desk.logIn("dave"), REFUSED);
  assert.match(desk.audited(), /as dave@sso. Refused: no group has rights: the claim 'groups' has only guests/);
});

test("a session follows the provider, with refresh tokens that rotate, from node to node", async (context) => {
  const desk = await open(context);
  const { accounts, faults } = desk.provider;
  const [alice, bob] = [desk.client(), desk.client()];
  await desk.logIn("alice", alice);
  await desk.logIn("bob", bob);
  for (const node of [0, 1, 0, 1]) {
    desk.passTime(CONFIRMED_FOR_MS);
    alice.node = desk.nodes[node]!;
    assert.equal(await alice.who(), "alice@sso Full");
  }
  faults.statuses = { "/token": 503 };
  desk.passTime(CONFIRM_AFTER_MS);
  assert.equal(await alice.who(), "alice@sso Full");
  desk.passTime(CONFIRMED_FOR_MS);
  assert.equal(await alice.who(), ENDED);
  faults.statuses = {};
  desk.passTime(CONFIRM_AFTER_MS);
  assert.deepEqual([await alice.who(), await bob.who()], ["alice@sso Full", "bob@sso Full"]);
  accounts.set("alice", { groups: [] }).delete("bob");
  desk.passTime(CONFIRMED_FOR_MS);
  assert.deepEqual([await alice.who(), await bob.who()], [ENDED, ENDED]);
});

test("a provider that cannot be reached revokes no session at once", async (context) => {
  const desk = await open(context);
  const alice = desk.client();
  await desk.logIn("alice", alice);
  desk.provider.stop();
  desk.passTime(CONFIRM_AFTER_MS);
  assert.equal(await alice.who(), "alice@sso Full");
  assert.match((await desk.test("sso")).problem!, /refuses the connection/);
  assert.equal(await alice.who(), "alice@sso Full");
});

test("without a refresh token, a session expires after an hour", async (context) => {
  const desk = await open(context, { issueRefreshToken: () => false });
  const alice = desk.client();
  await desk.logIn("alice", alice);
  desk.passTime(3_000_000);
  assert.equal(await alice.who(), "alice@sso Full");
  desk.passTime(600_000);
  assert.equal(await alice.who(), ENDED);
});

test("the test of a realm explains each mistake", async (context) => {
  const desk = await open(context);
  const { url, authority } = desk.provider;
  assert.equal((await desk.test("sso")).problem, null);
  const mistakes = [
    [{ password: "not this one" }, /refuses the client 'muster'/],
    [{ clientId: "other" }, /refuses the client 'other'/],
    [{ authority: null }, /unknown authority/],
    [{ url: `${url}/realms/none` }, /status 404/],
  ] as const;
  for (const [settings, problem] of mistakes) {
    await desk.command({ verb: "realm.set", realm: "sso", url, authority, ...CLIENT, ...settings });
    assert.match((await desk.test("sso")).problem ?? "none", problem);
  }
});

test("roles in the ID token are enough, if user information is refused (hashicorp/nomad 19318)", async (context) => {
  const desk = await open(context, { conformIdTokenClaims: false });
  desk.provider.accounts.set("alice", { roles: "admins" });
  desk.provider.faults.statuses = { "/me": 401 };
  await desk.command({ verb: "realm.set", realm: "sso", groupsClaim: "roles" });
  const alice = desk.client();
  assert.equal(await desk.logIn("alice", alice), "alice@sso Full");
  desk.passTime(CONFIRMED_FOR_MS);
  assert.equal(await alice.who(), "alice@sso Full");
});

test("a slash at the end of the issuer does not matter (plankanban/planka 1514)", async (context) => {
  const desk = await open(context, {}, "/realms/My%20Tools");
  await desk.command({ verb: "realm.set", realm: "sso", url: `${desk.provider.url}/` });
  assert.equal(await desk.logIn("alice"), "alice@sso Full");
});

test("Entra ID is not asked for consent, which its users often may not give", async (context) => {
  const promptOf = async (configuration: Configuration): Promise<string | null> => {
    const answer = await (await open(context, configuration)).client().send("POST", "/login/openid", { realm: "sso" });
    return new URL(answer.json().url).searchParams.get("prompt");
  };
  assert.equal(await promptOf({}), "consent");
  assert.equal(await promptOf({ claims: { profile: ["cloud_instance_name"] } }), null);
});

test("a refusal names groups that the provider has left out, and clocks that differ", async (context) => {
  const desk = await open(context);
  const { accounts, faults } = desk.provider;
  faults.claims = { nbf: Math.ceil(Date.now() / 1_000) + 600 };
  assert.equal(await desk.logIn("alice"), REFUSED);
  assert.match(desk.audited(), /"nbf".*clocks of this node and the provider/);
  accounts.set("alice", {});
  faults.claims = { _claim_names: { groups: "src1" } };
  assert.equal(await desk.logIn("alice"), REFUSED);
  assert.match(desk.audited(), /as alice@sso.*too many groups.*only the groups that are assigned/);
});

test("an answer that is no OAuth error suspends a session, and does not revoke it", async (context) => {
  const desk = await open(context);
  const { faults } = desk.provider;
  const alice = desk.client();
  await desk.logIn("alice", alice);
  for (const status of [404, 408, 403, 200]) {
    faults.statuses = { "/token": status };
    desk.passTime(CONFIRMED_FOR_MS);
    assert.equal(await alice.who(), ENDED, `during ${status}`);
    faults.statuses = {};
    desk.passTime(CONFIRM_AFTER_MS);
    assert.equal(await alice.who(), "alice@sso Full", `after ${status}`);
  }
  desk.provider.accounts.delete("alice");
  desk.passTime(CONFIRMED_FOR_MS);
  assert.equal(await alice.who(), ENDED);
  assert.match(desk.audited(), /continue the session. Refused: .*invalid_grant/);
});
