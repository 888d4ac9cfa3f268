import assert from "node:assert/strict";
import { test } from "node:test";
import { lineOfRule } from "../../../src/drivers/postgresql/commands/source.ts";
import {
  endOfRecord,
  hasMissedNothing,
  judgeSource,
  stepFollower,
} from "../../../src/drivers/postgresql/rules/source.ts";
import type { Sighting } from "../../../src/drivers/postgresql/rules/source.ts";
import { checkAccessRule } from "../../../src/model/replicas/postgresql-settings.ts";
import { readSource } from "../../../src/model/replicas/postgresql-source.ts";

const KINDS = ["primary", "standby", "changing", "stopped", "refusing", "unreachable"] as const;
const seen = (...kinds: readonly Sighting["kind"][]): Sighting[] =>
  kinds.map((kind, at) => ({ name: `db${at}`, kind }) as Sighting);

test("a source has stopped only if all its servers refuse connections, and the copy has their shutdown", () => {
  for (const servers of KINDS.flatMap((one) => KINDS.map((other) => [one, other])))
    for (const [hasAll, isShutDown] of [true, false].flatMap(
      (one) =>
        [
          [one, true],
          [one, false],
        ] as const,
    )) {
      const { state } = judgeSource(seen(...servers), hasAll, isShutDown);
      assert.equal(state === "stopped", servers.every((kind) => kind === "stopped") && hasAll && isShutDown);
      // --force is accepted in this state, so no server may be answering.
      if (state === "unknown") assert.ok(servers.every((kind) => kind === "stopped" || kind === "unreachable"));
    }
});

test("a copy that was not connected while a server could accept writes has missed something, until it streams", () => {
  const after = (...steps: readonly (readonly [isStreaming: boolean, ...Sighting["kind"][]])[]): boolean =>
    steps.reduce((before, [isStreaming, ...kinds]) => hasMissedNothing(before, isStreaming, seen(...kinds)), false);
  assert.equal(
    after([true, "primary", "standby"], [false, "changing", "standby"], [false, "stopped", "stopped"]),
    true,
  );
  assert.equal(after([false, "stopped"]), false, "a member that has just started");
  for (const kind of ["primary", "refusing", "unreachable"] as const) {
    assert.equal(after([true, "primary"], [false, "stopped"], [false, kind], [false, "stopped"]), false, kind);
    assert.equal(after([true, "primary"], [false, kind], [true, "primary"], [false, "stopped"]), true, kind);
  }
});

test("data that did not come from the source are never replaced, and none are on hold", () => {
  const idle = { hasPrimary: true, mayRepair: true, isRunning: false, needsRestart: false, isConfigured: false };
  assert.equal(stepFollower({ ...idle, data: "own" }), "wait");
  assert.equal(stepFollower({ ...idle, data: "outdated" }), "copy");
  assert.equal(stepFollower({ ...idle, data: "outdated", isRunning: true }), "stop");
  assert.equal(stepFollower({ ...idle, data: "outdated", mayRepair: false }), "wait");
  assert.equal(stepFollower({ ...idle, data: "outdated", hasPrimary: false }), "wait");
});

test("the end of a record counts the header of a page that it crosses into", () => {
  const segment = 16 * 1_024 ** 2;
  assert.equal(endOfRecord(40, 114, segment), 160);
  assert.equal(endOfRecord(8_192 - 120, 114, segment), 8_192);
  assert.equal(endOfRecord(8_192 - 112, 114, segment), 8_192 + 24 + 8);
  assert.equal(endOfRecord(segment - 8, 114, segment), segment + 40 + 112);
});

test("the URL of a source names its servers, and no refusal shows a password", () => {
  assert.deepEqual(readSource("postgres://r%40corp+1@db1,[fd00::2]:5433/my%20shop?sslmode=disable", "Source"), {
    user: "r@corp+1",
    database: "my shop",
    servers: [
      { host: "db1", port: 5_432 },
      { host: "fd00::2", port: 5_433 },
    ],
    sslMode: "disable",
    rootCertificate: null,
  });
  assert.equal(readSource("postgresql://r@db", "Source").sslMode, "require");
  const refusals = {
    "postgresql://r:hunter2@db": /--password-file/,
    "postgresql://r@db?password=hunter2": /--password-file/,
    "host=db password=hunter2": /a URL is required/,
    "postgresql://db": /name a user/,
    "postgresql://r@": /HOST/,
    "postgresql://r@db,db:5432": /twice/,
    "postgresql://r@db:70000": /a port/,
    "postgresql://r@%2Frun": /HOST/,
    "postgresql://r%0A@db": /control character/,
    "postgresql://r@db?sslmode=prefer": /sslmode must be/,
    "postgresql://r@db?sslmode=verify-full": /sslrootcert/,
    "postgresql://r@db?sslrootcert=ca.pem": /sslrootcert/,
    "postgresql://r@db?options=-c": /only sslmode/,
  };
  for (const [url, message] of Object.entries(refusals))
    assert.throws(
      () => readSource(url, "Source"),
      (error: Error) => message.test(error.message) && !error.message.includes("hunter2"),
      url,
    );
});

test("a rule of the source becomes a line that a role accepts", () => {
  const rule = { type: "host", database: ["a b", "c"], user_name: ["+staff"], auth_method: "md5", options: null };
  const lines = [
    { ...rule, type: "local", address: null, netmask: null },
    { ...rule, address: "10.1.0.0", netmask: "255.255.0.0" },
    { ...rule, address: "::1", netmask: "ffff::" },
    { ...rule, address: "samenet", netmask: null, auth_method: "ldap", options: ["ldapsuffix=, dc=x", "ldapscope=2"] },
  ].map(lineOfRule);
  assert.deepEqual(lines, [
    'local "a b",c +staff md5',
    'host "a b",c +staff 10.1.0.0/16 md5',
    'host "a b",c +staff ::1 ffff:: md5',
    'host "a b",c +staff samenet ldap "ldapsuffix=, dc=x"',
  ]);
  lines.forEach(checkAccessRule);
});
