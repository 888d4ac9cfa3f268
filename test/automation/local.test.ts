import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { Cluster } from "../../src/automation/index.ts";
import { LocalCluster } from "../../src/host/launcher/local-cluster.ts";

/** Scripts find a cluster of this machine by its name, and wait for real programs. */

const root = join(import.meta.dirname, "..", "..");
const former = process.env["XDG_RUNTIME_DIR"];
const place = mkdtempSync(join(tmpdir(), "muster-scripts-"));
let cluster: LocalCluster;
before(async () => {
  process.env["XDG_RUNTIME_DIR"] = place;
  const options = { nodes: 2, directory: null, workingDirectory: place, restartDelayMs: null, onNotice: () => {} };
  cluster = await LocalCluster.start({ name: "scripts", ...options });
});
after(async () => {
  await cluster.stop();
  if (former === undefined) delete process.env["XDG_RUNTIME_DIR"];
  else process.env["XDG_RUNTIME_DIR"] = former;
  rmSync(place, { recursive: true, force: true });
});

test("in JavaScript", async () => {
  const found = await Cluster.Open("scripts");
  const web = await found.ResourceGroups.CreateItem("web");
  await web.Resources.CreateItem("program", "Generic Application", { CommandLine: "sleep 1000000" });
  assert.equal(await web.Online("n1"), false);
  assert.equal(await web.State, "Online");
  assert.equal(await web.Move("n2"), false);
  assert.deepEqual([await web.State, await (await web.OwnerNode)!.Name], ["Online", "n2"]);
  await web.Resources.CreateItem("broken", "Generic Application", { CommandLine: "false" });
  await assert.rejects(web.Resources["broken"]!.Online(), { code: "MUSTER_RESOURCE_FAILED" });
  await web.Offline();
  await web.Delete();
});

const SCRIPT = `
import muster
cluster = muster.Cluster.Open("scripts")
web = cluster.ResourceGroups.CreateItem("web")
web.Resources.CreateItem("program", "Generic Application", {"CommandLine": "sleep 1000000"})
print(web.Online("n1"), web.State, web.Move("n2"), web.State, web.OwnerNode.Name)
web.Resources.CreateItem("broken", "Generic Application", {"CommandLine": "false"})
try:
    web.Resources["broken"].Online()
except muster.MusterError as error:
    print(error.code)
web.Offline()
web.Delete()
print(len(muster.Cluster.Open().ResourceGroups))
`;

test("in Python", async () => {
  const env = { ...process.env, PYTHONPATH: join(root, "packaging/python"), PYTHONDONTWRITEBYTECODE: "1" };
  const printed = await new Promise((resolve) =>
    execFile("python3", ["-W", "error", "-c", SCRIPT], { env, timeout: 120_000 }, (_, out, error) =>
      resolve(out + error),
    ),
  );
  assert.equal(printed, "False Online False Online n2\nMUSTER_RESOURCE_FAILED\n0\n");
});
