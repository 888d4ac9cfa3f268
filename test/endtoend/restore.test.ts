import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { after, test } from "node:test";
import type { ClusterBackup } from "../../src/model/cluster-backup.ts";
import type { GroupView, ResourceView } from "../../src/model/views.ts";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const sandbox = new Sandbox("127.0.47.1");
const options = ["--address", "127.0.47.1", "--port", "18471"];
const started = Launcher.start(sandbox, { directory: sandbox.path("cluster"), options });
after(() => sandbox.dispose());

const program = (CommandLine: string) => ({ type: "Generic Application", properties: { CommandLine } });

test("a restore lists its obstacles first, starts what can run, and finishes when it is repeated", async () => {
  const launcher = await started;
  const [file, missing] = [sandbox.path("backup.json"), sandbox.path("not-installed")];
  await launcher.json("cluster", "backup", file);
  const made = JSON.parse(readFileSync(file, "utf8")) as ClusterBackup;
  const document: ClusterBackup["document"] = {
    ...made.document,
    witness: { kind: "fileShare", properties: { SharePath: "/no/such/share" } },
    nodes: { n9: { properties: { Description: "burnt" } } },
    roles: {
      agent: { resources: { "agent-a": program("sleep 1000"), "agent-b": { type: "ocf:none:Gone" } } },
      fine: { preferredOwners: ["n9", "n2"], resources: { "fine-a": program("sleep 1000") } },
      lone: { resources: { "lone-a": program(missing) } },
    },
  };
  writeFileSync(file, JSON.stringify({ ...made, document }));
  const stateOf = async (role: string): Promise<string> => (await launcher.get<GroupView>(`/v1/groups/${role}`)).state;

  const dry = await launcher.muster("cluster", "restore", file, "--dry-run");
  await assert.rejects(stateOf("fine"), /fine/);
  const { exitCode, stdout, stderr } = await launcher.muster("cluster", "restore", file);
  assert.equal(exitCode, 1, stderr);
  const listed = stderr.slice(0, stderr.indexOf("role create"));
  for (const output of [dry.stderr, listed]) {
    assert.match(output, /witness: not restored/);
    assert.match(output, /node n9: not restored/);
    assert.match(output, /role fine: left out of its preferred owners\. This cluster has no node n9/);
    assert.match(output, /resource agent-b: not restored; role 'agent' stays offline/);
    assert.match(output, /resource lone-a: restored; role 'lone' stays offline.*there is no program/);
  }
  assert.match(stdout, /^fine +Online +n2/m);
  assert.match(stdout, /^lone +Offline .*there is no program/m);
  assert.deepEqual(await Promise.all(["agent", "fine", "lone"].map(stateOf)), ["Offline", "Online", "Offline"]);

  assert.match((await launcher.muster("cluster", "restore", file)).stderr, /role lone: role 'lone' stays offline/);
  writeFileSync(missing, "#!/bin/sh\nexec sleep 1000\n", { mode: 0o755 });
  await launcher.muster("cluster", "restore", file);
  assert.deepEqual(await Promise.all(["agent", "lone"].map(stateOf)), ["Offline", "Online"]);
});

test("one command takes back a bad edit of files that follow a resource", async () => {
  const launcher = await started;
  const file = sandbox.path("site.conf");
  writeFileSync(file, "good");
  const line = `CommandLine=sh -c 'grep -q good ${file} && exec sleep 1000'`;
  await launcher.json("role", "create", "site", "FailoverThreshold=0");
  await launcher.json(
    "resource",
    "create",
    "site-a",
    "--role",
    "site",
    "--type",
    "Generic Application",
    "--checkpoints",
    file,
    line,
  );
  await launcher.json("role", "start", "site");
  const saved = async () => (await launcher.get<ResourceView>("/v1/resources/site-a")).checkpoints?.saved;
  await until("the files are known to work", async () => (await saved())?.hasWorked === true);
  writeFileSync(file, "typo");
  await until("the edit is saved", async () => (await saved())?.version === 2);
  assert.notEqual((await launcher.muster("role", "restart", "site")).exitCode, 0);
  await until("why names the edit", async () =>
    /resource rollback site-a/.test((await launcher.muster("why", "site")).stdout),
  );

  const back = await launcher.muster("resource", "rollback", "site-a");
  assert.equal(back.exitCode, 0, back.stderr);
  assert.equal(readFileSync(file, "utf8"), "good");
  assert.match((await launcher.muster("resource", "show", "site-a")).stdout, /^3 \(current\) .* yes$/m);
});
