import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync } from "node:fs";
import { test } from "node:test";
import { MONITOR } from "../lab/support/faults.ts";
import { sh } from "../support/sh.ts";
import { withOneNode } from "./support/one-node.ts";

const ON_NODE = `find /run/muster-machines -mindepth 1 ! -name users ! -name '*.addresses'
nft list tables netdev; ip -o tuntap`;

test("a deleted guest leaves nothing behind", (t) =>
  withOneNode(async ({ cluster, host, shared, muster }) => {
    const guests = `${shared}/guests`;
    mkdirSync(guests);
    const create = (name: string, more = "--no-start") =>
      muster(`vm create ${name} --path ${guests} --size 16M --memory 128M --bridge br0 ${more}`);
    const onNode = (): Promise<string> => sh(host, ON_NODE);
    const before = await onNode();

    await t.test("on its node, after a stop", async () => {
      await create("stopped", "--uefi --tpm yes");
      assert.notEqual(await onNode(), before);
      await muster("vm stop stopped --turn-off");
      await muster("vm delete stopped --delete-files");
      assert.deepEqual([await onNode(), readdirSync(guests)], [before, []]);
    });

    await t.test("on its node, after its monitor was killed", async () => {
      await create("killed", "--uefi --tpm yes");
      await muster("resource set 'killed machine' RestartAction=0");
      await cluster.lab.kill("n1", MONITOR);
      await cluster.until("it has failed", async () => (await cluster.group("n1", "killed")).state === "Failed");
      await muster("vm stop killed --turn-off");
      await muster("vm delete killed --delete-files");
      assert.equal(await onNode(), before);
    });

    await t.test("on its storage, once the data that a restore has kept are discarded", async () => {
      await create("restored");
      await sh(host, `echo secret-enough-for-this > /run/password`);
      await muster(`backup target add nas ${shared}/backups --password-file /run/password`);
      await muster("backup job add nightly --roles restored");
      await muster("backup run");
      await muster("backup restore restored --in-place");
      await muster("vm stop restored --turn-off");
      await muster("vm delete restored --delete-files");
      assert.ok(existsSync(`${guests}/restored`));
      await muster("backup discard restored");
      assert.deepEqual(readdirSync(guests), []);
    });

    await t.test("an empty directory does not block its name", async () => {
      mkdirSync(`${guests}/again`);
      await create("again");
      await muster("vm delete again --delete-files");
    });

    await t.test("files that are kept come with the command that deletes them", async () => {
      await create("kept", "--uefi --tpm yes");
      await muster("vm stop kept --turn-off");
      assert.match((await cluster.try("n1", "role", "delete", "kept")).stderr, /muster vm delete kept/);
      const { stdout, stderr } = await cluster.try("n1", "vm", "delete", "kept");
      assert.ok(existsSync(`${guests}/kept/disk0.qcow2`));
      await sh(host, /To delete them, run on a node: (.*)/.exec(stdout + stderr)![1]!);
      assert.equal(existsSync(`${guests}/kept`), false);
    });
  }));
