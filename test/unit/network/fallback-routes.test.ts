import assert from "node:assert/strict";
import { test } from "node:test";
import * as core from "../../../src/core/index.ts";
import { namesOf } from "../../../src/drivers/storage/volumes/nfs/names.ts";
import { DRBD_PORTS } from "../../../src/model/storage/drbd.ts";
import { VOLUME_PORT } from "../../../src/model/storage/volumes.ts";
import { until } from "../../support/until.ts";
import { addCopies, addressIn, addVolume, report, threeNetworks } from "../core/three-networks.ts";
import { CANNOT, TestNetwork } from "./test-network.ts";

/**
 * Real packets between two nodes with the service's keeper, a direct cable as their second network, and strict
 * rp_filter.
 */

const SCRIPT = new URL("./filtered-node.ts", import.meta.url);
const NODES = [1, 2];
const LEFTOVERS = "for f in -4 -6; do ip $f rule; ip $f route show table all; done | grep 3343 || :";

function wire(lab: TestNetwork, isV6: boolean): void {
  lab.on(1, ["ip", "link", "add", "eth1", "type", "veth", "peer", "name", "eth1", "netns", lab.host(2).namespace]);
  for (const node of NODES) {
    const ends = `local ${addressIn(0, node, isV6)} remote ${addressIn(0, 3 - node, isV6)}`;
    const script = `sysctl -qw net.ipv4.conf.all.rp_filter=1 net.ipv4.conf.eth1.rp_filter=1
      ip address add ${addressIn(1, node, isV6)}/${isV6 ? "64 nodad" : 24} dev eth1; ip link set eth1 up
      ip link add volume up type vxlan id ${namesOf("test", "data").vni} dstport ${VOLUME_PORT} ${ends}
      ip address add 10.0.0.${node}/24 dev volume`;
    lab.on(node, ["sh", "-ec", script]);
  }
}

for (const isV6 of [false, true])
  test(
    `storage traffic of IPv${isV6 ? 6 : 4} moves to the second network and back`,
    { skip: CANNOT },
    async (context) => {
      const lab = new TestNetwork(2);
      context.after(() => lab.close());
      wire(lab, isV6);
      const driver = addCopies(addVolume(threeNetworks(2, isV6), "data"));
      const remotes = NODES.map((node) => lab.remote(node, SCRIPT, String(node)));
      const [own, peer] = [addressIn(0, 1, isV6), addressIn(0, 2, isV6)];
      const follow = async (...faults: string[]): Promise<void> => {
        for (const remote of remotes) await remote.ask("follow", core.snapshot(report(driver, ...faults).state), false);
      };
      const untilWorking = async (when: string): Promise<void> => {
        await until(`the volume answers ${when}`, () => lab.pings(1, "10.0.0.2"));
        assert.equal(await remotes[0]!.ask("fetch", peer, DRBD_PORTS.first, own, 0), "hello");
      };
      await follow();
      await remotes[1]!.ask("listen", DRBD_PORTS.first);
      // As the heartbeats do.
      await until("the second network works", () => lab.pings(1, addressIn(1, 2, isV6)));
      await untilWorking("at first");

      lab.cable(2, false);
      await follow("2/eth0");
      await untilWorking("without the cable");
      assert.equal(lab.pings(1, peer), false, "other traffic must show the fault");
      const address = [`${peer}/${isV6 ? 64 : 24}`, "dev", "eth0", ...(isV6 ? ["nodad"] : [])];
      lab.on(2, ["ip", "address", "delete", ...address]);
      await untilWorking("without the address");
      lab.on(1, ["ip", isV6 ? "-6" : "-4", "rule", "flush", "protocol", "79"]);
      await untilWorking("after its rules were removed");
      for (const remote of remotes)
        await until(
          "the kernel confirms the routes",
          async () => (await remote.ask<unknown[]>("findings")).length === 0,
        );

      remotes[0]!.kill();
      remotes[0] = lab.remote(1, SCRIPT, "1");
      lab.on(2, ["ip", "address", "add", ...address]);
      lab.cable(2, true);
      await follow();
      for (const node of NODES) {
        await until("no route is left, not even of an earlier run", () => lab.on(node, ["sh", "-c", LEFTOVERS]) === "");
        await until("the second network is closed", () => !lab.on(node, ["nft", "list", "ruleset"]).includes("eth1"));
      }
      await untilWorking("with the cable");
    },
  );
