import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeView, QuorumView } from "../../src/model/views.ts";
import { nowMs } from "./support/clock.ts";
import { LabCluster } from "./support/cluster.ts";
import { Scene, sleep } from "./support/scene.ts";
import { letIn } from "./support/ssh.ts";
import { withLab } from "./support/with-lab.ts";

/** Longer than corosync takes to merge with a node that it hears, and than a takeover wait. */
const WATCH_MS = 8_000;

/** All that an administrator has set for n3. */
async function settingsOf(cluster: LabCluster): Promise<unknown> {
  const api = cluster.api("n1");
  const { id, faultDomain, properties } = await api.get<NodeView>("/v1/nodes/n3");
  const { preferredOwners } = await cluster.group("n1", "web");
  const { possibleOwners } = await api.get<{ readonly possibleOwners: unknown }>("/v1/resources/server");
  return { id, faultDomain, description: properties["Description"], preferredOwners, possibleOwners };
}

async function configure(cluster: LabCluster): Promise<void> {
  const api = cluster.api("n1");
  await api.send("POST", "/v1/fault-domains", { body: { name: "west", type: "Site" } });
  await api.send("PATCH", "/v1/nodes/n3", { body: { faultDomain: "west", properties: { Description: "rack 7" } } });
  await api.send("PATCH", "/v1/groups/web", { body: { preferredOwners: ["n3", "n1"] } });
  await api.send("PATCH", "/v1/resources/server", { body: { possibleOwners: ["n1", "n3"] } });
}

function untilReplaceable(cluster: LabCluster): Promise<void> {
  const dryRun = (): Promise<unknown> => cluster.api("n1").send("POST", "/v1/nodes/n3/replace?dryRun=true");
  return cluster.until("n3 may be replaced", () => dryRun().then(Boolean, () => false));
}

test("a spare machine replaces a lost node, and the old machine does no harm when it returns", async (context) => {
  await Scene.with({ hosts: 4, nodes: ["n1", "n2", "n3"] }, async (scene) => {
    const { lab, cluster, client } = scene;
    const ssh = await letIn(lab, "n1", "n4");
    const replace = ["node", "replace", "n3", "--with", ssh.address, "--ssh-option", ...ssh.options];
    replace.push("IdentityFile=/run/ssh/client");
    const addressesOf = (host: string): string[] => lab.host(host).addresses.map(({ ipv4 }) => ipv4);
    await configure(cluster);
    await scene.moveTo("n3");
    const settings = await settingsOf(cluster);
    assert.partialDeepStrictEqual(settings, { id: 3, description: "rack 7", possibleOwners: ["n1", "n3"] });
    assert.match((await cluster.refused("n1", ...replace)).message, /it is up/);

    await lab.powerOff("n3");
    await cluster.untilOnline("n1", "web", { on: "n1" });
    await untilReplaceable(cluster);
    assert.partialDeepStrictEqual(await cluster.json("n1", ...replace, "--dry-run"), { dryRun: true, node: "n3" });
    assert.deepEqual((await cluster.nodes("n1"))[2]!.addresses, addressesOf("n3"), "nothing has changed so far");

    // The first attempt stops after the old machine was removed.
    assert.match((await cluster.try("n1", ...replace, "--network", "192.0.2.9")).stderr, /192\.0\.2\.9/);
    assert.deepEqual((await cluster.nodes("n1"))[2]!.addresses, []);
    const fromMs = nowMs();
    assert.partialDeepStrictEqual(await cluster.json("n1", ...replace), { node: "n3", addresses: addressesOf("n4") });
    context.diagnostic(`the command took ${(nowMs() - fromMs).toFixed(0)} ms`);
    assert.match((await cluster.try("n1", ...replace)).stderr, /is already node n3/);
    assert.deepEqual(await settingsOf(cluster), settings);
    await cluster.until("all three vote", async () =>
      (await cluster.api("n1").get<QuorumView>("/v1/quorum")).nodes.every(({ vote }) => vote === 1),
    );
    await scene.moveTo("n3");
    await cluster.untilOnline("n1", "web", { on: "n3" });
    const serves = (host: string): boolean => lab.host(host).processId("role-server.ts") !== null;
    assert.ok(serves("n4"));

    await scene.owner();
    const [{ epoch }, { generation }] = [(await cluster.view("n1"))!, client.lastReply!];
    await lab.powerOn("n3");
    await cluster.muster("n3", "node", "start");
    await cluster.until("the old machine knows that it was removed", async () =>
      JSON.stringify(await cluster.view("n3")).includes("was removed from the cluster"),
    );
    await sleep(WATCH_MS);
    assert.equal((await cluster.view("n3"))?.state, "Waiting");
    assert.ok(!serves("n3"));
    await scene.owner();
    assert.deepEqual([(await cluster.view("n1"))!.epoch, client.lastReply!.generation], [epoch, generation]);
  });
});

test("a reinstalled machine takes its node back at the same addresses, without ssh", async () => {
  await withLab({ hosts: 3, logs: ["/var/lib/muster/nodes/*/service.log"] }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    const { addresses } = (await cluster.nodes("n1"))[2]!;
    await cluster.muster("n3", "node", "reset", "--force");
    await untilReplaceable(cluster);
    const [, ...args] = (await cluster.muster("n1", "node", "replace", "n3")).trim().split(" ");
    await cluster.muster("n3", ...args);
    await cluster.untilUp("n1", 3);
    // It replays the entries that made its node vacant.
    await cluster.muster("n3", "node", "stop");
    await cluster.muster("n3", "node", "start");
    await cluster.untilUp("n3", 3);
    assert.partialDeepStrictEqual((await cluster.nodes("n1"))[2], { id: 3, name: "n3", state: "Up", addresses });
  });
});
