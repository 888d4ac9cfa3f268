import assert from "node:assert/strict";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { CodeChecks } from "../../src/api/code-checks.ts";
import { changesTo, describeDocument, sealedValues, secondFactorOf, shareState } from "../../src/core/index.ts";
import { MusterError } from "../../src/model/errors.ts";
import { codeOf, setUpSecondFactor, STEP_MS } from "../support/authenticator.ts";
import { openDesk } from "../support/login-desk.ts";
import { personDn, SEARCHER, startSlapd, SUFFIX, USER_PASSWORD } from "../support/slapd.ts";
import { Forms } from "../unit/console/forms.ts";

/** Second factors at the real API of two nodes, with codes from oathtool and users of a real OpenLDAP. */

const PASSWORD = "correct horse battery";
const [REQUIRED, REFUSED, ENDED] = ["MUSTER_CODE_REQUIRED", "MUSTER_CODE_REFUSED", "MUSTER_UNAUTHORIZED"];
const DAY_MS = 86_400_000;

/** Ada has read access, and has set up a second factor a minute ago. */
async function withAda(context: TestContext) {
  const desk = await openDesk(context);
  await desk.addUser("ada", "Read", PASSWORD);
  const [ada, earlier] = [desk.client(), desk.client()];
  await Promise.all([ada, earlier].map((one) => one.logIn("ada", PASSWORD)));
  const factor = await setUpSecondFactor(ada, PASSWORD);
  desk.passTime(2 * STEP_MS);
  const logIn = (code?: string, node = 0, password = PASSWORD): Promise<string> =>
    Object.assign(desk.client(), { node: desk.nodes[node] }).logIn("ada", password, undefined, code);
  return { ...desk, ...factor, ada, earlier, logIn };
}

test("a second factor revokes other sessions, and each code works once in the cluster", async (context) => {
  const { ada, earlier, logIn, secret, audited, passTime } = await withAda(context);
  assert.deepEqual([await ada.who(), await earlier.who(), await logIn()], ["ada Read", ENDED, REQUIRED]);
  assert.equal(await logIn(codeOf(secret), 0, "wrong"), "MUSTER_LOGIN_REFUSED");
  assert.equal(await logIn(codeOf(secret, Date.now() + 3 * STEP_MS)), REFUSED);
  assert.match(audited(), /log in as ada. Refused: The code is wrong/);
  const code = codeOf(secret);
  assert.deepEqual((await Promise.all([logIn(code, 0), logIn(code, 1)])).sort(), [REFUSED, "ada Read"]);
  passTime(STEP_MS);
  assert.equal(await logIn(codeOf(secret).replace(/^.../, "$& "), 1), "ada Read");
});

test("a recovery code works once, and the database has neither it nor the secret", async (context) => {
  const { ada, logIn, secret, recoveryCodes, facade } = await withAda(context);
  assert.equal(new Set(recoveryCodes).size, 10);
  const both = await Promise.all([logIn(recoveryCodes[3], 0), logIn(recoveryCodes[3]!.toUpperCase(), 1)]);
  assert.deepEqual(both.sort(), [REFUSED, "ada Read"]);
  assert.equal((await ada.send("GET", "/session")).json().recoveryCodesLeft, 9);
  const stored = (facade.durable() + facade.written.join()).replaceAll("-", "").toUpperCase();
  for (const one of [secret, ...recoveryCodes]) assert.ok(!stored.includes(one.replaceAll("-", "").toUpperCase()));
  assert.doesNotMatch(shareState(facade.state()) + JSON.stringify(describeDocument(facade.state())), /recoveryHashes/);
  const forRotation = sealedValues(facade.state()).map((one) => facade.secrets.open(one));
  assert.ok(forRotation.includes(secret), "a rotation of the keys would not encrypt it again");
});

