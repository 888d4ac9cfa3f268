import assert from "node:assert/strict";
import { test } from "node:test";
import { isPartName, limited, linesSince } from "../../../src/api/support/parts.ts";
import { describeExit } from "../../../src/monitor/exit-codes.ts";
import { Redaction } from "../../../src/platform/redaction.ts";
import { formatJoinToken } from "../../../src/platform/security/join-token.ts";
import { newUserToken } from "../../../src/platform/security/user-token.ts";

test("what looks like a secret is removed, and the rest of the line stays", () => {
  const join = formatJoinToken({ clusterName: "c", addresses: ["a:1"], authority: "00", id: "1", secret: "s" });
  const cases = [
    [`join ${join} now`, "join (set) now"],
    [`${newUserToken()}.`, "(set)."],
    ["Authorization: Bearer 0123456789abcdef0123", "Authorization: Bearer (set)"],
    ["a sealed:Ab-_9 b", "a (set) b"],
    ["add 'https://host/a.iso?X-Amz-Signature=hush'", "add 'https://host/a.iso?(set)'"],
    ["db://ada:hush@host/x", "db://ada:(set)@host/x"],
    ["netroot=iscsi:ada:hush@10.0.0.1 ro", "netroot=iscsi:(set)@10.0.0.1 ro"],
    ['A=1 DB_PASSWORD="two words" B=2', "A=1 DB_PASSWORD=(set) B=2"],
    ["options=user=ada,password=hush ro", "options=user=ada,password=(set) ro"],
    ["run --api-key hush --port 80", "run --api-key (set) --port 80"],
    ["a\n-----BEGIN EC PRIVATE KEY-----\nhush\n-----END EC PRIVATE KEY-----\nb", "a\n(set)\nb"],
    ["token: 3000", "token: 3000"],
  ];
  for (const [text, expected] of cases) assert.equal(new Redaction([], false).text(text!), expected);
});

test("known secrets are removed in their encodings and pieces, however many there are", () => {
  const secret = 'a.b*c "d"/e';
  const many = Array.from({ length: 1_000 }, (_, number) => `value-${number}`);
  const redaction = new Redaction([secret, "db://ada:hunter2@host", "serve --password hunter3", "1", ...many], true);
  const forms = [btoa(secret).replace(/=+$/, ""), Buffer.from(secret).toString("hex"), encodeURIComponent(secret)];
  for (const text of [secret, ...forms, "hunter2", "hunter3", "value-7", "value-777"])
    assert.equal(redaction.text(`1 ${text} 1`), "1 (set) 1");
  assert.deepEqual(JSON.parse(redaction.json({ reported: [`x ${secret}`], password: "other", tokenMs: 1 })), {
    reported: ["x (set)"],
    password: "(set)",
    tokenMs: 1,
  });
});

test("reasons quote the output of programs only on request", () => {
  for (const text of [
    "it ended, last output: hush",
    `'check' ${describeExit(1, null)} (hush)`,
    `its run ${describeExit(null, "SIGKILL")} (hush)`,
    "'check' did not exit within 50 ms (hush)",
    "'check' did not end within 50 ms (hush)",
  ]) {
    assert.equal(new Redaction([], false).text(`${text}\nnext`), `${text.split("hush")[0]}…\nnext`);
    assert.equal(new Redaction([], true).text(text), text);
  }
});

test("a text is shortened by whole lines", () => {
  assert.equal(limited("one\ntwo\nthree\n", "end", 10), "two\nthree\n");
  assert.equal(limited("one\ntwo\nthree\n", "end", 9), "three\n");
  assert.equal(limited("one\ntwo\nthree\n", "start", 9), "one\ntwo\n");
  for (const keep of ["start", "end"] as const) assert.equal(limited("a long line", keep, 5), "");
});

test("logs are cut at a time, also corosync's across the end of a year", () => {
  const nowMs = new Date(2027, 0, 1, 1).getTime();
  const corosync = "Dec 31 22:00:00.000 old\n more\nDec 31 23:30:00.000 new\n more\nJan 01 00:30:00.000 newer\n";
  assert.equal(linesSince(corosync, nowMs - 7_200_000, nowMs), corosync.slice(corosync.indexOf("Dec 31 23")));
  const kernel = "2026-05-04T03:00:00,000001+02:00 old\n2026-05-04T02:00:00.000Z new\n";
  assert.equal(linesSince(kernel, Date.parse("2026-05-04T01:30Z"), nowMs), "2026-05-04T02:00:00.000Z new\n");
});

test("the name of a part cannot leave its directory", () => {
  for (const name of ["../x", "/x", "output/../x", "output/..", ""]) assert.equal(isPartName(name), false, name);
  assert.ok(isPartName("output/r1.5%23.log"));
});
