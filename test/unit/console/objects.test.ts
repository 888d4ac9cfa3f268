import assert from "node:assert/strict";
import { before, test } from "node:test";
import { lineOf } from "../../../src/console/actions/filling.ts";
import { actions } from "../../../src/console/actions/index.ts";
import { missingSteps } from "../../../src/console/actions/missing-steps.ts";
import { kindOfRole } from "../../../src/model/roles/kinds.ts";
import { Forms } from "./forms.ts";

const forms = new Forms();

before(async () => {
  for (const [at, node] of ["n1", "n2", "n3"].entries()) {
    const adapter = { adapter: "eth0", hardwareAddress: "", addresses: [`192.0.2.${at + 1}/24`], defaultGateway: true };
    await forms.facade.command({ verb: "network.discover", node, interfaces: [adapter] });
  }
  await forms.submit("role create", [], { name: "web", template: "program", program: "x" });
});

test("the command of a form never shows a secret that was typed", async () => {
  for (const [name, subjects, values] of [
    ["resource set", ["web program"], { "Environment=": "DB_PASSWORD=hunter2\nMODE=secret:hunter2\nSHOWN=plain:yes" }],
    ["resource set", ["web program"], { "HealthCheckUrl=": "http://user:hunter2@192.0.2.9/" }],
    ["node set", ["n1"], { "FenceParameters=": "password=hunter2" }],
    ["role create", [], { name: "a", template: "program", program: "serve --password=hunter2" }],
    ["backup target add", [], { name: "a", repository: "rest:https://user:hunter2@192.0.2.9/", password: "hunter2" }],
    ["witness set", [], { kind: "cloud", "PrimaryKey=": "hunter2" }],
  ] as const) {
    const line = lineOf(actions.get(name)!, subjects, await forms.inputs(name, subjects, values), values);
    assert.doesNotMatch(line, /hunter2/);
    assert.match(line, /SECRET/);
  }
  await forms.submit("resource set", ["web program"], { "Environment=": "DB_PASSWORD=hunter2" });
  const { line } = await forms.submit("resource set", ["web program"], {
    "Environment=": "DB_PASSWORD=(set)\nA=plain:b",
  });
  assert.equal(line, "muster resource set 'web program' Environment+=A=plain:b");
});

test("settings are labelled in words, and the few that matter come first", async () => {
  const inputs = (await forms.inputs("cluster set", [])).filter(({ property }) => property?.stored === undefined);
  assert.deepEqual(
    inputs.slice(0, 3).map(({ label }) => label),
    ["Name", "Description", "Detect a lost node after"],
  );
  for (const { label } of inputs) assert.doesNotMatch(label, /[a-z][A-Z]/);
});

test("what the cluster can list is offered", async () => {
  const offered = async (action: string, subjects: string[], name: string) =>
    (await forms.inputs(action, subjects)).find((one) => one.name === name)!.options?.map(({ value }) => value);
  assert.deepEqual(await offered("update set", [], "NodeOrder"), ["n1", "n2", "n3"]);
  assert.deepEqual(await offered("cluster set", [], "MigrationNetwork"), ["Network 1"]);
  assert.ok((await offered("resource set", ["web program"], "User"))?.includes("root"));
});

test("the cluster's address is a setting, and its role is not offered", async () => {
  for (const address of ["192.0.2.50", "192.0.2.51"]) {
    await forms.submit("cluster set-address", [], { address });
    const { state, privateProperties } = await forms.api.ask("resource show", "Cluster IP Address");
    assert.deepEqual([state, privateProperties["Address"]], ["Online", address]);
  }
  const { options } = (await forms.inputs("rule create", [])).find(({ name }) => name === "roles")!;
  assert.deepEqual(options, [{ value: "web", label: "web" }]);
});

test("the Overview lists what a new cluster lacks", async () => {
  const titles = async () => (await missingSteps(forms.api)).map(({ title }) => title);
  assert.deepEqual(await titles(), ["A witness", "A second network", "Storage", "A backup", "An alert"]);
  await forms.submit("alert add", [], { name: "ops", to: "/bin/true" });
  assert.ok(!(await titles()).includes("An alert"));
});

test("a database with a nightly task is a database", () => {
  const task = { type: "Scheduled Task", privateProperties: {} };
  const database = { type: "Generic Application", privateProperties: { DatabaseServer: "mariadb" } };
  assert.deepEqual([[task, database], [task], []].map(kindOfRole), ["MariaDB", "Scheduled task", "Empty"]);
});
