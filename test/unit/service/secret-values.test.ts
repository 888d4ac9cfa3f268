import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import type { Command } from "../../../src/model/inputs.ts";
import { HIDDEN, isSealed } from "../../../src/model/secrets.ts";
import { Secrets } from "../../../src/security/secrets.ts";
import { hideSecretsOf, openCommand, sealCommand } from "../../../src/service/admission/secret-values.ts";
import { Driver } from "../core/driver.ts";

const KEY = "s3cret";

function witness(PrimaryKey: string): Command {
  const properties = { EndpointInfo: "https://store", ContainerName: "votes", PrimaryKey };
  return { verb: "quorum.set", witness: { kind: "cloud", properties } };
}

test("a secret is encrypted on its way to the log, and opened by its own cluster alone", () => {
  const [ours, others] = [new Secrets(randomBytes(32), "ours"), new Secrets(randomBytes(32), "others")];
  const driver = Driver.started(3);
  const sealed = sealCommand(driver.state, ours, witness(KEY));
  assert.ok(!JSON.stringify(sealed).includes(KEY));
  assert.deepEqual(sealCommand(driver.state, ours, witness(KEY)), sealed, "to set it again changes nothing");
  assert.deepEqual(openCommand(driver.state, ours, sealed), witness(KEY));
  assert.throws(() => openCommand(driver.state, others, sealed), /PrimaryKey: another cluster encrypted it/);
  assert.deepEqual(hideSecretsOf(driver.state, witness(KEY)), witness(HIDDEN));

  assert.throws(() => openCommand(driver.state, ours, witness(HIDDEN)), /PrimaryKey: .*there is none/);
  driver.do(sealed);
  assert.deepEqual(openCommand(driver.state, ours, witness(HIDDEN)), witness(KEY), "what was shown stands for it");
});

test("what has no secrets, or is not known, passes as it is", () => {
  const secrets = new Secrets(randomBytes(32), "ours");
  const { state } = Driver.started(3);
  const all: readonly Command[] = [
    { verb: "quorum.set", witness: null },
    { verb: "resource.set", resource: "nowhere", privateProperties: { Password: KEY } },
    { verb: "group.create", name: "sealed:web" },
  ];
  for (const command of all) {
    assert.deepEqual(sealCommand(state, secrets, command), command);
    assert.deepEqual(openCommand(state, secrets, command), command);
  }
});

test("changed or cut, an encrypted secret is no secret of this cluster", () => {
  const secrets = new Secrets(randomBytes(32), "ours");
  const sealed = secrets.seal(KEY);
  assert.ok(isSealed(sealed));
  assert.equal(secrets.open(sealed), KEY);
  for (const text of [sealed.slice(0, -2), `${sealed.slice(0, 12)}AAAA${sealed.slice(16)}`, "sealed:", "sealed:a", KEY])
    assert.equal(secrets.open(text), null, text);
});
