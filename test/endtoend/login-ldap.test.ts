import assert from "node:assert/strict";
import { after, test } from "node:test";
import type { TestContext } from "node:test";
import type { RealmSettings } from "../../src/model/logins/realms.ts";
import { CONFIRM_AFTER_MS, CONFIRMED_FOR_MS } from "../../src/service/logins/realm-sessions.ts";
import { freePort } from "../support/free-port.ts";
import { openDesk } from "../support/login-desk.ts";
import { groupDn, personDn, SEARCHER, startSlapd, SUFFIX, USER_PASSWORD } from "../support/slapd.ts";
import { until } from "../support/until.ts";

/** Logins at the real API, against a real OpenLDAP. */

const [REFUSED, ENDED] = ["MUSTER_LOGIN_REFUSED", "MUSTER_UNAUTHORIZED"];
const slapd = await startSlapd();
after(() => slapd.stop());

async function open(context: TestContext, settings: RealmSettings = {}) {
  const desk = await openDesk(context);
  const { url, certificate } = slapd;
  const realm = { name: "corp", type: "Ldap", url, authority: certificate.cert, ...SEARCHER, ...settings } as const;
  await desk.command({ verb: "realm.create", ...realm });
  for (const name of ["web", "shop", "db"]) await desk.command({ verb: "group.create", name });
  const ofGroup = { verb: "user.create", realm: "corp", access: "Operate" } as const;
  await desk.command({ ...ofGroup, name: "admins", membersOf: "Admins", access: "Full" });
  await desk.command({ ...ofGroup, name: "web", membersOf: `CN=web, ou=groups,${SUFFIX}`, roles: ["web"] });
  await desk.command({ ...ofGroup, name: "shop", membersOf: "shop", roles: ["shop"] });
  return { ...desk, logIn: (name: string, password = USER_PASSWORD) => desk.client().logIn(name, password, "corp") };
}

test("direct, nested and POSIX groups give rights, over TLS and STARTTLS", async (context) => {
  for (const url of [slapd.url, slapd.startTlsUrl]) {
    const desk = await open(context, { url, base: `ou=people,${SUFFIX}` });
    assert.equal(await desk.logIn("ALICE"), "alice@corp Full");
    assert.equal(await desk.logIn("bob"), "bob@corp Operate shop");
    const carol = desk.client();
    assert.equal(await carol.logIn("carol", USER_PASSWORD, "corp"), "carol@corp Operate shop,web");
    assert.equal((await carol.send("POST", "/groups/web/online")).statusCode, 200);
    assert.match(
      (await carol.send("POST", "/groups/db/online")).body,
      /'carol@corp' may not.*set (web|shop) --roles \1,db/,
    );
  }
});

test("an empty or wrong password, a filter as the name, and a user without a group are refused", async (context) => {
  const desk = await open(context);
  const attempts = [["alice", ""], ["alice", "\0"], ["alice", "wrong"], ["ali*"], ["alice)(uid=*"], ["dave"], ["none"]];
  const results = await Promise.all(attempts.map(([name, password]) => desk.logIn(name!, password)));
  assert.deepEqual([...new Set(results)], [REFUSED]);
  assert.match(desk.facade.written.join("\n"), /log in as dave@corp. Refused: no group has rights/);
  const guesser = desk.client();
  const guesses = await Promise.all(Array.from({ length: 8 }, () => guesser.logIn("alice", "guess", "corp")));
  assert.equal(guesses.filter((code) => code === REFUSED).length, 5);
  assert.equal(await guesser.logIn("alice", USER_PASSWORD, "corp"), "MUSTER_LOGIN_LIMIT");
  assert.equal(await desk.logIn("alice"), "alice@corp Full");
});