test("a session alone can neither set up, replace nor reset a second factor", async (context) => {
  const { ada, logIn, secret, recoveryCodes } = await withAda(context);
  const other = "A".repeat(32);
  const replace = async (more: object): Promise<string> => {
    const body = { secret: other, newCode: codeOf(other), password: PASSWORD, ...more };
    return (await ada.send("POST", "/session/second-factor", body)).json().error.code;
  };
  assert.equal(await replace({}), REQUIRED);
  assert.equal(await replace({ code: codeOf(secret), password: "wrong" }), "MUSTER_LOGIN_REFUSED");
  assert.equal(await replace({ code: recoveryCodes[0], newCode: "12345" }), "MUSTER_INVALID_ARGUMENT");
  assert.equal((await ada.send("DELETE", "/second-factors/ada")).statusCode, 403);
  const next = await setUpSecondFactor(ada, PASSWORD, recoveryCodes[0]);
  assert.deepEqual([await logIn(codeOf(secret)), await logIn(recoveryCodes[1])], [REFUSED, REFUSED]);
  assert.equal(await logIn(next.recoveryCodes[0]), "ada Read");
});

test("a second factor outlasts a new name and password, and goes with a reset or with its user", async (context) => {
  const desk = await withAda(context);
  await desk.command({ verb: "user.set", user: "ada", name: "eve" });
  await desk.setPassword("eve", `${PASSWORD}!`);
  const eve = desk.client();
  assert.equal(await eve.logIn("eve", `${PASSWORD}!`), REQUIRED);
  assert.equal(await eve.logIn("eve", `${PASSWORD}!`, undefined, codeOf(desk.secret)), "eve Read");
  await desk.command({ verb: "second-factor.reset", user: "EVE" });
  assert.deepEqual([await eve.who(), await eve.logIn("eve", `${PASSWORD}!`)], [ENDED, "eve Read"]);
  await setUpSecondFactor(eve, `${PASSWORD}!`);
  await desk.command({ verb: "user.delete", user: "eve" });
  assert.equal(desk.facade.state().tables.secondFactors.size, 0);
});

test("a reset does not bring back the sessions that the second factor had revoked", async (context) => {
  const { ada, earlier, command } = await withAda(context);
  await command({ verb: "second-factor.reset", user: "ada" });
  assert.deepEqual([await ada.who(), await earlier.who()], [ENDED, ENDED]);
});

test("a node allows fewer than 20 guesses a day, and a recovery code lifts the lock", async (context) => {
  const { facade, secret, recoveryCodes } = await withAda(context);
  const [user] = facade.state().tables.users.keys();
  const factor = secondFactorOf(facade.state(), { kind: "local", user: user!, revision: "" })!;
  const checks = new CodeChecks(facade);
  const check = (code: string, atMs: number): Promise<string> =>
    checks.check(factor, code, atMs).then(
      () => "accepted",
      (error: { code: string }) => error.code,
    );
  const wrong = codeOf(secret, 0);
  const answers = await Promise.all(Array.from({ length: 8_640 }, (_, at) => check(wrong, at * 10_000)));
  const guesses = answers.filter((one) => one === REFUSED).length;
  assert.ok(guesses >= 5 && guesses < 20, String(guesses));
  assert.equal(await check(codeOf(secret), DAY_MS), "MUSTER_CODES_LOCKED");
  assert.equal(await check(recoveryCodes[0]!, DAY_MS), "accepted");
  assert.equal(await check(codeOf(secret), DAY_MS), "accepted");
});

test("without a quorum the code of the app logs in once, and a recovery code does not", async (context) => {
  const { facade, logIn, secret, recoveryCodes } = await withAda(context);
  facade.status = { phase: "waiting", reason: "no majority" };
  context.mock.method(facade, "command", () => Promise.reject(new MusterError("MUSTER_NO_QUORUM", { reason: "" })));
  const code = codeOf(secret);
  assert.deepEqual([await logIn(code), await logIn(code)], ["ada Read", REFUSED]);
  assert.equal(await logIn(recoveryCodes[0]), "MUSTER_NO_QUORUM");
});

