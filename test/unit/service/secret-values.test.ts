import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { describeNode, describeResource, withoutSecrets } from "../../../src/core/index.ts";
import type { Command } from "../../../src/model/inputs.ts";
import { HIDDEN, isSealed } from "../../../src/model/secrets.ts";
import { Secrets } from "../../../src/platform/security/secrets.ts";
import { openCommand, sealCommand } from "../../../src/service/admission/secret-values.ts";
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
  assert.deepEqual(withoutSecrets(driver.state, witness(KEY)), witness(HIDDEN));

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

test("values are secret by their name, their form or a mark, and a marked one stays secret", () => {
  const secrets = new Secrets(randomBytes(32), "ours");
  const driver = Driver.started(3);
  const send = (command: Command): void => void driver.do(sealCommand(driver.state, secrets, command));
  const set = (privateProperties: Record<string, string | string[]>): void =>
    send({ verb: "resource.set", resource: "p", privateProperties });
  const shown = (): unknown => describeResource(driver.state, "p").privateProperties["Environment"];
  driver.do({ verb: "group.create", name: "web" });
  send({
    verb: "resource.create",
    name: "p",
    group: "web",
    type: "Generic Application",
    privateProperties: { CommandLine: "p" },
  });

  set({ Environment: ["DB_PASS=a", "PRIVATE_KEY=b", "DATABASE_URL=postgres://u:c@h", "LICENSE=secret:d", "PORT=80"] });
  assert.deepEqual(shown(), ["DB_PASS=(set)", "PRIVATE_KEY=(set)", "DATABASE_URL=(set)", "LICENSE=(set)", "PORT=80"]);
  const stored = driver.state.tables.resources.get(describeResource(driver.state, "p").id)!.privateProperties;
  assert.equal((stored["Environment"] as string[])[3], `LICENSE=${secrets.seal("d")}`);
  set({ Environment: ["LICENSE=e"], CommandLine: "secret:p --pin 1234" });
  assert.deepEqual(shown(), ["LICENSE=(set)"]);
  assert.equal(describeResource(driver.state, "p").privateProperties["CommandLine"], HIDDEN);
  set({ HealthCheckUrl: "http://u:a/b@h/", HealthCheckCommand: "check --password x", Environment: ["PGPASS=a"] });
  const { HealthCheckUrl, HealthCheckCommand } = describeResource(driver.state, "p").privateProperties;
  assert.deepEqual([HealthCheckUrl, HealthCheckCommand, shown()], [HIDDEN, HIDDEN, ["PGPASS=(set)"]]);
  assert.throws(() => set({ CurrentDirectory: "secret:/srv" }), /must be able to read this value/);

  send({ verb: "node.set", node: "1", properties: { FenceParameters: ["ip=192.0.2.1", "secret_key=f"] } });
  assert.deepEqual(describeNode(driver.state, "1").properties["FenceParameters"], ["ip=192.0.2.1", "secret_key=(set)"]);
});
