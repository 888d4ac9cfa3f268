import assert from "node:assert/strict";
import { test } from "node:test";
import { changesTo, describeDocument, shareState } from "../../../src/core/index.ts";
import { LoginAttempts } from "../../../src/drivers/logins/attempts.ts";
import { MusterError } from "../../../src/model/errors.ts";
import { openDesk } from "../../support/login-desk.ts";
import { until } from "../../support/until.ts";

const PASSWORD = "correct horse battery";
const REALM = { name: "corp", type: "Ldap", url: "ldaps://192.0.2.1", bindDn: "cn=muster" } as const;

test("a password logs in at every node, until it is changed or its user is deleted", async (context) => {
  const desk = await openDesk(context);
  await desk.addUser("ada", "Read", PASSWORD);
  const ada = desk.client();
  assert.equal(await ada.logIn("Ada", PASSWORD), "ada Read");
  assert.match(desk.audited(), /ada \(192.0.2.1\): log in with a password$/);
  ada.node = desk.nodes[1];
  assert.equal((await ada.send("POST", "/groups", { name: "web" })).statusCode, 403);
  await desk.setPassword("ada", `${PASSWORD}!`);
  assert.equal(await ada.who(), "MUSTER_UNAUTHORIZED");
  assert.equal(await ada.logIn("ada", `${PASSWORD}!`), "ada Read");
  assert.doesNotMatch(desk.facade.durable() + desk.facade.written.join(), /horse/);
  assert.doesNotMatch(
    shareState(desk.facade.state()) + JSON.stringify(describeDocument(desk.facade.state())),
    /scrypt/,
  );
  await desk.command({ verb: "user.delete", user: "ada" });
  await desk.command({ verb: "user.create", name: "ada", access: "Full" });
  assert.equal(await ada.who(), "MUSTER_UNAUTHORIZED");
});

test("a wrong password, an empty one and an unknown name get the same answer", async (context) => {
  const desk = await openDesk(context);
  await desk.addUser("ada", "Full", PASSWORD);
  await desk.command({ verb: "user.create", name: "tool", access: "Full" });
  const attempts = Object.entries({ ada: "wrong", tool: "", "typed-password": "x" });
  const answers = await Promise.all(
    attempts.map(([name, password]) => desk.client().send("POST", "/login", { name, password })),
  );
  assert.equal(new Set(answers.map(({ statusCode, body }) => `${statusCode} ${body}`)).size, 1);
  assert.equal(answers[0]!.statusCode, 401);
  assert.match(desk.facade.written.join("\n"), /log in as ada. Refused: the password is wrong/);
  assert.doesNotMatch(desk.facade.written.join(), /typed-password/);
  const payload = { name: "ada", password: PASSWORD };
  assert.equal((await desk.nodes[0].inject({ method: "POST", url: "/v1/login", payload })).statusCode, 403);
});

test("one address can neither guess for long, nor lock a user out", () => {
  const attempts = new LoginAttempts();
  const accepted = (count: number, name: (at: number) => string, address: (at: number) => string, atMs = 0): number =>
    Array.from({ length: count }).filter((_, at) => {
      try {
        return attempts.begin("", name(at), address(at), atMs);
      } catch {
        return false;
      }
    }).length;
  const spellings = ["ada", "ADA", " ada", "LAB\\ada", "ada@lab.test", "ａｄａ"];
  attempts.begin("", "eve", "2001:db8::1", 0).succeed();
  assert.equal(
    accepted(
      50,
      (at) => spellings[at % 6]!,
      (at) => `2001:db8::${at}`,
    ),
    5,
  );
  assert.equal(
    accepted(
      50,
      (at) => `user${at}`,
      () => "2001:db8::1",
    ),
    15,
  );
  assert.equal(
    accepted(
      1,
      () => "eve",
      () => "2001:db8::1",
    ),
    1,
    "who has logged in from there before",
  );
  attempts.begin("corp", "bob", "2001:db8::1", 0).withdraw();
  attempts.begin("", "ada", "192.0.2.1", 0).succeed();
  assert.equal(
    accepted(
      50,
      () => "ada",
      (at) => `198.51.100.${at}`,
    ),
    25,
  );
  assert.equal(
    accepted(
      1,
      () => "ada",
      () => "192.0.2.1",
    ),
    1,
    "at the user's usual address",
  );
  assert.equal(
    accepted(
      1,
      () => "ada",
      () => "2001:db8::1",
      300_000,
    ),
    1,
  );
});

