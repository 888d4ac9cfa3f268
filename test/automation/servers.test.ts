import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { Cluster } from "../../src/automation/index.ts";
import { describeIscsiTargets, findFileServer } from "../../src/core/index.ts";
import { ntHash } from "../../src/platform/security/nt-hash.ts";
import { addServers, DOMAIN_RECORD, serverRole } from "../unit/api/servers.ts";
import { openOffice, TOKEN } from "./cluster.ts";

/** The same steps with shares, iSCSI targets and the domain in both languages. */

const [A, B] = ["iqn.2026-01.com.example:a", "iqn.2026-01.com.example:b"];
/** Its hash takes two blocks. */
const PASSWORD = "Zürich 🔑 and more than 28 characters";
const SESSION = { node: "n1", client: "10.0.0.9", user: "alice", share: "docs", processId: 7, files: [] };

async function open(context: TestContext) {
  const { api, url, facade } = await openOffice();
  const stop = await addServers(facade);
  context.after(() => (stop(), api.close()));
  // Its target has the same name as the one that the scripts change, and comes first in the list.
  for (const command of serverRole("other", "iscsi-target", "192.0.2.63")) await facade.command(command);
  await facade.command({ verb: "iscsi.target-add", group: "other", target: "db", chapUser: "" });
  await facade.command({ verb: "resource.set", resource: "files server", privateProperties: { ServerName: "FS" } });
  await facade.command(DOMAIN_RECORD);
  const asked: unknown[] = [];
  facade.shareSessions = async (role, filter, closes) => (asked.push([role, { ...filter }, closes]), [SESSION]);
  const check = (): void => {
    assert.deepEqual(asked, [
      ["files", { file: "a b&c" }, false],
      ["files", { user: "alice" }, true],
    ]);
    const { Shares, Passwords } = findFileServer(facade.state(), "files").privateProperties;
    assert.deepEqual(Passwords, [`alice=${ntHash(PASSWORD)}`]);
    assert.match(String(Shares), /^docs .* write=@staff read=everyone$/);
    const targets = describeIscsiTargets(facade.state()).map(({ role, initiators, chapUser, disks }) => {
      return [role, initiators, chapUser, disks.map(({ name, sizeBytes }) => `${name} ${sizeBytes}`)];
    });
    assert.deepEqual(targets, [
      ["other", [], null, []],
      ["san", [B], "host", ["data 1073741824"]],
    ]);
  };
  return { url, check };
}

test("in JavaScript", async (context) => {
  const { url, check } = await open(context);
  const cluster = await Cluster.Open(url, { token: TOKEN });
  const files = cluster.FileServers["FS"]!;
  await assert.rejects(files.AddUser("alice", ""), /password: /);
  for (const user of ["alice", "bob"]) await files.AddUser(user, "first");
  await files.SetUser("alice", PASSWORD, ["staff"]);
  await files.RemoveUser("bob");
  assert.equal(await files.AddShare("docs", ["@staff"]), false);
  await files.SetShare("docs", undefined, ["everyone"]);
  assert.equal((await files.Shares)[0]!.state, "Online");
  await assert.rejects(files.AddShare("broken", ["everyone"]), /'broken' was not added.*symbolic link/);
  await files.AddShare("gone", ["everyone"]);
  await files.RemoveShare("gone");
  assert.deepEqual(await files.GetSessions("a b&c"), [SESSION]);
  await assert.rejects(files.CloseSessions(), /give a client/);
  assert.deepEqual(await files.CloseSessions(undefined, "alice"), [SESSION]);

  const targets = cluster.ResourceGroups["san"]!.IscsiTargets;
  const target = await targets.CreateItem("db", [A]);
  await target.ChangeInitiators([B], [A]);
  await target.SetChap("host", "a-long-secret");
  await target.AddDisk("data", "512M");
  await target.GrowDisk("data", "1G");
  await assert.rejects(target.AddDisk("huge", "2G"), /'huge' has failed: no space/);
  await target.AddDisk("gone", "1G");
  await target.RemoveDisk("gone");
  await targets.CreateItem("gone");
  await targets.DeleteItem("gone");

  assert.equal((await cluster.Domain)!.domain, "ad.example.org");
  await assert.rejects(cluster.JoinDomain("no domain", "admin", "x"), /not the DNS name of a domain/);
  await assert.rejects(cluster.ResourceGroups["web"]!.JoinDomain(), /web/);
  await assert.rejects(cluster.Run("cluster leave-domain", { dryRun: true } as never), /no such field/);
  const { object, warnings } = await cluster.LeaveDomain(true);
  assert.deepEqual([object, warnings], ["", []]);
  assert.equal(await cluster.Domain, null);
  check();
});

const SCRIPT = `
import sys
import muster

def refused(text, work):
    try:
        work()
    except muster.MusterError as error:
        assert text in str(error), error
    else:
        raise AssertionError(text)

cluster = muster.Cluster.Open(sys.argv[1], token="${TOKEN}")
files = cluster.FileServers["FS"]
refused("password: ", lambda: files.AddUser("alice", ""))
for user in ["alice", "bob"]:
    files.AddUser(user, "first")
files.SetUser("alice", "${PASSWORD}", ["staff"])
files.RemoveUser("bob")
assert files.AddShare("docs", ["@staff"]) is False
files.SetShare("docs", read=["everyone"])
assert files.Shares[0]["state"] == "Online"
refused("symbolic link", lambda: files.AddShare("broken", ["everyone"]))
files.AddShare("gone", ["everyone"])
files.RemoveShare("gone")
assert files.GetSessions("a b&c")[0]["client"] == "10.0.0.9"
refused("give a client", files.CloseSessions)
assert len(files.CloseSessions(user="alice")) == 1

targets = cluster.ResourceGroups["san"].IscsiTargets
target = targets.CreateItem(target="db", initiators=["${A}"])
assert target != cluster.ResourceGroups["other"].IscsiTargets["db"]
target.ChangeInitiators(["${B}"], ["${A}"])
target.SetChap("host", "a-long-secret")
target.AddDisk("data", "512M")
target.GrowDisk("data", "1G")
refused("'huge' has failed: no space", lambda: target.AddDisk("huge", "2G"))
target.AddDisk("gone", "1G")
target.RemoveDisk("gone")
targets.CreateItem("gone")
targets.DeleteItem("gone")

assert cluster.Domain["domain"] == "ad.example.org"
refused("not the DNS name of a domain", lambda: cluster.JoinDomain("no domain", "admin", "x"))
refused("web", cluster.ResourceGroups["web"].JoinDomain)
refused("no such field", lambda: cluster.Run("cluster leave-domain", dryRun=True))
left = cluster.LeaveDomain(True)
assert (left["object"], left["warnings"]) == ("", [])
assert cluster.Domain is None
`;

test("in Python", async (context) => {
  const { url, check } = await open(context);
  const PYTHONPATH = join(import.meta.dirname, "../../packaging/python");
  const env = { ...process.env, PYTHONPATH, PYTHONDONTWRITEBYTECODE: "1", PYTHONUTF8: "1" };
  await promisify(execFile)("python3", ["-W", "error", "-c", SCRIPT, url], { env });
  check();
});
