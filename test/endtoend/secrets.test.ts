import assert from "node:assert/strict";
import { cpSync, readFileSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import type { ResourceView } from "../../src/model/views.ts";
import { Launcher } from "./support/launcher.ts";
import { Sandbox } from "./support/sandbox.ts";
import { until } from "./support/until.ts";

const SECRET = "correct-horse-battery";
const ENVIRONMENT = `SHOP=plain:open,NONCE_SALT=${SECRET}`;

const [first, second] = [new Sandbox("127.0.29.1"), new Sandbox("127.0.30.1")];
after(async () => {
  await first.dispose();
  await second.dispose();
});

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" })
    .map((name) => join(directory, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true);
}

async function untilOnline(launcher: Launcher, name: string): Promise<ResourceView> {
  return until(`${name} is online`, async () => {
    const one = await launcher.get<ResourceView>(`/v1/resources/${name}`);
    return one.state === "Online" && one.processId !== null && one;
  });
}

const environmentOf = ({ processId }: ResourceView): string[] =>
  readFileSync(`/proc/${processId}/environ`, "utf8").split("\0");

test("a password is known to its program alone, and a backup brings it back, here and to another cluster", async () => {
  const directory = first.path("cluster");
  const launcher = await Launcher.start(first, { directory, options: ["--address", "127.0.29.1", "--port", "18291"] });
  await launcher.json("role", "create", "till");
  const args = ["--role", "till", "--type", "Generic Application", "CommandLine=sleep 1000000"];
  await launcher.json("resource", "create", "till-program", ...args, `Environment=${ENVIRONMENT}`);
  await launcher.json("role", "start", "till");
  const running = await untilOnline(launcher, "till-program");
  assert.ok(environmentOf(running).includes(`NONCE_SALT=${SECRET}`));
  assert.deepEqual(running.privateProperties["Environment"], ["SHOP=open", "NONCE_SALT=(set)"]);

  // What was shown can be sent back.
  await launcher.json("resource", "set", "till-program", "Environment=SHOP=plain:shut,NONCE_SALT=(set)");
  // With a mistyped name, nothing identifies the value as a secret.
  for (const [resource, name] of [
    ["till-progam", "Environment"],
    ["till-program", "Enviroment"],
  ]) {
    const body = { privateProperties: { [name!]: [`NONCE_SALT=${SECRET}`] } };
    await assert.rejects(
      launcher.client("n1").send("PATCH", `/v1/resources/${resource}`, { body }),
      /till-progam|Enviroment/,
    );
  }
  // The check of the type quotes an item without a name.
  const refusal = await launcher.muster("resource", "set", "till-program", `Environment=A=1,${SECRET}`);
  assert.match(refusal.stderr, /'\(set\)' is not NAME=VALUE/);
  const target = { name: "nas", repository: "sftp:127.0.29.1:/none", password: SECRET, environment: `A=${SECRET}` };
  const addTarget = () => launcher.client("n1").send("POST", "/v1/backup-targets", { body: target });
  await addTarget();
  await assert.rejects(addTarget(), { code: "MUSTER_NAME_IN_USE" });
  const backup = first.path("backup.json");
  const key = first.path("old-key");
  assert.equal((await launcher.muster("cluster", "backup", backup)).exitCode, 0);
  await launcher.json("resource", "set", "till-program", "Environment=SHOP=shut");
  const restored = await launcher.muster("cluster", "restore", backup);
  assert.equal(restored.exitCode, 0, restored.stderr);
  assert.match(restored.stderr, /NONCE_SALT=\(set\)/);
  assert.match((await launcher.muster("cluster", "restore", backup)).stderr, /matches the backup/);
  await launcher.muster("resource", "restart", "till-program");
  const again = await until("its new program", async () => {
    const one = await untilOnline(launcher, "till-program");
    return one.processId !== running.processId && one;
  });
  assert.ok(environmentOf(again).includes(`NONCE_SALT=${SECRET}`));
  const output = await Promise.all(
    [
      ["history"],
      ["audit"],
      ["events", "--level", "audit"],
      ["backup", "status", "--json"],
      ["cluster", "export"],
      ["resource", "show", "till-program"],
    ].map(async (line) => (await launcher.muster(...line)).stdout),
  );
  assert.ok(!output.join().includes(SECRET));
  cpSync(join(directory, "key"), key);
  assert.equal(await launcher.interrupt(), 0);
  const files = filesBelow(first.directory);
  assert.ok(files.length > 10);
  for (const path of files) assert.ok(!readFileSync(path).includes(SECRET), `${path} has the password`);

  const other = await Launcher.start(second, { options: ["--address", "127.0.30.1", "--port", "18301"] });
  const refused = await other.muster("cluster", "restore", backup);
  assert.equal(refused.exitCode, 2, refused.stdout);
  assert.match(refused.stderr, /--key/);
  const moved = await other.muster("cluster", "restore", backup, "--key", key);
  assert.equal(moved.exitCode, 0, moved.stderr);
  assert.ok(environmentOf(await untilOnline(other, "till-program")).includes(`NONCE_SALT=${SECRET}`));
  assert.equal((await other.muster("backup", "target", "password", "nas")).stdout.trim(), SECRET);
  assert.equal(await other.interrupt(), 0);
});
