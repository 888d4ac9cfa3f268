import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LAB_DOMAIN } from "../../src/lab/domain.ts";
import type { ShareView } from "../../src/model/file-servers/settings.ts";
import { setOptions, untilShare } from "../files/share-states.ts";
import { connectAs, smbclient, withPassword } from "../files/smb.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { BASE, CREATE_COMPUTERS, LabDomain } from "./support/domain.ts";
import { Site } from "./support/site.ts";

/** A share is online only if a client can open it. */

const ADDRESS = "10.77.0.61";
const CREATE = `role create files --template file-server --disk data:/var/lib/data --address ${ADDRESS}`.split(" ");
const PIDS = "cat /run/muster-files/*/smbd.pid /run/muster-files/*/ganesha.pid";

const as = ({ cluster }: Site, user: string, share = "docs"): Promise<string> =>
  smbclient(cluster.lab.client, `//${ADDRESS}/${share}`, user, "ls");

const statusOf = async ({ cluster }: Site): Promise<string> =>
  (await cluster.try("n1", "status")).stdout.replaceAll(/\s+/g, " ");

function untilStatus(site: Site, pattern: RegExp, isThere = true): Promise<unknown> {
  const isSo = async (): Promise<boolean> => pattern.test(await statusOf(site)) === isThere;
  return site.cluster.until(`${pattern} is ${isThere ? "reported" : "gone"}`, isSo);
}

async function missingModule(site: Site): Promise<void> {
  const { cluster } = site;
  await setOptions(cluster, "vfs objects=absent");
  assert.equal(await as(site, "alice"), "BAD_NETWORK_NAME");
  assert.match(await untilShare(cluster, "docs", "Failed"), /module 'absent'.*muster resource set 'files server'/);
  await untilStatus(site, /share 'docs'.*module 'absent'/);
  const { stdout, stderr } = await cluster.try("n1", "share", "set", "docs", "--comment", `at ${Date.now()}`);
  assert.match(stdout + stderr, /module\s+'absent'/);
  assert.match((await cluster.refused("n1", "share", "add", "more", "--write", "everyone")).message, /module 'absent'/);
  await setOptions(cluster, "server smb encrypt=required");
  await untilShare(cluster, "docs", "Online");
}

