import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Lab } from "../../src/lab/lab.ts";
import { standardNetworks } from "../../src/lab/plan.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import type { NetworkInterfaceView, ResourceView } from "../../src/model/views.ts";
import { sh } from "../support/sh.ts";
import { until } from "../support/until.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** Addresses on adapters that come and go, as those of VLANs and bonds do when the network is restarted. */

const ADD = "ip link add v0 link eth0 type macvlan mode bridge; ip link set v0 up";
const PROGRAM = "-- busybox httpd -f -p 8080 -h /etc";

class Site {
  readonly lab: Lab;
  readonly cluster: LabCluster;

  constructor(lab: Lab) {
    [this.lab, this.cluster] = [lab, new LabCluster(lab)];
  }

  /** @param prepare a script for each node, in which $N is its number */
  static with(prepare: string, body: (site: Site) => Promise<void>): Promise<void> {
    const logs = ["/var/lib/muster/nodes/*/service.log"];
    return withLab({ hosts: 2, networks: standardNetworks(1), logs }, async (lab) => {
      const site = new Site(lab);
      for (const node of ["n1", "n2"]) await site.run(node, prepare);
      await site.muster("cluster create lab --profile slow");
      await site.cluster.join("n1", "n2");
      await site.cluster.untilUp("n1", 2);
      await body(site);
    });
  }

  run(node: string, script: string): Promise<string> {
    return sh(this.lab.host(node), `N=${node.slice(1)}; ${script}`);
  }

  muster(line: string): Promise<string> {
    return this.cluster.muster("n1", ...parseCommandLine(line));
  }

  async untilServed(address: string, source: string, node?: string): Promise<void> {
    const url = `http://${address.includes(":") ? `[${address}]` : address}:8080/passwd`;
    const request = ["curl", "--fail", "--silent", "--max-time", "1", "--interface", source, url];
    await until(`${address} answers ${source} on ${node ?? "any node"}`, async () => {
      const { state, ownerNode } = await this.cluster
        .api("n1")
        .get<{ state: string; ownerNode: string }>("/v1/groups/web");
      return state === "Online" && ownerNode === (node ?? ownerNode) && (await this.lab.client.run(request)).code === 0;
    });
  }

  /** The restarts and failovers that are used up. */
  async used(): Promise<number[]> {
    const { failures } = await this.cluster.api("n1").get<ResourceView>("/v1/resources/web%20address");
    return [failures.count, (await this.cluster.group("n1", "web")).failovers.count];
  }
}

describe("an adapter that is deleted and made again", () => {
  test("uses up no limit, and the role starts on a node that has it", async () => {
    const add = `${ADD}; ip address add 10.90.0.$N/24 dev v0`;
    await Site.with(add, async (site) => {
      await sh(site.lab.client, "ip address add 10.90.0.250/24 dev eth0");
      await until("both adapters are known", async () => {
        const all = await site.cluster.api("n1").get<NetworkInterfaceView[]>("/v1/interfaces");
        return all.filter(({ name }) => name.endsWith("v0")).length === 2;
      });
      await site.muster(`role create web --preferred-owners n1,n2 --address 10.90.0.60 ${PROGRAM}`);
      for (let round = 0; round < 4; round++) {
        const { ownerNode } = await site.cluster.group("n1", "web");
        await site.run(ownerNode!, `ip link delete v0; sleep 4; ${add}`);
        await site.untilServed("10.90.0.60", "10.90.0.250");
      }
      assert.ok(((await site.cluster.group("n1", "web")).faultMoves ?? 0) <= 2, "the role does not bounce");
      assert.deepEqual(await site.used(), [0, 0]);
    });
  });
});

describe("an address that names its adapter and gateway", () => {
  for (const [address, size, gateway, length, remote] of [
    ["203.0.113.2", "SubnetMask=255.255.255.248", "203.0.113.1", 29, "198.51.100.7"],
    ["2001:db8:1::2", "PrefixLength=64", "2001:db8:1::1", 64, "2001:db8:2::7"],
  ] as const)
    test(`${address} answers clients behind that router, which the node has no route to`, async () => {
      const ip = address.includes(":") ? "ip -6" : "ip -4";
      // With these defaults, the node's own adapter would answer for the address too.
      await Site.with(`${ADD}; echo 1 > /proc/sys/net/ipv4/conf/all/arp_ignore`, async (site) => {
        await sh(site.lab.client, `ip address add ${gateway}/${length} dev eth0; ip address add ${remote} dev lo`);
        await site.muster(
          `role create web --preferred-owners n1,n2 --address ${address} --force --no-start ${PROGRAM}`,
        );
        const set = ["resource", "set", "web address", size];
        const { message } = await site.cluster.refused("n1", ...set, "Adapter=v0", `Gateway=${remote}`);
        assert.match(message, /is not in the subnet/);
        await site.cluster.muster("n1", ...set, "Adapter=v0", `Gateway=${gateway}`);
        await site.muster("role start web");
        await site.untilServed(address, remote, "n1");
        assert.notEqual((await site.lab.host("n1").run(["ip", "route", "get", remote])).code, 0, "its own traffic");

        // Neither the address nor the role changes, but the route is gone.
        await site.run("n1", `${ip} rule delete priority 3345`);
        await site.untilServed(address, remote, "n1");
        await site.run("n1", "ip link set v0 down; ip link set v0 up");
        await site.untilServed(address, remote, "n1");

        await site.run("n1", "ip link delete v0");
        await site.untilServed(address, remote, "n2");
        assert.doesNotMatch(await site.run("n1", `${ip} rule; ${ip} route show table all`), new RegExp(address));
        assert.match((await site.cluster.try("n1", "node", "check")).stdout, /n1 .* it has no adapter v0/);
        assert.deepEqual(await site.used(), [0, 0]);
        if (ip === "ip -6") return;

        await site.cluster.muster("n2", "resource", "set", "web address", `SourceFor=${remote}/32`);
        await site.cluster.muster("n2", "resource", "restart", "web address");
        assert.match(
          await site.run("n2", `ip route get ${remote}`),
          new RegExp(`via ${gateway} dev v0 src ${address}`),
        );
      });
    });
});
