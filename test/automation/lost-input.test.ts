import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../src/automation/index.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** What a script writes either reaches the cluster or raises an error. */

const { api } = await openOffice();
const url = api.listeningOrigin;
after(() => api.close());

test("in JavaScript", async () => {
  const cluster = await Cluster.Open(url, { token: TOKEN });
  const role = cluster.ResourceGroups.Item("db");
  const properties = await role.CommonProperties;
  assert.throws(() => Object.assign(role, { Priority: 1 }), TypeError);
  assert.throws(() => Object.assign(properties, { Priority: 1 }), TypeError);
  await assert.rejects(cluster.Run("role move", { group: "db", to: "n3" } as never), /to: .*no such field/);
  (properties.get("AntiAffinityClassNames") as string[]).push("a");
  properties.set("FailbackDelay", "5m");
  await properties.SaveChanges();
  assert.deepEqual([properties.get("AntiAffinityClassNames"), properties.get("FailbackDelay")], [["a"], 300]);
  properties.delete("FailbackDelay");
  await assert.rejects(properties.SaveChanges(), /FailbackDelay: .*cannot be deleted/);
});

const SCRIPT = `
import muster, sys
cluster = muster.Cluster.Open(sys.argv[1], token=sys.argv[2])
role = cluster.ResourceGroups["db"]
properties = role.CommonProperties
for attempt in [
    lambda: setattr(role, "Priority", 1),
    lambda: setattr(properties, "Priority", 1),
    lambda: cluster.Run("role delete", group="db", force=True, dry_run=True),
    lambda: (properties.pop("Priority"), properties.SaveChanges()),
]:
    try:
        attempt()
        print("accepted")
    except Exception as problem:
        print(getattr(problem, "code", type(problem).__name__))
`;

test("in Python", async () => {
  const env = { ...process.env, PYTHONPATH: join(import.meta.dirname, "../../packaging/python") };
  const { stdout } = await promisify(execFile)("python3", ["-B", "-c", SCRIPT, url, TOKEN], { env });
  const invalid = "MUSTER_INVALID_ARGUMENT";
  assert.deepEqual(stdout.trim().split("\n"), ["AttributeError", "AttributeError", invalid, invalid]);
});