const STEPS: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  "a share whose module is not installed is failed": missingModule,

  async "a broken share leaves the clients of the others alone, and recovers when it is repaired"(site) {
    const { cluster } = site;
    await cluster.muster("n1", "share", "add", "plans", "--write", "everyone");
    // Each share then needs a group with its name.
    await setOptions(cluster, "force group=%S");
    const client = await connectAs(cluster.lab.client, ADDRESS, "docs");
    assert.equal(await client("(f := s.open('kept')) and 'ok'"), "ok");
    const processes = await sh(cluster.host("n1"), PIDS);
    assert.match(await untilShare(cluster, "plans", "Failed"), /NT_STATUS_NO_SUCH_GROUP.*muster role log files/);
    await untilShare(cluster, "docs", "Online");
    await untilStatus(site, /share 'plans'.*NO_SUCH_GROUP/);
    await cluster.muster("n1", "share", "user", "set", "alice", "--groups", "docs,plans");
    await untilShare(cluster, "plans", "Online");
    await untilStatus(site, /share 'plans'/, false);
    assert.equal(await client("s.write(f, b'late')"), "4");
    assert.equal(await sh(cluster.host("n1"), PIDS), processes);
  },

  async "a broken NFS export is failed, and recovers when it is repaired"(site) {
    const { cluster } = site;
    const processes = await sh(cluster.host("n1"), PIDS);
    // It has no file handles.
    await sh(cluster.host("n1"), "mount -t ramfs none /var/lib/data/builds");
    await untilShare(cluster, "builds", "Failed");
    await untilStatus(site, /share 'builds'/);
    await sh(cluster.host("n1"), "umount --lazy /var/lib/data/builds");
    await untilShare(cluster, "builds", "Online");
    await sh(cluster.lab.client, `nfs-ls 'nfs://${ADDRESS}/builds?version=4'`);
    assert.equal(await sh(cluster.host("n1"), PIDS), processes);
  },

  async "the probe's access is of no use to a client or to a user of the node"(site) {
    const { cluster } = site;
    for (const login of ["_probe%", "_probe%_probe"]) assert.equal(await as(site, login), "LOGON_FAILURE");
    // Any user can choose that source address, but nfs-ls has no option for it.
    await sh(cluster.host("n1"), `ip route replace table local local ${ADDRESS} dev eth0 src ${ADDRESS}`);
    const list = `nfs-ls 'nfs://${ADDRESS}/builds?version=4'`;
    await sh(cluster.host("n1"), `touch /var/lib/data/builds/secret; ${list} | grep secret`);
    const asUser = "setpriv --reuid 1234 --regid 1234 --clear-groups";
    assert.doesNotMatch(await sh(cluster.host("n1"), `${asUser} ${list} 2>&1 || :`), /secret/);
    assert.match(await sh(cluster.host("n1"), `${asUser} cat /run/muster-files/*/smbpasswd 2>&1 || :`), /denied/);
  },

  async "a probe that is refused gives 'not checked', and no alarm"(site) {
    const { cluster } = site;
    await sh(cluster.host("n1"), "chmod 700 /var/lib/data/builds");
    assert.match(await untilShare(cluster, "builds", "NotChecked"), /refuses the probe/);
    await setOptions(cluster, `docs/hosts allow=${cluster.lab.client.addresses[0]!.ipv4}`);
    assert.match(await untilShare(cluster, "docs", "NotChecked"), /refuses the probe/);
    assert.equal(await as(site, "alice"), "ok");
    await untilShare(cluster, "plans", "Online");
    await setOptions(cluster, "ntlm auth=disabled");
    assert.match(await untilShare(cluster, "plans", "NotChecked"), /login.*NT_STATUS_/);
    assert.match(await cluster.muster("n1", "share", "list"), /plans: .*not checked/);
    assert.doesNotMatch(await statusOf(site), /share '/);
  },

  async "a member of a domain is probed too"(site) {
    const { cluster } = site;
    await setOptions(cluster, "log level=0");
    const file = join(site.shared, "password");
    writeFileSync(file, LAB_DOMAIN.password);
    await cluster.muster("n1", "cluster", "join-domain", "lab.test", "--name", "clus", "--password-file", file);
    await new LabDomain(cluster.lab).grant("CLUS$", CREATE_COMPUTERS, `CN=Computers,${BASE}`);
    await cluster.muster("n1", "role", "join-domain", "files");
    const set = (comment: string): Promise<string> =>
      cluster.muster("n1", "share", "set", "plans", "--write", "@LAB\\staff", "--comment", comment);
    await set("with a controller");
    await untilShare(cluster, "plans", "Online");
    await missingModule(site);

    await setOptions(cluster, "force group=LAB\\staff");
    await untilShare(cluster, "plans", "Online");
    await cluster.lab.powerOff("dc");
    await setOptions(cluster, "force group=LAB\\not cached");
    await untilShare(cluster, "plans", "NotChecked");
    const shares = JSON.parse(await cluster.muster("n1", "share", "list", "--json")) as ShareView[];
    assert.ok(shares.every(({ state }) => state !== "Failed"));
  },
};

test("a file server opens its shares as a client would", { skip: IS_SAMPLE }, (context) => {
  const run = async (site: Site): Promise<void> => {
    const { cluster } = site;
    await site.disk("data").attach(cluster.host("n1"));
    await cluster.muster("n1", "disk", "add", "data", site.disk("data").id);
    await cluster.muster("n1", ...CREATE);
    await withPassword(cluster, ["share", "user", "add", "alice", "--groups", "docs"]);
    await cluster.muster("n1", "share", "add", "docs", "--write", "alice");
    const client = cluster.lab.client.addresses[0]!.ipv4;
    await cluster.muster("n1", "share", "add", "builds", "--protocol", "nfs", "--write", client);
    for (const [name, step] of Object.entries(STEPS)) await context.test(name, () => step(site));
  };
  return Site.with(1, run, true);
});
