import assert from "node:assert/strict";
import { test } from "node:test";
import { addressOf, createScaleOut, SCALE_OUT_LAB, untilServing } from "../files/scale-out.ts";
import { setOptions, untilShare } from "../files/share-states.ts";
import { smbclient, withPassword } from "../files/smb.ts";
import { IS_SAMPLE } from "../support/sample.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** What administrators get wrong with a Scale-Out File Server. */

const STEPS: Readonly<Record<string, (cluster: LabCluster) => Promise<void>>> = {
  async "a new instance does not replace a directory that has disappeared with an empty one"(cluster) {
    await cluster.muster("n1", "share", "add", "gone", "--write", "everyone");
    await cluster.muster("n1", "role", "set", "files", "--instances", "2");
    await untilServing(cluster, 2);
    await sh(cluster.host("n1"), "rmdir /ClusterStorage/data/gone");
    await cluster.muster("n1", "role", "set", "files", "--instances", "all");
    await untilServing(cluster, 3);
    assert.equal(await sh(cluster.host("n1"), "ls /ClusterStorage/data"), "docs");
    await cluster.muster("n1", "share", "remove", "gone");
  },

  async "a domain account in a share of a server in no domain is reported"(cluster) {
    await cluster.muster("n1", "share", "add", "plans", "--write", "LAB\\staff");
    const reported = /share 'plans' names LAB\\staff, but the server is not in a domain.*role join-domain files\b(?!#)/;
    await cluster.until("it is reported", async () => reported.test((await cluster.try("n1", "status")).stdout));
    assert.doesNotMatch(await cluster.muster("n1", "status"), /join-domain '?files#/);
  },

  async "a new server on the same volume does not give a new user the files of an old one"(cluster) {
    const read = (user: string): Promise<string> =>
      smbclient(cluster.lab.client, `//${addressOf(cluster.lab, "n2")}/docs`, user, "get private /dev/null");
    await sh(cluster.host("n1"), "install -m 600 -o 70001 /etc/hostname /ClusterStorage/data/docs/private");
    assert.equal(await read("alice"), "ok");
    await cluster.muster("n1", "role", "delete", "files", "--force");
    await cluster.muster("n1", "role", "create", "files", "--template", "scale-out-file-server", "--volume", "data");
    await withPassword(cluster, ["share", "user", "add", "carol"]);
    await cluster.muster("n1", "share", "add", "docs", "--write", "everyone");
    assert.equal(await read("carol"), "ACCESS_DENIED");
  },

  async "a Samba option that is misspelled, or that Muster would override, is refused"(cluster) {
    const refusal = async (option: string): Promise<string> =>
      (await cluster.refused("n1", "resource", "set", "files server", `SambaOptions=${option}`)).message;
    assert.match(await refusal("server smb encrypt=requird"), /Samba does not accept/);
    for (const option of ["vfs objects=fruit ceph", "vfs object=acl_tdb"])
      assert.match(await refusal(option), /not safe on several nodes/);
    for (const option of ["fileid:algorithm=fsid", "Posix Locking=yes"])
      assert.match(await refusal(option), /Muster sets/);
  },

  async "a share is online only while the instances can open it"(cluster) {
    await untilShare(cluster, "docs", "Online");
    await setOptions(cluster, "vfs objects=absent");
    assert.match(await untilShare(cluster, "docs", "Failed"), /module 'absent'/);
    const reported = /module\s+'absent'.*muster\s+resource\s+set\s+'files\s+server'/s;
    await cluster.until("it is reported", async () => reported.test((await cluster.try("n1", "status")).stdout));
    await setOptions(cluster, "log level=0");
    await untilShare(cluster, "docs", "Online");
  },
};

test("a Scale-Out File Server refuses or reports mistakes", { skip: IS_SAMPLE }, (context) =>
  withLab(SCALE_OUT_LAB, async (lab) => {
    const cluster = new LabCluster(lab);
    await createScaleOut(cluster);
    for (const [name, step] of Object.entries(STEPS)) await context.test(name, () => step(cluster));
  }),
);