test("neither a local user's name nor a second group of the same name gives rights", async (context) => {
  const desk = await open(context);
  await desk.addUser("bob", "Full", "password of the local bob");
  assert.equal(await desk.logIn("bob"), "bob@corp Operate shop");
  assert.equal(await desk.client().logIn("bob", USER_PASSWORD), REFUSED);
  const twin = `cn=admins,ou=people,${SUFFIX}`;
  await slapd.admin.add(twin, { objectClass: "groupOfNames", cn: "admins", member: personDn("dave") });
  context.after(() => slapd.admin.del(twin));
  assert.equal(await desk.logIn("dave"), REFUSED);
  assert.match((await desk.test("corp")).problem!, /several groups are named 'Admins'/);
});

test("sessions are revoked when the directory removes or disables a user, or the user leaves", async (context) => {
  const desk = await open(context);
  const names = ["alice", "gone", "locked", "expired", "left"];
  const clients = names.map(() => desk.client());
  for (const [at, name] of names.entries())
    assert.equal(await clients[at]!.logIn(name, USER_PASSWORD, "corp"), `${name}@corp Full`);
  await slapd.admin.del(personDn("gone"));
  await slapd.change(personDn("locked"), "replace", "pwdAccountLockedTime", "000001010000Z");
  await slapd.change(personDn("expired"), "replace", "shadowExpire", "1");
  await slapd.change(groupDn("admins"), "delete", "member", personDn("left"));
  desk.passTime(CONFIRM_AFTER_MS);
  for (const client of clients.slice(1)) await until("it is revoked", async () => (await client.who()) === ENDED);
  assert.match(desk.audited(), /left@corp.*continue the session. Refused: no group has rights/);
  desk.passTime(CONFIRMED_FOR_MS);
  for (const client of clients) client.node = desk.nodes[1];
  assert.deepEqual(await Promise.all(clients.map((one) => one.who())), ["alice@corp Full", ENDED, ENDED, ENDED, ENDED]);
  await desk.command({ verb: "user.delete", user: "admins" });
  assert.equal(await clients[0]!.who(), ENDED);
});

test("a directory that hangs delays no local user, and its sessions pause after the bound", async (context) => {
  const desk = await open(context);
  await desk.addUser("ada", "Full", "password of a local user");
  const [alice, shared] = [desk.client(), desk.client()];
  await alice.logIn("alice", USER_PASSWORD, "corp");
  slapd.child.kill("SIGSTOP");
  context.after(() => slapd.child.kill("SIGCONT"));
  let answered = 0;
  const waiting = Array.from({ length: 20 }, (_, at) => shared.logIn(`u${at}`, "x", "corp").finally(() => answered++));
  assert.equal(await shared.logIn("ada", "password of a local user"), "ada Full");
  assert.equal(answered, 0);
  desk.passTime(CONFIRM_AFTER_MS);
  assert.equal(await alice.who(), "alice@corp Full");
  assert.deepEqual([...new Set(await Promise.all(waiting))], ["MUSTER_REALM_FAILED"]);
  desk.passTime(CONFIRMED_FOR_MS);
  assert.equal(await alice.who(), ENDED);
  slapd.child.kill("SIGCONT");
  desk.passTime(CONFIRM_AFTER_MS);
  assert.equal(await alice.who(), "alice@corp Full");
  assert.equal(await shared.logIn("alice", USER_PASSWORD, "corp"), "alice@corp Full", "those attempts did not count");
});

