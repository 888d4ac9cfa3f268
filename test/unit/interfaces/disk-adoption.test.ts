import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import type { MusterError } from "../../../src/model/errors.ts";
import { openFileSite } from "./file-site.ts";

/** Other commands, while a disk is half adopted or half detached. */

const ADOPT = "disk adopt data --drbd r0";
const FILE = `version: 3
disks:
  data: { drbd: r0 }
roles:
  db: { program: /srv/db, disks: [data], prepared: true }
  web: { program: /srv/web, prepared: true }
`;

/** @param pair the machines that have the resource r0 */
async function open(pair = ["n1", "old"]) {
  const site = await openFileSite();
  const { facade } = site;
  const volumes = [{ number: 0, minor: 1, disk: "/dev/sdb", metadata: "internal" }];
  const hosts = pair.map((name, at) => ({
    names: [name],
    address: `192.0.2.${at + 1}`,
    port: 7789,
    volumes,
    hasProxy: false,
  }));
  const r0 = { name: "r0", file: "/etc/drbd.d/r0.res", hosts, protocol: "C", allowsTwoPrimaries: false };
  facade.jobs["drbd.configuration"] = (node) => ({ hostName: node, resources: pair.includes(node) ? [r0] : [] });
  return {
    ...site,
    refusal: (line: string): Promise<string> =>
      site.run(line).then(assert.fail, ({ message, next }: MusterError) => `${message} ${next}`),
    /** Both copies are claimed, and the first attempt to detach them fails on this node. */
    async halfDetach(failing: string): Promise<void> {
      await site.run(ADOPT);
      for (const copy of pair.map((node) => `${node}:serial:${node}`))
        await facade.command({ verb: "disk.claim", resource: "data", outside: copy, copy });
      facade.jobs["drbd.release"] = (node) => (node === failing ? assert.fail("it has crashed") : null);
      await assert.rejects(site.run("disk detach data"), /crashed/);
    },
  };
}

for (const obstacle of ["node pause n1", "resource set 'db program' --possible-owners n2"])
  test(`the disk stays with the old cluster after ${obstacle}`, async () => {
    const site = await open();
    await site.apply(FILE);
    await site.run(obstacle);
    assert.match(
      await site.refusal("role take-over db --timeout 1s"),
      /n1 has the copy that takes disk 'data' over, but/,
    );
    await site.facade.command({ verb: "group.online", group: "db" });
    assert.equal(core.adoptionsOf(site.facade.state(), ({ copy }) => copy.startsWith("n1:"))[0]!.isAwaited, false);
  });

test("a detach can be finished when a node is lost in it", async () => {
  const site = await open(["n1", "n3"]);
  await site.halfDetach("n3");
  site.facade.loseLastNode();
  site.facade.passTime(600_000);
  await site.run(/muster (node remove .*)/.exec(await site.refusal("disk detach data"))![1]!);
  assert.match(await site.run("disk detach data"), /is now the DRBD resource r0 on n1\./);
});

test("a disk whose only node is lost before the takeover is removed, and not detached", async () => {
  const site = await open(["n3", "old"]);
  await site.run(ADOPT);
  site.facade.loseLastNode();
  site.facade.passTime(600_000);
  assert.match(await site.refusal("disk detach data"), /muster disk remove data/);
  await site.run("node remove n3 --force");
  assert.match(await site.refusal("disk detach data"), /muster disk remove data/);
  await site.run("disk remove data");
});

test("a half detached disk cannot be used", async () => {
  const site = await open(["n1", "n2"]);
  await site.halfDetach("n1");
  for (const line of [ADOPT, "volume add data", "role create db --disk data --no-wait -- /srv/db"])
    assert.match(await site.refusal(line), /being detached.*muster disk detach data/);
});

test("a restored disk does not pass for adopted, and a restored role is prepared again", async () => {
  const site = await open(["n1", "n2"]);
  await site.apply(FILE);
  await site.run(
    `cluster backup ${site.folder}/saved`,
    "role delete db --force",
    "role delete web",
    "disk detach data",
  );
  await site.run(`cluster restore ${site.folder}/saved`);
  assert.match(await site.refusal(ADOPT), /state of its copies is not known.*muster disk remove data/);
  const state = site.facade.state();
  assert.ok(core.isPrepared(state, state.groupIdNamed("web")!));
  assert.deepEqual(await site.steps(FILE), []);
});

test("the file does not start a role whose start was given up, and an export adopts the disk too", async () => {
  const site = await open();
  await site.apply(FILE);
  await site.run("role start db --no-wait", "role stop db");
  assert.deepEqual(await site.steps(FILE), []);
  assert.deepEqual((await site.values()).disks, { data: { drbd: "r0" } });
  const guest = "vms:\n  guest: { path: /srv/vms, size: 1G, preferred-owners: [old, n1] }\n";
  assert.match(String(await site.steps(`${FILE}nodes:\n  old: { joins-later: true }\n${guest}`)), /vm create guest/);
});