test("a record is a local user or a group, and goes with its realm", async (context) => {
  const { command, facade } = await openDesk(context);
  await assert.rejects(command({ verb: "realm.create", ...REALM }), /password/);
  await assert.rejects(command({ verb: "realm.create", name: "id", type: "Openid", url: "http://id", clientId: "a" }));
  await command({ verb: "realm.create", ...REALM, password: "secret" });
  await command({ verb: "user.create", name: "admins", access: "Full", realm: "CORP", membersOf: "admins" });
  await command({ verb: "user.create", name: "ada", access: "Full", login: "ada" });
  await assert.rejects(command({ verb: "user.password", user: "admins", passwordHash: "x" }), /group of a realm/);
  await assert.rejects(command({ verb: "user.set", user: "ada", realm: "corp", membersOf: "a" }), /group of a realm/);
  await command({ verb: "realm.delete", realm: "corp" });
  assert.deepEqual(Object.keys(describeDocument(facade.state()).users!), ["ada"]);
});

test("a refused realm leaves no key or password in the audit log", async (context) => {
  const desk = await openDesk(context);
  const payload = { ...REALM, url: "ldaps://a:hush@host", password: "hush", authority: "PRIVATE KEY hush" };
  await desk.nodes[0].inject({ method: "POST", url: "/v1/realms", headers: { authorization: "Bearer root" }, payload });
  assert.match(desk.audited(), /muster realm add corp.*Refused/);
  assert.doesNotMatch(desk.audited(), /hush/);
});

test("an export hides the secrets of logins, and a backup brings them back", async (context) => {
  const [desk, other] = [await openDesk(context), await openDesk(context)];
  await desk.command({ verb: "realm.create", ...REALM, password: "bind secret" });
  await desk.command({ verb: "user.create", name: "admins", access: "Full", realm: "corp", membersOf: "admins" });
  await desk.addUser("ada", "Read", PASSWORD);
  const [exported, backup] = [false, true].map((isWhole) => describeDocument(desk.facade.state(), isWhole));
  assert.equal(exported!.realms!["corp"]!.password, "(set)");
  assert.deepEqual(changesTo(desk.facade.state(), exported!, true).commands, []);
  for (const command of changesTo(other.facade.state(), backup!, true, true).commands) await other.command(command);
  assert.deepEqual(describeDocument(other.facade.state()), exported);
  assert.equal(other.facade.secrets.open(other.facade.state().tables.realms.get("corp")!.password!), "bind secret");
  assert.equal(await other.client().logIn("ada", PASSWORD), "ada Read");
  await desk.setPassword("ada", `${PASSWORD}!`);
  assert.deepEqual(changesTo(desk.facade.state(), backup!, true, true).commands, [], "a newer password stays");
});

test("a logout without a quorum counts at its node, reports that, and reaches the others later", async (context) => {
  const desk = await openDesk(context);
  await desk.addUser("ada", "Read", PASSWORD);
  const [ada, copy] = [desk.client(), desk.client()];
  await ada.logIn("ada", PASSWORD);
  copy.cookies = new Map(ada.cookies);
  const noQuorum = new MusterError("MUSTER_NO_QUORUM", { reason: "" });
  const outage = context.mock.method(desk.facade, "command", () => Promise.reject(noQuorum));
  const { error } = (await ada.send("DELETE", "/session")).json();
  assert.equal(error.code, "MUSTER_LOGOUT_INCOMPLETE");
  assert.equal(await copy.who(), "MUSTER_UNAUTHORIZED");
  copy.node = desk.nodes[1];
  assert.equal(await copy.who(), "ada Read");
  outage.mock.restore();
  await until("the other node knows of it", async () => (await copy.who()) === "MUSTER_UNAUTHORIZED");
});