test("the test of a realm explains each mistake", async (context) => {
  const dead = `ldaps://127.0.0.1:${await freePort()}`;
  const mistakes: readonly (readonly [RealmSettings, RegExp])[] = [
    [{ authority: undefined }, /unknown authority. Give that in --authority-file/],
    [{ authority: undefined, url: slapd.startTlsUrl }, /unknown authority/],
    [{ url: slapd.url.replace("127.0.0.1", "localhost") }, /certificate is for another name/],
    [{ url: slapd.startTlsUrl.replace("127.0.0.1", "localhost") }, /certificate is for another name/],
    [{ url: slapd.startTlsUrl.replace("ldap:", "ldaps:") }, /TLS/],
    [{ password: "not this one" }, /refuses the name or the password of the account cn=muster/],
    [{ bindDn: undefined, password: undefined }, /--bind-dn/],
    [{ base: `ou=staff,${SUFFIX}` }, /ou=staff.* does not exist/],
    [{ userAttribute: "employeeNumber" }, /no user with the attribute employeeNumber/],
    [{ userFilter: "(person)" }, /not an LDAP filter/],
    [{ groupBase: `ou=people,${SUFFIX}` }, /no group '/],
    [{ url: `${slapd.url},${dead}` }, /refuses the connection/],
  ];
  for (const [settings, problem] of mistakes)
    assert.match((await (await open(context, settings)).test("corp")).problem ?? "none", problem);
  await assert.rejects(open(context, { userFilter: "(&(a=b)" }), /a filter such as/);
  const desk = await open(context);
  assert.match(
    (await desk.test("corp", "carol")).found.join(" "),
    /groups: shop, team, web. carol gets operate access/,
  );
  await desk.command({ verb: "realm.set", realm: "corp", url: `${dead},${slapd.url}` });
  assert.equal(await desk.logIn("alice"), "alice@corp Full");
});

test("a filter may have spaces, and a mail address logs in (grafana/grafana 2472)", async (context) => {
  const desk = await open(context, { userFilter: "(&(objectClass=person) (!(uid=bob)))" });
  const results = await Promise.all(["alice", "alice@example.org", "bob"].map((name) => desk.logIn(name)));
  assert.deepEqual(results, ["alice@corp Full", "alice@corp Full", REFUSED]);
});

test("every spelling of a group that passes the test of the realm gives rights", async (context) => {
  const dn = groupDn("Ops\\, Berlin");
  await slapd.admin.add(dn, { objectClass: "groupOfNames", cn: ["Ops, Berlin", "ops"], member: personDn("dave") });
  context.after(() => slapd.admin.del(dn));
  const desk = await open(context);
  await desk.command({ verb: "user.create", name: "ops", access: "Read", realm: "corp", membersOf: "none" });
  for (const membersOf of [dn, groupDn("Ops\\2C Berlin"), "Ops, Berlin", "ops"]) {
    await desk.command({ verb: "user.set", user: "ops", membersOf });
    assert.deepEqual(
      [(await desk.test("corp")).problem, await desk.logIn("dave")],
      [null, "dave@corp Read"],
      membersOf,
    );
  }
  for (const membersOf of [groupDn("ops"), "cn=a,,b", "cn=ops,dc=elsewhere", personDn("dave")]) {
    await desk.command({ verb: "user.set", user: "ops", membersOf });
    assert.match((await desk.test("corp")).problem!, /has no group/, membersOf);
    assert.equal(await desk.logIn("alice"), "alice@corp Full", "the other groups still count");
  }
});

test("a session does not pass to a new entry with the name of its user", async (context) => {
  const desk = await open(context);
  const bob = desk.client();
  assert.equal(await bob.logIn("bob", USER_PASSWORD, "corp"), "bob@corp Operate shop");
  await slapd.admin.del(personDn("bob"));
  const entry = { objectClass: "inetOrgPerson", uid: "bob", cn: "bob", sn: "bob", userPassword: USER_PASSWORD };
  await slapd.admin.add(personDn("bob"), entry);
  desk.passTime(CONFIRMED_FOR_MS);
  assert.equal(await bob.who(), ENDED);
});

test("the list of groups reports that the directory has cut it", async (context) => {
  const desk = await open(context);
  const headers = { authorization: "Bearer root" };
  const list = async () => (await desk.nodes[0].inject({ url: "/v1/realms/corp/groups", headers })).json();
  assert.deepEqual(await list(), { names: ["admins", "shop", "team", "web"], isCut: false });
  for (let at = 0; at < 500; at++)
    await slapd.admin.add(groupDn(`g${at}`), { objectClass: "posixGroup", cn: `g${at}`, gidNumber: `${1_000 + at}` });
  const { names, isCut } = await list();
  assert.deepEqual([names.length, isCut], [500, true]);
});
