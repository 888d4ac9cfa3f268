import assert from "node:assert/strict";
import { basename } from "node:path";
import { test } from "node:test";
import { AFTER_ROTATION } from "../../../src/cli/commands/cluster-keys.ts";
import { memberRules } from "../../../src/drivers/postgresql/configuration.ts";
import { commands } from "../../../src/model/commands/index.ts";
import { procedures } from "../../../src/model/procedures/index.ts";
import { commonProperties } from "../../../src/model/properties.ts";
import { witnessProperties } from "../../../src/model/properties/witness.ts";
import { readCredential, rotationSteps } from "../../../src/model/replicas/credential.ts";
import { builtInResourceTypes } from "../../../src/model/resource-types.ts";
import { secretCatalogue } from "../../../src/model/secret-catalogue.ts";
import { isSecretName } from "../../../src/model/secrets.ts";
import { clusterPaths } from "../../../src/service/directory/cluster-files.ts";

test("every secret property and field has exactly one entry in the catalogue", () => {
  const tables = [
    ...Object.entries(commonProperties),
    ...Object.values(witnessProperties).map((table) => ["witness", table] as const),
    ...builtInResourceTypes.map(({ name, privateProperties }) => [name, privateProperties] as const),
  ];
  const declarations: Record<string, { fields: Record<string, object> }> = { ...commands, ...procedures };
  const all = [
    ...tables.flatMap(([owner, table]) =>
      table.map(({ name, secret }) => ({ owner, name, isSecret: Boolean(secret) })),
    ),
    ...Object.entries(declarations).flatMap(([owner, { fields }]) =>
      Object.entries(fields).map(([name, field]) => ({ owner, name, isSecret: "isSecret" in field })),
    ),
  ].map((one) => ({ ...one, place: `${one.owner}: ${one.name}` }));
  assert.deepEqual(
    secretCatalogue.flatMap(({ places = [] }) => places).sort(),
    all.flatMap(({ place, isSecret }) => (isSecret ? place : [])).sort(),
  );
  // That token only identifies a run.
  const unmarked = all.flatMap(({ name, place, isSecret }) => (isSecretName(name) && !isSecret ? place : []));
  assert.deepEqual(unmarked, ["procedure.begin: token", "lock.take: token", "lock.release: token"]);
});

test("every key file has an entry", () => {
  const names = Object.values(clusterPaths).map((path) =>
    basename((path as (...args: string[]) => string)("/", "a", "b")),
  );
  assert.deepEqual(
    secretCatalogue.flatMap(({ files = {} }) => Object.keys(files)).sort(),
    names.filter((name) => /key|token/.test(name)).sort(),
  );
});

test("a rotation only names the password of a repository", () => {
  assert.match(AFTER_ROTATION, /not replaced[^]*password of a backup repository: muster backup target add/);
  assert.doesNotMatch(AFTER_ROTATION, /undefined/);
});

test("members that are one step apart accept each other, also when an interrupted rotation is repeated", () => {
  const block = (kind: string, name: string): string => `-----BEGIN ${kind}-----\n${name}\n-----END ${kind}-----\n`;
  const identity = (name: string): string => block("PRIVATE KEY", name) + block("CERTIFICATE", name);
  const accepts = (one: string, other: string): boolean =>
    readCredential(one).trusted.includes(readCredential(readCredential(other).identity).trusted);
  for (const start of [identity("a"), ...rotationSteps(identity("a"), identity("b"))]) {
    let before = start;
    for (const step of rotationSteps(start, identity("c"))) {
      assert.ok(accepts(before, step) && accepts(step, before));
      before = step;
    }
    assert.equal(before, identity("c"));
  }
});

test("a role's key is accepted only from its members, and from addresses that a rule names for it", () => {
  const further = "hostssl all,replication muster_replication 10.0.9.1/32 cert";
  const rules = memberRules(["10.0.0.1", "fd00::2"], ["hostssl all all all cert", further]);
  const admitted = rules.filter((rule) => rule.endsWith(" cert")).map((rule) => rule.split(" ")[3]);
  assert.deepEqual([...new Set(admitted)], ["10.0.0.1/32", "fd00::2/128", "10.0.9.1/32"]);
});
