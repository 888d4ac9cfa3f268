import assert from "node:assert/strict";
import { test } from "node:test";
import type { ShareSession } from "../../src/model/file-servers/settings.ts";
import { CHANGES, createInDomain } from "../files/scale-out-changes.ts";
import { addressOf, createScaleOut, leaderOf, powerOn, SCALE_OUT_LAB, untilServing } from "../files/scale-out.ts";
import { connectAs, PASSWORD } from "../files/smb.ts";
import type { SmbClient } from "../files/smb.ts";
import { torture } from "../files/torture.ts";
import { checkSafety } from "../support/safety.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** The Scale-Out File Server with real CTDB, Samba and Ceph. */

const at = ({ lab }: LabCluster, node: string): Promise<SmbClient> =>
  connectAs(lab.client, addressOf(lab, node), "docs");
const othersOf = (node: string): string[] => SCALE_OUT_LAB.hosts.filter((one) => one !== node);

async function exclusiveOpens(cluster: LabCluster): Promise<void> {
  const [first, second] = [await at(cluster, "n1"), await at(cluster, "n2")];
  assert.equal(await first("(f := s.open('exclusive'))"), "ok");
  const answer = await second("s.open('exclusive')");
  checkSafety("two owners", () => assert.equal(answer, "STATUS_SHARING_VIOLATION"));
  const closed = await cluster.json<ShareSession[]>("n3", "share", "close", "--file", "exclusive");
  assert.deepEqual(
    closed.map(({ node }) => node),
    ["n1"],
  );
  assert.equal(await second("s.open_when_free('exclusive')"), "ok");
}

async function drain(cluster: LabCluster): Promise<void> {
  const drained = await leaderOf(cluster.lab);
  const [next] = othersOf(drained) as [string];
  const client = await at(cluster, drained);
  assert.equal(await client("(f := s.open_durable('durable')) and s.write(f, b'before')"), "6");
  const draining = cluster.muster(next, "node", "drain", drained);
  await cluster.until("its smbd has exited", async () => (await sh(cluster.host(drained), "pidof smbd || :")) === "");
  await client(`(s := Share('${addressOf(cluster.lab, next)}', 'docs', 'alice', '${PASSWORD}'))`);
  assert.equal(await client("s.reconnect('durable', bytes(range(16)))"), "STATUS_OBJECT_NAME_NOT_FOUND");
  assert.equal(await client("(f := s.reconnect('durable', f))"), "ok");
  await draining;
  assert.equal(await client("s.write(f, b'after')"), "5");
  await cluster.muster(next, "node", "resume", drained);
  await untilServing(cluster, 3);
}

async function startIfStopped(cluster: LabCluster, node: string, through: string): Promise<boolean> {
  if ((await cluster.view(node)) === null) await cluster.try(node, "node", "start");
  return (await cluster.view(through))?.nodesUp === SCALE_OUT_LAB.hosts.length;
}

/** The lost node still reaches Ceph and its client, unless it is off. */
async function lose(cluster: LabCluster, fault: "power-off" | "cut" | "freeze", isLeader: boolean): Promise<void> {
  const { lab } = cluster;
  const leader = await leaderOf(lab);
  const lost = isLeader ? leader : othersOf(leader)[0]!;
  const [next, third] = othersOf(lost) as [string, string];
  const name = `${fault}-${isLeader}`;
  const [holder, waiter, bystander] = [await at(cluster, lost), await at(cluster, next), await at(cluster, third)];
  assert.equal(await holder(`(f := s.open('${name}')) and s.write(f, b'old')`), "3");
  assert.equal(await bystander(`(f := s.open('${name}-kept'))`), "ok");
  const startMs = Date.now();
  if (fault === "cut") await Promise.all([next, third].map((from) => lab.cut(lost, { from })));
  else await (fault === "freeze" ? lab.pause(lost) : lab.powerOff(lost));
  assert.equal(await waiter(`(f := s.open_when_free('${name}')) and s.write(f, b'new')`), "3");
  console.log(`${fault} of ${isLeader ? "the leader" : "another node"}: open again after ${Date.now() - startMs} ms`);
  const late = fault === "power-off" ? null : holder("s.write(f, b'bad')");
  if (fault === "freeze") await lab.resume(lost);
  const written = await late;
  const [content, kept] = [
    await sh(lab.host(next), `cat /ClusterStorage/data/docs/${name}`),
    await waiter(`s.open('${name}-kept')`),
  ];
  checkSafety("two owners", () => {
    assert.notEqual(written, "3");
    assert.deepEqual([content, kept], ["new", "STATUS_SHARING_VIOLATION"]);
  });
  assert.equal(await bystander("s.write(f, b'kept')"), "4");
  if (fault === "power-off") await powerOn(cluster, lost);
  else await lab.heal();
  // A service that was frozen may exit, and these hosts have no systemd that would start it.
  if (fault === "freeze") await cluster.until(`${lost} is back`, () => startIfStopped(cluster, lost, next));
  await untilServing(cluster, 3, next);
}

test("a Scale-Out File Server never grants one file twice, and keeps durable handles through a drain", (context) =>
  withLab(SCALE_OUT_LAB, async (lab) => {
    const cluster = new LabCluster(lab);
    await createScaleOut(cluster);
    await exclusiveOpens(cluster);
    await drain(cluster);
    for (const fault of ["power-off", "cut", "freeze"] as const)
      for (const isLeader of [true, false])
        await context.test(`${fault} of ${isLeader ? "the leader" : "another node"}`, () =>
          lose(cluster, fault, isLeader),
        );
    await torture(lab);
  }));

test("a Scale-Out File Server in a domain", (context) =>
  withLab({ ...SCALE_OUT_LAB, hasDomain: true }, async (lab) => {
    const cluster = new LabCluster(lab);
    await createInDomain(cluster);
    for (const [name, run] of Object.entries(CHANGES)) await context.test(name, () => run(cluster));
  }));
