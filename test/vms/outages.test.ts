import assert from "node:assert/strict";
import { test } from "node:test";
import { BRIDGE_FAILOVER_MS } from "../../src/model/vms/bridges.ts";
import { sleepMs } from "../../src/platform/clock.ts";
import { sh } from "../storage/rounds/commands.ts";
import { LineWriter } from "./support/guest-client.ts";
import { BRIDGE, VmSite } from "./support/site.ts";
import type { TestVm } from "./support/site.ts";

/** A real guest that loses its bridge or Ceph. Until the last step it keeps one TCP connection. */

const PAUSE_MS = 60_000;

interface Trial {
  readonly site: VmSite;
  readonly vm: TestVm;
  readonly writer: LineWriter;
  readonly owner: string;
}

function untilShown(site: VmSite, text: string, pattern: RegExp, isThere = true): Promise<unknown> {
  return site.cluster.until(`${text} ${isThere ? "shows" : "no longer shows"} ${pattern}`, async () => {
    const { stdout } = await site.cluster.try(site.witness, ...text.split(" "));
    return pattern.test(stdout.replaceAll(/\s+/g, " ")) === isThere;
  });
}

const STEPS: Readonly<Record<string, (trial: Trial) => Promise<void>>> = {
  async "its tap joins a bridge that was created again, and is still filtered"({ site, owner, vm, writer }) {
    await sh(
      site.lab.host(owner),
      `ip link del ${BRIDGE}; ip link add ${BRIDGE} up type bridge; ip link set eth2 master ${BRIDGE}`,
    );
    await writer.untilMore();
    await untilShown(site, "events", /detached 'net0' from the bridge br0/);
    await vm.guest.run("ip address add 10.77.0.1/32 dev eth0; ping -c 1 -W 1 -I 10.77.0.1 10.79.0.99");
    await untilShown(site, "events", /an address of the cluster, which were dropped/);
  },

  async "it stays while no node has a carrier, and migrates when another has"({ site, owner }) {
    const set = (state: string, hosts = site.lab.hosts) =>
      Promise.all(hosts.map((host) => sh(host, `ip link set eth2 ${state}`)));
    await set("down");
    await untilShown(site, "status", /Clients cannot reach role vm through the bridge br0/);
    await sleepMs(BRIDGE_FAILOVER_MS);
    assert.equal((await site.cluster.group(owner, "vm")).ownerNode, owner);
    await set(
      "up",
      site.lab.hosts.filter(({ name }) => name !== owner),
    );
    await site.cluster.untilOnline(owner, "vm", { notOn: owner });
    await untilShown(site, "why vm", /no port with a carrier/);
    await set("up");
    await untilShown(site, "status", /carrier/, false);
  },

  async "it waits while Ceph pauses"({ site }) {
    await sh(site.lab.client, "ceph osd pause");
    await Promise.all([untilShown(site, "status", /rbd:rbd\/vm\) does not answer on n1, n2, n3/), sleepMs(PAUSE_MS)]);
    await sh(site.lab.client, "ceph osd unpause");
    await untilShown(site, "status", /does not answer/, false);
  },

  async "it fails over when only its node loses Ceph"({ site, owner, vm, writer }) {
    await site.lab.cut(owner, { from: site.lab.client.name, network: "net0" });
    await untilShown(site, "status", /does not answer/);
    await site.cluster.untilOnline(owner, "vm", { notOn: owner });
    await vm.guest.untilReady();
    await writer.verify();
    await writer.start();
  },
};

test("a guest that loses its network or its storage", (t) =>
  VmSite.with({ hasVolume: false, profile: "slow" }, async (site) => {
    const vm = await site.createVm("vm", { disk: "rbd" });
    await site.start(vm);
    const writer = new LineWriter(vm.guest);
    try {
      await writer.start();
      for (const [name, step] of Object.entries(STEPS))
        await t.test(name, async () => {
          await step({ site, vm, writer, owner: (await site.cluster.group(site.witness, "vm")).ownerNode! });
          await writer.untilMore();
        });
    } finally {
      writer.stop();
    }
  }));
