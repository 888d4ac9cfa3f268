import assert from "node:assert/strict";
import { test } from "node:test";
import type { LabHost } from "../../src/lab/lab.ts";
import { copyAll, grantToGroups, PUT, restrictFolder, takeOver, Visitor } from "../files/permissions.ts";
import type { Team } from "../files/permissions.ts";
import { addressOf, createScaleOut, leaderOf, SCALE_OUT_LAB, untilServing } from "../files/scale-out.ts";
import { withPassword } from "../files/smb.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** The permissions and named streams of a Scale-Out File Server on CephFS, and its CTDB after a conflict of leaders. */

const VOLUME = "/ClusterStorage/data";
const ALL = SCALE_OUT_LAB.hosts;
const CTDB = "unshare --mount sh /run/muster-files/r*/enter ctdb";

const visitor = ({ lab }: LabCluster, node: string, user: string): Visitor =>
  new Visitor(lab.client, `//${addressOf(lab, node)}/docs`, user);
const teamOn = (cluster: LabCluster, first: string, second: string, third: string): Team => ({
  owner: visitor(cluster, first, "alice"),
  colleague: visitor(cluster, second, "bob"),
  outsider: visitor(cluster, third, "carol"),
});

/**
 * As when a frozen leader resumes for a moment: the node with the lock hears another leader, which then disappears.
 * CTDB alone elects none after that, because a node that has the lock does not stand again.
 */
async function hearAnotherLeader(cluster: LabCluster): Promise<void> {
  const name = await leaderOf(cluster.lab);
  const [holder, other] = [cluster.host(name), cluster.host(ALL.find((node) => node !== name)!)];
  const leads = `[ "$(${CTDB} leader)" = "$(${CTDB} pnn)" ] && echo yes || :`;
  const grant = "/run/muster-files/scale-out/leader";
  const untilLeads = (host: LabHost): Promise<void> =>
    cluster.until(`${host.name} leads`, async () => (await sh(host, leads)) === "yes");
  const signal = (host: LabHost, word: string): Promise<string> =>
    sh(host, `kill -${word} $(grep -slx ctdb_recoverd /proc/[0-9]*/comm | cut -d/ -f3)`);
  const modeOn = (host: LabHost): Promise<string> => sh(host, `${CTDB} status | grep -o 'mode:[A-Z]*' || :`);
  await sh(other, `touch ${grant}`);
  await signal(holder, "STOP");
  await untilLeads(other);
  await signal(other, "STOP");
  await signal(holder, "CONT");
  await untilLeads(holder);
  await signal(other, "CONT");
  await cluster.until("the holder has given way", async () => (await sh(holder, leads)) === "");
  await sh(other, `rm ${grant}`);
  await untilLeads(holder);
  await cluster.until("CTDB has recovered", async () => (await modeOn(holder)) === "mode:NORMAL");
  assert.equal(await visitor(cluster, other.name, "alice").run(`${PUT} elected`), "ok");
}

test("a Scale-Out File Server keeps permissions and named streams", (context) =>
  withLab(SCALE_OUT_LAB, async (lab) => {
    const cluster = new LabCluster(lab);
    await createScaleOut(cluster);
    for (const user of ["bob", "carol", "dave"]) await withPassword(cluster, ["share", "user", "add", user]);
    const team = teamOn(cluster, "n1", "n2", "n3");
    const check = await restrictFolder(team);
    await context.test("entries for the groups of Windows take effect", () => grantToGroups(team));
    await context.test("programs on the nodes are bound by them, and chmod replaces them", async () => {
      const reads = (uid: number): Promise<string> =>
        sh(lab.host("n3"), `setpriv --reuid ${uid} --regid 70000 --clear-groups ls ${VOLUME}/docs/plans || echo no`);
      assert.deepEqual([await reads(70_001), await reads(1_000)], ["deep", "no"]);
      assert.equal(await team.owner.write("common", "text"), "ok");
      assert.equal(await team.colleague.read("common"), "text");
      await sh(lab.host("n3"), `chmod 600 ${VOLUME}/docs/common`);
      assert.equal(await team.colleague.read("common"), "ACCESS_DENIED");
    });
    await context.test("a stream that is too large is refused, and its file stays usable", async () => {
      assert.equal(await team.owner.write("large", "text"), "ok");
      assert.notEqual(await team.owner.write("large:stream", "x".repeat(100_000)), "ok");
      assert.equal(await team.colleague.write("large:tag", "red"), "ok");
      assert.deepEqual([await team.outsider.read("large"), await team.outsider.read("large:tag")], ["text", "red"]);
    });
    await context.test("without CTDB's databases, with modules for macOS, and with a new mount", async () => {
      const options = (): Promise<string> => sh(lab.host("n2"), `findmnt -no OPTIONS ${VOLUME} | tail -n 1`);
      assert.match(await options(), /nosuid,nodev/);
      const { role, server } = (await cluster.json<{ role: string; server: string }[]>("n1", "volume", "list"))[0]!;
      for (const name of ["files", role]) await cluster.muster("n1", "role", "stop", name);
      for (const host of lab.hosts) await sh(host, "rm -r /var/lib/ctdb/muster-*");
      await cluster.muster("n1", "resource", "set", server, "MountOptions=suid");
      const settings = ["Administrators=dave", "SambaOptions=vfs objects=fruit streams_xattr"];
      await cluster.muster("n1", "resource", "set", "files server", ...settings);
      for (const name of [role, "files"]) await cluster.muster("n1", "role", "start", name);
      await untilServing(cluster, 3);
      assert.match(await options(), /^rw,nodev/);
      assert.match(await sh(lab.host("n2"), "cat /run/muster-files/r*/smb.conf"), /^vfs objects = fruit .*fileid/m);
      await check(teamOn(cluster, "n2", "n3", "n1"));
    });
    await context.test("CTDB elects a leader after the node with the lock has heard another", () =>
      hearAnotherLeader(cluster),
    );
    await context.test("after a power cut, and an administrator takes over a folder", async () => {
      await lab.powerOff("n1");
      await untilServing(cluster, 2, "n2");
      const rest = teamOn(cluster, "n3", "n2", "n2");
      await check(rest);
      await takeOver(visitor(cluster, "n3", "dave"), rest.outsider);
      assert.equal(await copyAll(visitor(cluster, "n2", "dave"), "copied"), "ok");
    });
  }));
