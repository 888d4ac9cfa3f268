import assert from "node:assert/strict";
import { test } from "node:test";
import { standardNetworks } from "../../src/lab/plan.ts";
import { parseCommandLine } from "../../src/model/parsing/command-line.ts";
import { sh } from "../support/sh.ts";
import { LabCluster } from "./support/cluster.ts";
import { withLab } from "./support/with-lab.ts";

/** Addresses on machines and networks with settings that have broken other clusters. */

test("addresses of roles", (t) =>
  withLab({ hosts: 2, networks: standardNetworks(1) }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    const muster = (line: string) => cluster.muster("n1", ...parseCommandLine(line));
    const refused = (line: string) => cluster.refused("n1", ...parseCommandLine(line));
    const create = (role: string, address: string) =>
      `role create ${role} --address ${address} --preferred-owners n1 -- sleep infinity`;
    /** The host whose adapter answers the client for this address. */
    const serverOf = async (address: string): Promise<string | undefined> => {
      const found = await sh(
        lab.client,
        `ip neighbour flush all; ping -n -c 1 -W 5 ${address} > /dev/null && ip neighbour show ${address} || :`,
      );
      return lab.hosts.find(({ addresses }) => found.includes(addresses[0]!.mac))?.name;
    };

    await t.test("an IPv6 address is the same in every spelling", async () => {
      const prefix = lab.host("n1").addresses[0]!.ipv6.replace(/::.*/, "");
      await muster(create("six", `${prefix.toUpperCase()}:0:0::00AB`));
      await muster("role move six --to n2");
      assert.equal(await serverOf(`${prefix}::ab`), "n2");
      assert.doesNotMatch(await sh(lab.host("n1"), "ip address"), /::ab\//);
      const { code } = await refused(create("twin", `${prefix}::ab`));
      assert.equal(code, "MUSTER_ADDRESS_IN_USE");
    });

    await t.test("the removal of one address keeps the others, without promote_secondaries", async () => {
      await sh(lab.host("n1"), "for file in /proc/sys/net/ipv4/conf/*/promote_secondaries; do echo 0 > $file; done");
      // Neither is in the subnet of the node's own address, so the first one becomes the primary of its subnet.
      for (const [role, address] of Object.entries({ first: "10.99.0.1", second: "10.99.0.2" })) {
        await muster(`role create ${role} --preferred-owners n1`);
        const place = `Address=${address} SubnetMask=255.255.255.0 Adapter=eth0 OverrideAddressMatch=1`;
        await muster(`resource create '${role} address' --role ${role} --type 'IP Address' ${place}`);
        await muster(`role start ${role}`);
      }
      await sh(lab.client, "ip address add 10.99.0.250/24 dev eth0");
      await muster("role stop first");
      assert.equal(await serverOf("10.99.0.2"), "n1");
      assert.doesNotMatch(await muster("role log second"), /was removed/);
    });

    await t.test("an address that the nodes have on their loopback is refused, and the adapter is named", async () => {
      for (const host of lab.hosts) await sh(host, "ip address add 10.77.0.53/32 dev lo");
      assert.match((await refused(create("loop", "10.77.0.53"))).message, /put the address on lo\b/);
    });

    await t.test("proxy ARP does not keep a free address from starting, or is named", async () => {
      const proxy = `ip link add out type veth peer name in; ip link set out up; ip link set in up
        ip route add 10.77.0.54 dev out; cd /proc/sys/net/ipv4
        echo 1 > ip_forward; echo 1 > conf/eth0/proxy_arp; echo 0 > neigh/eth0/proxy_delay`;
      await sh(lab.client, proxy);
      await muster(create("behind-linux", "10.77.0.54"));
      // Unlike Linux, some firewalls answer probes too.
      await sh(lab.client, "ip route add local 10.77.0.55 dev lo");
      assert.match((await refused(create("behind-firewall", "10.77.0.55"))).message, /proxy ARP/);
    });
  }));

test("a node that was rebuilt into another cluster can be removed from its former one", () =>
  withLab({ hosts: 3, networks: standardNetworks(1) }, async (lab) => {
    const cluster = await LabCluster.create(lab);
    await cluster.muster(
      "n1",
      ...parseCommandLine("role create old --address 10.77.0.51 --preferred-owners n1 -- sleep infinity"),
    );
    await lab.powerOff("n3");
    await lab.powerOn("n3");
    await sh(lab.host("n3"), "rm -rf /var/lib/muster/* /etc/muster/*");
    await cluster.muster("n3", "cluster", "create", "other");
    await cluster.muster("n3", ...parseCommandLine("role create new --address 10.77.0.52 -- sleep infinity"));
    const programs = () => ["n1", "n3"].map((name) => lab.host(name).processId("sleep infinity"));
    const before = programs();
    await cluster.untilUp("n1", 2);
    await cluster.muster("n1", "node", "remove", "n3", "--force");
    assert.deepEqual(
      (await cluster.nodes("n1")).map(({ name }) => name),
      ["n1", "n2"],
    );
    await cluster.muster("n3", "cluster", "rename", "still");
    assert.deepEqual(programs(), before);
    assert.ok(!before.includes(null));
  }));