test("a restored cluster asks for the code, and applying an export keeps the second factor", async (context) => {
  const [desk, other] = [await withAda(context), await openDesk(context)];
  const [exported, backup] = [false, true].map((isWhole) => describeDocument(desk.facade.state(), isWhole));
  assert.deepEqual(changesTo(desk.facade.state(), exported!, true).commands, []);
  // As the console does it: each step is a request to the API.
  const [from, to] = [desk, other].map(({ facade, nodes }) => new Forms(facade, Promise.resolve(nodes[0])));
  const saved = JSON.parse((await from!.submit("cluster backup", [])).download!.text) as object;
  // All clusters of these tests have one id.
  await to!.submit("cluster restore", [], { file: JSON.stringify({ ...saved, clusterId: "another" }) });
  assert.equal(await other.client().logIn("ada", PASSWORD), REQUIRED);
  assert.equal(await other.client().logIn("ada", PASSWORD, undefined, codeOf(desk.secret)), "ada Read");
  await setUpSecondFactor(desk.ada, PASSWORD, desk.recoveryCodes[0]);
  assert.deepEqual(changesTo(desk.facade.state(), backup!, true, true).commands, [], "a newer one stays");
});

test("a user of a directory needs the code under every name, also after a rename there", async (context) => {
  const [desk, slapd] = [await openDesk(context), await startSlapd()];
  context.after(() => slapd.stop());
  const realm = { name: "corp", type: "Ldap", url: slapd.url, authority: slapd.certificate.cert, ...SEARCHER } as const;
  await desk.command({ verb: "realm.create", ...realm });
  await desk.command({ verb: "user.create", name: "team", realm: "corp", membersOf: "team", access: "Full" });
  const logIn = (name: string, code?: string): Promise<string> =>
    desk.client().logIn(name, USER_PASSWORD, "corp", code);
  const carol = desk.client();
  await carol.logIn("carol", USER_PASSWORD, "corp");
  const { secret, recoveryCodes } = await setUpSecondFactor(carol, USER_PASSWORD);
  desk.passTime(3 * STEP_MS);
  assert.equal(await carol.who(), "carol@corp Full", "the directory has confirmed the session meanwhile");
  assert.deepEqual([await logIn("CAROL"), await logIn("carol@example.org")], [REQUIRED, REQUIRED]);
  assert.equal(await logIn("carol", codeOf(secret, 0)), REFUSED);
  assert.equal(await logIn("carol", codeOf(secret)), "carol@corp Full");
  await slapd.change(personDn("carol"), "replace", "uid", "caroline");
  assert.deepEqual(
    [await logIn("caroline"), await logIn("caroline", recoveryCodes[0])],
    [REQUIRED, "caroline@corp Full"],
  );
  await desk.command({ verb: "second-factor.reset", user: "caroline@corp" });
  assert.ok(desk.facade.state().tables.revokedLogins.has("caroline@corp"));
  assert.equal(await logIn("caroline"), "caroline@corp Full");
});

test("a reused name of a directory does not inherit a second factor, but a recreated account does", async (context) => {
  const [desk, slapd] = [await openDesk(context), await startSlapd()];
  context.after(() => slapd.stop());
  const realm = { name: "corp", type: "Ldap", url: slapd.url, authority: slapd.certificate.cert, ...SEARCHER } as const;
  await desk.command({ verb: "realm.create", ...realm });
  for (const name of ["shop", "admins"])
    await desk.command({ verb: "user.create", name, realm: "corp", membersOf: name, access: "Read" });
  const logIn = (name: string): Promise<string> => desk.client().logIn(name, USER_PASSWORD, "corp");
  const add = (uid: string): Promise<void> =>
    slapd.admin.add(`uid=${uid},ou=people,${SUFFIX}`, {
      objectClass: "inetOrgPerson",
      uid,
      cn: uid,
      sn: uid,
      userPassword: USER_PASSWORD,
    });
  for (const name of ["carol", "bob", "alice"]) {
    const client = desk.client();
    await client.logIn(name, USER_PASSWORD, "corp");
    await setUpSecondFactor(client, USER_PASSWORD);
  }
  // Carol takes the name of Bob, whose second factor must therefore move first.
  await slapd.admin.modifyDN(personDn("bob"), personDn("robert"));
  await slapd.change(personDn("carol"), "replace", "uid", "bob");
  await add("carol");
  assert.deepEqual([await logIn("carol"), await logIn("bob")], ["carol@corp Read", REQUIRED]);
  assert.deepEqual(desk.facade.state().tables.secondFactors.keys().toSorted(), [
    "alice@corp",
    "bob@corp",
    "robert@corp",
  ]);
  await slapd.admin.del(personDn("alice"));
  await add("alice");
  assert.equal(await logIn("alice"), REQUIRED);
});
